"""The result of a check as text, JSON and SARIF."""

import itertools
import json
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from quorate import __version__
from quorate.cluster.findings import Severity
from quorate.proof.check import Examined
from quorate.proof.dependencies.topology import Consequence
from quorate.proof.evidence import Evidence
from quorate.proof.lint.quorum import ignores_quorum
from quorate.proof.lint.reference import title
from quorate.proof.lint.run import Finding
from quorate.proof.scheduler import Effect, Prediction
from quorate.proof.scheduler.transition import Action
from quorate.terminal import styled
from quorate.terminal.styled import Part, bold, dim, line, red, yellow

_QUIET = ("monitor", "cancel", "notify", "delete")
_MOST_PLACES = 6
_WIDEST = 40
"""Longer names of failures, such as the paths of SBD's disks, have a line of their own."""


def show(examined: Examined) -> None:
    """Prints the result of a check."""
    evidence = examined.evidence
    if examined.incomplete:
        styled.show(red("Incomplete"), f": {examined.incomplete}\n")
    nodes = ", ".join(evidence.nodes) or "no nodes known"
    styled.show("Cluster ", bold(evidence.name or "without a name"), f": {nodes}\n")
    _findings(examined.findings)
    _failures(examined)
    _unmanaged(examined)
    _times(examined)
    _margins(examined)


def verdict(examined: Examined) -> str:
    """The last lines of the output: the counts, and the worst finding."""
    warnings = len(examined.findings) - examined.errors
    lines = [f"{_count(examined.errors, 'error')}, {_count(warnings, 'warning')}, {len(examined.waived)} waived."]
    if examined.incomplete:
        lines.append("Incomplete: no failures were predicted.")
    if worst := examined.worst:
        lines.append(f"Worst: {worst.severity} {worst.code}: {worst.what.splitlines()[0]}")
    return "\n".join(lines)


def _findings(findings: Iterable[Finding]) -> None:
    """Prints the findings, grouped by rule."""
    causes: dict[str, list[Finding]] = {}
    for finding in findings:
        causes.setdefault(finding.code, []).append(finding)
    for code, found in causes.items():
        first = found[0]
        mark = red("error") if first.severity is Severity.ERROR else yellow("warning")
        styled.show(mark, " ", bold(code), " ", dim(f"({title(first.subject)})"))
        for each in found[:_MOST_PLACES]:
            styled.show(f"  {each.what}\n    ", dim(str(each.where)))
        if len(found) > _MOST_PLACES:
            styled.show(f"  ... and {len(found) - _MOST_PLACES} more")
        for means in dict.fromkeys(each.means for each in found):
            styled.show(f"  Why: {means}")
        for todo in dict.fromkeys(each.todo for each in found):
            styled.show(f"  Fix: {todo}")
        styled.show("  ", dim(f"quorate explain {code}"), "\n")


def _failures(examined: Examined) -> None:
    if not examined.predictions:
        return
    styled.show(bold("Predicted effect of each failure"), ", from Pacemaker's scheduler")
    lengths = [len(each.failure.name) for each in examined.predictions]
    width = max((each for each in lengths if each <= _WIDEST), default=0)
    untouched = []
    for each in examined.predictions:
        if each.worst is Effect.NONE and not each.unnoticed:
            untouched.append(f"resource `{each.failure.name}`" if each.failure.resources else each.failure.name)
            continue
        name = each.failure.name
        if len(each.failure.name) > width:
            styled.show(f"  {name}")
            name = ""
        styled.show(f"  {name:{width}}  ", _effects(each))
        styled.show(f"  {'':{width}}  ", dim(steps(each)))
    if untouched:
        styled.show(f"  No effect on services: {', '.join(untouched)}.")
    if any(not each.quorate for each in examined.predictions) and not _goes_on(examined.evidence):
        styled.show("  ", dim("Without quorum no service recovers. This is by design: it prevents split brain."))
    styled.show()


def _unmanaged(examined: Examined) -> None:
    if not examined.unmanaged:
        return
    styled.show(bold("Predicted effect of failures outside Pacemaker"))
    width = max(len(each.failure) for each in examined.unmanaged)
    for each in examined.unmanaged:
        styled.show(f"  {each.failure:{width}}  {each.effect}\n  {'':{width}}  ", dim(each.recovery))
    styled.show()


def _effects(prediction: Prediction) -> Part:
    colours = {Effect.GONE: "red", Effect.INTERRUPTED: "yellow"}
    found = []
    for effect in sorted(set(prediction.effects.values()) - {Effect.NONE}, reverse=True):
        names = ", ".join(name for name, each in prediction.effects.items() if each is effect)
        found.append(line(line(str(effect), style=colours.get(effect, "")), f": {names}"))
    return line(*found, sep="; ")


def steps(prediction: Prediction) -> str:
    """The cluster's actions in order, on one line."""
    if prediction.unnoticed:
        return "nothing: no monitor detects the failure"
    if prediction.ignored:
        return "nothing: Pacemaker leaves it failed"
    if prediction.stuck:
        return f"{'unsafe' if prediction.unsafe else 'waits'}: no device can fence {', '.join(prediction.stuck)}"
    text = "; ".join(_together(each for each in prediction.actions if each.what not in _QUIET))
    return ("" if prediction.quorate else "no quorum: ") + (text or "nothing")


def _together(actions: Iterable[Action]) -> Iterator[str]:
    """Consecutive actions of one kind on one node, joined into one phrase."""
    for (what, node), group in itertools.groupby(actions, key=lambda each: (each.what, each.node)):
        names = ", ".join(each.resource for each in group)
        yield f"{what} {names} on {node}" if names else f"{what} {node}"


_FAILURES = {
    "node": "failure of the active node",
    "process": "failure of its process",
    "link": "link failure of the active node",
    "disk": "hanging disk of the active node",
}


def _times(examined: Examined) -> None:
    for budget in examined.budgets:
        against = "" if budget.objective is None else f", objective {budget.objective:g} s"
        mark = red("" if budget.is_met else "✗ ")
        what = _FAILURES[budget.failure]
        styled.show(
            mark,
            bold(budget.service),
            f", {what}: {budget.expected:.1f} s expected{against}"
            f"; {round(budget.worst, 1 if budget.worst < 10 else None)} s if every step takes until its time-out",
        )
        for part in budget.parts:
            limit = "" if part.limit is None else f"; at most {part.limit:g} s"
            styled.show(f"  {part.seconds:6.2f} s  {part.name} ", dim(f"({part.source}{limit})"))
    if examined.budgets:
        styled.show()


def _margins(examined: Examined) -> None:
    """Waived findings, rules that lacked input, and parts of the input that weren't understood."""
    for finding, waiver in examined.waived:
        what = f"{finding.code}, {finding.what.partition(chr(10))[0]} ({waiver.because})"
        styled.show(f"Waived until {waiver.until}: {what}")
    if examined.unseen:
        gap = "\n" if examined.waived else ""
        styled.show(gap, bold("Not examined"))
    for codes in dict.fromkeys(examined.unseen.values()):
        alike = [each for each, found in examined.unseen.items() if found == codes]
        more = f", and {len(alike) - 1} similar" if len(alike) > 1 else ""
        shown = ", ".join(codes[:4]) + (f" and {len(codes) - 4} more" if len(codes) > 4 else "")
        styled.show(f"  {alike[0]}{more} ", dim(f"({shown})"))
    for note in examined.notes:
        styled.show(dim(f"Note: {note}."))


def consequence(prediction: Prediction, evidence: Evidence, change: str = "", notes: Iterable[str] = ()) -> str:
    """The effect of one failure, or of a planned change, as text."""
    title = change or f"Failure of {prediction.failure.name}"
    lines = [f"{title}, current placement (Pacemaker's scheduler): {_worst(prediction)}"]
    for name, effect in prediction.effects.items():
        lines.append(f"  {name}: {effect}")
    if not prediction.quorate:
        left = [name for name in evidence.nodes if name not in prediction.failure.nodes]
        is_all = {*prediction.effects.values()} <= {Effect.GONE}
        what = "All services stop, by design" if is_all else "Pacemaker recovers no service, by design"
        what = "Pacemaker ignores that (no-quorum-policy=ignore)" if _goes_on(evidence) else what
        lines.append(f"  Left without quorum: {', '.join(left)}. {what}." if left else "  No node is left.")
    lines += [f"  No device can fence {name}: {prediction.without_fencing}." for name in prediction.stuck]
    lines += [f"  No monitor detects the failure of {name}." for name in prediction.unnoticed]
    lines += [f"  Pacemaker leaves {name} failed." for name in prediction.ignored]
    lines += [f"  {sentence}" for sentence in notes]
    working = [each for each in prediction.actions if each.what not in _QUIET]
    lines += [f"  {number:3}. {action}" for number, action in enumerate(working, start=1)]
    return "\n".join(lines)


def _goes_on(evidence: Evidence) -> bool:
    """Whether nodes continue without quorum."""
    return evidence.pacemaker is not None and ignores_quorum(evidence.pacemaker)


def _worst(prediction: Prediction) -> str:
    match prediction.worst:
        case Effect.NONE:
            return "no effect on services."
        case Effect.REDUNDANCY:
            return "all services continue, with less redundancy."
        case Effect.INTERRUPTED:
            return "services are interrupted and recover automatically."
        case Effect.GONE:
            return "an outage until the failure is repaired."


@dataclass(frozen=True)
class Difference:
    """The differences between the findings and predictions of two checks. As text: one per line."""

    added: tuple[Finding, ...]
    gone: tuple[Finding, ...]
    changed: tuple[str, ...]
    """Predictions that differ, each as a sentence."""

    def __str__(self) -> str:
        lines = [f"+ {_line(each)}" for each in self.added] + [f"- {_line(each)}" for each in self.gone]
        lines += [f"~ {sentence}" for sentence in self.changed]
        return "\n".join(lines) or "No difference in findings or predictions."

    def as_json(self) -> str:
        """The differences as JSON."""
        added, gone = ([_finding(each) for each in found] for found in (self.added, self.gone))
        return json.dumps({"added": added, "gone": gone, "changed": self.changed}, indent=2)


def difference(old: Examined, new: Examined) -> Difference:
    """Compares two checks."""
    before = {(each.code, each.what): each for each in old.findings}
    after = {(each.code, each.what): each for each in new.findings}
    changed = []
    effects = {each.failure.name: each.effects for each in old.predictions}
    for each in new.predictions:
        for service, effect in each.effects.items():
            was = effects.get(each.failure.name, {}).get(service)
            if was is not None and was is not effect:
                changed.append(f"when {each.failure.name} fails, {service} is {effect}, was {was}")
    times = {(each.service, each.failure): each.expected for each in old.budgets}
    for budget in new.budgets:
        expected = times.get((budget.service, budget.failure), budget.expected)
        if abs(expected - budget.expected) >= 0.05:
            what = f"{budget.expected:.1f} s expected, was {expected:.1f} s"
            changed.append(f"{budget.service}, failure of a {budget.failure}: {what}")
    return Difference(
        added=tuple(after[key] for key in after if key not in before),
        gone=tuple(before[key] for key in before if key not in after),
        changed=tuple(changed),
    )


def _line(finding: Finding) -> str:
    return f"{finding.severity} {finding.code}: {finding.what} ({finding.where})"


def _count(number: int, word: str) -> str:
    return f"{number} {word}{'' if number == 1 else 's'}"


def as_json(examined: Examined, topology: dict[str, Any] | None = None) -> str:
    """The result of a check as JSON."""
    return json.dumps(
        {
            "cluster": examined.evidence.name,
            "nodes": examined.evidence.nodes,
            "clean": not examined.findings and not examined.incomplete,
            "findings": [_finding(each) for each in examined.findings],
            "waived": [
                {**_finding(each), "because": waiver.because, "until": str(waiver.until)}
                for each, waiver in examined.waived
            ],
            "failures": [_prediction(each) for each in examined.predictions],
            "times": [
                {
                    "service": each.service,
                    "failure": each.failure,
                    "expected": round(each.expected, 2),
                    "worst": round(each.worst, 2),
                    "objective": each.objective,
                    "parts": [
                        {"part": part.name, "seconds": part.seconds, "limit": part.limit, "source": part.source}
                        for part in each.parts
                    ],
                }
                for each in examined.budgets
            ],
            "unmanaged": [vars(each) for each in examined.unmanaged],
            "topology": topology,
            "not_looked_at": examined.unseen,
            "notes": [*examined.notes, *filter(None, [examined.incomplete])],
        },
        indent=2,
    )


def what_if_as_data(
    names: Sequence[str], consequences: Sequence[Consequence] | None, prediction: Prediction | None
) -> dict[str, Any]:
    """The effect of one failure for JSON; null for the graph or the scheduler if it has no prediction."""
    graph = None if consequences is None else [asdict(each) for each in consequences]
    scheduler = _prediction(prediction) if prediction else None
    return {"fails": names, "graph": graph, "scheduler": scheduler}


def _prediction(each: Prediction) -> dict[str, Any]:
    return {
        "fails": each.failure.name,
        "nodes": sorted(each.failure.nodes),
        "resources": sorted(each.failure.resources),
        "links": [list(link) for link in sorted(each.failure.links)],
        "outside": sorted(each.failure.outside),
        "quorate": each.quorate,
        "effects": {name: str(effect) for name, effect in each.effects.items()},
        "unfenceable": each.stuck,
        "unnoticed": each.unnoticed,
        "ignored": each.ignored,
        "actions": [str(action) for action in each.actions if action.what not in _QUIET],
    }


def _finding(each: Finding) -> dict[str, Any]:
    return {
        "code": each.code,
        "severity": each.severity,
        "subject": each.subject,
        "where": {"source": each.where.source, "line": each.where.line or None, "name": each.where.name},
        "what": each.what,
        "means": each.means,
        "todo": each.todo,
        "link": each.link,
    }


def as_sarif(examined: Examined) -> str:
    """SARIF 2.1.0: code review tools show these findings next to the lines."""
    rules = {each.code: each for each in examined.findings}
    driver = {
        "name": "quorate",
        "version": __version__,
        "rules": [
            {
                "id": code,
                "shortDescription": {"text": code},
                "fullDescription": {"text": each.means},
                "help": {"text": each.todo},
            }
            for code, each in rules.items()
        ],
    }
    results = [
        {
            "ruleId": each.code,
            "level": "error" if each.severity is Severity.ERROR else "warning",
            "message": {"text": each.what},
            "locations": [
                {
                    "physicalLocation": {
                        "artifactLocation": {"uri": each.where.source.replace(" ", "%20")},
                        "region": {"startLine": max(each.where.line, 1)},
                    },
                    "logicalLocations": [{"name": each.where.name or each.where.source}],
                }
            ],
        }
        for each in examined.findings
    ]
    run: dict[str, Any] = {"tool": {"driver": driver}, "results": results}
    if examined.incomplete:
        problem = {"level": "error", "message": {"text": examined.incomplete}}
        run["invocations"] = [{"executionSuccessful": False, "toolExecutionNotifications": [problem]}]
    return json.dumps({"$schema": "https://json.schemastore.org/sarif-2.1.0.json", "version": "2.1.0", "runs": [run]})
