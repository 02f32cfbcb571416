"""`quorate upgrade` of the reference cloud, with changed packages and under load."""

import json
import subprocess

import pytest

from quorate.cluster.loading import load

from .conftest import EXAMPLES, Site, await_that
from .test_day_two import offer, running
from .test_evacuation import Guest
from .test_three_machines import answering

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]


def test_a_cloud_is_upgraded_and_rebooted_without_a_failed_request(reference: Site) -> None:
    reference.await_ready(but="A failed action")
    cluster, guest = load(reference.file.read_bytes(), ""), Guest(reference)
    first, second, *_ = boots = {name: reference.boot(name) for name in cluster.all_hosts}
    reference.on(first, "crm_resource", "--cleanup")
    for name in boots:
        of_controller = ("pacemaker", "mariadb-server", "nova-api", "keystone") if name in cluster.nodes else ()
        offer(reference, name, "dbus", "haproxy", *of_controller, *("nova-compute",) * (name in cluster.compute_nodes))
    command, pipes = reference.python("-m", "tests.lab.api_load"), {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with answering(reference, guest.address, 10), subprocess.Popen(command, cwd=EXAMPLES.parent, **pipes) as client:
        with running("upgrade", "--yes", "--file", reference.file) as killed:
            installs = ("pgrep", "--full", "^/usr/bin/dpkg --status-fd")
            await_that(lambda: killed.poll() or reference.on(second, *installs, check=False), "the second host", 1200)
            assert killed.poll() is None
            killed.kill()
        assert "continues" in reference.quorate("upgrade", "--yes", "--no-backup", timeout=2400).stdout
        print(seen := json.loads(client.communicate()[0]))
    guest.assert_writes_again()
    for name, boot in boots.items():
        assert reference.boot(name) != boot
        reference.on(name, "test", "-e", "/usr/share/haproxy.updated")
    assert not reference.json("plan")
    assert seen["requests"] > 100
    assert not seen["failures"]
