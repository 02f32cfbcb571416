"""When one copy may replace the other: the state of the nodes, of DRBD and of the constraint decide."""

import asyncio
import dataclasses

import pytest
from tests.unit.node.test_fence_peer import FENCED, LOST, MEMBER, document

from quorate.errors import HostError, Refused
from quorate.hosts import Result, Unreachable
from quorate.hosts.facts import CommandOutput, DrbdState, HostState
from quorate.hosts.generations import Generations, Relation
from quorate.node.agents.fence_peer import constraint
from quorate.operations import recovery

from .settled import DESIGN, settled

(VOLUME,) = DESIGN.volumes
SINCE = 1763845201
HELD = constraint("database", "database-volume", "ctl1", f"{SINCE}-0a1b2c3d")

A, B, C, D = (f"{number:016X}" for number in (0xA0, 0xB0, 0xC0, 0xD0))
NONE = f"{0:016X}"


def generations(*identifiers: str) -> Generations:
    return Generations.parse(":".join([*identifiers, *[NONE] * (4 - len(identifiers)), "1:1:0:1:0:0:0"]) + "\n")


@pytest.mark.parametrize(
    ("own", "peer", "relation"),
    [
        ((A,), (A,), Relation.EQUAL),
        ((f"{0xA1:016X}",), (A,), Relation.EQUAL),
        ((A,), (B, A), Relation.OLDER),
        ((A,), (C, NONE, B, A), Relation.OLDER),
        ((C, A), (B, A), Relation.SPLIT),
        ((C, A), (D, B, A), Relation.SPLIT),
        ((A,), (B,), Relation.UNRELATED),
        ((f"{4:016X}",), (B, A), Relation.OLDER),
    ],
    ids=["in sync", "a primary", "missed writes", "missed two", "both wrote", "both wrote, one twice", "other", "new"],
)
def test_generations_show_which_copy_has_all_data(
    own: tuple[str, ...], peer: tuple[str, ...], relation: Relation
) -> None:
    mirrored = {Relation.OLDER: Relation.NEWER}
    assert generations(*own).compare(generations(*peer)) is relation
    assert generations(*peer).compare(generations(*own)) is mirrored.get(relation, relation)


class World:
    """Three nodes. ctl1 has written alone and is off; ctl2 has the older copy."""

    def __init__(self) -> None:
        self.cib = {"ctl1": FENCED[1], "ctl2": MEMBER[1], "ctl3": MEMBER[1]}
        self.constraints = HELD
        self.drbd = {"ctl2": DrbdState("WFConnection", "Secondary", "Unknown", "Outdated", "DUnknown", None, 0)}
        self.down = {"ctl1"}
        self.generations = {"ctl1": generations(B, A), "ctl2": generations(A)}

    async def inspect(self, _hosts: object, _requests: object) -> dict[str, HostState | HostError]:
        document_ = document(self.cib, constraints=self.constraints)
        return {
            name: Unreachable("no answer", where=name)
            if name in self.down
            else dataclasses.replace(
                state,
                drbd={VOLUME.minor: self.drbd[name]} if name in self.drbd else {},
                outputs={**state.outputs, "cib": CommandOutput(0, document_, "")},
            )
            for name, state in settled().items()
        }

    def returns(self, connection: str = "StandAlone") -> None:
        """ctl1 starts again with its copy."""
        self.down, self.cib["ctl1"] = set(), MEMBER[1]
        self.drbd["ctl1"] = DrbdState(connection, "Secondary", "Unknown", "UpToDate", "DUnknown", None, 4096)


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> World:
    world = World()

    async def read(host: "Node", _volume: object) -> Generations:
        return world.generations[host.name]

    monkeypatch.setattr(recovery, "inspect_hosts", world.inspect)
    monkeypatch.setattr(recovery, "_generations", read)
    return world


class Node:
    def __init__(self, name: str) -> None:
        self.name = name

    async def run(self, *_argv: str, **_: object) -> Result:
        raise AssertionError("`examine` changes nothing")


class Nodes:
    async def host(self, name: str) -> Node:
        return Node(name)


def examine(keep: str = "ctl2") -> recovery.Decision:
    return asyncio.run(recovery.examine(Nodes(), DESIGN, VOLUME, keep))  # type: ignore[arg-type]


def test_the_copy_that_remains_can_replace_a_lost_one(world: World) -> None:
    decision = examine()
    assert (decision.keep, decision.other) == ("ctl2", "ctl1")
    assert (decision.is_split, decision.moves, decision.wrote_alone) == (False, False, True)
    assert decision.since == SINCE


def test_a_record_without_a_time_is_enough(world: World) -> None:
    world.constraints = constraint("database", "database-volume", "ctl1", "0a1b2c3d")
    assert examine().wrote_alone
    assert examine().since is None


def test_without_a_record_the_copy_is_probably_complete(world: World) -> None:
    world.constraints = ""
    world.drbd["ctl2"] = dataclasses.replace(world.drbd["ctl2"], disk="Consistent")
    assert not examine().wrote_alone
    del world.drbd["ctl2"]  # for minutes, after promotions that failed
    assert not examine().wrote_alone
    world.cib["ctl2"] = FENCED[1]
    assert "DRBD doesn't run on ctl2" in refusal()


def test_a_split_brain_can_be_decided_for_either_side(world: World) -> None:
    world.returns()
    world.generations["ctl2"] = generations(C, A)
    for keep, other in (("ctl1", "ctl2"), ("ctl2", "ctl1")):
        decision = examine(keep)
        assert (decision.other, decision.is_split) == (other, True)
        assert decision.changed == {"ctl1": 4096, "ctl2": 0}


def test_copies_without_a_common_past_are_a_split_brain(world: World) -> None:
    """A forced promotion leaves that on a volume that never had a resync."""
    world.returns()
    assert not _with(world, generations(D, C)).is_related
    assert _with(world, generations(C, A)).is_related


def _with(world: World, own: Generations) -> recovery.Decision:
    world.generations["ctl2"] = own
    return examine()


def refusal(keep: str = "ctl2") -> str:
    with pytest.raises(Refused) as refused:
        examine(keep)
    return f"{refused.value} {refused.value.todo}"


def test_a_node_that_may_still_run_is_no_lost_node(world: World) -> None:
    world.cib["ctl1"] = LOST[1]
    assert "ctl1 may still run" in refusal()
    assert "stonith_admin --confirm ctl1" in refusal()


def test_a_copy_that_cannot_be_compared_may_be_newer(world: World) -> None:
    world.down = set()
    assert "ctl1 is up, but DRBD doesn't run there" in refusal(), "it was fenced, and its Pacemaker is still stopped"
    world.cib["ctl1"] = MEMBER[1]
    assert "ctl1 is up, but DRBD doesn't run there" in refusal()


def test_a_newer_copy_that_is_there_is_not_discarded(world: World) -> None:
    world.returns()
    assert "has all data of ctl2 and more" in refusal()
    assert "nothing to decide" in refusal("ctl1")


def test_connected_copies_need_no_decision(world: World) -> None:
    world.returns("SyncSource")
    world.drbd["ctl2"] = dataclasses.replace(world.drbd["ctl2"], connection="SyncTarget", disk="Outdated")
    assert "are connected" in refusal()


def test_a_current_copy_needs_no_decision(world: World) -> None:
    world.constraints = ""
    world.drbd["ctl2"] = dataclasses.replace(world.drbd["ctl2"], disk="UpToDate")
    assert "the copy of ctl2 is current" in refusal()


def test_an_incomplete_copy_is_never_chosen(world: World) -> None:
    world.drbd["ctl2"] = dataclasses.replace(world.drbd["ctl2"], disk="Inconsistent")
    assert "the copy of ctl2 is Inconsistent" in refusal()
