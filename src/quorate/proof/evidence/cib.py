"""Reads a CIB with any schema that Pacemaker accepts.

That includes `<master>` resources, templates, bundles, rules, tickets and resource sets. Unknown elements are skipped
and listed in `unknown`.
"""

import dataclasses
import itertools
import re
from collections.abc import Iterator, Mapping

from lxml import etree

from quorate.proof.evidence import listings
from quorate.proof.evidence.documents import EvidenceError, Spot, Text
from quorate.proof.evidence.pacemaker import (
    FOREVER,
    REMOTE,
    Colocation,
    Element,
    Holder,
    Level,
    Location,
    Node,
    Operation,
    Order,
    Pacemaker,
    Pair,
    Pairs,
    Primitive,
    is_converted,
    is_true,
    score,
    seconds,
    value,
    version,
)
from quorate.proof.evidence.recognition import Kind, kind_of, refusal

_REQUIRED = ("crm_config", "nodes", "resources", "constraints")
_SECTIONS = frozenset({*_REQUIRED, "tags", "acls", "alerts", "rsc_defaults", "op_defaults", "fencing-topology"})
_RENAMED = {f"fencing-{word}": f"stonith-{word}" for word in ("enabled", "action", "timeout", "watchdog-timeout")}
"""Cluster properties that Pacemaker 3.0.2 has renamed: new name -> old name. It still accepts the old names."""
_RESOURCE_DEFAULTS = {"default-resource-stickiness": "resource-stickiness", "is-managed-default": "is-managed"}
_OPERATION_DEFAULTS = {"default-action-timeout": "timeout"}
"""Cluster properties of Pacemaker 1, and the options in `rsc_defaults` and `op_defaults` that replace them."""

_PROMOTABLE_ROLES = ("promoted", "unpromoted", "master", "slave")
_DECLARATION = re.compile(r"^\s*<\?xml[^>]*\?>")
SAVE = "Save a CIB with `cibadmin --query`."


def read(text: Text) -> Pacemaker:
    """Reads a CIB. Raises EvidenceError for any other document."""
    return _Reader(text).read()


def _parsed(text: Text) -> Element:
    """The CIB in a document. Raises EvidenceError."""
    parser = etree.XMLParser(resolve_entities=False, no_network=True, remove_comments=True, remove_pis=True)
    content = _DECLARATION.sub("", text.content)  # the text is decoded, so its declared encoding is wrong
    try:
        root = etree.fromstring(content.encode(), parser)
    except (etree.XMLSyntaxError, ValueError) as error:
        if kind_of(text.content) is not Kind.XML:
            raise refusal(text, "a CIB", SAVE) from None
        why = error.msg if isinstance(error, etree.XMLSyntaxError) else error
        raise EvidenceError(f"this isn't XML: {why}", where=text.source, todo=SAVE) from None
    if root.tag == "cib":
        return root
    if (inner := root.find(".//cib")) is not None:
        return inner
    if root.tag == "configuration":  # from `cibadmin --query --scope configuration`
        cib = etree.Element("cib", {"validate-with": "none"})
        cib.append(root)
        return cib
    what = f"this isn't a CIB, because its root element is <{str(root.tag)[:40]}>"
    raise EvidenceError(what, where=text.source, todo=SAVE)


def _with_nodes_spelt(primitive: Primitive, spelling: Mapping[str, str]) -> Primitive:
    """A fence device with the names of its nodes as they are spelt in the node list."""
    if not primitive.is_fencing:
        return primitive

    def spelt(text: str) -> str:
        return re.sub(r"[\w.-]+", lambda word: spelling.get(word[0].lower(), word[0]), text)

    listed = {name: pair for name, pair in primitive.parameters.items() if name in ("pcmk_host_list", "pcmk_host_map")}
    changed = {name: dataclasses.replace(pair, value=spelt(pair.value)) for name, pair in listed.items()}
    return dataclasses.replace(primitive, parameters={**primitive.parameters, **changed})


class _Reader:
    def __init__(self, text: Text) -> None:
        self.source = text.source
        self.root, self.unknown = listings.read(text) or (_parsed(text), [])
        self._rename_properties()
        self.ids = {str(each.get("id")): each for each in self.root.iter(etree.Element) if each.get("id")}
        self.templates = {str(each.get("id")): each for each in self.root.iterfind("configuration/resources/template")}
        self.primitives: dict[str, Primitive] = {}
        self.holders: dict[str, Holder] = {}
        self.containers: dict[str, Primitive] = {}
        self.references: list[tuple[str, Spot]] = []

    def read(self) -> Pacemaker:
        configuration = self.root.find("configuration")
        if configuration is None:
            configuration = etree.SubElement(self.root, "configuration")
        for missing in [name for name in _REQUIRED if configuration.find(name) is None]:
            etree.SubElement(configuration, missing)  # the scheduler rejects a CIB without them
        for section in configuration:
            if section.tag not in _SECTIONS:
                self.unknown.append(f"the section <{section.tag}> on line {section.sourceline}")
        for child in self._all("resources"):
            self._resource(child, ())
        locations, colocations, orders, tickets = self._constraints()
        nodes = self._nodes()
        spelling = {name.lower(): name for name in nodes}  # Pacemaker ignores case in node names
        locations = [dataclasses.replace(each, node=spelling.get(each.node.lower(), each.node)) for each in locations]
        self.primitives = {id_: _with_nodes_spelt(each, spelling) for id_, each in self.primitives.items()}
        properties = self._pairs(configuration.findall("crm_config/cluster_property_set"), first="cib-bootstrap")
        return Pacemaker(
            document=self.root,
            source=self.source,
            schema=self.root.get("validate-with") or "",
            feature_set=self.root.get("crm_feature_set") or "",
            properties=properties,
            defaults=self._defaults("rsc_defaults", _RESOURCE_DEFAULTS, properties),
            operation_defaults=self._defaults("op_defaults", _OPERATION_DEFAULTS, properties),
            nodes=nodes,
            primitives=self.primitives,
            holders=self.holders,
            locations=tuple(locations),
            colocations=tuple(colocations),
            orders=tuple(orders),
            levels=tuple(self._levels()),
            tickets=tuple(tickets),
            tags={
                str(tag.get("id")): tuple(str(ref.get("id")) for ref in tag.iterfind("obj_ref"))
                for tag in self._all("tags")
            },
            templates=frozenset(self.templates),
            references=tuple(self.references),
            unknown=tuple(self.unknown),
            containers=self.containers,
        )

    def _defaults(self, section: str, old: Mapping[str, str], properties: Pairs) -> Pairs:
        """The defaults in a section, and those that a CIB of Pacemaker 1 has among its properties."""
        found: dict[str, Pair] = {}
        if is_converted(self.root.get("validate-with") or ""):
            spelt = {name.replace("_", "-"): pair for name, pair in properties.items()}
            found = {name: spelt[before] for before, name in old.items() if before in spelt}
        return found | self._pairs(self.root.findall(f"configuration/{section}/meta_attributes"))

    def _rename_properties(self) -> None:
        """Gives properties their old names, as older schedulers know no others.

        If both names are set, the value of the new one counts. Releases before 3.0.2 ignore the new names.
        """
        pairs = self.root.findall("configuration/crm_config//nvpair")
        release = next((version(pair.get("value")) for pair in pairs if pair.get("name") == "dc-version"), ())
        if release and release < (3, 0, 2):
            return
        superseded = {_RENAMED.get(str(pair.get("name"))) for pair in pairs}
        for pair in pairs:
            name = str(pair.get("name"))
            holder = pair.getparent()
            if name in superseded and holder is not None:
                holder.remove(pair)
            elif name in _RENAMED:
                pair.set("name", _RENAMED[name])

    def _all(self, section: str) -> Iterator[Element]:
        for holder in self.root.iterfind(f"configuration/{section}"):
            yield from holder.iterchildren(etree.Element)

    def _spot(self, element: Element) -> Spot:
        line = element.sourceline
        return Spot(self.source, line if isinstance(line, int) else 0, str(element.get("id") or ""))

    def _pairs(self, sets: list[Element], first: str = "") -> dict[str, Pair]:
        """Merges all sets. As in Pacemaker, the set with the highest score has precedence."""
        resolved = [self._resolved(each) for each in sets]
        if first:
            resolved.sort(key=lambda each: not str(each.get("id") or "").startswith(first))
        resolved.sort(key=lambda each: -score(each.get("score")))
        found: dict[str, Pair] = {}
        for each in resolved:
            conditional = each.find("rule") is not None
            for written in (*each.iterfind("nvpair"), *each.iterfind("attributes/nvpair")):
                pair = self._resolved(written)
                name = written.get("name") or pair.get("name")
                if name and (name not in found or (found[name].conditional and not conditional)):
                    found[str(name)] = Pair(str(pair.get("value") or ""), self._spot(pair), conditional)
        return found

    def _resolved(self, element: Element) -> Element:
        """The element that an `id-ref` refers to, or the element itself."""
        reference = element.get("id-ref")
        if reference is None:
            return element
        if reference not in self.ids:
            self.unknown.append(
                f"the id-ref `{reference}` on line {element.sourceline}, because no element has this ID"
            )
        found = self.ids.get(str(reference), element)
        return found if found.tag == element.tag else element

    def _nodes(self) -> dict[str, Node]:
        found: dict[str, Node] = {}
        for element in self._all("nodes"):
            name = str(element.get("uname") or element.get("id") or "")
            kind = str(element.get("type") or "member")
            if kind == "remote" and self._is_created_by_resource(name):
                kind = "bundle"  # other kinds follow below
            attributes = self._pairs(element.findall("instance_attributes"))
            where = dataclasses.replace(self._spot(element), name=name)
            found[name] = Node(name, "member" if kind == "normal" else kind, attributes, where)
        for state in self.root.iterfind("status/node_state"):
            name = str(state.get("uname") or "")
            if (
                name
                and name not in found
                and not self._is_created_by_resource(name)
                and state.get("remote_node") != "true"
            ):
                found[name] = Node(name, "member", {}, self._spot(state))
        for primitive in self.primitives.values():
            name, kind = self._created_node(primitive)
            if name:
                known: Pairs = found[name].attributes if name in found else {}
                found[name] = Node(name, kind, known, primitive.spot)
        return found

    def _created_node(self, primitive: Primitive) -> tuple[str, str]:
        if primitive.agent == REMOTE:
            return primitive.id, "remote"
        return value(primitive.meta, "remote-node") or "", "guest"

    def _is_created_by_resource(self, name: str) -> bool:
        bundles = [each.id for each in self.holders.values() if each.kind == "bundle"]
        return any(re.fullmatch(rf"{re.escape(bundle)}-\d+", name) for bundle in bundles) or any(
            self._created_node(each)[0] == name for each in self.primitives.values()
        )

    def _resource(self, element: Element, within: tuple[str, ...]) -> None:
        id_ = str(element.get("id") or "")
        match element.tag:
            case "primitive":
                self.primitives[id_] = self._primitive(element, within)
            case "group" | "clone" | "master" | "bundle":
                children = [
                    each
                    for each in element.iterchildren(etree.Element)
                    if each.tag in ("primitive", "group", "clone", "master")
                ]
                self.holders[id_] = self._holder(element, within, tuple(str(each.get("id")) for each in children))
                for child in children:
                    self._resource(child, (id_, *within))
                for container in element.iterchildren("docker", "podman", "rkt"):
                    self._container(self.holders[id_], str(container.tag))
            case "template":
                pass
            case _:
                self.unknown.append(f"the resource <{element.tag}> on line {element.sourceline}")

    def _container(self, bundle: Holder, engine: str) -> None:
        """Adds the resource that Pacemaker creates for a bundle's containers (lib/pengine/bundle.c)."""
        id_, where = f"{bundle.id}-{engine}", bundle.spot
        monitor = Operation("monitor", 60.0, None, "", "", True, where)
        self.containers[id_] = Primitive(id_, f"ocf:heartbeat:{engine}", {}, {}, (monitor,), (bundle.id,), where)
        if not bundle.children:
            self.primitives[id_] = self.containers[id_]
            self.holders[bundle.id] = dataclasses.replace(bundle, children=(id_,), promotable=False)

    def _holder(self, element: Element, within: tuple[str, ...], children: tuple[str, ...]) -> Holder:
        meta = self._pairs(element.findall("meta_attributes"))
        container = next((each for each in element.iterchildren(etree.Element) if each.get("image")), None)
        attributes = {str(key): str(text) for key, text in (container.attrib if container is not None else {}).items()}
        promoted = attributes.get("promoted-max") or attributes.get("masters") or "0"
        return Holder(
            id=str(element.get("id") or ""),
            kind=str(element.tag),
            children=children,
            meta=meta,
            within=within,
            promotable=element.tag == "master" or is_true(value(meta, "promotable")) or promoted not in ("", "0"),
            spot=self._spot(element),
            attributes=attributes,
        )

    def _primitive(self, element: Element, within: tuple[str, ...]) -> Primitive:
        template = self.templates.get(str(element.get("template")))
        if element.get("template") and template is None:
            name = element.get("template")
            self.unknown.append(f"the template `{name}` of `{element.get('id')}`, because it doesn't exist")
        both = [element] if template is None else [element, template]
        source = element if template is None else template
        words = [source.get("class"), source.get("provider"), source.get("type")]
        promotable = any(self.holders[each].promotable for each in within if each in self.holders)
        operations = {
            (each.name, each.interval, each.role): each
            if promotable or each.role.lower() not in _PROMOTABLE_ROLES
            else dataclasses.replace(each, has_role=False)
            for one in reversed(both)
            for each in self._operations(one)
        }
        return Primitive(
            id=str(element.get("id") or ""),
            agent=":".join(str(word) for word in words if word),
            parameters=self._inherited(both, "instance_attributes"),
            meta=self._inherited(both, "meta_attributes"),
            operations=tuple(operations.values()),
            within=within,
            spot=self._spot(element),
        )

    def _inherited(self, elements: list[Element], tag: str) -> dict[str, Pair]:
        found: dict[str, Pair] = {}
        for element in reversed(elements):
            found |= self._pairs(element.findall(tag))
        return found

    def _operations(self, element: Element) -> Iterator[Operation]:
        for holder in element.iterfind("operations"):
            for op in self._resolved(holder).iterfind("op"):
                inner = self._pairs([*op.findall("meta_attributes"), *op.findall("instance_attributes")])
                options = {name: pair.value for name, pair in inner.items()}
                options |= {str(name): str(text) for name, text in op.attrib.items()}
                yield Operation(
                    name=str(op.get("name") or ""),
                    interval=seconds(options.get("interval")) or 0.0,
                    timeout=seconds(options.get("timeout")),
                    role=options.get("role", ""),
                    on_fail=options.get("on-fail", ""),
                    enabled=is_true(options.get("enabled"), default=True),
                    spot=self._spot(op),
                    options=options,
                )

    def _levels(self) -> Iterator[Level]:
        for element in self._all("fencing-topology"):
            target = element.get("target") or element.get("target-pattern") or element.get("target-value") or ""
            devices, index = (str(element.get(name) or "") for name in ("devices", "index"))
            yield Level(
                str(target),
                tuple(devices.replace(",", " ").split()),
                self._spot(element),
                int(index) if index.isdecimal() else 1,
                bool(element.get("target-pattern")),
                str(element.get("target-attribute") or ""),
            )

    def _constraints(
        self,
    ) -> tuple[list[Location], list[Colocation], list[Order], list[tuple[str, str, Spot]]]:
        locations: list[Location] = []
        colocations: list[Colocation] = []
        orders: list[Order] = []
        tickets: list[tuple[str, str, Spot]] = []
        for element in self._all("constraints"):
            for name in ("rsc", "with-rsc", "first", "then"):
                if element.get(name):
                    self.references.append((str(element.get(name)), self._spot(element)))
            for ref in element.iterfind("resource_set/resource_ref"):
                self.references.append((str(ref.get("id")), self._spot(element)))
            match element.tag:
                case "rsc_location":
                    locations += self._location(element)
                case "rsc_colocation":
                    colocations += self._colocation(element)
                case "rsc_order":
                    orders += self._order(element)
                case "rsc_ticket":
                    ids = [*self._set_members(element)] or [str(element.get("rsc") or "")]
                    tickets += [(str(element.get("ticket")), id_, self._spot(element)) for id_ in ids]
                case _:
                    self.unknown.append(f"the constraint <{element.tag}> on line {element.sourceline}")
        return locations, colocations, orders, tickets

    def _location(self, element: Element) -> Iterator[Location]:
        resources = tuple(self._set_members(element)) or self._matching(element)
        role = str(element.get("role") or "")
        rules = [self._resolved(rule) for rule in element.iterfind("rule")]
        where, id_ = self._spot(element), str(element.get("id") or "")
        if not rules:
            yield Location(
                id_, resources, str(element.get("node") or ""), score(element.get("score")), role, False, where
            )
        for rule in rules:
            # Only simple rules are evaluated, as fence-peer handlers and `crm resource ban` write them.
            names = [each for each in rule.iter("expression") if each.get("attribute") == "#uname"]
            names = names if all(each.get("operation") in ("eq", "ne") for each in names) else []
            node = str(names[0].get("value") or "") if len(names) == 1 else ""
            yield Location(
                id_,
                resources,
                node,
                score(rule.get("score")),
                str(rule.get("role") or role),
                True,
                where,
                negated=bool(node) and names[0].get("operation") == "ne",
            )

    def _matching(self, element: Element) -> tuple[str, ...]:
        if element.get("rsc"):
            return (str(element.get("rsc")),)
        pattern = str(element.get("rsc-pattern") or "")
        negated = pattern.startswith("!")
        try:
            expression = re.compile(pattern.removeprefix("!"))
        except re.error:
            self.unknown.append(f"the rsc-pattern on line {element.sourceline}")
            return ()
        known = [*self.primitives, *self.holders]
        return tuple(id_ for id_ in known if pattern and bool(expression.search(id_)) is not negated)

    def _sets(self, element: Element) -> list[tuple[Element, list[str]]]:
        found = [self._resolved(each) for each in element.iterfind("resource_set")]
        return [(each, [str(ref.get("id")) for ref in each.iterfind("resource_ref")]) for each in found]

    def _set_members(self, element: Element) -> Iterator[str]:
        for _, members in self._sets(element):
            yield from members

    def _colocation(self, element: Element) -> Iterator[Colocation]:
        where, id_ = self._spot(element), str(element.get("id") or "")
        worth = score(element.get("score"), default=0.0)
        if element.get("rsc"):
            roles = [str(element.get(name) or "") for name in ("rsc-role", "with-rsc-role")]
            rsc, other = str(element.get("rsc")), str(element.get("with-rsc") or "")
            yield Colocation(id_, rsc, roles[0], other, roles[1], worth, where)
            return
        sets = self._sets(element)
        for one, members in sets:
            role = str(one.get("role") or "")
            if is_true(one.get("sequential"), default=True):
                for first, second in itertools.pairwise(members):
                    yield Colocation(id_, second, role, first, role, worth, where)
        # The first of two sets depends on the second (Pacemaker Explained, "Colocating sets of resources").
        for (one, members), (next_, others) in itertools.pairwise(sets):
            for first, second in ((a, b) for a in members for b in others[-1:]):
                yield Colocation(
                    id_, first, str(one.get("role") or ""), second, str(next_.get("role") or ""), worth, where
                )

    def _order(self, element: Element) -> Iterator[Order]:
        where, id_ = self._spot(element), str(element.get("id") or "")
        kind = str(element.get("kind") or ("Optional" if score(element.get("score"), FOREVER) == 0 else "Mandatory"))
        if element.get("first"):
            action = str(element.get("first-action") or "start")
            then = str(element.get("then-action") or action)
            first, later = str(element.get("first")), str(element.get("then") or "")
            yield Order(id_, first, action, later, then, kind, where, is_true(element.get("require-all"), default=True))
            return
        sets = self._sets(element)
        for one, members in sets:
            action = str(one.get("action") or "start")
            if is_true(one.get("sequential"), default=True):
                for first, second in itertools.pairwise(members):
                    yield Order(id_, first, action, second, action, kind, where)
        for (one, members), (next_, others) in itertools.pairwise(sets):
            before, after = str(one.get("action") or "start"), str(next_.get("action") or "start")
            requires_all = is_true(one.get("require-all"), default=True)
            for first in members[-1:] if is_true(one.get("sequential"), default=True) else members:
                for second in others[:1] if is_true(next_.get("sequential"), default=True) else others:
                    yield Order(id_, first, before, second, after, kind, where, requires_all)
