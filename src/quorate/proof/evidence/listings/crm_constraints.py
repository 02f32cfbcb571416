"""Reads the constraints and rules of `crm configure show`. All functions raise NotUnderstood."""

import itertools
import re

from quorate.proof.evidence.listings import rules, schema
from quorate.proof.evidence.listings.builder import UNKNOWN, NotUnderstood, element, matched, options
from quorate.proof.evidence.listings.paste import Word, split, unquoted
from quorate.proof.evidence.pacemaker import Element

_FORMS = {
    "colocation": ("rsc_colocation", "score", "role", ("rsc", "with-rsc")),
    "order": ("rsc_order", "score", "action", ("first", "then")),
    "rsc_ticket": ("rsc_ticket", "ticket", "role", ("rsc",)),
}
"""By statement: its element, the meaning of `WORD:` and of `:WORD`, and its resources if it has no sets."""
STATEMENTS = ("location", *_FORMS)
_BRACKETS = {"(": {"sequential": "false"}, "[": {"sequential": "false", "require-all": "false"}}


def constraint(keyword: Word, id_: str, words: list[Word]) -> Element:
    """A constraint from the words after its ID."""
    if keyword.text == "location":
        return _location(keyword.line, id_, words)
    tag, label, qualifier, places = _FORMS[keyword.text]
    found = {"id": id_}
    if words and words[0].text.endswith(":"):
        value = words.pop(0).text[:-1]
        is_kind = tag == "rsc_order" and value.lower() in ("mandatory", "optional", "serialize")
        found["kind" if is_kind else label] = value
    found |= _last_options(words)
    simple = [match for word in words if (match := re.fullmatch(r"(?!_rsc_set_)([\w.-]+)(?::(\w+))?", word.text))]
    if not len(simple) == len(words) == len(places):
        return element(tag, keyword.line, found, _sets(words, qualifier, keyword.line))
    for place, match in zip(places, simple, strict=True):
        found |= {place: match[1], f"{place}-{qualifier}": match[2]}
    return element(tag, keyword.line, found)


def _last_options(words: list[Word]) -> dict[str, str]:
    """Removes the options at the end, and returns them."""
    found: dict[str, str] = {}
    while words and words[-1].is_pair and words[-1].text[-1] not in ")]":
        found |= options([words.pop()])
    return found


def _sets(words: list[Word], qualifier: str, line: int) -> list[Element]:
    """From `a ( b c ) d:promote`: brackets start a set, and so does another role or action."""
    text = " ".join(word.text for word in words if word.text != "_rsc_set_")
    found = []
    for part in re.split(r"(\([^()\[\]]*\)|\[[^()\[\]]*\])", text):
        implied = _BRACKETS.get(part[:1], {}) if part.endswith((")", "]")) else {}
        inner = [Word(each, line) for each in (part[1:-1] if implied else part).split()]
        given = implied | options(word for word in inner if word.is_pair)
        members = (word.text.partition(":") for word in inner if not word.is_pair)
        for value, same in itertools.groupby(members, key=lambda member: member[2]):
            references = [element("resource_ref", line, {"id": name}) for name, _, _ in same]
            found.append(element("resource_set", line, {qualifier: value or None, **given}, references))
    if not found:
        raise NotUnderstood("the constraint names no resource")
    return found


def _location(line: int, id_: str, words: list[Word]) -> Element:
    head, *written = split(words, "rule")
    found = {"id": id_} | _last_options(head)
    if not written and len(head) > 2:
        found |= {"node": unquoted(head.pop().text), "score": matched("(.+):", head.pop().text)[1]}
        found |= _last_options(head)
    sets = []
    match [unquoted(word.text) for word in head]:
        case ["{", *_, "}"]:
            sets = _sets(head[1:-1], "role", line)
        case [name]:
            found |= {"rsc-pattern": name[1:-1]} if re.fullmatch("/.+/", name) else {"rsc": name}
        case _:
            raise NotUnderstood(UNKNOWN)
    return element("rsc_location", line, found, [*sets, *map(rule, written)])


def rule(words: list[Word]) -> Element:
    """From `rule [$id=ID] [$role=ROLE] [SCORE:] EXPRESSION [and|or EXPRESSION ...]`."""
    line = words[0].line
    given = list(itertools.takewhile(lambda word: word.is_pair, words[1:]))
    found, rest = options(given), words[1 + len(given) :]
    if "id-ref" in found and not rest:
        return element("rule", line, found)
    if rest and rest[0].text.endswith(":"):
        value = rest.pop(0).text[:-1]
        found["score" if re.fullmatch(schema.SCORE, schema.spelt("score", value)) else "score-attribute"] = value
    first, *others = split(rest, "and", "or")
    if any(found.setdefault("boolean-op", each[0].text) != each[0].text for each in others):
        raise NotUnderstood("a rule mixes `and` with `or`")
    return rules.rule(line, found, [rules.expression(each, line) for each in (first, *(one[1:] for one in others))])
