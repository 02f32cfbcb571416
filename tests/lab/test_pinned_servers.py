"""The reference cloud with a server that can't move: it has an encrypted volume."""

import pytest

from quorate.drill.server.first import HOST

from .conftest import Site, make_ready
from .test_ceph_cloud import changed, first
from .test_day_two import offer
from .test_evacuation import Guest
from .test_key_manager import await_status, create
from .test_total_loss import openstack

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]


@pytest.fixture
def guest(reference: Site):
    make_ready(reference)
    volume = create(reference)
    openstack(reference, "server", "add", "volume", "first", volume)
    await_status(reference, volume, "in-use")
    yield Guest(reference)
    openstack(reference, "server", "remove", "volume", "first", volume)
    await_status(reference, volume, "available")
    openstack(reference, "volume", "delete", volume)


def assert_has_its_key(cloud: Site, guest: Guest) -> None:
    assert "format='luks'" in cloud.on(first(cloud)[HOST], "virsh", "dumpxml", guest.id)


def test_an_upgrade_leaves_its_host_out_unless_it_may_stop_it(reference: Site, guest: Guest) -> None:
    boots = {name: reference.boot(name) for name in (guest.host, guest.other)}
    reason = f"the server {guest.id} has an encrypted volume"
    assert reason in reference.quorate("maintain", guest.host, "--yes", status=1).stderr
    for name in boots:
        offer(reference, name, "dbus")
    upgrade = ("upgrade", "--yes", "--no-backup", "--host", guest.host)
    done = reference.quorate(*upgrade, "--host", guest.other, status=1)
    assert f"{guest.host}: {reason}" in done.stdout and f"Upgraded: {guest.other}." in done.stdout
    assert [reference.boot(name) == boot for name, boot in boots.items()] == [True, False]

    log = f"/var/lib/nova/instances/{guest.id}/console.log"
    reference.on(guest.host, "cp", log, f"{log}.kept")
    guest = Guest(reference)
    assert "hasn't started again" not in reference.quorate(*upgrade, "--stop-servers").stderr
    assert reference.boot(guest.host) != boots[guest.host]
    guest.assert_writes_again()
    assert_has_its_key(reference, guest)
    reference.on(guest.host, "rm", f"{log}.kept")  # its start hasn't emptied its folder


def test_it_migrates_and_is_evacuated_if_the_cluster_file_permits_that(reference: Site, guest: Guest) -> None:
    with changed(reference, "compute: {", "compute: {move_encrypted: true, "):
        reference.quorate("apply")
        reference.quorate("maintain", guest.host, "--yes")
        reference.quorate("maintain", guest.host, "--end")
        guest.assert_has_left()
        guest = Guest(reference)
        guest.machines.power_off(guest.host)
        guest.assert_has_left()
        assert_has_its_key(reference, guest)
    reference.quorate("apply")
    roles = ("role", "assignment", "list", "--user=nova", "--names", "-f", "value", "-c", "Role")
    assert sorted(openstack(reference, *roles).split()) == ["admin", "service"]
