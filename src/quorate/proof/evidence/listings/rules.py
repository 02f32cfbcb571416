"""The expressions of rules, in the notations of crmsh and of pcs."""

import re

from quorate.proof.evidence.listings.builder import UNKNOWN, Attributes, NotUnderstood, element, matched, options
from quorate.proof.evidence.listings.paste import Word, unquoted
from quorate.proof.evidence.pacemaker import Element

_TYPE = "string|integer|number|version"
_COMPARISON = re.compile(rf"(\S+) (?:({_TYPE}):)?(lte?|gte?|eq|ne)(?: ({_TYPE})(?= ))?(?: (.*))?")


def rule(line: int, attributes: Attributes, expressions: list[Element]) -> Element:
    """A rule. Raises NotUnderstood."""
    if not expressions:
        raise NotUnderstood("a rule has no expression")
    return element(
        "rule", line, {"score": None if "score-attribute" in attributes else "inf", **attributes}, expressions
    )


def expression(words: list[Word], line: int) -> Element:
    """An expression about a node attribute, the date, a resource or an operation. Raises NotUnderstood."""
    texts = [unquoted(word.text) for word in words]
    match texts:
        case ["defined" | "not_defined" as test, name]:
            return element("expression", line, {"attribute": name, "operation": test})
        case ["date", "lt" | "gt" as test, _, *_]:
            limit = {"end" if test == "lt" else "start": " ".join(texts[2:])}
            return element("date_expression", line, {"operation": test, **limit})
        case ["date", "spec" | "date_spec", *_]:
            inner = element("date_spec", line, options(words[2:]))
            return element("date_expression", line, {"operation": "date_spec"}, [inner])
        case ["date", "in" | "in_range", _, *_]:
            return _range(words[2:], line)
        case ["resource", agent]:
            parts = matched(r"(?P<class>\w+)?:(?P<provider>[^:]+)?:(?P<type>.+)?", agent)
            return element("rsc_expression", line, parts.groupdict())
    if comparison := _COMPARISON.fullmatch(" ".join(texts)):
        name, before, operator, after, value = comparison.groups()
        found = {"attribute": name, "operation": operator, "type": before or after, "value": value or ""}
        if indirect := re.fullmatch(r"(param|meta)\{(.+)\}", value or ""):
            found |= {"value-source": indirect[1], "value": indirect[2]}
        return element("expression", line, found)
    if len(texts) > 1 and texts[0] == "op":
        return element("op_expression", line, {"name": texts[1], **options(words[2:])})
    raise NotUnderstood(UNKNOWN)


def _range(words: list[Word], line: int) -> Element:
    """From `start=A end=B`, `start=A years=1`, `A to B` or `A to duration years=1`."""
    duration = options(word for word in words if word.is_pair)
    start, _, end = " ".join(word.text for word in words if not word.is_pair).removesuffix("duration").partition("to")
    limits = {"start": duration.pop("start", start.strip()) or None, "end": duration.pop("end", end.strip()) or None}
    inner = [element("duration", line, duration)] if duration else []
    return element("date_expression", line, {"operation": "in_range", **limits}, inner)
