"""A drill's observations besides its figures, as sentences for the page and the terminal. Pure."""

import itertools
from collections.abc import Iterator

from quorate.drill.faults import ALL_HOSTS_LOST
from quorate.drill.prediction import forecast
from quorate.drill.report.model import Course, Report, Service
from quorate.drill.report.wording import seconds

MOST_HOLDERS = 6
"""Changes of an address's host that are listed."""
SLOW_PROBE = 0.1
"""Seconds behind its schedule from which a probe is mentioned."""


def remarks(report: Report) -> Iterator[str]:
    """The observations that every reader needs: fencing, crashes, predictions, and checks that weren't made."""
    audit = report.audit
    if audit:
        for node, requests in audit.fenced.items():
            actions = ", ".join(f"`{each.action}` from {each.client} {_after(report, each.time)}" for each in requests)
            yield f"{node} was fenced through its BMC: {actions}."
        for crash in audit.crashes:
            cause = ", caused by the fault itself" if crash.expected else ""
            yield f"{crash.kind} on {crash.node} {_after(report, crash.time)}{cause}: {crash.evidence}"
    if report.prediction:
        predicted = report.prediction.forecast
        result = "The prediction was wrong" if report.prediction.differences else "As predicted"
        yield f"{result}: {'; '.join(forecast.sentences(predicted.lost, predicted.fenced, predicted.fates))}."
    for name, part in report.services.items():
        if verify := part.holding.verify:
            yield f"Both replicas of {name} compared in {verify.seconds:.1f} s: {verify.out_of_sync} KiB differ."
    if report.fault == ALL_HOSTS_LOST.name:
        for name, part in report.services.items():
            if part.kept and part.lost:
                yield f"Lost, as they are later than the last backup: {part.lost} acknowledged {part.what} of {name}."
    if report.time_to_ready is not None:
        since = "the fault" if report.healed_after is None else f"the fault was healed (at {report.healed_after:.1f} s)"
        yield f"The cluster was ready again within {report.time_to_ready:.1f} s after {since}."
    if audit:
        for failure in audit.failures:
            yield f"An action of the cluster failed: {failure}. The drill removed it from the cluster's history."
        for node, why in audit.journals_unread.items():
            yield f"The journal of {node} is missing or incomplete: {why}."
        for address, why in audit.unasked.items():
            yield f"Not checked whether two hosts use {address}: {why}."
    if report.node_kind == "containers":
        yield "The nodes are containers. Their page cache survives a power cut, so a missing flush wouldn't show."
    if not report.thorough:
        yield "Only the active replica was checked, and the replicas were not compared."


def details(report: Report) -> Iterator[str]:
    """Everything else, for an analysis."""
    for name, part in report.services.items():
        yield from _of_service(name, part)
    if report.audit:
        for volume, reigns in report.audit.reigns.items():
            turns = ", ".join(f"{each.node} {_after(report, each.start, 'from')}" for each in reigns)
            twice = any(each.volume == volume for each in report.audit.overlaps)
            shown = "not shown whether two at once" if report.audit.journals_unread else "never two at once"
            yield f"Primary of {volume}, from the journals: {turns}; {'two at once' if twice else shown}."
        for address, holders in report.audit.holders.items():
            turns = ", ".join(f"{each.mac} {_after(report, each.end, 'until')}" for each in holders[:MOST_HOLDERS])
            more = f", and {len(holders) - MOST_HOLDERS} more" if len(holders) > MOST_HOLDERS else ""
            yield f"Host of {address}, from ARP: {turns or 'no answer'}{more}."
        for contest in report.audit.contests:
            cause = ", caused by the fault itself" if contest.expected else ""
            hosts = " and ".join(contest.macs)
            yield (
                f"{hosts} used {contest.address} at once, {contest.times} times within {contest.seconds:.1f} s{cause}."
            )
    if report.course:
        yield from _of_plan(report.course)


def _of_service(name: str, part: Service) -> Iterator[str]:
    clients = part.clients
    if clients.outage and clients.outage.others:
        gaps = ", ".join(seconds(gap.seconds) for gap in clients.outage.others)
        yield f"Further gaps without an answer from {name}: {gaps}."
    if part.operations:
        for why, times in part.operations.reasons.items():
            yield f"Failed operations of {name}, {times} times: {why}"
    if clients.probe_lag > SLOW_PROBE:
        yield f"The probe of {name} was up to {seconds(clients.probe_lag)} late, because this machine was too busy."
    for node, ledger in part.holding.ledgers.items():
        unknown = ledger.unknown_found + ledger.unknown_missing
        again = f"; {ledger.redelivered} delivered twice and marked so, which is allowed" if ledger.redelivered else ""
        yield (
            f"{name} on {node}: {ledger.acknowledged - len(ledger.lost)} of {ledger.acknowledged} acknowledged "
            f"{part.what} found, and {ledger.unknown_found} of {unknown} with an unknown result{again}."
        )


def _of_plan(plan: Course) -> Iterator[str]:
    times = itertools.chain(plan.seconds, itertools.repeat(None))
    steps = ", ".join(
        f"{step.what} {f'{step.resource} on ' if step.resource else ''}{step.node} "
        f"({'not seen' if at is None else seconds(at, 1)})"
        for step, at in zip(plan.steps, times, strict=False)
    )
    if steps:
        yield f"Recovery plan of Pacemaker's scheduler, with the time of each step: {steps}."
    for service, takes in plan.takes.items():
        measured = plan.downtimes.get(service)
        yield (
            f"Predicted downtime of {service}: {seconds(takes.expected, 1)}, at most {seconds(takes.longest, 0)}"
            f"{'' if measured is None else f'; measured: at least {seconds(measured, 1)}'}."
        )


def _after(report: Report, moment: float, word: str = "after") -> str:
    """`after 2.00 s`, counted from the fault."""
    return f"{word} {seconds(max(0.0, report.since(moment) or 0.0))}"
