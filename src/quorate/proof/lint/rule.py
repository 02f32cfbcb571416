"""How a rule is defined: a small function over the evidence, registered by a decorator.

The function's docstring has three parts: one sentence with the requirement, the reason, and a paragraph that begins
with `Fix:`. docs/findings.md has all three. `quorate check` prints the reason and the fix below the message of a
finding, so they must be clear without the requirement.
"""

import inspect
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import TypeVar

from quorate.cluster.findings import Severity
from quorate.proof.evidence import Corosync, Drbd, Evidence, Pacemaker, Spot
from quorate.proof.evidence.kinds import DRBD

ERROR, WARNING = Severity.ERROR, Severity.WARNING


@dataclass(frozen=True)
class Hit:
    """A place that breaks a rule."""

    where: Spot
    what: str
    """Separates names of nodes and resources by spaces, commas or colons, as a waiver's `where` is compared to them."""
    todo: str = ""
    """A fix for this place, instead of the rule's general one."""


@dataclass(frozen=True)
class Missing:
    """Information that a rule needs and the evidence doesn't have."""

    what: str
    """A key of `not_looked_at` in the JSON output."""


Found = Iterator[Hit | Missing]
Part = TypeVar("Part")
Check = Callable[[Part, Evidence], Found]
"""A rule over one part of the evidence."""


@dataclass(frozen=True)
class Rule:
    """One rule."""

    code: str
    severity: Severity
    subject: str
    """Its area. For most rules, the name of their module."""
    demand: str
    why: str
    fix: str


RULES: dict[str, Rule] = {}
"""By code."""
CHECKS: dict[str, Callable[[Evidence], Found]] = {}
"""By code: the function that applies the rule."""


def described(code: str, severity: Severity, function: Callable[..., object], subject: str = "") -> Rule:
    """A rule with the text of a function's docstring."""
    paragraphs = [" ".join(each.split()) for each in re.split(r"\n\s*\n", inspect.getdoc(function) or "")]
    demand, *rest = paragraphs
    fix = " ".join(each.removeprefix("Fix: ") for each in rest if each.startswith("Fix: "))
    why = " ".join(each for each in rest if not each.startswith("Fix: "))
    assert demand and why and fix, f"{code} lacks a part of its docstring"
    return Rule(code, severity, subject or function.__module__.rpartition(".")[2], demand, why, fix)


def _add(code: str, severity: Severity, function: Callable[..., Found], check: Callable[[Evidence], Found]) -> None:
    assert code not in RULES, f"two rules are called {code}"
    RULES[code], CHECKS[code] = described(code, severity, function), check


def _on(
    code: str, severity: Severity, part: Callable[[Evidence], Part | Missing | None]
) -> Callable[[Check[Part]], Check[Part]]:
    """A rule that needs a part of the evidence. `part` gives None if the rule doesn't apply."""

    def decorate(function: Check[Part]) -> Check[Part]:
        def check(evidence: Evidence) -> Found:
            found = part(evidence)
            if isinstance(found, Missing):
                yield found
            elif found is not None:
                yield from function(found, evidence)

        _add(code, severity, function, check)
        return function

    return decorate


def on_pacemaker(code: str, severity: Severity) -> Callable[[Check[Pacemaker]], Check[Pacemaker]]:
    """A rule that needs Pacemaker's configuration."""
    return _on(code, severity, lambda evidence: evidence.pacemaker or Missing("Pacemaker's configuration (CIB)"))


def on_corosync(code: str, severity: Severity) -> Callable[[Check[Corosync]], Check[Corosync]]:
    """A rule that needs corosync.conf."""
    return _on(code, severity, lambda evidence: evidence.corosync or Missing("corosync.conf"))


def on_drbd(code: str, severity: Severity) -> Callable[[Check[Drbd]], Check[Drbd]]:
    """A rule that needs DRBD's resources. It doesn't apply to a cluster without DRBD."""
    return _on(code, severity, _drbd)


def _drbd(evidence: Evidence) -> Drbd | Missing | None:
    if evidence.drbd is None and (evidence.pacemaker is None or drbd_primitives(evidence.pacemaker)):
        return Missing("DRBD's resource files")
    return evidence.drbd


def on_hosts(code: str, severity: Severity) -> Callable[[Callable[[Evidence], Found]], Callable[[Evidence], Found]]:
    """A rule about the hosts. It yields `Missing` itself for hosts with incomplete information."""

    def decorate(function: Callable[[Evidence], Found]) -> Callable[[Evidence], Found]:
        def check(evidence: Evidence) -> Found:
            yield from function(evidence) if evidence.hosts else [Missing("the hosts themselves")]

        _add(code, severity, function, check)
        return function

    return decorate


def drbd_primitives(pacemaker: Pacemaker) -> dict[str, str]:
    """The DRBD resource that each primitive manages, by the primitive's ID."""
    return {
        primitive.id: pair.value if (pair := primitive.parameters.get("drbd_resource")) else ""
        for primitive in pacemaker.primitives.values()
        if primitive.agent in DRBD
    }


def property_spot(pacemaker: Pacemaker, name: str) -> Spot:
    """The place of a cluster property, also of one that isn't set."""
    pair = pacemaker.properties.get(name) or pacemaker.properties.get(name.replace("-", "_"))
    return pair.spot if pair else Spot(pacemaker.source, 0, f"crm_config, {name}")


def fix_for(todo: str, pacemaker: Pacemaker | None) -> str:
    """A fix in the words of the cluster's Pacemaker. Releases before 2.1 reject the current names of the roles.

    Later ones reject them as long as the CIB has an older schema, which it keeps when the packages are upgraded.
    """
    if pacemaker is None:
        return todo
    if pacemaker.is_before_2:
        if "promotable=true" in todo:
            todo += " In Pacemaker 1, write a `<master>` resource instead of a clone with `promotable=true`."
        todo = todo.replace("promoted-", "master-")
    if pacemaker.release and pacemaker.release < (2, 1):
        return todo.replace("Unpromoted", "Slave").replace("Promoted", "Master")
    if "Promoted" in todo and pacemaker.has_old_roles:
        todo += f" Before that, run `cibadmin --upgrade`: the CIB's schema, {pacemaker.schema}, lacks these roles."
    return todo
