"""Evaluates the rule of a set of options, as far as the configuration decides it (lib/common/rules.c).

Defaults can be for some agents or operations only. Dates and node attributes aren't evaluated.
"""

from dataclasses import dataclass

from quorate.proof.evidence.pacemaker import Element, seconds


@dataclass(frozen=True)
class Subject:
    """What a default may apply to. A group or clone has no agent."""

    agent: str
    operation: str = ""
    interval: float = 0.0


def holds(test: Element, subject: Subject | None) -> bool | None:
    """Whether a rule or an expression applies to the subject. None if that depends on anything else."""
    if test.tag == "rule" and len(test):
        results = {holds(each, subject) for each in test}
        decisive = test.get("boolean-op") == "or"
        return decisive if decisive in results else None if None in results else not decisive
    if subject and test.tag == "rsc_expression":
        words = subject.agent.split(":")
        known = {"class": words[0], "provider": "".join(words[1:-1]), "type": words[-1]}
        return all(test.get(name) in (None, text) for name, text in known.items())
    if subject and test.tag == "op_expression":
        return test.get("name") == subject.operation and seconds(test.get("interval")) in (None, subject.interval)
    return None
