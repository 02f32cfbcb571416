"""Runs all rules: findings, errors first, and the information that rules lacked."""

from dataclasses import dataclass

from quorate.cluster.findings import Severity
from quorate.proof.evidence import Evidence, Pacemaker, Spot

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
from quorate.proof.lint.rule import CHECKS, RULES, Hit, Rule, fix_for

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

    @classmethod
    def of(cls, rule: Rule, hit: Hit, pacemaker: Pacemaker | None = None) -> "Finding":
        """The finding for a place that breaks a rule, with the fix in the words of this Pacemaker."""
        todo = fix_for(hit.todo or rule.fix, pacemaker)
        return cls(rule.code, rule.severity, rule.subject, hit.where, hit.what, rule.why, todo)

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
        for found in CHECKS[rule.code](evidence):
            if isinstance(found, Hit):
                findings[Finding.of(rule, found, evidence.pacemaker)] = None
            elif rule.code not in missing.setdefault(found.what, []):
                missing[found.what].append(rule.code)
    ordered = sorted(findings, key=lambda each: each.severity is not Severity.ERROR)
    return Linted(tuple(ordered), {what: tuple(codes) for what, codes in missing.items()})
