"""The state of a Galera cluster. Pacemaker's answers are those of `ready`, with the database's address on ctl2."""

import dataclasses

import pytest

from quorate.cluster.loading import load
from quorate.design import Design, work_out
from quorate.hosts.facts import GaleraState, HostState
from quorate.live import State, interpret, unmet
from quorate.live.readiness import CHOICES
from quorate.live.reading import requests
from quorate.node.galera.start import DIVERGED

from .test_reading import answers

SYNCED = GaleraState(healthy=True, state="Synced")


@pytest.fixture(scope="module")
def design() -> Design:
    text = b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: galera}}\n"
    return work_out(load(text, "lab.yaml"))


def state(design: Design, routed_to: dict[str, str], servers: dict[str, GaleraState]) -> State:
    """The nodes say to which server their HAProxy sends clients, and the state of their own server."""
    found = {}
    for name, answer in answers("ready").items():
        assert isinstance(answer, HostState)
        found[name] = dataclasses.replace(answer, routed_to=routed_to.get(name, ""), galera=servers.get(name))
    return interpret(found, design)


def test_the_active_node_is_the_one_to_which_haproxy_sends_clients(design: Design) -> None:
    assert requests(design)["ctl1"].router == "10.20.0.20:3306"
    assert requests(design)["ctl1"].galera == "10.20.0.11:4570"
    assert state(design, {}, {}).active == {"database": None}
    assert state(design, {"ctl1": "ctl3"}, {}).active == {"database": "ctl3"}
    # The one with the address knows best.
    assert state(design, {"ctl1": "ctl3", "ctl2": "ctl1", "ctl3": "ctl3"}, {}).active == {"database": "ctl1"}


@pytest.mark.parametrize(
    ("server", "complaint"),
    [
        (SYNCED, None),
        (
            GaleraState(healthy=False, state="Joining"),
            "MariaDB on ctl2 is getting its data from another node (Joining).",
        ),
        (GaleraState(healthy=False, state="", waits="ctl1 begins the cluster"), "ctl2 waits: ctl1 begins the cluster."),
        (GaleraState(False, "", "ctl3 may have newer data", ("ctl3",)), f"lost for good: {CHOICES}"),
        (GaleraState(False, "", DIVERGED), f"Choose one: {CHOICES}"),
    ],
)
def test_a_server_without_all_data_is_reported(design: Design, server: GaleraState, complaint: str | None) -> None:
    found = [line for line in unmet(design, state(design, {}, {"ctl2": server})) if line.startswith("MariaDB on")]
    assert [line.endswith(complaint) for line in found] == [True] if complaint else not found


@pytest.mark.parametrize("others", [{}, {"ctl1": SYNCED, "ctl3": SYNCED}])
def test_a_started_server_without_a_state_isn_t_ready(design: Design, others: dict[str, GaleraState]) -> None:
    """`galera-state` restarts when a server has ended, and Pacemaker notices that end only seconds later."""
    assert any(
        line.startswith("MariaDB on ctl2 has an unknown state") for line in unmet(design, state(design, {}, others))
    )


@pytest.mark.parametrize(
    ("members", "is_member"),
    [((3, 3), True), ((2, 3), True), ((2, 2), False), ((2,), True), ((1,), False), ((), None)],
)
def test_an_arbitrator_without_a_vote_is_reported(members: tuple[int, ...], is_member: bool | None) -> None:
    text = b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: galera, arbitrator: ctl3}}\n"
    design = work_out(load(text, "lab.yaml"))
    servers = {f"ctl{number}": GaleraState(True, "Synced", members=each) for number, each in enumerate(members, 1)}
    found = state(design, {}, servers)
    assert found.has_arbitrator() is is_member
    found = dataclasses.replace(found, units_down={})
    assert any("arbitrator on ctl3 isn't connected" in line for line in unmet(design, found)) is (is_member is False)
