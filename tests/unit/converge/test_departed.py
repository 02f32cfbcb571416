"""Nodes that left the cluster file: found in the others' corosync.conf, and cleaned even after an interruption."""

import asyncio
import contextlib
from collections.abc import Iterator

import pytest

from quorate.cluster.loading import load
from quorate.design import corosync, work_out
from quorate.errors import Refused
from quorate.hosts import Endpoint, Result, Unreachable
from quorate.hosts.facts import CommandOutput, DrbdState, FileState, HostState
from quorate.node.inspection.host import corosync_addresses
from quorate.steps.removal import departed
from quorate.steps.removal.departed import KEY, Clean, Remember, Stop

NODES = ("ctl1", "ctl2", "ctl3")
BEFORE = load(b"cluster: lab\nnodes: [ctl1, ctl2, ctl3, ctl4]\nservices: {database: {on: [ctl1, ctl4]}}\n", "lab.yaml")
MEMBERS = {name: tuple(each) for name, each in corosync_addresses(corosync.conf(BEFORE)).items()}
MARK = f"left:ctl4@{','.join(MEMBERS['ctl4'])}"
ONLINE = (
    '<pacemaker-result><summary><current_dc present="true" name="ctl2" with_quorum="true"/></summary><nodes>'
    + "".join(f'<node name="{name}" online="true" pending="false"/>' for name in MEMBERS)
    + "</nodes><resources/></pacemaker-result>"
)


def view(*, marked: bool = False, **changes: object) -> dict[str, HostState]:
    """The hosts before corosync.conf is replaced, or after that."""
    members = {name: each for name, each in MEMBERS.items() if name in NODES or not marked}
    found = {
        "corosync_addresses": members,
        "pending": frozenset({MARK} if marked else ()),
        "files": {KEY: FileState("ours", 0o400, "root", "root")},
        "outputs": {"crm_mon": CommandOutput(0, ONLINE, ""), "cib": CommandOutput(0, "<cib/>", "")},
    }
    return {name: HostState(name, **(found | changes)) for name in NODES}  # type: ignore[arg-type]


class Network:
    """Stands for `Hosts`: records the commands of all hosts. `answers` are outputs on the node that left."""

    def __init__(self, **answers: str) -> None:
        self.answers = {"uname": "ctl4", "sha256sum": f"ours  {KEY}"} | answers
        self.ran: list[str] = []
        self.asked: list[str] = []

    @contextlib.asynccontextmanager
    async def beside(self, endpoint: Endpoint) -> "Iterator[Network]":  # type: ignore[misc]
        self.asked.append(endpoint.address)
        yield self

    async def host(self, name: str) -> "Host":
        if name == "ctl4" and self.answers.get("reached", self.asked[-1]) != self.asked[-1]:
            raise Unreachable("no answer", where=name)
        return Host(name, self)


class Host:
    def __init__(self, name: str, network: Network) -> None:
        self.name, self.network = name, network

    async def run(self, *argv: str, **_: object) -> Result:
        self.network.ran.append(f"{self.name}: {' '.join(argv)}")
        return Result(0, self.network.answers.get(argv[0], ""), "", 0.0)

    async def python(self, *_: object) -> dict[str, object]:
        return {"own": {"/etc/quorate/bmc/10.29.0.11": {}}}

    async def put(self, path: str, *_: object, **__: object) -> None:
        self.network.ran.append(f"{self.name}: put {path}")


def carry_out(step: Clean | Stop | Remember, state: dict[str, HostState], network: Network) -> list[str]:
    said: list[str] = []
    asyncio.run(step.do(network, state, said.append))  # type: ignore[arg-type]
    return said


def test_the_plan_names_the_node_before_and_after_an_interruption() -> None:
    for state in (view(), view(marked=True)):
        assert Stop(NODES, ()).differs(state) == Clean(NODES).differs(state) == "ctl4"
    assert Remember("ctl1", NODES).differs(view()) == "ctl4"
    assert Remember("ctl1", NODES).differs(view(marked=True)) is None


@pytest.mark.parametrize("members", [{}, {"node1": ("127.0.0.1",)}, {name: MEMBERS[name] for name in NODES}])
def test_without_a_node_that_left_nothing_is_due(members: dict[str, tuple[str, ...]]) -> None:
    """A new host, one with Debian's example file, and a member."""
    state = view(corosync_addresses=members)
    assert [step.differs(state) for step in (Remember("ctl1", NODES), Stop(NODES, ()), Clean(NODES))] == [None] * 3


def test_its_address_is_marked_before_the_file_with_it_is_replaced() -> None:
    network = Network()
    carry_out(Remember("ctl1", NODES), view(), network)
    assert network.ran == [f"ctl1: put /var/lib/quorate/pending/{MARK}"]


def test_it_is_cleaned_at_the_first_address_that_answers() -> None:
    network = Network(reached=MEMBERS["ctl4"][1])
    carry_out(Clean(NODES), view(marked=True), network)
    assert network.asked == list(MEMBERS["ctl4"])
    on_it = [line for line in network.ran if line.startswith("ctl4: ")]
    assert "ctl4: rm -f -- /etc/quorate/bmc/10.29.0.11" in on_it
    assert on_it[-1] == f"ctl4: rm -f -- {corosync.PATH} {KEY}"
    assert sum(MARK in line for line in network.ran) == len(NODES)


@pytest.mark.parametrize("answers", [{"sha256sum": f"other  {KEY}"}, {"sha256sum": ""}, {"uname": "web7"}])
def test_a_host_that_is_not_this_cluster_s_any_more_stays_as_it_is(answers: dict[str, str]) -> None:
    network = Network(**answers)
    carry_out(Clean(NODES), view(marked=True), network)
    assert not [line for line in network.ran if line.startswith("ctl4: ") and ("rm" in line or "systemctl" in line)]
    assert any(MARK in line for line in network.ran), "there is nothing left to do"


def test_an_unreachable_node_is_named_with_what_to_do() -> None:
    network = Network(reached="")
    said = carry_out(Clean(NODES), view(marked=True), network)
    assert "ctl4 keeps its passwords" in said[0]
    assert network.ran == []
    [notice] = departed.notices(NODES, view(marked=True))
    assert notice.startswith("ctl4 (")
    assert f"rm -rf {KEY}" in notice
    assert list(departed.notices(NODES, view())) == [], "the first `apply` can still do it"


def test_it_is_stopped_only_if_its_data_is_elsewhere_too() -> None:
    after = load(b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {on: [ctl1, ctl2]}}\n", "lab.yaml")
    volumes = work_out(after).volumes
    pair = {"database": frozenset({"ctl1", "ctl4"})}
    for disk in ("Inconsistent", "UpToDate"):
        drbd = {0: DrbdState("Connected", "Secondary", "Primary", disk, "UpToDate", None, 0)}
        network, state = Network(), view(marked=True, drbd=drbd, drbd_hosts=pair)
        if disk == "Inconsistent":
            with pytest.raises(Refused, match="isn't current"):
                carry_out(Stop(NODES, volumes), state, network)
            assert network.ran == []
        else:
            carry_out(Stop(NODES, volumes), state, network)
            assert network.ran[-1] == "ctl4: systemctl stop -- pacemaker.service corosync.service"
