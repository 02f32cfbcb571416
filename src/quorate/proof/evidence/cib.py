"""Reads a CIB with any schema that Pacemaker accepts.

That includes `<master>` resources, templates, bundles, rules, tickets and resource sets. Unknown elements are skipped
and listed in `unknown`.
"""

import dataclasses
import re
from collections.abc import Iterator, Mapping

from lxml import etree

from quorate.proof.evidence import listings
from quorate.proof.evidence.cib_constraints import Constraints
from quorate.proof.evidence.cib_elements import Elements
from quorate.proof.evidence.conditions import Subject, holds
from quorate.proof.evidence.documents import EvidenceError, Spot, Text
from quorate.proof.evidence.pacemaker import (
    REMOTE,
    Element,
    Holder,
    Level,
    Node,
    Operation,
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
_STATES = ("standby", "maintenance")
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


def _rename_properties(root: Element) -> None:
    """Gives properties their old names, as older schedulers know no others.

    If both names are set, the value of the new one counts. Releases before 3.0.2 ignore the new names.
    """
    pairs = root.findall("configuration/crm_config//nvpair")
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


class _Reader(Elements):
    def __init__(self, text: Text) -> None:
        root, unknown = listings.read(text) or (_parsed(text), [])
        _rename_properties(root)
        super().__init__(root, text.source, unknown)
        self.primitives: dict[str, Primitive] = {}
        self.holders: dict[str, Holder] = {}
        self.containers: dict[str, Primitive] = {}
        self.is_old = is_converted(self.root.get("validate-with") or "")
        sets = self.root.findall("configuration/crm_config/cluster_property_set")
        self.properties = self._pairs(sets, first="cib-bootstrap-options")
        self.known_defaults: dict[Subject, Pairs] = {}

    def read(self) -> Pacemaker:
        configuration = self.root.find("configuration")
        if configuration is None:
            configuration = etree.SubElement(self.root, "configuration")
        for missing in [name for name in _REQUIRED if configuration.find(name) is None]:
            etree.SubElement(configuration, missing)  # the scheduler rejects a CIB without them
        for section in configuration:
            if section.tag not in _SECTIONS:
                self.unknown.append(f"the section <{section.tag}> on line {section.sourceline}")
        for child in self.section("resources"):
            self._resource(child, ())
        constraints = Constraints(self, [*self.primitives.values(), *self.holders.values()])
        nodes = self._nodes()
        spelling = {name.lower(): name for name in nodes}  # Pacemaker ignores case in node names
        locations = [
            dataclasses.replace(each, node=spelling.get(each.node.lower(), each.node)) for each in constraints.locations
        ]
        self.primitives = {id_: _with_nodes_spelt(each, spelling) for id_, each in self.primitives.items()}
        return Pacemaker(
            document=self.root,
            source=self.source,
            schema=self.root.get("validate-with") or "",
            feature_set=self.root.get("crm_feature_set") or "",
            properties=self.properties,
            defaults=self._defaults("rsc_defaults", _RESOURCE_DEFAULTS),
            operation_defaults=self._defaults("op_defaults", _OPERATION_DEFAULTS),
            nodes=nodes,
            primitives=self.primitives,
            holders=self.holders,
            locations=tuple(locations),
            colocations=tuple(constraints.colocations),
            orders=tuple(constraints.orders),
            levels=tuple(self._levels()),
            tickets=tuple(constraints.tickets),
            tags=self.tags,
            templates=frozenset(self.templates),
            references=tuple(constraints.references),
            unknown=tuple(self.unknown),
            containers=self.containers,
        )

    def _defaults(self, section: str, old: Mapping[str, str], subject: Subject | None = None) -> Pairs:
        """The defaults in a section, and those that a CIB of Pacemaker 1 has among its properties."""
        found: dict[str, Pair] = {}
        if self.is_old:
            spelt = {name.replace("_", "-"): pair for name, pair in self.properties.items()}
            found = {name: spelt[before] for before, name in old.items() if before in spelt}
        return found | self._pairs(self.root.findall(f"configuration/{section}/meta_attributes"), subject=subject)

    def _defaults_for(self, subject: Subject) -> Pairs:
        """The defaults that apply to a resource or to an operation."""
        if subject not in self.known_defaults:
            kind = ("op_defaults", _OPERATION_DEFAULTS) if subject.operation else ("rsc_defaults", _RESOURCE_DEFAULTS)
            self.known_defaults[subject] = self._defaults(*kind, subject)
        return self.known_defaults[subject]

    def _options(self, own: Pairs, within: tuple[str, ...], agent: str = "") -> Pairs:
        """The effective meta attributes of a resource (lib/pengine/complex.c)."""
        found = {**self.holders[within[0]].options} if within else {}
        for pairs in (self._defaults_for(Subject(agent)), *(self.holders[id_].meta for id_ in reversed(within)), own):
            found |= pairs
        return found

    def _pairs(self, sets: list[Element], first: str = "", subject: Subject | None = None) -> dict[str, Pair]:
        """Merges the sets that may apply. The one with the ID `first` has precedence, then the highest score.

        Of sets with the same score, the scheduler takes the last one, although its manual names the first.
        """
        resolved = [self.resolved(each) for each in reversed(sets)]
        resolved.sort(key=lambda each: (each.get("id") != first, -score(each.get("score"))))
        found: dict[str, Pair] = {}
        for each in resolved:
            rule = each.find("rule")
            applies = rule is None or holds(self.resolved(rule), subject)
            if applies is False:
                continue
            for written in (*each.iterfind("nvpair"), *each.iterfind("attributes/nvpair")):
                pair = self.resolved(written)
                name, text = written.get("name") or pair.get("name"), str(pair.get("value") or "")
                if name and text.lower() != "#default" and (name not in found or (found[name].conditional and applies)):
                    found[str(name)] = Pair(text, self.spot(pair), conditional=not applies)
        return found

    def _nodes(self) -> dict[str, Node]:
        found: dict[str, Node] = {}
        for element in self.section("nodes"):
            name = str(element.get("uname") or element.get("id") or "")
            kind = str(element.get("type") or "member")
            if kind == "remote" and self._is_created_by_resource(name):
                kind = "bundle"  # other kinds follow below
            attributes = self._pairs(element.findall("instance_attributes"))
            where = dataclasses.replace(self.spot(element), name=name)
            found[name] = Node(name, "member" if kind == "normal" else kind, attributes, where)
        for state in self.root.iterfind("status/node_state"):
            name = str(state.get("uname") or "")
            if (
                name
                and name not in found
                and not self._is_created_by_resource(name)
                and state.get("remote_node") != "true"
            ):
                found[name] = Node(name, "member", {}, self.spot(state))
            live = self._pairs(state.findall("transient_attributes/instance_attributes"))
            if name in found and (states := {key: live[key] for key in _STATES if key in live}):
                found[name] = dataclasses.replace(found[name], attributes={**found[name].attributes, **states})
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
        agent, within = f"ocf:heartbeat:{engine}", (bundle.id,)
        monitor = self._operation(agent, {"name": "monitor", "interval": "60"}, where)
        options, implied = self._options({}, within, agent), self._implied(agent, where)
        self.containers[id_] = Primitive(id_, agent, {}, {}, (monitor,), within, where, options, implied)
        if not bundle.children:
            self.primitives[id_] = self.containers[id_]
            self.holders[bundle.id] = dataclasses.replace(bundle, children=(id_,), promotable=False)

    def _holder(self, element: Element, within: tuple[str, ...], children: tuple[str, ...]) -> Holder:
        meta = self._pairs(element.findall("meta_attributes"))
        container = next((each for each in element.iterchildren(etree.Element) if each.get("image")), None)
        attributes = {str(key): str(text) for key, text in (container.attrib if container is not None else {}).items()}
        promoted = attributes.get("promoted-max") or attributes.get("masters") or "0"
        options = self._options(meta, within)
        has_roles = element.tag == "master" or (element.tag != "group" and is_true(value(options, "promotable")))
        return Holder(
            id=str(element.get("id") or ""),
            kind=str(element.tag),
            children=children,
            meta=meta,
            within=within,
            promotable=has_roles or promoted not in ("", "0"),
            spot=self.spot(element),
            attributes=attributes,
            options=options,
        )

    def _primitive(self, element: Element, within: tuple[str, ...]) -> Primitive:
        template = self.templates.get(str(element.get("template")))
        if element.get("template") and template is None:
            name = element.get("template")
            self.unknown.append(f"the template `{name}` of `{element.get('id')}`, because it doesn't exist")
        both = [element] if template is None else [template, element]
        agent = ":".join(filter(None, map(both[0].get, ("class", "provider", "type"))))
        promotable = any(self.holders[each].promotable for each in within)
        operations = {
            (each.name, each.interval, each.role): each
            if promotable or each.role.lower() not in _PROMOTABLE_ROLES
            else dataclasses.replace(each, has_role=False)
            for one in both
            for each in self._operations(one, agent)
        }
        parameters = self._pairs([each for one in both for each in one.iterfind("instance_attributes")])
        for holder in element.iterancestors("group", "clone", "master"):
            parameters = self._pairs(holder.findall("instance_attributes")) | parameters
        meta = self._pairs([each for one in both for each in one.iterfind("meta_attributes")])
        return Primitive(
            id=str(element.get("id") or ""),
            agent=agent,
            parameters=parameters,
            meta=meta,
            operations=tuple(operations.values()),
            within=within,
            spot=self.spot(element),
            options=self._options(meta, within, agent),
            implied=self._implied(agent, self.spot(element)),
        )

    def _operations(self, element: Element, agent: str) -> Iterator[Operation]:
        """The written operations. Only Pacemaker 1 reads their options among their parameters."""
        for holder in element.iterfind("operations"):
            for op in self.resolved(holder).iterfind("op"):
                parameters, meta = (
                    {name: pair.value for name, pair in self._pairs(op.findall(tag)).items()}
                    for tag in ("instance_attributes", "meta_attributes")
                )
                own = {str(name): str(text) for name, text in op.attrib.items()}
                inner = parameters | meta if self.is_old else meta
                counting = {name: inner[name] for name in ("timeout", "on-fail") if name in inner} | own
                yield dataclasses.replace(
                    self._operation(agent, counting, self.spot(op)), options=parameters | meta | own
                )

    def _implied(self, agent: str, where: Spot) -> dict[str, Operation]:
        return {name: self._operation(agent, {"name": name}, where) for name in ("start", "stop", "promote", "demote")}

    def _operation(self, agent: str, own: Mapping[str, str], where: Spot) -> Operation:
        name, interval = own.get("name", ""), seconds(own.get("interval")) or 0.0
        defaults = self._defaults_for(Subject(agent, name, interval))
        return Operation(
            name=name,
            interval=interval,
            timeout=seconds(own.get("timeout")),
            role=own.get("role", ""),
            on_fail=(own.get("on-fail") or value(defaults, "on-fail") or "").lower(),
            enabled=is_true(own.get("enabled"), default=True),
            spot=where,
            defaults={key: pair for key, pair in defaults.items() if key not in own},
        )

    def _levels(self) -> Iterator[Level]:
        for element in self.section("fencing-topology"):
            target = element.get("target") or element.get("target-pattern") or element.get("target-value") or ""
            devices, index = (str(element.get(name) or "") for name in ("devices", "index"))
            yield Level(
                str(target),
                tuple(devices.replace(",", " ").split()),
                self.spot(element),
                int(index) if index.isdecimal() else 1,
                bool(element.get("target-pattern")),
                str(element.get("target-attribute") or ""),
            )
