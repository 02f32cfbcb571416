"""Random faults and targets from a seed. Pure.

An objective is for one failure (`cluster.model.Objective`). So only faults that are one failure are drawn, for one node
at a time. `campaign` waits for the cluster between two drills.

Overlaps (`drill.faults.overlap`) have no objective for their downtime. They search for lost writes, and a cluster loses
writes when it chooses the wrong copy. So half of them cut the power of all nodes or of a majority.
"""

import random
from collections.abc import Iterable, Iterator, Sequence

from quorate.drill.faults import FAULTS, KILL, POWER_LOSS, Fault, Lost, overlap
from quorate.drill.run.ordering import ANY_WORK, Options
from quorate.drill.run.overlap import obstacle
from quorate.drill.run.saved import DrillStep
from quorate.drill.spec import Drill
from quorate.services.database import mariadb

MOVES = frozenset({"address", "certificate", "volume"})
"""The values of `Fault.service_needs` that exist only on a service's active node."""
OVERLAPS = 0.25
"""Their share in a series that has both."""


def choices(programme: Iterable[tuple[Fault, str]], drill: Drill) -> tuple[DrillStep, ...]:
    """All steps to draw from: the faults of the programme to which objectives apply, on every single node."""
    found: dict[DrillStep, None] = {}
    for fault, usual in programme:
        if _one_failure(fault):
            found |= dict.fromkeys(DrillStep(fault.name, on) for on in _targets(usual, fault, drill))
    return tuple(found)


def draw(among: Sequence[DrillStep], seed: int) -> Iterator[DrillStep]:
    """An endless series of steps, the same for the same arguments. Every fault is equally likely."""
    generator = random.Random(seed)  # noqa: S311  (it must be reproducible, and nothing here is secret)
    by_fault: dict[str, list[DrillStep]] = {}
    for step in among:
        by_fault.setdefault(step.fault, []).append(step)
    while by_fault:
        yield generator.choice(by_fault[generator.choice(list(by_fault))])


def draw_overlaps(
    among: Sequence[DrillStep], drill: Drill, seed: int, work: Sequence[str] = overlap.WORK, *, one_out: bool = False
) -> Iterator[DrillStep]:
    """An endless series of crashes during this work, half of them or all with one node out. Empty outside a lab."""
    crashes = [step for step in among if _is_crash(step)]
    ways = [
        (each, out)
        for each in work
        for out in sorted({True, one_out})
        if not obstacle(overlap.overlapping(POWER_LOSS, each, one_out=out), drill.design)
    ]
    if not ways or not crashes or not drill.tools.in_lab:
        return
    generator, single = random.Random(f"overlaps {seed}"), draw(crashes, seed)  # noqa: S311
    nodes = list(drill.design.hosts)
    while True:
        if generator.random() < 0.5:
            count = generator.choice((len(nodes), len(nodes), len(nodes) // 2 + 1))
            step = DrillStep(POWER_LOSS.name, ",".join(generator.sample(nodes, count)))  # in the order of their starts
        else:
            step = next(single)
        during, out = generator.choice(ways)
        yield DrillStep(overlap.overlapping(FAULTS[step.fault], during, one_out=out).name, step.on)


def mixed(single: Iterator[DrillStep], overlaps: Iterator[DrillStep], seed: int) -> Iterator[DrillStep]:
    """All single faults in their order, with overlaps in between."""
    generator = random.Random(f"mixed {seed}")  # noqa: S311
    for step in single:
        while generator.random() < OVERLAPS and (other := next(overlaps, None)):
            yield other
        yield step


def _is_crash(step: DrillStep) -> bool:
    """Whether a node or a server of the database is lost at once."""
    fault = FAULTS[step.fault]
    if fault is KILL:
        return step.on.endswith(f":{mariadb.NAME}")
    return fault.lost is not Lost.NONE and overlap.can_overlap(fault) and not fault.targets_service


def _one_failure(fault: Fault) -> bool:
    """Whether it is only one failure. A BMC that fails with its node, or reports a wrong state, is a second one."""
    return fault.objectives_apply and "bmcs" not in fault.needs


def _targets(usual: str, fault: Fault, drill: Drill) -> Iterator[str]:
    """The single-node targets that correspond to one of `Fault.default_targets`."""
    match usual:
        case "one":
            yield from drill.design.hosts
        case "all" if "membership" in fault.needs:
            yield usual  # a rolling fault: one node after another
        case "all" | "half" | "majority" | "minority":
            return
        case _:
            yield from _places(usual, fault, drill)


def _places(on: str, fault: Fault, drill: Drill) -> Iterator[str]:
    """Each node of a service that is active on several; otherwise the target as it is."""
    service = drill.design.services.get(on.removeprefix("active:"))
    if service is None or service.volume is not None or fault.service_needs in MOVES:
        yield on
    else:
        yield from (f"{host}:{service.name}" for host in service.hosts)


def draw_for(among: Sequence[DrillStep], drill: Drill, options: Options, seed: int) -> Iterator[DrillStep]:
    """Only overlaps if the options ask for them, and otherwise single faults mixed with overlaps."""
    work = overlap.WORK if options.during in ("", ANY_WORK) else (options.during,)
    overlaps = draw_overlaps(among, drill, seed, work, one_out=options.one_out)
    if options.during or options.one_out:
        return overlaps
    return mixed(draw(among, seed), overlaps, seed)
