"""Compute nodes, from nothing but Debian to their registration in Nova. Commands change the replaced hosts."""

import asyncio
import dataclasses
import hashlib
import re
import time
from collections.abc import Mapping, Sequence

import pytest

from quorate.cluster.loading import load
from quorate.converge import ComputeNodes, compute_nodes, obstacles
from quorate.converge.compute_nodes import DOWN, UNKNOWN, UNREGISTERED, UP, Result, look
from quorate.design import work_out
from quorate.errors import HostError
from quorate.hosts import Hosts, NewFile, Unreachable
from quorate.hosts import Result as Answer
from quorate.hosts.facts import FileState, HostState, Release, Request, SqlState, UnitState
from quorate.progress import Silent
from quorate.steps.host import hypervisors
from quorate.steps.step import Phase

from .api_services import secret

SERVICES = "{database: , messaging: , identity: , image: , placement: , compute: , network: }"
FILE = f"cluster: cloud\nnodes: [ctl1, ctl2, ctl3]\ncompute-nodes: [cmp1, cmp2]\nservices: {SERVICES}\n"
CLUSTER = load(FILE.encode(), "cloud.yaml")
DESIGN = work_out(CLUSTER)
COMPUTE = "nova-compute.service"


class World:
    """Two compute nodes with Debian, and Nova's database on ctl2."""

    def __init__(self) -> None:
        self.states = {
            name: HostState(
                name,
                hostname=name,
                release=Release("debian", "13"),
                free={"/": 4 << 30},
                addresses={str(link.address.ip): True for link in node.links.values()},
            )
            for name, node in CLUSTER.compute_nodes.items()
        }
        self.off: set[str] = set()
        self.silent: set[str] = set()
        """Where nova-compute starts, but never registers itself."""
        self.texts, self.domains, self.users = {}, {}, {}
        self.database = True
        self.hypervisors: dict[str, bool] = {}
        self.mapped: frozenset[str] = frozenset()

    async def inspect_host(self, _hosts: Hosts, name: str, request: Request) -> HostState:
        assert request.addresses
        if name in self.off:
            raise Unreachable("no answer", where=name, todo="Switch it on.")
        lines = {each for each in request.lines if re.search(each[1], self.texts.get((name, each[0]), ""), re.M)}
        return dataclasses.replace(self.states[name], lines=lines)

    async def inspect_hosts(self, _hosts: Hosts, requests: Mapping[str, Request]) -> dict[str, HostState | HostError]:
        assert all(request.hypervisors or request.broker for request in requests.values())
        reported = {name: str(name in self.silent or time.monotonic()) for name in self.hypervisors}
        sql = (
            SqlState(hypervisors=dict(self.hypervisors), mapped=self.mapped, reported=reported)
            if self.database
            else None
        )
        return {"ctl1": HostError("off"), "ctl2": HostState("ctl2", sql=sql, broker_users=self.users)}

    async def host(self, name: str) -> "Machine":
        return Machine(self, name)


class Machine:
    """A connected host."""

    def __init__(self, world: World, name: str) -> None:
        self.world, self.name = world, name

    def change(self, **changes: object) -> None:
        self.world.states[self.name] = dataclasses.replace(self.world.states[self.name], **changes)  # type: ignore[arg-type]

    async def put(self, path: str, content: bytes, *, mode: int, owner: str = "root", group: str = "root") -> None:
        self.world.texts[self.name, path] = content.decode()
        file = FileState(hashlib.sha256(content).hexdigest(), mode, owner, group)
        self.change(files={**self.world.states[self.name].files, path: file})

    async def put_all(self, files: Sequence[NewFile]) -> None:
        for file in files:
            await self.put(**vars(file))

    async def python(self, _program: str, blocked: list[str]) -> None:
        assert COMPUTE in blocked

    async def run(self, *argv: str, **_: object) -> Answer:
        if argv[0] == "virsh":
            return Answer(0, self.world.domains.get(self.name, ""), "", 0.0)
        if argv[0] == "erl_call":
            self.world.users = {}
            return Answer(0, "{ok, done}", "", 0.0)
        if argv[0] == "nova-manage":
            self.world.mapped |= self.world.hypervisors.keys()
        elif argv[0] == "apt-get":
            wanted = DESIGN.compute_hosts[self.name]
            units = {unit.name: UnitState("loaded", "disabled", "inactive", False) for unit in wanted.units}
            self.change(packages=dict.fromkeys(wanted.packages, "1"), units=units)
        elif argv[:2] in (("systemctl", "enable"), ("systemctl", "start")):
            changes = {"enabled": "enabled"} if argv[1] == "enable" else {"active": "active"}
            units = dict(self.world.states[self.name].units)
            units |= {name: dataclasses.replace(unit, **changes) for name, unit in units.items() if name in argv}
            self.change(units=units)
            if argv[1] == "start" and COMPUTE in argv and self.name not in self.world.silent:
                self.world.hypervisors[self.name] = True
        return Answer(0, "", "", 0.0)


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> World:
    world = World()
    monkeypatch.setattr(compute_nodes, "inspect_host", world.inspect_host)
    monkeypatch.setattr(compute_nodes, "inspect_hosts", world.inspect_hosts)
    monkeypatch.setattr(compute_nodes, "UP_TIMEOUT", 0.1)
    return world


def apply(world: World) -> Result:
    return asyncio.run(ComputeNodes(CLUSTER, DESIGN, secret, world).apply(Silent()))  # type: ignore[arg-type]


def planned(world: World) -> Result:
    return asyncio.run(ComputeNodes(CLUSTER, DESIGN, secret, world).plan())  # type: ignore[arg-type]


def states(world: World) -> dict[str, str]:
    return asyncio.run(look(world, DESIGN))  # type: ignore[arg-type]


def test_a_new_compute_node_is_configured_and_registered_once(world: World) -> None:
    assert states(world) == {"cmp1": UNREGISTERED, "cmp2": UNREGISTERED}
    expected = {(each.step.host, each.step.title) for each, _ in planned(world).done}
    assert world.states["cmp1"].files == {}, "a plan changes nothing"
    result = apply(world)
    assert result.failures == {}
    assert {(each.step.host, each.step.title) for each, _ in result.done} == expected
    phases = [each.step.phase for each, _ in result.done if each.step.host in ("cmp1", None)]
    assert phases == sorted(phases, key=list(Phase).index)
    assert phases[-1] is Phase.COMPUTE_NODES
    assert states(world) == {"cmp1": UP, "cmp2": UP}
    assert apply(world) == planned(world) == Result()


def test_a_compute_node_that_is_off_is_named_and_delays_no_other(world: World) -> None:
    world.off = {"cmp1"}
    assert list(planned(world).failures) == ["cmp1"]
    result = apply(world)
    assert {name: error.todo for name, error in result.failures.items()} == {"cmp1": "Switch it on."}
    assert states(world) == {"cmp1": UNREGISTERED, "cmp2": UP}
    world.off = set()
    assert apply(world).failures == {}
    assert states(world) == {"cmp1": UP, "cmp2": UP}


def test_the_old_broker_account_stays_for_a_node_that_is_off(world: World) -> None:
    world.off, world.users = {"cmp1"}, {"nova-compute-0123abcd": ""}
    assert "RabbitMQ keeps nova-compute-0123abcd" in apply(world).notices[-1]
    assert world.users
    world.off = set()
    apply(world)
    assert not world.users


def test_an_obstacle_prevents_changes_on_this_host_alone(world: World) -> None:
    world.states["cmp2"] = dataclasses.replace(world.states["cmp2"], hostname="other")
    result = apply(world)
    assert list(result.failures) == ["cmp2"]
    assert "its host name is 'other'" in str(result.failures["cmp2"])
    assert world.states["cmp2"].files == {}


def test_a_nova_compute_that_does_not_register_itself_is_named(world: World) -> None:
    world.silent = {"cmp2"}
    result = apply(world)
    assert list(result.failures) == ["cmp2"]
    assert "journalctl -u nova-compute" in result.failures["cmp2"].todo


def test_states_in_nova(world: World) -> None:
    world.hypervisors, world.mapped = {"cmp1": False, "cmp2": True}, frozenset({"cmp1"})
    assert states(world) == {"cmp1": DOWN, "cmp2": UNREGISTERED}
    world.database = False
    assert states(world) == {"cmp1": UNKNOWN, "cmp2": UNKNOWN}


@pytest.mark.parametrize(
    ("found", "complaint"),
    [(None, "it has no interface `eno2`"), ("10.20.0.101", "`eno2` has the address 10.20.0.101"), ("", None)],
)
def test_an_interface_to_a_provider_network_exists_and_has_no_address(found: str | None, complaint: str | None) -> None:
    cluster = load(FILE.replace("network: ", "network: {provider_networks: {public: {nic: eno2}}}").encode(), "c.yaml")
    host = cluster.compute_nodes["cmp1"]
    assert obstacles.links(cluster, host).interfaces == {"eno2"}
    state = dataclasses.replace(World().states["cmp1"], interfaces={"eno2": found})
    complaints = [each.what for each in obstacles.of_host(cluster, work_out(cluster), state)]
    assert [complaint in each for each in complaints] == ([True] if complaint else [])


SERVERS = {hypervisors.DOMAINS: ["networks", "instance-0000002a.xml"]}


@pytest.mark.parametrize(
    ("offset", "folders", "words"),
    [
        (-600, {}, "s behind that of this machine"),
        (600, {}, "s ahead of"),
        (0, SERVERS, "servers of another cloud (1,"),
    ],
)
def test_an_unfit_host_stays_unchanged(world: World, offset: int, folders: dict, words: str) -> None:
    Machine(world, "cmp1").change(time=time.time() + offset, folders=folders)
    Machine(world, "cmp2").change(time=time.time() + 20)
    for result in (planned(world), apply(world)):
        assert list(result.failures) == ["cmp1"]
        assert words in result.failures["cmp1"].what
    assert (world.states["cmp1"].files, world.states["cmp1"].packages) == ({}, {})


def test_own_servers_are_no_obstacle(world: World) -> None:
    apply(world)
    Machine(world, "cmp1").change(folders=SERVERS)
    assert apply(world).failures == {}


def test_a_host_without_kvm_works_with_a_warning(world: World) -> None:
    Machine(world, "cmp1").change(folders={hypervisors.DEVICES: ["tun"]})
    Machine(world, "cmp2").change(folders={hypervisors.DEVICES: ["kvm", "tun"]})
    for result in (planned(world), apply(world)):
        (notice,) = result.notices
        assert "cmp1 has no KVM" in notice and not result.failures


@pytest.mark.parametrize("fails", [False, True])
def test_working_nodes_restart_one_after_the_other_until_one_fails(world: World, monkeypatch, fails: bool) -> None:
    apply(world)
    before = world.states["cmp1"]
    for name, state in world.states.items():
        newer = dataclasses.replace(state.files["/etc/nova/nova.conf"], written=1.0)
        Machine(world, name).change(files={**state.files, "/etc/nova/nova.conf": newer})
    events = []

    async def run(machine: Machine, *argv: str, **_: object) -> None:
        assert argv[:2] == ("systemctl", "restart")
        events.append(machine.name)
        await asyncio.sleep(0)
        events.append(machine.name)
        world.silent |= {machine.name} if fails else set()  # it still counts as up

    monkeypatch.setattr(Machine, "run", run)
    monkeypatch.setattr(compute_nodes, "UP_TIMEOUT", 0.1 if fails else 30)
    failures = apply(world).failures
    assert events == (["cmp1"] * 2 if fails else ["cmp1", "cmp1", "cmp2", "cmp2"])
    assert ("not changed, because cmp1 has failed" in str(failures)) is fails
    if fails:  # the next run doesn't break the next node
        world.states["cmp1"], world.hypervisors["cmp1"] = before, False
        assert "not changed" in str(apply(world).failures["cmp2"])


def test_batches() -> None:
    assert [len(each) for each in compute_nodes.batches([str(each) for each in range(30)])] == [1, 6, 6, 6, 6, 5]


@pytest.mark.parametrize("cmp2", ["has a server", "is off", "is empty"])
def test_all_nodes_change_the_store_of_disks_or_none(world: World, cmp2: str) -> None:
    apply(world)
    for name in world.states:
        in_ceph = world.texts[name, "/etc/nova/nova.conf"] + "images_type = rbd\n"
        asyncio.run(Machine(world, name).put("/etc/nova/nova.conf", in_ceph.encode(), mode=0o640))
    world.domains = {"cmp2": "instance-00000001\n"} if cmp2 == "has a server" else {}
    world.off = {"cmp2"} if cmp2 == "is off" else set()
    failures = apply(world).failures
    unchanged = {name for name in world.states if "= rbd" in world.texts[name, "/etc/nova/nova.conf"]}
    assert unchanged == failures.keys() == (set() if cmp2 == "is empty" else {"cmp1", "cmp2"})
