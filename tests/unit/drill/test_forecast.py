"""Predictions for the loss of parts, which depend on the active node, and their differences from the observation."""

import dataclasses
from datetime import timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest

from quorate.cluster import loading
from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.design import Design, work_out
from quorate.drill.audit.audit import Injection
from quorate.drill.clients.outage import Gap, Outage
from quorate.drill.faults import FAULTS, Tools
from quorate.drill.faults.targets import Target
from quorate.drill.prediction import expectation as expectation_module
from quorate.drill.prediction import forecast as forecast_module
from quorate.drill.prediction.expectation import compare, has_objective
from quorate.drill.prediction.forecast import (
    ComparedForecast,
    Fate,
    Forecast,
    Snapshot,
    observed_fate,
    observed_fates,
    parts_of,
    predict,
)
from quorate.drill.spec import Drill
from quorate.errors import InputError
from quorate.hosts import Hosts
from quorate.live.state import ResourceState, State
from quorate.proof.dependencies.damage import machine_graph

EXAMPLES = Path(__file__).parents[3] / "examples"
STAYS, MOVES, GONE = Fate.STAYS, Fate.MOVES, Fate.GONE


@pytest.fixture(scope="module")
def site() -> Cluster:
    return load((EXAMPLES / "lab-site.yaml").read_bytes(), "lab-site.yaml")


@pytest.fixture(scope="module")
def design(site: Cluster) -> Design:
    return work_out(site)


@pytest.mark.parametrize(
    ("parts", "active", "lost", "fenced", "becomes"),
    [
        ("feed-a", "ctl1", "", "", STAYS),
        ("feed-b", "ctl1", "ctl3", "", STAYS),  # its BMC is gone with it; it served nothing
        ("sw-n", "ctl1", "ctl1", "ctl1", MOVES),
        ("sw-n", "ctl2", "ctl1", "ctl1", STAYS),
        ("ctl1", "ctl1", "ctl1", "ctl1", MOVES),
        ("ctl3", "ctl1", "ctl3", "ctl3", STAYS),
        ("n1", "ctl1", "ctl1", "", GONE),  # nobody may start what it served: it can't be fenced
        ("n1", "ctl2", "ctl1", "", STAYS),
        ("oob-n", "ctl1", "", "", STAYS),
        ("ctl1,oob-n", "ctl1", "ctl1", "", GONE),
        ("ctl1,ctl3", "ctl1", "ctl1 ctl3", "", GONE),
        ("ctl1,ctl3", "ctl2", "ctl1 ctl3", "", GONE),  # one of three is no majority
        ("feed-a,feed-b", "ctl2", "ctl1 ctl2 ctl3", "", GONE),
    ],
)
def test_state_of_the_database(
    site: Cluster, design: Design, parts: str, active: str, lost: str, fenced: str, becomes: Fate
) -> None:
    names = parts_of(parts, machine_graph(design, site))
    forecast = predict(site, design, names, {"database": active})
    assert forecast.lost == tuple(lost.split())
    assert forecast.fenced == tuple(fenced.split())
    assert forecast.fates == {"database": becomes}


def test_an_outage_by_one_part_is_accepted_only_with_a_waiver(site: Cluster, design: Design) -> None:
    on_ctl1 = {"database": "ctl1"}
    assert predict(site, design, ("n1",), on_ctl1).borne == ("database",)
    assert predict(site, design, ("sw-n",), on_ctl1).borne == (), "it is taken over, within the objective"
    assert predict(site, design, ("ctl1", "oob-n"), on_ctl1).borne == ("database",), "two failures at once"
    after = max(waiver.until for waiver in site.waivers) + timedelta(days=1)
    assert predict(site, design, ("n1",), on_ctl1, today=after).borne == ()
    unwaived = site.model_copy(update={"waivers": ()})
    assert predict(unwaived, design, ("n1",), on_ctl1).borne == ()


@pytest.mark.parametrize(
    ("parts", "objective"),
    [
        ("sw-n", True),
        ("feed-a,sw-n", False),  # more than one failure
        ("n1", False),  # a waiver bears it
    ],
)
def test_the_objective_applies_to_one_failure_without_a_waiver(
    site: Cluster, design: Design, parts: str, objective: bool
) -> None:
    names = parts_of(parts, machine_graph(design, site))
    predicted = predict(site, design, names, {"database": "ctl1"})
    target = Target(predicted.lost, None, (), parts=names)
    injection = Injection(target, 0.0, {}, predicted.lost, majority_left=True, over=1.0)
    assert has_objective("database", injection, predicted) is objective


def test_the_objective_applies_to_one_feed_that_stops_all_nodes(site: Cluster, design: Design) -> None:
    everybody = tuple(design.hosts)
    predicted = dataclasses.replace(
        predict(site, design, ("feed-a", "feed-b"), {"database": "ctl1"}), parts=("feed-a",), borne=()
    )
    injection = Injection(
        Target(everybody, None, (), parts=("feed-a",)), 0.0, {}, everybody, majority_left=False, over=1.0
    )
    assert has_objective("database", injection, predicted)
    assert not has_objective("database", injection, dataclasses.replace(predicted, borne=("database",)))


def test_a_service_fails_over_with_its_dependencies() -> None:
    cluster = load((EXAMPLES / "lab.yaml").read_bytes(), "lab.yaml")
    design = work_out(cluster)
    active = {"database": "ctl1", "messaging": "ctl1", "identity": "ctl2", "image": "ctl2"}
    assert predict(cluster, design, ("ctl1",), active).fates == {
        "database": MOVES,
        "messaging": STAYS,  # on all of them at once
        "identity": MOVES,
        "image": MOVES,
    }
    assert predict(cluster, design, ("ctl3",), active).fates == dict.fromkeys(active, STAYS)
    stuck = predict(cluster, design, ("ctl1", "bmc-network"), {**active, "database": "ctl2"})
    assert stuck.fates == dict.fromkeys(active, STAYS)  # ctl1 serves nothing that is in one place
    assert predict(cluster, design, ("ctl1", "bmc-network"), active).fates["identity"] is GONE


def test_an_unknown_part_is_bad_input(site: Cluster, design: Design) -> None:
    with pytest.raises(InputError) as error:
        parts_of("fed-b", machine_graph(design, site))
    assert "feed-b" in error.value.todo


def forecast(site: Cluster, design: Design, part: str) -> Forecast:
    return predict(site, design, (part,), {"database": "ctl1"})


SEEN = Snapshot(lost=("ctl1",), fenced=("ctl1",), serving={"database": "ctl2"}, healed=1040.0)


def test_as_predicted(site: Cluster, design: Design) -> None:
    assert ComparedForecast(forecast(site, design, "sw-n"), SEEN, {"database": MOVES}).differences == []


@pytest.mark.parametrize(
    ("lost", "fenced", "became", "says"),
    [
        ("ctl1", "ctl1", GONE, "database is down until the fault is healed, but the prediction was that it fails over"),
        ("ctl1", "ctl1", STAYS, "database stays where it is"),
        ("", "ctl1", MOVES, "ctl1 not lost, which was predicted"),
        ("ctl1 ctl3", "ctl1", MOVES, "ctl3 lost, which was not predicted"),
        ("ctl1", "", MOVES, "ctl1 not fenced, which was predicted"),
        ("ctl1", "ctl1 ctl2", MOVES, "ctl2 fenced, which was not predicted"),
    ],
)
def test_each_difference_is_a_sentence(
    site: Cluster, design: Design, lost: str, fenced: str, became: Fate, says: str
) -> None:
    seen = dataclasses.replace(SEEN, lost=tuple(lost.split()), fenced=tuple(fenced.split()))
    (difference,) = ComparedForecast(forecast(site, design, "sw-n"), seen, {"database": became}).differences
    assert says in difference


@pytest.mark.parametrize(
    ("gap", "serving", "becomes"),
    [
        (Gap(1000.0, 1052.0, 52.0), "ctl1", GONE),
        (Gap(1000.0, None, 80.0), "ctl1", GONE),
        (Gap(1000.0, 1012.0, 12.0), "ctl2", MOVES),
        (Gap(1000.0, 1003.0, 3.0), "ctl1", STAYS),
        (Gap(1039.99, 1040.01, 0.02), "ctl1", STAYS),  # one answer after another, and the healing between
        (Gap(1045.0, 1055.0, 10.0), "ctl1", STAYS),  # after it
    ],
)
def test_observed_state_of_one_service(gap: Gap, serving: str, becomes: Fate) -> None:
    assert observed_fate(Outage(gap, 0.02, ()), SEEN, has_moved=serving != "ctl1") is becomes


def test_a_usual_pause_of_slow_clients_is_no_outage_until_the_healing() -> None:
    outage = Outage(Gap(1000.0, 1022.0, 22.0), 4.0, (Gap(1030.8, 1040.5, 9.7),))
    assert observed_fate(outage, SEEN, has_moved=True) is MOVES


def test_observed_state_of_a_service_with_dependencies() -> None:
    cluster = load((EXAMPLES / "lab.yaml").read_bytes(), "lab.yaml")
    before = {"database": "ctl1", "messaging": "ctl3", "identity": "ctl2", "image": "ctl2"}
    predicted = predict(cluster, work_out(cluster), ("ctl1",), before)
    seen = dataclasses.replace(SEEN, serving={**before, "database": "ctl2"})
    became = observed_fates(predicted, dict.fromkeys(before), ["database"], seen)
    assert became == {"database": MOVES, "messaging": STAYS, "identity": MOVES, "image": MOVES}
    assert ComparedForecast(predicted, seen, became).differences == []


def test_a_service_that_is_active_on_several_nodes_does_not_move(tmp_path: Path) -> None:
    cluster = load((EXAMPLES / "lab.yaml").read_bytes(), "lab.yaml")
    design = work_out(cluster)
    drill = Drill(FAULTS["partition"], "ctl1", cluster, design, Hosts([]), Tools(), None, tmp_path, str, tmp_path)
    brokers = [
        ResourceState(design.services["messaging"].active_resource, node, "Started", False, False)
        for node in ("ctl1", "ctl2", "ctl3")
    ]
    before = {"database": "ctl2", "messaging": "ctl1", "identity": "ctl2", "image": "ctl2"}
    state = State({}, True, "ctl3", tuple(brokers), {}, {}, {}, (), before)
    predicted = predict(cluster, design, ("ctl1",), before)
    seen = dataclasses.replace(SEEN, serving={**before, "messaging": "ctl2"})
    injection = Injection(Target(("ctl1",), None, ()), 1000.0, {}, ("ctl1",), majority_left=True, over=1040.0)
    compared = compare(drill, predicted, seen, injection, (state, state), dict.fromkeys(before))
    assert compared
    assert compared.differences == []


def test_without_a_majority_no_node_is_fenced(site: Cluster, design: Design) -> None:
    everything = predict(site, design, ("feed-a", "feed-b"), {"database": "ctl1"})
    assert (everything.quorate, everything.fenced) == (False, ())
    assert everything.damage.silent == everything.lost


def test_galera_s_writer_has_moved_even_if_its_node_is_the_writer_again() -> None:
    text = b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: galera}}\n"
    cluster = loading.load(text, "lab.yaml")
    design, active = work_out(cluster), {"database": "ctl1"}
    predicted = forecast_module.predict(cluster, design, ("ctl1",), active)
    seen = forecast_module.Snapshot(lost=("ctl1",), fenced=("ctl1",), serving=active, healed=100.0)
    state, drill = SimpleNamespace(active=active), SimpleNamespace(design=design, server=None)
    assert (
        expectation_module.compare(drill, predicted, seen, None, (state, state), {"database": None}).differences == []
    )
