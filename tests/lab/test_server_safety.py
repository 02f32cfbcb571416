"""The reference cloud keeps its server's disks, and runs it once, even if a record says something else."""

import contextlib
import time
from pathlib import Path

import pytest

from quorate.drill.server.first import HOST
from quorate.services import compute
from quorate.services.openstack import account_secret

from .conftest import Site, await_that
from .test_ceph_cloud import changed, first
from .test_ceph_restore import restore
from .test_evacuation import Guest, protection
from .test_total_loss import openstack

pytestmark = pytest.mark.long


@pytest.fixture
def guest(reference: Site) -> Guest:
    reference.await_ready(but="A failed action")
    return Guest(reference)


def await_state(cloud: Site, state: str) -> None:
    def is_reached() -> bool:
        server = first(cloud)
        return (server["status"], server["OS-EXT-STS:task_state"]) == (state, None)

    await_that(is_reached, f"the state {state}")


@contextlib.contextmanager
def local_disks(cloud: Site, node: str):
    """A node whose settings differ from the cluster file."""

    def use(kind: str) -> None:
        log = ("journalctl", "--unit=nova-compute", f"--since=@{time.time():.0f}")
        cloud.on(node, "sed", "--in-place", f"s/^images_type = .*/images_type = {kind}/", compute.CONFIG)
        cloud.on(node, "systemctl", "restart", "nova-compute")
        await_that(lambda: "Looking for unclaimed instances" in cloud.on(node, *log), "the start of nova-compute")

    use("qcow2")
    try:
        yield
    finally:
        use("rbd")


def test_no_node_changes_its_store_while_another_has_servers(reference: Site, guest: Guest) -> None:
    with changed(reference, "compute: {", "compute: {disks: local, "):
        assert f"{guest.other}: not changed" in reference.quorate("apply", status=1).stderr
    assert not reference.json("plan")


def test_a_local_disk_is_not_evacuated_whatever_the_settings_say(reference: Site, guest: Guest) -> None:
    create = ("server", "create", "--image=first", "--flavor=first", "--no-network", "--use-config-drive", "--wait")
    with local_disks(reference, guest.other):
        local = openstack(reference, *create, f"--host={guest.other}", "-f", "value", "-c", "id", "local")
        assert "to Ceph, but it has servers: 1" in reference.quorate("apply", status=1).stderr
    await_that(lambda: protection(reference)["unprotected"] == {local: "local disk"}, "the survey")

    service = ("compute", "service", "set", guest.other, "nova-compute")
    password = (reference.state / "secrets" / account_secret(compute.NAME)).read_text().strip()
    as_quorate = ("--os-username=nova", "--os-project-name=service", f"--os-password={password}")
    reference.on(guest.other, "systemctl", "stop", "nova-compute")
    openstack(reference, *service, "--down")
    openstack(reference, *as_quorate, "server", "evacuate", local)
    await_that(lambda: "lacks this server's disk" in openstack(reference, "server", "show", local), "the refusal")
    openstack(reference, *service, "--up")
    with local_disks(reference, guest.other):
        reference.on(guest.other, "test", "-s", f"/var/lib/nova/instances/{local}/disk")
        assert local not in reference.on(guest.host, "virsh", "list", "--all", "--uuid")
        openstack(reference, "server", "delete", "--wait", local)


def test_a_returning_node_does_not_start_a_server_that_has_left(reference: Site, guest: Guest) -> None:
    service = ("compute", "service", "set", guest.host, "nova-compute")
    openstack(reference, "server", "stop", "first")
    await_state(reference, "SHUTOFF")
    guest.machines.power_off(guest.host)
    openstack(reference, "server", "start", "first")
    openstack(reference, *service, "--down")
    openstack(reference, "server", "evacuate", "first")
    await_that(lambda: first(reference)[HOST] == guest.other, "the evacuation")
    await_state(reference, "SHUTOFF")
    openstack(reference, "server", "start", "first")
    guest.machines.power_on(guest.host)
    log = ("journalctl", "--boot", "--unit=nova-compute")
    await_that(lambda: "stale call start_instance" in reference.on(guest.host, *log, check=False), "the refusal")
    openstack(reference, *service, "--up")
    guest.assert_has_left()


def test_maintain_fails_while_a_server_runs_in_the_state_error(reference: Site, guest: Guest) -> None:
    reference.on(guest.other, "chmod", "u-w", "/var/lib/nova/instances")
    try:
        assert f"still run here: {guest.id}" in reference.quorate("maintain", guest.host, "--yes", status=1).stderr
        assert f"{guest.id} runs, but" in reference.quorate("maintain", guest.host, "--yes", status=1).stderr
    finally:
        reference.on(guest.other, "chmod", "u+w", "/var/lib/nova/instances")
        openstack(reference, "server", "set", "--state=active", "--auto-approve", "first")
    reference.quorate("maintain", guest.host, "--yes")
    reference.quorate("maintain", guest.host, "--end")
    guest.assert_has_left()


@pytest.mark.parametrize("database", ["cinder", "nova"])
def test_a_volume_stays_after_the_restore_of_one_database(
    reference: Site, guest: Guest, database: str, tmp_path: Path
) -> None:
    def volume(column: str) -> str:
        return openstack(reference, "volume", "show", "-f", "value", "-c", column, "first")

    reference.quorate("backup", "--to", str(tmp_path))
    openstack(reference, "server", "migrate", "--live-migration", "--wait", "first")
    size = str(int(volume("size")) + 1)
    openstack(reference, "--os-volume-api-version=3.42", "volume", "set", f"--size={size}", "first")
    await_that(lambda: volume("size") == size, "the extension")
    assert "stays attached" in restore(reference, tmp_path, "--database", database)
    rebooted = Guest(reference)
    openstack(reference, "server", "reboot", "--hard", "--wait", "first")
    assert (volume("status"), volume("size")) == ("in-use", size)
    rebooted.assert_writes_again()
