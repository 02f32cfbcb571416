"""`quorate explain`: what docs/findings.md says about a finding."""

import difflib
from typing import Annotated

import typer

from quorate.errors import InputError
from quorate.proof.findings import all_rules
from quorate.proof.lint.reference import title
from quorate.proof.lint.rule import Rule
from quorate.terminal.styled import bold, dim, show


def _codes(incomplete: str) -> list[tuple[str, str]]:
    return [(rule.code, rule.demand) for rule in all_rules() if rule.code.startswith(incomplete)]


def explain(
    code: Annotated[
        str | None, typer.Argument(help="The finding's code. Without it: list all codes.", autocompletion=_codes)
    ] = None,
) -> None:
    """Explain a finding of `check`: the requirement, the reason and the fix."""
    rules = {rule.code: rule for rule in all_rules()}
    if code is None:
        width = max(map(len, rules))
        for rule in rules.values():
            show(bold(f"{rule.code:{width}}"), f"  {rule.demand}")
        return
    rule = _find(code, rules)
    show(f"{rule.severity} ", bold(rule.code), dim(f" ({title(rule.subject)})\n"))
    for paragraph in (bold(rule.demand), rule.why, f"Fix: {rule.fix}"):
        show(paragraph, "\n")
    waiver = f"{{finding: {rule.code}, because: REASON, until: DATE}}"
    show(dim(f"To accept it, add this to the cluster file's `waivers`: {waiver}"))


def _find(code: str, rules: dict[str, Rule]) -> Rule:
    name = code.rpartition("#")[2].strip().lower()  # findings also appear as docs/findings.md#CODE
    if name in rules:
        return rules[name]
    near = difflib.get_close_matches(name, rules, n=3, cutoff=0.5)
    todo = f"Did you mean {' or '.join(near)}? " if near else ""
    raise InputError(f"no finding has the code `{code[:60]}`", todo=f"{todo}`quorate explain` lists all codes.")
