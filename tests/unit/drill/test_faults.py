"""The effects of each fault: lost nodes and cut links, and healing without this machine."""

import asyncio
import dataclasses
import re
import string
from collections.abc import Sequence
from pathlib import Path

import pytest

from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.design import Design, work_out
from quorate.drill.faults import FAULTS, Cut, Fault, Fencing, Tools, netem, network, targets
from quorate.drill.faults.targets import Target
from quorate.drill.faults.wiring import wiring
from quorate.drill.prediction.forecast import Fate, Forecast, predict
from quorate.drill.tools.commands import NodeCommands
from quorate.errors import HostError, Refused
from quorate.hosts import Hosts
from quorate.live.state import State

NODES = ("ctl1", "ctl2", "ctl3")
EXAMPLE = Path(__file__).parents[3] / "examples/cloud.yaml"
CLOUD = work_out(load(EXAMPLE.read_bytes(), EXAMPLE.name))


@pytest.fixture
def design(cluster: Cluster) -> Design:
    return work_out(cluster)


@pytest.fixture
def target(cluster: Cluster, design: Design) -> Target:
    return Target(("ctl1",), None, (), volume=design.volumes[0], wiring=wiring(cluster, design))


def pairs(cuts: Sequence[Cut], network: str) -> set[tuple[str | None, str | None]]:
    return {(cut.sender, cut.receiver) for cut in cuts if cut.network == network}


def both(*words: str) -> set[tuple[str, str]]:
    """`a-b` in both directions."""
    ends = [tuple(word.split("-")) for word in words]
    return {(a, b) for a, b in ends} | {(b, a) for a, b in ends}


def test_a_partition_separates_nodes_on_all_networks_but_no_clients(target: Target) -> None:
    for network_ in ("management", "storage"):
        assert pairs(network.isolation(target), network_) == both("ctl1-ctl2", "ctl1-ctl3")


def test_the_last_node_is_a_bridge_between_both_sides(target: Target) -> None:
    assert pairs(network.isolation_with_bridge(target), "storage") == both("ctl1-ctl2")


def test_a_one_way_partition_drops_only_sent_packets(target: Target) -> None:
    assert pairs(network.sent_packets(target), "management") == {("ctl1", "ctl2"), ("ctl1", "ctl3")}


def test_the_link_to_the_clients_network_is_cut_for_all_hosts(target: Target) -> None:
    cuts = network.clients(target)
    assert pairs(cuts, "management") == {("ctl1", None), (None, "ctl1")}
    assert not pairs(cuts, "storage")


@pytest.mark.parametrize(
    ("numbers", "ports"),
    [((0,), {"management": (5405,)}), ((1,), {"storage": (5406,)}), ((), {"management": (5405,), "storage": (5406,)})],
)
def test_a_ring_is_cut_for_corosync_only(
    target: Target, numbers: tuple[int, ...], ports: dict[str, tuple[int, ...]]
) -> None:
    cuts = network.rings(*numbers)(target)
    assert {cut.network: cut.ports for cut in cuts} == ports
    assert {cut.protocol for cut in cuts} == {"udp"}
    assert len(cuts) == 4 * len(ports)


def test_a_missing_ring_is_not_cut(target: Target) -> None:
    assert network.rings(2)(target) == []


def test_long_packets_vanish_on_the_replication_network(target: Target) -> None:
    cuts = network.long_packets(target)
    assert {(cut.network, cut.longer_than) for cut in cuts} == {("storage", network.LONGEST)}
    assert pairs(cuts, "storage") == both("ctl1-ctl2", "ctl1-ctl3")


def test_replication_is_cut_for_drbd_only(target: Target, design: Design) -> None:
    cuts = network.replication(target)
    assert {(cut.network, cut.protocol, cut.ports) for cut in cuts} == {("storage", "tcp", (design.volumes[0].port,))}
    assert pairs(cuts, "storage") == both("ctl1-ctl2")


@pytest.mark.parametrize(("name", "nodes"), [("replication-cut", ("ctl3",)), ("partition", NODES)])
def test_a_fault_that_would_cut_nothing_is_refused(name: str, nodes: tuple[str, ...], target: Target) -> None:
    tools = Tools(network=Cables(), in_lab=True)
    FAULTS[name].check(target, tools)
    with pytest.raises(Refused, match=f"{name} on .* would cut nothing"):
        FAULTS[name].check(dataclasses.replace(target, nodes=nodes), tools)


@pytest.mark.parametrize(
    ("nodes", "lost"),
    [
        (("ctl1",), ("ctl1",)),
        (("ctl1", "ctl3"), ("ctl2",)),  # the other side has no majority
    ],
)
def test_a_partition_loses_the_side_without_a_majority(nodes: tuple[str, ...], lost: tuple[str, ...]) -> None:
    assert FAULTS["partition"].loses(Target(nodes, None, ()), NODES) == lost


def test_two_halves_are_both_lost() -> None:
    nodes = ("ctl1", "ctl2", "ctl3", "ctl4")
    assert FAULTS["partition"].loses(Target(nodes[:2], None, ()), nodes) == nodes


def test_a_killed_daemon_loses_no_node_and_a_killed_corosync_does() -> None:
    target = Target(("ctl2",), None, ())
    assert FAULTS["attrd-kill"].loses(target, NODES) == ()
    assert FAULTS["corosync-kill"].loses(target, NODES) == ("ctl2",)


@pytest.mark.parametrize("fault", FAULTS.values(), ids=FAULTS)
def test_the_properties_of_a_fault_are_consistent(fault: Fault, design: Design) -> None:
    known = {name for _, name, _, _ in string.Formatter().parse(fault.description) if name}
    assert known <= {"target", "service"}
    assert set(fault.needs) <= set(Tools.__dataclass_fields__)
    if fault.predicted:
        assert fault.fencing is Fencing.REQUIRED, "the dependency graph predicts that lost nodes are fenced"
    if fault.safe:
        assert set(fault.needs) <= {"processes", "commands", "membership", "packages"}, (
            "a real cluster has no other tools"
        )
    for usual in fault.default_targets:
        aim = targets.parse(usual.replace("*", "database"), CLOUD if fault.needs_server else design)
        fault.check_aim(aim)


def test_a_dead_bmc_prevents_fencing_and_failover(cluster: Cluster, design: Design) -> None:
    def forecast(active: str) -> Forecast:
        nodes = FAULTS["bmc-dead"].loses(Target(("ctl1",), None, ()), NODES)
        return predict(cluster, design, (*nodes, *(f"{node}:bmc" for node in nodes)), {"database": active})

    assert FAULTS["bmc-dead"].disables_bmcs
    assert (forecast("ctl1").lost, forecast("ctl1").fenced) == (("ctl1",), ())
    assert forecast("ctl1").fates == {"database": Fate.GONE}
    assert forecast("ctl2").fates == {"database": Fate.STAYS}


FENCED = {Fencing.NONE: "no", Fencing.ALLOWED: "may be", Fencing.REQUIRED: "yes", Fencing.ANY_NODE: "any node may be"}
"""As the table in docs/drills.md has it."""


def documented() -> list[tuple[list[str], str, str, str]]:
    """The table in docs/drills.md: the names in each row, effect, where, fenced."""
    text = (Path(__file__).parents[3] / "docs/drills.md").read_text()
    (table,) = [part for part in text.split("\n\n") if part.startswith("| fault | effect | where | fenced |")]
    rows = [[cell.strip() for cell in line.strip("|").split("|")] for line in table.splitlines()[2:]]
    return [([name.strip("`") for name in row[0].split(", ")], row[1], row[2], row[3]) for row in rows]


def test_the_documentation_has_every_fault() -> None:
    assert {name: (where, fenced) for names, _, where, fenced in documented() for name in names} == {
        name: (
            "any" if fault.safe else "lab",
            "once healed" if fault.disables_bmcs else "as predicted" if fault.targets_parts else FENCED[fault.fencing],
        )
        for name, fault in FAULTS.items()
    }


@pytest.mark.parametrize(("names", "effect"), [pytest.param(*row[:2], id=row[0][0]) for row in documented()])
def test_the_documentation_has_the_same_figures_as_the_descriptions(names: list[str], effect: str) -> None:
    def figures(text: str) -> set[str]:
        return set(re.findall(r"\b\d+(?:\.\d+)?\b", text))

    described = " ".join(FAULTS[name].description for name in names)
    assert figures(effect) == figures(described.replace("link 0", "link").replace("link 1", "link"))


class Cables:
    """A network that does nothing."""

    async def cut(self, cuts: Sequence[Cut], every: float | None = None) -> None:
        """Does nothing."""

    async def mend(self) -> None:
        """Does nothing."""

    async def impersonate(self, address: str) -> None:
        """Does nothing."""

    async def banish(self) -> None:
        """Does nothing."""


class FailingCommands:
    """Commands that fail on every node. It records the calls."""

    def __init__(self) -> None:
        self.asked: list[str] = []
        self.pending_timers: set[str] = set()

    async def run(self, node: str, *argv: str) -> None:
        self.asked.append(f"run {node}")
        raise HostError("no answer", where=node)

    async def run_later(self, node: str, name: str, seconds: float, *argv: str) -> None:
        self.asked.append(f"timer {node}")

    async def undo(self, node: str, name: str, *argv: str, others: Sequence[str] = ()) -> None:
        self.asked.append(f"undo {node}")


@pytest.mark.parametrize("name", [fault.name for fault in FAULTS.values() if fault.needs == ("commands",)])
def test_healing_is_harmless_if_no_node_answers(name: str, target: Target) -> None:
    async def heal() -> None:
        await FAULTS[name].heal(Tools(commands=NodeCommands(Unreachable())), target)

    asyncio.run(heal())


class Unreachable(Hosts):
    def __init__(self) -> None:
        super().__init__([])

    async def host(self, name: str) -> None:  # type: ignore[override]
        raise HostError("no answer", where=name)


@pytest.mark.parametrize("fault", [*netem.FAULTS, FAULTS["corosync-freeze"]], ids=lambda fault: fault.name)
def test_the_node_s_timer_is_set_before_the_fault(fault: Fault, target: Target) -> None:
    commands = FailingCommands()

    async def inject() -> None:
        await fault.inject(Tools(commands=commands), target)

    with pytest.raises(HostError):
        asyncio.run(inject())
    assert commands.asked == ["timer ctl1", "run ctl1"]


def test_only_safe_faults_are_allowed_outside_a_lab(target: Target) -> None:
    tools = Tools(commands=NodeCommands(Hosts([])))
    FAULTS["loss"].check(target, tools)
    with pytest.raises(Refused, match="panic is allowed in a lab only"):
        FAULTS["panic"].check(target, tools)
    with pytest.raises(Refused, match="partition needs network"):
        FAULTS["partition"].check(target, tools)


@pytest.mark.parametrize(
    ("text", "nodes"),
    [
        ("dc", ("ctl3",)),
        ("one", ("ctl2",)),  # the active node
        ("minority", ("ctl2",)),
        ("half", ("ctl2",)),
        ("majority", ("ctl2", "ctl1")),
    ],
)
def test_shares_start_with_the_busiest_nodes(design: Design, text: str, nodes: tuple[str, ...]) -> None:
    state = State(
        nodes={},
        quorate=True,
        dc="ctl3",
        resources=(),
        replicas={},
        links={},
        fencing={},
        failed_actions=(),
        active={"database": "ctl2"},
    )
    assert targets.resolve(targets.parse(text, design), design, state).nodes == nodes
