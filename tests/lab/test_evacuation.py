"""The reference cloud with `evacuate`: its first server survives its compute node."""

import json
import re
import shlex
import time

import pytest

from quorate.design import evacuation
from quorate.drill.probes.block_storage import BLOCKS
from quorate.drill.server.first import HOST
from quorate.lab import Lab
from quorate.node.evacuation import stages
from quorate.services.blocks import ceph

from .conftest import Site, await_that
from .test_ceph_cloud import first
from .test_kernel_cloud import _get, _written
from .test_total_loss import openstack

OFF, ON = "  compute: #", "  compute: {evacuate: true} #"


@pytest.fixture
def cloud(reference: Site) -> Site:
    if OFF in (text := reference.file.read_text()):
        spec = Lab(reference.state / "lab").spec
        nodes = {name: {"bmc": {"ipmi": str(spec.machine(name).bmc.address)}} for name in ("cmp1", "cmp2")}
        reference.file.write_text(text.replace(OFF, ON).replace("nodes: [cmp1, cmp2]", f"nodes: {json.dumps(nodes)}"))
        reference.quorate("apply")
    reference.await_ready(but="A failed action")
    return reference


class Guest:
    """The first server before a fault."""

    def __init__(self, cloud: Site) -> None:
        self.cloud, self.machines, server = cloud, Lab(cloud.state / "lab"), first(cloud)
        self.id, self.host, self.address = server["id"], server[HOST], server["addresses"]["first"][-1]
        await_that(lambda: _written(cloud, self.address), "the server writes")
        self.disk = self._disk()
        self.written, self.since = _written(cloud, self.address), time.monotonic()

    def _disk(self) -> str:
        rbd = ("rbd", "--conf", ceph.configuration("servers"), "--id", "cinder", "--format", "json")
        return json.loads(self.cloud.on(self.host, *rbd, "info", f"vms/{self.id}_disk"))["id"]

    def assert_writes_again(self) -> None:
        await_that(lambda: _written(self.cloud, self.address) > self.written, "the server writes again", 300)
        print(f"The server writes again after {time.monotonic() - self.since:.0f} s")
        blocks = {*map(int, _get(self.cloud, f"{self.address}{BLOCKS}").split())}
        assert blocks >= {*range(max(1, self.written - 100), self.written + 2)}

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


def test_a_server_survives_the_power_cut_of_its_node(cloud: Site) -> None:
    await_that(lambda: cloud.json("status", status=None)["protection"]["running"], "the count of servers")
    guest = Guest(cloud)
    guest.machines.power_off(guest.host)
    guest.assert_has_left()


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
    other = ("compute", "service", "set", *{"cmp1", "cmp2"} - {guest.host}, "nova-compute")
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
    cloud.file.write_text(cloud.file.read_text().replace(ON, OFF))
    cloud.quorate("apply")
    assert cloud.on("ctl1", "systemctl", "is-active", evacuation.UNIT, check=False).strip() == "inactive"
    assert not cloud.on("ctl1", "find", "/etc/quorate/evacuation", "-type", "f")
