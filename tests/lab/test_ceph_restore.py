"""The reference cloud after a restore: its databases are rewound, while servers and OVN have gone on."""

import json
import re
from pathlib import Path

import pytest

from quorate.drill.server.first import HOST
from quorate.lab import Lab

from . import test_key_manager
from .conftest import Site, await_that
from .test_ceph_cloud import first
from .test_kernel_cloud import _last_block, _written
from .test_total_loss import openstack

ID = ("-f", "value", "-c", "id")


def restore(site: Site, folder: Path, *options: str) -> str:
    return site.quorate("restore", "--from", str(folder), "--yes", *options).stdout


def assert_writes(site: Site, address: str) -> None:
    before = _last_block(site, address)
    await_that(lambda: _written(site, address) > before, "the server answers and writes")


@pytest.mark.long
def test_a_restored_network_and_floating_ip_work(reference: Site, tmp_path: Path) -> None:
    fixed, floating = first(reference)["addresses"]["first"]
    port = openstack(reference, "port", "list", f"--fixed-ip=ip-address={fixed}", "-f", "value", "-c", "ID")
    network = openstack(reference, "network", "create", *ID, "deleted")
    reference.quorate("backup", "--to", str(tmp_path))
    openstack(reference, "network", "delete", network)
    openstack(reference, "floating", "ip", "delete", floating)
    openstack(reference, "port", "set", "--disable", port)  # OVN has a higher revision of it

    restore(reference, tmp_path, "--database", "neutron")
    assert_writes(reference, floating)
    await_that(lambda: floating in first(reference)["addresses"]["first"], "Nova shows the floating IP")
    openstack(reference, "port", "delete", openstack(reference, "port", "create", *ID, "--network", network, "new"))
    openstack(reference, "network", "delete", network)


@pytest.mark.long
def test_servers_and_volumes_are_safe_in_a_restore_of_everything(reference: Site, tmp_path: Path) -> None:
    user = ("--type=cert", *ID, "admin", "precious")
    credential = openstack(reference, "credential", "create", *user)
    volume = openstack(reference, "volume", "create", "--size=1", *ID, "attached-later")
    gone = openstack(reference, "volume", "create", "--size=1", *ID, "deleted-later")
    openstack(reference, "server", "stop", "first")
    await_that(lambda: first(reference)["status"] == "SHUTOFF", "the stop")
    reference.quorate("backup", "--to", str(tmp_path))

    openstack(reference, "server", "start", "first")
    await_that(lambda: first(reference)["status"] == "ACTIVE", "the start")
    openstack(reference, "server", "migrate", "--live-migration", "--wait", "first")
    openstack(reference, "server", "add", "volume", "first", volume)
    openstack(reference, "volume", "delete", gone)
    create = ("server", "create", "--image=first", "--flavor=first", "--network=first", "--use-config-drive", "--wait")
    newer = openstack(reference, *create, *ID, "newer")
    for _ in range(2):
        reference.quorate("keys", "rotate", "identity-credentials")
    before, password = first(reference), (reference.state / "secrets/identity-admin")
    password.write_text("another-password-of-admin")
    reference.quorate("apply")
    process = ("pgrep", "--full", f"qemu-system.*{before['id']}")
    qemu = reference.on(before[HOST], *process)

    shown = restore(reference, tmp_path)
    assert all(words in shown for words in ("It keeps running", f"It stays on {before[HOST]}", "It stays in use"))
    after = first(reference)
    assert (after["status"], after[HOST]) == ("ACTIVE", before[HOST])
    assert_writes(reference, before["addresses"]["first"][-1])
    assert openstack(reference, "volume", "show", "-f", "value", "-c", "status", volume) == "in-use"
    assert json.loads(openstack(reference, "credential", "show", "-f", "json", credential))["blob"] == "precious"
    openstack(reference, "server", "delete", "--wait", openstack(reference, *create, *ID, "after-the-restore"))

    *warnings, _ = (each for each in reference.json("status")["warnings"] if re.search("`[vo]|restore", each))
    assert [sum(name in each for each in warnings) for name in (newer, volume, gone)] == [1, 1, 1]
    for warning in warnings:
        for command in "; ".join(re.findall("`(.*?)`", warning)).split("; "):
            program, *words = command.split()
            if program == "openstack":
                openstack(reference, *words)
            else:
                reference.on(re.search(r"on (cmp\d)", warning)[1], program, *words)
    await_that(lambda: "restore" not in str(reference.json("status")["warnings"]), "all are solved")
    assert reference.on(before[HOST], *process) == qemu
    openstack(reference, "server", "migrate", "--live-migration", "--wait", "first")
    assert first(reference)[HOST] != before[HOST]
    reference.quorate("audit")
    openstack(reference, "server", "remove", "volume", "first", volume)
    reference.quorate("backup", "--to", str(tmp_path))  # with the replaced ones, it has over 1,024 tables
    reference.quorate("backup", "clean", "--yes")


@pytest.mark.long
@pytest.mark.timeout(3600)
def test_a_server_outlives_all_controllers(reference: Site, tmp_path: Path) -> None:
    before, encrypted = first(reference), test_key_manager.create(reference)
    process = ("pgrep", "--full", f"qemu-system.*{before['id']}")
    qemu = reference.on(before[HOST], *process)
    reference.quorate("backup", "--to", str(tmp_path))
    for machine in map(Lab(reference.state / "lab").machine, ("ctl1", "ctl2", "ctl3")):
        machine.power_off()
        machine.erase()
    reference.quorate("lab", "up")
    assert "Ready" in reference.quorate("apply", status=None).stdout, "except for compute nodes, which Nova lacks"
    (idle,) = {"cmp1", "cmp2"} - {before[HOST]}
    reference.on(idle, "systemctl", "restart", "nova-compute")  # as after a power cut
    records = "SELECT host FROM nova.compute_nodes"
    await_that(lambda: reference.sql("ctl1", records) == idle, "only the restarted node has a new record")
    restore(reference, tmp_path)
    await_that(lambda: "NRestarts=1" in reference.on(idle, "systemctl", "show", "nova-compute"), "its restart")
    await_that(lambda: {*reference.json("status", status=None)["compute_nodes"].values()} == {"up"}, "both are up")

    assert_writes(reference, before["addresses"]["first"][-1])
    assert reference.on(before[HOST], *process) == qemu
    reference.await_ready()
    openstack(reference, "server", "migrate", "--live-migration", "--wait", "first")
    assert first(reference)[HOST] != before[HOST]
    test_key_manager.assert_attaches(reference, encrypted)
    reference.quorate("verify", timeout=2400)
