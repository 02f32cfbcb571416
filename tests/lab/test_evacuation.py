"""The reference cloud: its first server survives its compute node."""

import itertools
import json
import re
import shlex
import subprocess
import time

import pytest

from quorate.cluster.loading import load
from quorate.design import evacuation
from quorate.drill.faults.node import BUSY
from quorate.drill.probes.block_storage import BLOCKS
from quorate.drill.server.first import HOST
from quorate.lab import Lab
from quorate.node.evacuation import stages
from quorate.services.blocks import ceph

from .conftest import Site, await_that
from .test_ceph_cloud import changed, first
from .test_kernel_cloud import _get, _last_block, _written
from .test_total_loss import openstack
from .tutorial import Tutorial


@pytest.fixture
def cloud(reference: Site) -> Site:
    reference.await_ready(but="A failed action")
    return reference


class Guest:
    """The first server before a fault."""

    def __init__(self, cloud: Site) -> None:
        self.cloud, self.machines, server = cloud, Lab(cloud.state / "lab"), first(cloud)
        self.id, self.host, self.address = server["id"], server[HOST], server["addresses"]["first"][-1]
        self.other = min(load(cloud.file.read_bytes(), "").compute_nodes.keys() - {self.host})
        self.disk = self._disk()
        self.written, self.since = _last_block(cloud, self.address), time.monotonic()

    def _disk(self) -> str:
        rbd = ("rbd", "--conf", ceph.configuration("servers"), "--id", "cinder", "--format", "json")
        return json.loads(self.cloud.on(self.host, *rbd, "info", f"vms/{self.id}_disk"))["id"]

    def assert_writes_again(self) -> None:
        await_that(lambda: _written(self.cloud, self.address) > self.written, "the server writes again", 600)
        print(f"The server writes again after {time.monotonic() - self.since:.0f} s")
        blocks = [*map(int, _get(self.cloud, f"{self.address}{BLOCKS}").split())]
        assert {*blocks} >= {*range(max(1, self.written - 100), self.written + 2)}
        assert len({*blocks}) == len(blocks), "two writers"

    def assert_has_left(self) -> None:
        self.assert_writes_again()
        self.cloud.await_ready(but="A failed action")
        assert first(self.cloud)[HOST] != self.host
        assert self.id not in self.cloud.on(self.host, "virsh", "list", "--all", "--uuid")
        assert self._disk() == self.disk


def await_status(cloud: Site, words: str) -> str:
    found = []

    def says() -> bool:
        found.extend(each for each in cloud.json("status", status=None)["missing"] if words in each)
        return bool(found)

    await_that(says, f"`status` says {words!r}")
    return found[0]


def protection(cloud: Site) -> dict:
    return cloud.json("status", status=None)["protection"]


def test_a_server_survives_the_power_cut_of_its_node(cloud: Site) -> None:
    cloud.on("ctl1", "crm_resource", "--cleanup")
    guest = Guest(cloud)
    Tutorial(cloud.file).follow("Run a drill")
    compared = json.loads(max(cloud.state.glob("drills/*/report.json")).read_text())["prediction"]
    assert compared["forecast"]["fenced"] == compared["seen"]["fenced"] == [guest.host]
    guest.assert_has_left()


@pytest.mark.long
@pytest.mark.parametrize("fault", ["node-freeze", "partition"])
def test_a_server_survives_its_node(cloud: Site, fault: str) -> None:
    cloud.on("ctl1", "crm_resource", "--cleanup")
    guest = Guest(cloud)
    said = cloud.quorate("drill", fault, "--on", "server", "--probe", "block-storage", "--quick", "--patience", "400")
    assert f"{guest.host} lost and fenced" in said.stdout
    guest.assert_has_left()


@pytest.mark.long
def test_a_crashed_qemu_is_restarted_and_a_guest_that_shuts_down_is_not(cloud: Site) -> None:
    guest = Guest(cloud)
    cloud.on(guest.host, "pkill", "-KILL", "qemu-system")
    guest.assert_writes_again()
    await_that(lambda: first(cloud)["status"] == "ACTIVE", "the end of the restart")
    cloud.on(guest.host, "virsh", "shutdown", guest.id)
    await_that(lambda: first(cloud)["status"] == "SHUTOFF", "the state SHUTOFF", 90)
    openstack(cloud, "server", "start", "first")


def await_domain(guest: Guest) -> None:
    """Until the target has defined the server: its ports and volumes have moved."""
    guest.cloud.on(guest.other, "sh", "-c", f"until grep -qrs {guest.id} /etc/libvirt/qemu; do sleep 0.1; done")


@pytest.mark.long
def test_the_controller_is_lost_during_the_evacuation(cloud: Site) -> None:
    guest, active = Guest(cloud), cloud.json("status", status=None)["active"]["compute"]
    log = ("journalctl", f"--unit={evacuation.UNIT}", f"--since=@{time.time():.0f}")
    guest.machines.power_off(guest.host)
    await_that(lambda: " requested" in cloud.on(active, *log), "the request")
    guest.machines.power_off(active)
    guest.assert_has_left()


@pytest.mark.long
@pytest.mark.parametrize("lost", ["node", "program"])
def test_the_target_is_lost_during_the_evacuation(cloud: Site, lost: str) -> None:
    guest = Guest(cloud)
    guest.machines.power_off(guest.host)
    await_domain(guest)
    if lost == "node":
        guest.machines.power_off(guest.other)
    else:
        cloud.on(guest.other, "systemctl", "kill", "--signal=KILL", "nova-compute")
    await_that(lambda: first(cloud)[HOST] == guest.other, "another attempt", 600)
    guest.assert_has_left()
    assert "interrupted evacuation" in cloud.on(guest.other, "journalctl", "--boot", "--unit=nova-compute")


@pytest.mark.long
def test_a_late_message_starts_no_server(cloud: Site) -> None:
    guest = Guest(cloud)
    active = cloud.json("status", status=None)["active"]["compute"]
    log = ("journalctl", f"--since=@{time.time():.0f}", "--unit")
    cloud.on(guest.other, "systemctl", "stop", "nova-compute")  # Nova counts it as up for another minute
    guest.machines.power_off(guest.host)
    try:
        await_that(lambda: cloud.on(active, *log, evacuation.UNIT).count(" requested") > 1, "the second request")
    finally:
        cloud.on(guest.other, "systemctl", "start", "nova-compute")
    guest.assert_has_left()
    assert "revoked or claimed" in cloud.on(guest.other, *log, "nova-compute")


@pytest.mark.long
def test_status_names_the_servers_that_wait_and_they_do(cloud: Site) -> None:
    guest, value = Guest(cloud), ("-f", "value", "-c", "id")
    group = openstack(cloud, "server", "group", "create", "--policy=anti-affinity", *value, "apart")
    create = ("server", "create", "--image=first", "--flavor=first", "--network=first", "--use-config-drive", "--wait")
    here, apart = f"--host={guest.host}", f"--hint=group={group}"
    options = {"a": (here, apart), "b": (apart,), "out": (here, "--property=quorate:evacuate=no"), "off": (here,)}
    ids = {name: openstack(cloud, *create, *value, *own, name) for name, own in options.items()}
    try:
        openstack(cloud, "server", "stop", "off")
        reasons = {ids["a"]: "no room", ids["b"]: "no room", ids["out"]: "opted out"}
        counted = {"running": 4, "unprotected": reasons, "racks": {}}
        # Beside five emulated servers, a survey takes 20 s. The pause after it is ten times as long.
        await_that(lambda: protection(cloud) == counted, "the survey", 600)
        assert "1 of 4 running servers" in str(cloud.json("check", status=None)["findings"])
        guest = Guest(cloud)
        guest.machines.power_off(guest.host)
        guest.assert_has_left()
        listing = ("server", "list", here, "-f", "value", "-c", "Name", "-c", "Status", "--sort-column=Name")
        await_that(lambda: openstack(cloud, *listing) == "a ACTIVE\noff SHUTOFF\nout ACTIVE", "their start")
    finally:
        openstack(cloud, "server", "delete", "--wait", *ids)
        openstack(cloud, "server", "group", "delete", group)


@pytest.mark.long
@pytest.mark.timeout(3600)
def test_half_an_hour_of_stress_fences_no_compute_node(cloud: Site) -> None:
    """As `bench.false_alarms` does it for controllers. The lengths of the pauses are the subject of this test."""
    guest, began, nodes = Guest(cloud), time.time(), {"cmp1": "10.20.0.101", "cmp2": "10.20.0.102"}
    start = ("systemd-run", "--quiet", "--collect", "--property=RuntimeMaxSec=1900", "--unit")
    writer = "while dd if=/dev/zero of=/var/tmp/zeros bs=1M count=32 conv=notrunc,fsync status=none; do :; done"
    # On the lab's bridges, because a container can't load netem.
    nft = guest.machines.namespace.argv("nft")
    loss = "add table bridge loss; add chain bridge loss out { type filter hook forward priority 0; }; "
    loss += f"add rule bridge loss out ip saddr {{ {', '.join(nodes.values())} }} numgen random mod 20 0 counter drop"
    subprocess.run([*nft, loss], check=True)
    try:
        for name in nodes:
            cloud.on(name, *start, "stress", "sh", "-c", f"{writer} & {BUSY}")
        for name, pause in zip(itertools.cycle(nodes), itertools.cycle([0.2] * 20 + [5])):
            guest.machines.freeze(name)
            time.sleep(pause)
            guest.machines.thaw(name)
            time.sleep(3)
            assert not [each for each in guest.machines.bmc_log(name) if each["time"] > began]
            if time.time() > began + 1800:
                break
        assert re.search("packets [1-9]", subprocess.check_output([*nft, "list table bridge loss"], text=True))
    finally:
        subprocess.run([*nft, "delete table bridge loss"], check=True)
        for name in nodes:
            cloud.on(name, "systemctl", "stop", "stress")
    assert first(cloud)[HOST] == guest.host


@pytest.mark.long
def test_a_frozen_node_is_switched_off_and_waits_if_it_returns_early(cloud: Site) -> None:
    guest = Guest(cloud)
    active, boot = cloud.json("status", status=None)["active"]["compute"], cloud.boot(guest.host)
    log = ("journalctl", f"--unit={evacuation.UNIT}", f"--since=@{time.time():.0f}")
    guest.machines.freeze(guest.host)
    await_that(lambda: " requested" in cloud.on(active, *log), "the request")
    cloud.on(active, "systemctl", "stop", evacuation.UNIT)
    try:
        guest.machines.thaw(guest.host)
        guest.machines.power_on(guest.host)
        log = ("journalctl", "--boot", "--unit=nova-compute")
        await_that(lambda: stages.FENCED in cloud.on(guest.host, *log, check=False), "nova-compute waits")
        assert cloud.boot(guest.host) != boot
        assert guest.id not in cloud.on(guest.host, "virsh", "list", "--uuid")
    finally:
        cloud.on(active, "systemctl", "start", evacuation.UNIT)
    guest.assert_has_left()


@pytest.mark.long
def test_a_dead_bmc_needs_an_operator(cloud: Site) -> None:
    guest = Guest(cloud)
    guest.machines.break_bmc(guest.host, "dead")
    guest.machines.power_off(guest.host)
    try:
        command = re.search("run: openstack (.*)", await_status(cloud, "can't be fenced"))[1]
        with pytest.raises(AssertionError, match="still in use"):
            openstack(cloud, "server", "evacuate", guest.id)
        openstack(cloud, *shlex.split(command))
        guest.assert_writes_again()
    finally:
        guest.machines.repair_bmc(guest.host)
    guest.assert_has_left()


@pytest.mark.long
def test_without_room_a_server_starts_with_its_node(cloud: Site) -> None:
    guest = Guest(cloud)
    other = ("compute", "service", "set", guest.other, "nova-compute")
    openstack(cloud, *other, "--disable")
    try:
        guest.machines.power_off(guest.host)
        await_status(cloud, "no other node fits")
        guest.assert_writes_again()
    finally:
        openstack(cloud, *other, "--enable")
    assert first(cloud)[HOST] == guest.host


@pytest.mark.long
def test_it_can_be_switched_off(cloud: Site) -> None:
    with changed(cloud, "evacuate: true", "evacuate: false"):
        cloud.quorate("apply")
    assert cloud.on("ctl1", "systemctl", "is-active", evacuation.UNIT, check=False).strip() == "inactive"
    assert not cloud.on("ctl1", "find", "/etc/quorate/evacuation", "-type", "f")
    cloud.quorate("apply")
