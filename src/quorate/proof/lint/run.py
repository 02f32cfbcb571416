"""Runs all rules: findings, errors first, and the information that rules lacked."""

from dataclasses import dataclass

from quorate.cluster.findings import Severity
from quorate.proof.evidence import Evidence, Spot

# Each of these modules registers its rules on import.
from quorate.proof.lint import (  # noqa: F401
    addresses,
    agents,
    certificates,
    constraints,
    corosync,
    database,
    drbd,
    fencing,
    history,
    messaging,
    openstack,
    options,
    quorum,
    resources,
    roles,
    sbd,
    software,
    timeouts,
)
from quorate.proof.lint.rule import RULES, Hit, Rule, fix_for

REFERENCE = "docs/findings.md"


@dataclass(frozen=True)
class Finding:
    """One finding of a check."""

    code: str
    severity: Severity
    subject: str
    """The area that it belongs to: fencing, quorum, ..."""
    where: Spot
    what: str
    means: str
    """Why it matters."""
    todo: str
    """The fix."""

    @property
    def link(self) -> str:
        """Its section in the documentation."""
        return f"{REFERENCE}#{self.code}"


@dataclass(frozen=True)
class Linted:
    """The result of all rules."""

    findings: tuple[Finding, ...]
    missing: dict[str, tuple[str, ...]]
    """By missing information: the codes of the rules that need it."""


def rules() -> tuple[Rule, ...]:
    """All rules, sorted by subject, so that the order of imports has no effect."""
    return tuple(sorted(RULES.values(), key=lambda rule: rule.subject))


def lint(evidence: Evidence) -> Linted:
    """Runs every rule."""
    findings: dict[Finding, None] = {}
    missing: dict[str, list[str]] = {}
    for rule in rules():
        for found in rule.check(evidence):
            if isinstance(found, Hit):
                todo = fix_for(found.todo or rule.fix, evidence.pacemaker)
                each = Finding(rule.code, rule.severity, rule.subject, found.where, found.what, rule.why, todo)
                findings[each] = None
            elif rule.code not in missing.setdefault(found.what, []):
                missing[found.what].append(rule.code)
    ordered = sorted(findings, key=lambda each: each.severity is not Severity.ERROR)
    return Linted(tuple(ordered), {what: tuple(codes) for what, codes in missing.items()})
