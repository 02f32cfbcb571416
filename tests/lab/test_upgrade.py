"""`quorate upgrade` of the reference cloud, with changed packages and under load. It is killed, and fails once."""

import pytest

from quorate.cluster.loading import load

from .conftest import Site
from .test_changes import under_load
from .test_day_two import offer, upgrade_until
from .test_evacuation import Guest
from .test_three_machines import answering

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]


def test_a_cloud_is_upgraded_and_rebooted_without_a_failed_request(reference: Site) -> None:
    reference.await_ready(but="A failed action")
    cluster, guest = load(reference.file.read_bytes(), ""), Guest(reference)
    first, second, *_ = boots = {name: reference.boot(name) for name in cluster.all_hosts}
    reference.on(first, "crm_resource", "--cleanup")
    for name in boots:
        of_controller = (
            ("pacemaker", "mariadb-server", "rabbitmq-server", "nova-api", "keystone") if name in cluster.nodes else ()
        )
        offer(
            reference,
            name,
            "dbus",
            "haproxy",
            "nova-common",
            *of_controller,
            *("nova-compute",) * (name in cluster.compute_nodes),
        )
    with answering(reference, guest.address, 10), under_load(reference):
        upgrade_until(reference, second, "pgrep --exact dpkg")
        upgrade_until(reference, second, "pgrep --exact beam.smp", "--no-backup")  # it gets its services back
        reference.on("cmp1", "touch", refusal := "/etc/refuse-nova-compute")
        stopped = reference.quorate("upgrade", "--yes", "--no-backup", status=1, timeout=2400)
        assert "continues" in stopped.stdout
        assert "cmp1: the installation has failed" in stopped.stderr
        reference.on("cmp2", "test", "!", "-e", "/usr/share/haproxy.updated")
        reference.on("cmp1", "rm", refusal)
        reference.quorate("upgrade", "--yes", "--no-backup")
    guest.assert_writes_again()
    for name, boot in boots.items():
        assert reference.boot(name) != boot
        reference.on(name, "test", "-e", "/usr/share/haproxy.updated")
    assert not reference.json("plan")
