"""Faults that overlap with work: their names, their refusals, and random series of them."""

import dataclasses
import itertools
from pathlib import Path

import pytest

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.drill.faults import FAULTS, POWER_LOSS, named, overlap, targets
from quorate.drill.run.overlap import obstacle
from quorate.drill.sequences import random_faults
from quorate.drill.spec import Drill
from quorate.drill.work import KINDS
from quorate.errors import InputError, Refused

from .test_sequences import choices, drill  # noqa: F401


@pytest.fixture
def galera(drill: Drill) -> Drill:  # noqa: F811
    cluster = load((Path(__file__).parents[3] / "examples/galera.yaml").read_bytes(), "")
    return dataclasses.replace(drill, cluster=cluster, design=work_out(cluster))


def drawn(site: Drill, seed: int = 1, count: int = 500) -> list:
    return list(itertools.islice(random_faults.draw_overlaps(choices(site), site, seed), count))


def test_each_overlap_is_found_by_its_name() -> None:
    assert tuple(KINDS) == overlap.WORK
    for fault in filter(overlap.can_overlap, FAULTS.values()):
        for work, one_out in itertools.product(("", *overlap.WORK), (False, True)):
            made = overlap.overlapping(fault, work, one_out=one_out)
            assert named(made.name) == made
    assert [named(name) for name in ("kill+nothing", "kill+", "nothing+backup", "kill+backup+apply")] == [None] * 4


def test_an_overlap_is_for_labs_only() -> None:
    FAULTS["kill"].check_place(in_lab=False)
    with pytest.raises(Refused, match="in a lab only"):
        overlap.overlapping(FAULTS["kill"], one_out=True).check_place(in_lab=False)


@pytest.mark.parametrize("fault", ["rolling-reboot", "all-hosts-lost", "domain-loss", "accidental-delete"])
def test_a_fault_with_steps_is_refused(fault: str) -> None:
    with pytest.raises(InputError, match="can't be combined with --during"):
        overlap.overlapping(FAULTS[fault], "backup")


def test_misspelt_work_gets_a_suggestion() -> None:
    with pytest.raises(InputError) as raised:
        overlap.overlapping(POWER_LOSS, "schema-chnage")
    assert "schema-change" in raised.value.todo


def test_a_transfer_needs_a_node_that_is_not_out(drill: Drill, galera: Drill) -> None:  # noqa: F811
    fault = overlap.overlapping(POWER_LOSS, "state-transfer", one_out=True)
    assert obstacle(fault, drill.design)
    assert not obstacle(fault, galera.design)
    assert not any(obstacle(named(step.fault), drill.design) for step in drawn(drill))


def test_no_backup_is_drawn_for_nodes_without_its_programs(drill: Drill) -> None:  # noqa: F811
    assert {named(step.fault).during for step in drawn(drill)} == {*overlap.WORK} - {"backup", "restore"}


def test_a_series_has_all_work_and_valid_targets(galera: Drill) -> None:
    steps = drawn(galera)
    assert steps == drawn(galera) != drawn(galera, seed=2)
    faults = [named(step.fault) for step in steps]
    assert {(fault.during, fault.one_out) for fault in faults} == {*itertools.product(overlap.WORK, (False, True))}
    for fault, step in zip(faults, steps, strict=True):
        fault.check_aim(targets.parse(step.on, galera.design))


def test_most_series_of_fifty_have_a_total_power_loss_in_a_schema_change_with_a_stale_node(galera: Drill) -> None:
    def has_it(seed: int) -> bool:
        steps = drawn(galera, seed, 50)
        return any(step.fault == "power-loss+schema-change+one-out" and step.on.count(",") == 2 for step in steps)

    assert sum(map(has_it, range(40))) > 24


def test_a_mixed_series_keeps_the_single_faults_and_a_real_cluster_gets_no_others(galera: Drill) -> None:
    def series(site: Drill) -> list:
        among = choices(galera)
        both = random_faults.mixed(random_faults.draw(among, 3), random_faults.draw_overlaps(among, site, 3), 3)
        return list(itertools.islice(both, 400))

    single = [step for step in series(galera) if step.fault in FAULTS]
    assert 260 < len(single) < 340
    real = dataclasses.replace(galera, tools=dataclasses.replace(galera.tools, in_lab=False))
    assert series(real) == list(itertools.islice(random_faults.draw(choices(galera), 3), 400))
    assert series(real)[: len(single)] == single
