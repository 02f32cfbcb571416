"""The verdict of a drill: every measurement beside the objective or the prediction that it belongs to."""

import time
from collections.abc import Iterator
from dataclasses import replace

from quorate.drill.audit import phases
from quorate.drill.audit.audit import Audit
from quorate.drill.audit.journals import Journals
from quorate.drill.audit.phases import Phase
from quorate.drill.clients import outage
from quorate.drill.judgement import addresses, durability
from quorate.drill.judgement.durability import Checked
from quorate.drill.judgement.verdict import Promise, ServiceResult, Verdict
from quorate.drill.prediction import expectation, recovery
from quorate.drill.run import compute_nodes
from quorate.drill.run.breaking import Measurement
from quorate.drill.run.preparation import PreparedDrill
from quorate.drill.server.first import ROW
from quorate.live.state import State


def judge(
    prepared: PreparedDrill, measured: Measurement, after: State, checked: Checked, read: Journals, audited: Audit
) -> Verdict:
    """Makes the verdict.

    Args:
        prepared: the drill, with the cluster before the fault and the predictions.
        measured: what was measured from the fault until the cluster was ready again.
        after: the cluster at that moment, before any switch-over of the drill's own.
        checked: the search for acknowledged writes.
        read: the nodes' journals.
        audited: the findings from journals, BMCs and constraints.
    """
    drill, injection, forecast = prepared.drill, measured.injection, prepared.forecast
    states = prepared.state, after
    services = {name: _service(prepared, measured, after, checked, read, name) for name in prepared.probes} | {
        name: addresses.result(drill, probe, name, measured.records[name], injection, states)
        for name, probe in prepared.addresses.items()
    }
    if drill.fault.evacuates and measured.snapshot:
        services[ROW] = replace(services[ROW], after=measured.snapshot.serving[ROW])
    outages = {name: part.clients.outage for name, part in services.items()}
    downtimes = {name: max(0.0, each.downtime - each.precision) for name, each in outages.items() if each}
    plan, entries = prepared.plan, injection.recovery(read)
    if drill.fault.total_loss and drill.tools.rebuilding:
        steps = drill.tools.rebuilding.steps.items()
        audited = replace(audited, phases=tuple(Phase(name, end - injection.injected) for name, end in steps))
    return Verdict(
        fault=drill.fault.name,
        on=drill.on,
        nodes=prepared.target.nodes,
        target=prepared.target.service,
        injected=injection.injected,
        fences=expectation.must_fence(drill, injection, forecast),
        may_fence=tuple(
            dict.fromkeys(
                (*expectation.may_fence(drill, injection), *compute_nodes.lost(drill, prepared.target, forecast))
            )
        ),
        thorough=drill.thorough,
        node_kind=drill.tools.node_kind,
        services=services,
        audit=audited,
        problems=(
            *measured.problems,
            *expectation.unexpected_moves(drill, *states),
            *checked.problems,
            *_lost(prepared, measured, checked),
        ),
        prediction=expectation.compare(drill, forecast, measured.snapshot, injection, states, outages),
        course=recovery.follow(plan, entries, injection.injected, downtimes) if plan else None,
        seconds=time.time() - prepared.started,
        folder=str(prepared.folder),
        over=injection.over,
        cluster=drill.cluster.name,
        healed_after=None if injection.healed is None else injection.healed - injection.injected,
        time_to_ready=injection.time_to_ready,
    )


def _unprotected(prepared: PreparedDrill, measured: Measurement, name: str) -> frozenset[int]:
    """The acknowledged writes of a service that a total loss may destroy: between the last backup and its restore.

    The new cluster accepts clients before it has the data. The restore replaces what they write.
    """
    rebuilding = prepared.drill.tools.rebuilding
    if not prepared.drill.fault.total_loss or rebuilding is None:
        return frozenset()
    end = max(rebuilding.steps.values(), default=measured.injection.over)
    return durability.acknowledged_between(measured.records[name], rebuilding.covered[name], end)


def _lost(prepared: PreparedDrill, measured: Measurement, checked: Checked) -> Iterator[str]:
    """A sentence for each service that lacks writes from before the last backup."""
    if not prepared.drill.fault.total_loss:
        return
    for name, holding in checked.holdings.items():
        lost = {number for ledger in holding.ledgers.values() for number in ledger.lost}
        if early := lost - _unprotected(prepared, measured, name):
            yield f"{name}: {len(early)} acknowledged {prepared.probes[name].what} are lost although a backup has them"


def _service(
    prepared: PreparedDrill, measured: Measurement, after: State, checked: Checked, read: Journals, name: str
) -> ServiceResult:
    drill, injection = prepared.drill, measured.injection
    has_objective = drill.fault.objectives_apply and expectation.has_objective(name, injection, prepared.forecast)
    downtime = expectation.allowed_downtime(drill, name) if has_objective else None
    signs = phases.takeover_signs(drill.design, name)
    lost_writes = max(drill.cluster.objectives[name].lost_writes, len(_unprotected(prepared, measured, name)))
    return ServiceResult(
        service=name,
        what=prepared.probes[name].what,
        before=prepared.state.active.get(name) or "",
        after=after.active.get(name),
        volume=drill.design.services[name].volume,
        promise=Promise(downtime, lost_writes),
        clients=outage.summarize(measured.records[name], injection.injected),
        holding=checked.holdings[name],
        phases=tuple(phases.find(injection.recovery(read), injection.injected, signs)),
    )
