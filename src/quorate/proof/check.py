"""A complete check of a cluster: rules, predictions, recovery times and waivers, with a list of missing information."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import date

from quorate.cluster.facility import Waiver
from quorate.cluster.findings import Severity
from quorate.errors import InputError
from quorate.progress import Say
from quorate.proof import prediction_findings
from quorate.proof.budget import Budget, budgets, fencing_stages, with_dependencies
from quorate.proof.evidence import Evidence
from quorate.proof.lint import external
from quorate.proof.lint.run import Finding, lint
from quorate.proof.prediction_findings import Predicted
from quorate.proof.scheduler import Effect, Failure, Prediction, Scheduler, Unpredictable, tickets
from quorate.proof.scheduler.returning import Return, returns
from quorate.proof.services import Service
from quorate.proof.unmanaged import Unmanaged

MOST_FAILURES = 2000
"""The maximum number of predicted failures. A note reports the rest."""
LOSE_DATA = frozenset(
    {"fencing-off", "fence-same-address", "startup-fencing-off", "several-primaries", "drbd-discards"}
)
LOSE_DATA |= {"sbd-resets-nothing", "watchdog-timeout-short", "watchdog-before-quorum", "database-not-durable"}
VERIFY = "`crm_verify --xml-file FILE -V` lists everything that Pacemaker rejects."


@dataclass(frozen=True)
class Examined:
    """The result of a check."""

    evidence: Evidence
    services: tuple[Service, ...]
    findings: tuple[Finding, ...]
    """Errors first, without the waived ones."""
    waived: tuple[tuple[Finding, Waiver], ...]
    predictions: tuple[Prediction, ...]
    budgets: tuple[Budget, ...]
    unseen: Mapping[str, tuple[str, ...]]
    """By missing information: the codes of the rules that need it."""
    notes: tuple[str, ...]
    incomplete: str = ""
    """Why no failures were predicted: the scheduler isn't installed, or rejects the CIB. So nothing is clean."""
    unmanaged: tuple[Unmanaged, ...] = ()
    """Predictions for the parts outside Pacemaker, if the cluster has a cluster file."""

    @property
    def errors(self) -> int:
        """The number of errors among the findings."""
        return sum(each.severity is Severity.ERROR for each in self.findings)

    @property
    def worst(self) -> Finding | None:
        """The finding to fix first: an error before a warning, and a loss of data before an outage."""
        return min(
            self.findings,
            key=lambda each: (each.severity is not Severity.ERROR, each.code not in LOSE_DATA),
            default=None,
        )


def examine(
    evidence: Evidence,
    services: tuple[Service, ...],
    *,
    today: date,
    objectives: Mapping[str, float] | None = None,
    waivers: Iterable[Waiver] = (),
    more: Iterable[Finding] = (),
    say: Say = lambda _: None,
) -> Examined:
    """Checks a cluster.

    Args:
        evidence: the known configuration and state.
        services: its services.
        today: the date for the expiry of waivers.
        objectives: by service, the maximum seconds of an outage.
        waivers: accepted findings.
        more: further findings for the same cluster, such as those of its topology.
        say: gets the number of predicted failures, for example `3 of 40`.
    """
    linted = lint(evidence)
    notes = list(evidence.notes)
    incomplete = ""
    try:
        predictions, never_run, returning = _predicted(evidence, services, notes, say)
    except Unpredictable as error:
        predictions, never_run, returning = (), (), ()
        incomplete = f"no failures were predicted: {error}. {error.todo or VERIFY}"
    fencing = fencing_stages(evidence)
    remotes = {
        service: node
        for each in predictions
        for node in each.failure.nodes.difference(evidence.nodes)
        for service, effect in each.effects.items()
        if effect is Effect.INTERRUPTED
    }
    own = [
        each
        for one in services
        for each in budgets(evidence, one, (objectives or {}).get(one.name), fencing, remotes.get(one.name, ""))
    ]
    own = [each for each in own if each.failure == "process" or _recovers(each.service, predictions)]
    times = with_dependencies(own, services)
    seen = Predicted(evidence, never_run, predictions, times, services, returning)
    found = [*prediction_findings.findings(seen), *more, *linted.findings]
    kept, waived = _waive(found, tuple(waivers), today, notes)
    ordered = sorted(kept, key=lambda each: each.severity is not Severity.ERROR)
    return Examined(
        evidence, services, tuple(ordered), waived, predictions, times, linted.missing, tuple(notes), incomplete
    )


def what_if(evidence: Evidence, services: tuple[Service, ...], failure: Failure) -> Prediction:
    """Predicts the reaction to one failure, of any number of parts. Raises Unpredictable."""
    with Scheduler(evidence, services) as scheduler:
        return scheduler.predict(failure)


def failure_of(evidence: Evidence, names: Iterable[str]) -> Failure:
    """The failure of nodes, resources, the quorum device or SBD's disks by name. Raises InputError for other names."""
    names = tuple(names)
    resources = evidence.pacemaker.primitives if evidence.pacemaker else {}
    tops = evidence.pacemaker.holders if evidence.pacemaker else {}
    beyond = external.parts(evidence)
    machines = (*evidence.nodes, *(evidence.pacemaker.remotes if evidence.pacemaker else ()))
    guests = evidence.pacemaker.guests() if evidence.pacemaker else {}
    nodes: set[str] = set()
    failing: set[str] = set()
    for name in names:
        if name in machines:
            nodes.add(name)
        elif name in guests:
            failing.add(guests[name])
        elif evidence.pacemaker and (name in resources or name in tops):
            failing |= set(evidence.pacemaker.members_of(name))
        elif name not in beyond:
            known = ", ".join([*evidence.nodes, *guests, *resources, *beyond])
            raise InputError(f"`{name[:60]}` is neither a node nor a resource", todo=f"Known names: {known}.")
    lost = frozenset(name for name in names if name in beyond)
    return Failure(" and ".join(names), frozenset(nodes), frozenset(failing), outside=lost)


def _predicted(
    evidence: Evidence, services: tuple[Service, ...], notes: list[str], say: Say
) -> tuple[tuple[Prediction, ...], tuple[str, ...], tuple[Return, ...]]:
    if evidence.pacemaker is None or not services:
        return (), (), ()
    with Scheduler(evidence, services) as scheduler:
        failures = [*scheduler.single_failures(), *scheduler.double_failures()]
        if len(failures) > MOST_FAILURES:
            notes.append(f"{len(failures) - MOST_FAILURES} of {len(failures)} failures were not predicted")
        predictions = scheduler.predict_all(failures[:MOST_FAILURES], say=say)
        notes += [f"no prediction for the failure of {each.name}: {error}" for each, error in scheduler.unpredicted]
        if scheduler.start.returned:
            names = ", ".join(scheduler.start.returned)
            notes.append(f"the predictions assume that {names} has returned: the CIB's status shows it offline")
        if why := scheduler.start.unusable:
            notes.append(f"the predictions assume a healthy cluster, as the recorded state can't be used: {why}")
        returning = returns(scheduler, predictions)
        notes += [f"no prediction for the return of {each.node}: {each.unknown}" for each in returning if each.unknown]
        return tuple(predictions), _never_run(scheduler, notes), returning


def _never_run(scheduler: Scheduler, notes: list[str]) -> tuple[str, ...]:
    """The services that should run, but don't. Adds a note for each ticket that this site lacks."""
    excused: set[str] = set()
    for ticket, ids in tickets.waiting(scheduler.pacemaker, scheduler.cib()).items():
        excused |= ids
        if names := ", ".join(each.name for each in scheduler.services if ids.intersection(each.primitives)):
            notes.append(f"this site doesn't hold the ticket {ticket}, so it is on standby for {names}")
    return scheduler.never_run(excused)


def _recovers(service: str, predictions: Iterable[Prediction]) -> bool:
    """Whether a service recovers from the failure of some node. True if no node's failure affects it."""
    alone = [each for each in predictions if len(each.failure.nodes) == 1 and not each.failure.outside]
    effects = {each.effects.get(service, Effect.NONE) for each in alone}
    return Effect.GONE not in effects or Effect.INTERRUPTED in effects


def _waive(
    found: list[Finding], waivers: tuple[Waiver, ...], today: date, notes: list[str]
) -> tuple[list[Finding], tuple[tuple[Finding, Waiver], ...]]:
    """Separates the waived findings. Adds notes for expired and unused waivers."""
    kept: list[Finding] = []
    waived: list[tuple[Finding, Waiver]] = []
    used: set[int] = set()
    for finding in found:
        fitting = [(index, each) for index, each in enumerate(waivers) if _fits(each, finding)]
        used |= {index for index, _ in fitting}
        current = next((each for _, each in fitting if each.until >= today), None)
        if current:
            waived.append((finding, current))
            continue
        kept.append(finding)
        notes += [f"the waiver of {each.finding} ended on {each.until}" for _, each in fitting]
    for index, each in enumerate(waivers):
        if index not in used:
            notes.append(f"the waiver of {each.finding} is unused: there is no such finding")
    return kept, tuple(waived)


def _fits(waiver: Waiver, finding: Finding) -> bool:
    if waiver.finding != finding.code:
        return False
    summary = finding.what.partition("\n")[0]  # the lines below are a path, whose parts don't count
    words = {finding.where.name, finding.where.source, *summary.replace(",", " ").replace(":", " ").split()}
    return not waiver.where or bool(set(waiver.where) & words)
