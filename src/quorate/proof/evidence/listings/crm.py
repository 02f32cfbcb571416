"""Reads the statements of `crm configure show`. Alerts and access rights are left out: no check needs them."""

import itertools
import re
from collections.abc import Iterable, Iterator
from dataclasses import replace

from lxml import etree

from quorate.proof.evidence.listings import builder, crm_constraints, paste, schema
from quorate.proof.evidence.listings.builder import UNKNOWN, Builder, NotUnderstood, element, matched, options
from quorate.proof.evidence.listings.paste import Line, Word, split, unquoted
from quorate.proof.evidence.pacemaker import Element

_RESOURCES = {"rsc_template": "template", "ms": "master"} | {tag: tag for tag in builder.RESOURCES if tag != "template"}
_GLOBAL = {
    "property": ("crm_config", "cluster_property_set", "cib-bootstrap-options"),
    "rsc_defaults": ("rsc_defaults", "meta_attributes", "rsc-options"),
    "op_defaults": ("op_defaults", "meta_attributes", "op-options"),
}
_IGNORED = ("alert", "role", "user", "acl_target", "acl_group", "acl_role", "acl_user")
_STATEMENTS = {*_RESOURCES, *_GLOBAL, *_IGNORED, *crm_constraints.STATEMENTS, "node", "tag", "fencing_topology", "xml"}
_SETS = {
    **dict.fromkeys(("params", "attributes", "op_params"), "instance_attributes"),
    **dict.fromkeys(("meta", "op_meta"), "meta_attributes"),
    "utilization": "utilization",
}
_OF_AGENT = ("params", "meta", "utilization", "operations", "op")
_OF_BUNDLE = ("params", "meta", *schema.CONTAINERS, "network", "storage", "primitive")
_CLAUSES = {"primitive": _OF_AGENT, "template": _OF_AGENT, "bundle": _OF_BUNDLE}
_SECTIONS = {
    **dict.fromkeys(("rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket"), "constraints"),
    "cluster_property_set": "crm_config",
    "tag": "tags",
}


def read(cib: Builder, lines: Iterable[Line]) -> None:
    """Adds all statements to the CIB."""
    reader = _Reader(cib)
    # A fencing topology without targets is for all nodes, so it comes after them.
    for statement in sorted(_statements(lines), key=lambda each: each[0].text.startswith("fencing_topology")):
        with cib.attempt(statement[0].number, statement[-1].number):
            reader.statement(statement)
    for holder, member in reader.members:
        with cib.attempt(member.line):
            cib.adopt(holder, member.text)


def _statements(lines: Iterable[Line]) -> list[list[Line]]:
    """The lines of each statement. Markdown swallows backslashes and mail wraps lines, so first words count, too."""
    found: list[list[Line]] = []
    continues = False
    for line in lines:
        text = line.text.rstrip("\\ \t")
        first = text.split(maxsplit=1)[0] if text else ""
        if first in _STATEMENTS:
            belongs = continues and line.indent > found[-1][0].indent
        else:
            belongs = continues or first in (*_SETS, *_OF_AGENT, "rule") or "=" in first or text != line.text
        if not found or not belongs:
            found.append([])
        found[-1].append(replace(line, text=text))
        continues = text != line.text
    return found


class _Reader:
    def __init__(self, cib: Builder) -> None:
        self.cib = cib
        self.members: list[tuple[Element, Word]] = []
        """Groups, clones and bundles with the names of their members, which may be defined later."""

    def statement(self, lines: list[Line]) -> None:
        words = paste.words(lines)
        match [word.text for word in words]:
            case ["xml", *_]:
                self._xml(lines)
            case ["node", _, *_]:
                self._node(words[1:])
            case [keyword, id_, *_] if keyword in _RESOURCES:
                self._resource(_RESOURCES[keyword], words[0].line, id_, words[2:])
            case [keyword, id_, *_] if keyword in crm_constraints.STATEMENTS:
                self.cib.section("constraints").append(crm_constraints.constraint(words[0], id_, words[2:]))
            case [keyword, *_] if keyword in _GLOBAL:
                section, tag, id_ = _GLOBAL[keyword]
                self.cib.section(section).append(self._set(tag, words, id_))
            case ["tag", id_, *_]:
                members = [element("obj_ref", word.line, {"id": word.text}) for word in words[2:]]
                self.cib.section("tags").append(element("tag", words[0].line, {"id": id_.rstrip(":")}, members))
            case ["fencing_topology", *_]:
                self.cib.section("fencing-topology").extend(list(self._levels(words[1:])))
            case [keyword, *_] if keyword not in _IGNORED:
                raise NotUnderstood(UNKNOWN)

    def _node(self, words: list[Word]) -> None:
        head, *clauses = split(words, "attributes", "utilization")
        names = " ".join(unquoted(word.text) for word in head if not word.is_pair)
        found = matched(r"(?:(?P<id>\S+): )?(?P<uname>[^\s:]+)(?::normal|:(?P<type>member|remote|ping))?", names)
        given = found.groupdict() | options(word for word in head if word.is_pair)
        node = self.cib.add_node(element("node", words[0].line, given))
        self._clauses(node, clauses)

    def _resource(self, tag: str, line: int, id_: str, words: list[Word]) -> None:
        head, *clauses = split(words, *_CLAUSES.get(tag, ("params", "meta")))
        names = [word for word in head if not word.is_pair]
        found: dict[str, str | None] = {"id": id_}
        if tag in ("primitive", "template"):
            found |= _agent(" ".join(unquoted(word.text) for word in names))
            names = []
        if implicit := [word for word in head if word.is_pair and word.pair[0] != "description"]:
            clauses.insert(0, [Word("params", implicit[0].line), *implicit])
        resource = self.cib.add_resource(element(tag, line, found))
        self.members += [(resource, name) for name in names]
        self._clauses(resource, clauses)

    def _clauses(self, owner: Element, clauses: list[list[Word]]) -> None:
        for clause in clauses:
            with self.cib.attempt(clause[0].line, clause[-1].line):
                self._clause(owner, clause)

    def _clause(self, owner: Element, words: list[Word]) -> None:
        keyword, line, rest = words[0].text, words[0].line, words[1:]
        if keyword in _SETS:
            owner.append(self._set(_SETS[keyword], words))
        elif keyword == "primitive":
            self.members += [(owner, name) for name in rest]
        elif keyword in ("operations", "op"):
            if (operations := next(owner.iterchildren("operations"), None)) is None:
                owner.append(operations := element("operations", line, {} if keyword == "op" else options(rest)))
            if keyword == "op":
                head, *sets = split(rest, "op_params", "op_meta")
                name = matched(r"[\w-]+", head[0].text if head else "")[0]
                given = {"name": name}
                for word in head[1:]:
                    with self.cib.attempt(word.line):
                        given |= options([word])
                operations.append(operation := builder.operation(line, given))
                self._clauses(operation, sets)
        else:
            head, *mappings = split(rest, "port-mapping" if keyword == "network" else "storage-mapping")
            inner = [element(each[0].text, each[0].line, options(each[1:])) for each in mappings]
            owner.append(element(keyword, line, options(head), inner))

    def _set(self, tag: str, words: list[Word], id_: str | None = None) -> Element:
        """From `KEYWORD [ID:] [SCORE:] [rule ...] NAME=VALUE ...`."""
        head = list(itertools.takewhile(lambda word: re.fullmatch(r"[\w.+-]+:|\$id(-ref)?=.*", word.text), words[1:]))
        found, rest = {"id": id_, **options(word for word in head if word.is_pair)}, words[1 + len(head) :]
        for label in (word.text[:-1] for word in head if not word.is_pair):
            found["score" if re.fullmatch(schema.SCORE, schema.spelt("score", label)) else "id"] = label
        made = element(tag, words[0].line, found)
        if rest and rest[0].text == "rule":
            end = _length_of_rule(rest)
            made.append(crm_constraints.rule(rest[:end]))
            rest = rest[end:]
        for word in rest:
            with self.cib.attempt(word.line):
                made.append(_nvpair(word))
        return made

    def _levels(self, words: list[Word]) -> Iterator[Element]:
        targets, index = [{"target": name} for name in self.cib.nodes], 0
        for word in words:
            if ":" in word.text:
                parts = matched(r"attr:([^=]+)=(.+?):?|pattern:(.+?):?|([^:]+):", unquoted(word.text)).groups()
                names = ("target-attribute", "target-value", "target-pattern", "target")
                targets, index = [{name: unquoted(part) for name, part in zip(names, parts, strict=True) if part}], 0
            else:
                index += 1
                level = {"index": str(index), "devices": word.text}
                yield from (element("fencing-level", word.line, target | level) for target in targets)

    def _xml(self, lines: list[Line]) -> None:
        """Adds an element that crmsh can't show in its own syntax."""
        text = "\n".join(line.text for line in lines).strip().removeprefix("xml")
        matched(r"(?s)\s*<\w.*", text)  # no document type, and so no entities
        try:
            made = etree.fromstring(text, etree.XMLParser(remove_comments=True, remove_pis=True))
            etree.fromstring(etree.tostring(made))  # the scheduler gets ASCII, which not every name survives
        except etree.XMLSyntaxError:
            raise NotUnderstood("its XML is invalid") from None
        for each in made.iter():
            builder.set_line(each, lines[min(builder.line_of(each), len(lines)) - 1].number)
        if made.tag in builder.RESOURCES:
            self.cib.add_resource(made)
            for member in list(made.iterchildren("crmsh-ref", *builder.RESOURCES)):
                if member.tag == "crmsh-ref" or member.get("id") in self.cib.resources:  # it has its own statement
                    made.remove(member)
                    self.members.append((made, Word(member.get("id", ""), lines[0].number)))
        elif made.tag == "node":
            self.cib.add_node(made)
        elif made.tag in ("fencing-topology", "rsc_defaults", "op_defaults"):
            self.cib.section(made.tag).extend(list(made))
        elif made.tag == "meta_attributes":  # only the content shows which defaults these are
            is_op = re.search(r'<op_expression|name="(timeout|record-pending|on-fail|interval|start-delay)"', text)
            self.cib.section("op_defaults" if is_op else "rsc_defaults").append(made)
        elif made.tag in _SECTIONS:
            self.cib.section(_SECTIONS[made.tag]).append(made)
        elif made.tag not in _IGNORED:
            raise NotUnderstood("its XML element is unknown")


def _agent(text: str) -> dict[str, str | None]:
    """From `@TEMPLATE` or `[CLASS:[PROVIDER:]]TYPE`."""
    if text.startswith("@"):
        return {"template": text[1:]}
    if other := re.fullmatch(r"(?!ocf:)(?P<class>\w+):+(?P<type>\S+)", text):
        return other.groupdict()
    provider, type_ = matched(r"(?:ocf:+(?:([\w.-]+):)?)?([^\s:]+)", text).groups()
    return {"class": "ocf", "provider": provider or "heartbeat", "type": type_}


def _nvpair(word: Word) -> Element:
    """From `[$ID:]NAME=VALUE`, or `@ID[:NAME]` for the value of another pair."""
    if reference := re.fullmatch(r"@([^:]+)(?::(.+))?", word.text):
        return element("nvpair", word.line, {"id-ref": reference[1], "name": reference[2]})
    name, value = builder.pair(word)
    return element(
        "nvpair", word.line, {**matched(r"(?:\$(?P<id>[^:]+):)?(?P<name>.+)", name).groupdict(), "value": value}
    )


def _length_of_rule(words: list[Word]) -> int:
    """The number of words before the first pair that isn't a part of the rule."""
    own: Iterable[str] = ()
    for index, word in enumerate(words):
        if word.text in ("spec", "date_spec", "in", "in_range"):
            own = schema.ATTRIBUTES["date_spec"] - {"id"} | {"start", "end"}
        elif word.text in ("and", "or", "op"):
            own = ("interval",) if word.text == "op" else ()
        elif word.text[0] == "@" or (word.is_pair and word.pair[0] not in (*own, "$id", "$id-ref", "$role")):
            return index
    return len(words)
