"""`maintain` and `upgrade` of the reference cloud under load. The upgrade is killed twice, and fails once."""

import contextlib
import json

import pytest

from quorate.cluster.loading import load
from quorate.drill.probes.block_storage import BLOCKS
from quorate.node.tasks import start_block

from .conftest import Site
from .silence import answering, pinged
from .test_changes import under_load
from .test_day_two import offer, upgrade_until
from .test_evacuation import Guest, await_status
from .test_kernel_cloud import _get

pytestmark = [pytest.mark.long, pytest.mark.needs("ping"), pytest.mark.timeout(3600)]


def assert_no_write_is_lost(guest: Guest) -> None:
    """Each block since the beginning is on the volume. Its ring holds those of more than an hour."""
    status = json.loads(_get(guest.cloud, guest.address))
    assert status["failed"] == 0
    assert status["written"] > guest.written
    blocks = {*map(int, _get(guest.cloud, f"{guest.address}{BLOCKS}").split())}
    assert blocks >= {*range(guest.written, status["written"] + 1)}


@contextlib.contextmanager
def undisturbed_server(cloud: Site):
    guest = Guest(cloud)
    process = cloud.on(guest.host, "pgrep", "-f", f"[-]uuid {guest.id}")
    with pinged(cloud, guest.address, 10):
        yield
    assert cloud.on(guest.host, "pgrep", "-f", f"[-]uuid {guest.id}") == process
    assert_no_write_is_lost(guest)


@pytest.mark.parametrize("_trial", range(5))
def test_maintain_frees_a_compute_node(reference: Site, _trial: int) -> None:
    reference.await_ready(but="A failed action")
    guest = Guest(reference)
    try:
        with pinged(reference, guest.address, 2), answering(reference, guest.address, 10):
            reference.quorate("maintain", guest.host, "--yes")
        assert guest.id in reference.on(guest.other, "virsh", "list", "--uuid")
    finally:
        reference.quorate("maintain", guest.host, "--end")
    assert_no_write_is_lost(guest)


def test_a_broken_tunnel_is_reported_and_blocks_the_work_on_other_hosts(reference: Site) -> None:
    reference.await_ready(but="A failed action")
    guest = Guest(reference)
    assert "NOARP" in reference.on(guest.other, "ip", "link", "show", "tunnels"), "it would break one by itself"
    reference.on(guest.other, "ip", "link", "set", "tunnels", "down")
    try:
        await_status(reference, f"{guest.other} has no working tunnel to {guest.host}, ctl3")
        assert "no working tunnel" in reference.quorate("maintain", guest.host, "--yes", status=1).stderr
        reference.quorate("maintain", guest.other, "--yes")
    finally:
        reference.on(guest.other, "ip", "link", "set", "tunnels", "up")
    reference.quorate("maintain", guest.other, "--end")
    reference.await_ready(but="A failed action")
    assert_no_write_is_lost(guest)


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
    with pinged(reference, guest.address, 2), answering(reference, guest.address, 10), under_load(reference):
        upgrade_until(reference, second, "pgrep --exact dpkg")
        upgrade_until(reference, second, "pgrep --exact beam.smp", "--no-backup")  # it gets its services back
        reference.on("cmp1", "touch", refusal := "/etc/refuse-nova-compute")
        stopped = reference.quorate("upgrade", "--yes", "--no-backup", status=1, timeout=2400)
        assert "continues" in stopped.stdout
        assert "cmp1: the installation has failed" in stopped.stderr
        reference.on("cmp2", "test", "!", "-e", "/usr/share/haproxy.updated")
        reference.on("cmp1", "rm", refusal)
        reference.quorate("upgrade", "--yes", "--no-backup")
    assert_no_write_is_lost(guest)
    for name, boot in boots.items():
        assert reference.boot(name) != boot
        reference.on(name, "test", "-e", "/usr/share/haproxy.updated")
    assert start_block.FOLDER in reference.on(first, "journalctl", "--unit=nova-api", "--grep=unmet condition")
    assert not reference.json("plan")
