"""When `quorate recover` offers a choice between the servers of a Galera cluster."""

import dataclasses

import pytest

from quorate.errors import Refused
from quorate.hosts.facts import GaleraState
from quorate.live.galera_copies import examine
from quorate.node.galera.start import DAMAGED

from .test_galera import SYNCED, design, state  # noqa: F401  a fixture

OLD, NEW = "6454509f-0314-11f2-8572-da84559946b5", "1b2e4f00-0000-4000-8000-000000000000"
OFF = {"reachable": False, "online": False}


def waiting(change, history=OLD):
    return GaleraState(False, "", "something", history=history, change=change)


@pytest.fixture
def copies(design):  # noqa: F811
    def of(*servers, **ctl3):
        found = state(design, {}, {f"ctl{number}": each for number, each in enumerate(servers, 1)})
        nodes = {**found.nodes, "ctl3": dataclasses.replace(found.nodes["ctl3"], **ctl3)}
        return examine(design.services["database"], dataclasses.replace(found, nodes=nodes))

    return of


@pytest.mark.parametrize(
    ("servers", "ctl3", "reason"),
    [
        ((SYNCED, waiting(9)), OFF, "the cluster runs"),
        ((GaleraState(False, "Initialized"), waiting(9)), OFF, "without a majority"),
        ((waiting(8), waiting(9), waiting(7)), {}, "ctl2 has the newest data"),
        ((waiting(8), waiting(9), GaleraState(False, "")), {"standby": True, "online": False}, "ctl3 is up"),
        ((waiting(8), waiting(9)), {"reachable": False}, "ctl3 is up"),
        ((waiting(8), waiting(9)), OFF | {"unclean": True}, "ctl3 may still run"),
        ((waiting(DAMAGED, ""), waiting(0, "")), OFF, "no node that answers has usable data"),
    ],
)
def test_a_choice_must_be_needed_and_safe(copies, servers, ctl3, reason) -> None:
    with pytest.raises(Refused, match=reason):
        copies(*servers, **ctl3)


def test_only_the_newest_copy_of_a_history_can_be_chosen(copies) -> None:
    found = copies(waiting(8), waiting(9), waiting(None))
    assert found.choices() == ["ctl2"]
    with pytest.raises(Refused, match="ctl1 has 8 changes of the history 6454509f, which began at 2026-12-28 23:14"):
        found.require("ctl1")
    assert [line.split(":")[0].strip() for line in found.consequences("ctl2") if "are lost" in line] == ["ctl3"]


def test_each_history_is_a_choice(copies) -> None:
    found = copies(waiting(12, NEW), waiting(12, NEW), waiting(10))
    assert found.choices() == ["ctl1", "ctl3"]
    found.require("ctl2")
    assert sum("are lost" in line for line in found.consequences("ctl3")) == 2
