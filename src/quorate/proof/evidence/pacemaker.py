"""Pacemaker's configuration as typed data, and its notation for durations, scores and booleans."""

import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property

from lxml import etree

from quorate.proof.evidence.documents import Spot

Element = etree._Element

FOREVER = float("inf")
REMOTE = "ocf:pacemaker:remote"
_MOST_INSTANCES = 10_000
_FEATURES = (((3, 1), (1, 1)), ((3, 10), (2, 0)), ((3, 20), (2, 1)))
"""The feature sets below which a CIB is from these releases (CRM_FEATURE_SET in crm.h)."""

_UNITS = {"ms": 1e-3, "us": 1e-6, "s": 1.0, "m": 60.0, "h": 3600.0}
"""By the first letters of a unit. Pacemaker ignores the others, so `20 seconds` and `2 minutes` are valid."""
_ISO = re.compile(r"P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?)?")


def seconds(text: str | None) -> float | None:
    """Parses a duration as pcmk__parse_ms() does: `30`, `30s`, `500ms`, `2 minutes`, `20.0s` or `PT1M`.

    The part after a decimal point doesn't count. None for anything else.
    """
    if text is None:
        return None
    if match := re.fullmatch(r"\s*(\d{1,12})[\d.]*\s*(\S*.*)", text, re.DOTALL):
        unit = match[2].lower()
        scale = next((each for letters, each in _UNITS.items() if unit.startswith(letters)), None if unit else 1.0)
        return None if scale is None else int(match[1]) * scale
    if (match := _ISO.fullmatch(text.strip())) and len(text) > 1:
        days, hours, minutes, rest = (int(group or 0) for group in match.groups())
        return float(((days * 24 + hours) * 60 + minutes) * 60 + rest)
    return None


def version(text: str | None) -> tuple[int, ...]:
    """The numbers at the start of a version such as `2.1.5-8`. Empty for anything else."""
    match = re.match(r"(\d+)\.(\d+)(?:\.(\d+))?", text or "")
    return tuple(int(each) for each in match.groups() if each) if match else ()


def is_converted(schema: str) -> bool:
    """Whether a schema is that of Pacemaker 1. Later releases convert such a CIB when they load it."""
    return re.match(r"pacemaker-[012]\.", schema) is not None


def score(text: str | None, default: float = 0.0) -> float:
    """Parses a score. The default for anything else."""
    if text is None:
        return default
    word = text.strip().upper()
    if word in ("INFINITY", "+INFINITY", "-INFINITY"):
        return -FOREVER if word.startswith("-") else FOREVER
    try:
        value = int(word)
    except ValueError:
        return default
    return FOREVER if value >= 1_000_000 else -FOREVER if value <= -1_000_000 else float(value)


def score_text(number: float) -> str:
    """A score as Pacemaker writes it."""
    return "INFINITY" if number == FOREVER else "-INFINITY" if number == -FOREVER else f"{number:g}"


def is_true(text: str | None, default: bool = False) -> bool:
    """Parses a boolean as Pacemaker does. The default for anything else."""
    if text is None:
        return default
    word = text.strip().lower()
    if word in ("true", "on", "yes", "y", "1"):
        return True
    return False if word in ("false", "off", "no", "n", "0") else default


@dataclass(frozen=True)
class Pair:
    """The value of a name. `conditional` if it only applies while a rule matches."""

    value: str
    spot: Spot
    conditional: bool = False


Pairs = Mapping[str, Pair]


def value(pairs: Pairs, *names: str) -> str | None:
    """The value of the first of these names that is set."""
    return next((pairs[name].value for name in names if name in pairs), None)


@dataclass(frozen=True)
class Operation:
    """An operation of a resource. Times are in seconds, and `timeout` is None if the default applies.

    `on_fail` is the effective value, in lower case.
    """

    name: str
    interval: float
    timeout: float | None
    role: str
    on_fail: str
    enabled: bool
    spot: Spot
    has_role: bool = True
    """False if it is only for a role that the resource never has, such as Promoted outside a promotable clone."""
    options: Mapping[str, str] = field(default_factory=dict, compare=False)
    """All its options as written."""
    defaults: Pairs = field(default_factory=dict, compare=False)
    """The operation defaults that apply to it, and that it doesn't override."""


@dataclass(frozen=True)
class Primitive:
    """A resource with an agent, merged with its template. `within` has its group, clone or bundle, innermost first.

    `parameters` include those that it inherits from these. `meta` and `operations` are only its own.
    """

    id: str
    agent: str
    parameters: Pairs
    meta: Pairs
    operations: tuple[Operation, ...]
    within: tuple[str, ...]
    spot: Spot
    options: Pairs = field(default_factory=dict)
    """Its effective meta attributes: its own, or else those of its group or clone, or else the defaults."""
    implied: Mapping[str, Operation] = field(default_factory=dict, compare=False)
    """By name: start, stop, promote and demote, as the defaults define them."""

    @property
    def is_fencing(self) -> bool:
        """Whether this is a fence device."""
        return self.agent.startswith("stonith:")


@dataclass(frozen=True)
class Holder:
    """A group, clone or bundle. `kind` is its XML element: group, clone, master or bundle."""

    id: str
    kind: str
    children: tuple[str, ...]
    meta: Pairs
    within: tuple[str, ...]
    promotable: bool
    spot: Spot
    attributes: Mapping[str, str] = field(default_factory=dict)
    """For a bundle: the attributes of its container, such as `replicas` and `promoted-max`."""
    options: Pairs = field(default_factory=dict)
    """Its effective meta attributes, as for a primitive. `meta` has only its own."""

    @property
    def primaries(self) -> float:
        """The maximum number of promoted instances."""
        of_bundle = self.attributes.get("promoted-max") or self.attributes.get("masters")
        return score(of_bundle or value(self.options, "promoted-max", "master-max"), 1) if self.promotable else 0


@dataclass(frozen=True)
class Node:
    """A node. `kind` is `member`, `remote`, `guest` for a virtual machine, or `bundle` for a container."""

    name: str
    kind: str
    attributes: Pairs
    spot: Spot


@dataclass(frozen=True)
class Location:
    """A location constraint: the score of resources on a node.

    `rule` is true if an expression decides. `node` is then the name that the expression compares with `#uname`.
    """

    id: str
    resources: tuple[str, ...]
    node: str
    score: float
    role: str
    rule: bool
    spot: Spot
    negated: bool = False
    """Whether the rule matches all nodes except this one."""
    conditional: bool = False
    """Whether it depends on more than the name of a node."""


@dataclass(frozen=True)
class Colocation:
    """A colocation constraint: `resource` runs on the node of `other`."""

    id: str
    resource: str
    role: str
    other: str
    other_role: str
    score: float
    spot: Spot


@dataclass(frozen=True)
class Order:
    """An order constraint: `then_action` of `then` waits for `first_action` of `first`."""

    id: str
    first: str
    first_action: str
    then: str
    then_action: str
    kind: str
    spot: Spot
    requires_all: bool = True
    """False if one instance of `first`, or one of several resources, is enough."""
    symmetrical: bool = True
    """Whether the opposite actions have the reverse order."""


@dataclass(frozen=True)
class Level:
    """A level of the fencing topology. `target` is a node's name, a pattern or an attribute's value."""

    target: str
    devices: tuple[str, ...]
    spot: Spot
    index: int = 1
    is_pattern: bool = False
    attribute: str = ""


@dataclass(frozen=True)
class Pacemaker:
    """The whole configuration. Its constraints name the members of tags and the users of templates instead of these."""

    document: Element = field(repr=False, compare=False)
    source: str
    schema: str
    feature_set: str
    properties: Pairs
    defaults: Pairs
    operation_defaults: Pairs
    nodes: Mapping[str, Node]
    primitives: Mapping[str, Primitive]
    holders: Mapping[str, Holder]
    locations: tuple[Location, ...]
    colocations: tuple[Colocation, ...]
    orders: tuple[Order, ...]
    levels: tuple[Level, ...]
    tickets: tuple[tuple[str, str, Spot], ...]
    """Each with ticket, resource and place."""
    tags: Mapping[str, tuple[str, ...]]
    templates: frozenset[str]
    references: tuple[tuple[str, Spot], ...]
    """Every ID in a constraint, with its place."""
    unknown: tuple[str, ...]
    """The parts that the reader skipped."""
    containers: Mapping[str, Primitive] = field(default_factory=dict)
    """The implicit container of each bundle: `web-podman` stands for `web-podman-0` and all other replicas.

    For a bundle without a primitive it is in `primitives`, too.
    """

    @property
    def spot(self) -> Spot:
        """The place for findings about the whole document."""
        return Spot(self.source)

    @property
    def resources(self) -> tuple[Primitive | Holder, ...]:
        """All resources, groups, clones and bundles."""
        return (*self.primitives.values(), *self.holders.values())

    @property
    def members(self) -> tuple[str, ...]:
        """The names of the nodes that run Corosync."""
        return tuple(name for name, node in self.nodes.items() if node.kind == "member")

    @property
    def remotes(self) -> tuple[str, ...]:
        """The names of the remote nodes, which are also the IDs of their connections."""
        return tuple(id_ for id_, each in self.primitives.items() if each.agent == REMOTE)

    @property
    def release(self) -> tuple[int, ...]:
        """Pacemaker's version from `dc-version`, or else two numbers from the feature set. Empty if unknown."""
        if known := version(value(self.properties, "dc-version", "dc_version")):
            return known
        features = tuple(int(each) for each in re.findall(r"\d+", self.feature_set)[:2])
        if len(features) < 2 or (features < (3, 1) and re.match(r"pacemaker-[3-9]", self.schema)):
            return ()  # Pacemaker 1 has no such schema
        return next((release for below, release in _FEATURES if features < below), (3, 0))

    @property
    def is_before_2(self) -> bool:
        """Whether this is known to be Pacemaker 1, which has no promotable clones under that name."""
        return self.release[:1] == (1,)

    @property
    def schema_version(self) -> tuple[int, ...]:
        """The numbers of the CIB's schema. Empty if it has none."""
        match = re.fullmatch(r"pacemaker-(\d+)\.(\d+)", self.schema)
        return (int(match[1]), int(match[2])) if match else ()

    @property
    def has_old_roles(self) -> bool:
        """Whether the CIB's schema has Master and Slave instead of Promoted and Unpromoted."""
        return () < self.schema_version < (3, 7)

    @cached_property
    def locations_of(self) -> Mapping[str, list[Location]]:
        """By primitive: its location constraints, with those of its group and clone."""
        found: dict[str, list[Location]] = {id_: [] for id_ in self.primitives}
        for each in self.locations:
            for id_ in {member for name in each.resources for member in self.members_of(name)}:
                found[id_].append(each)
        return found

    def property(self, name: str) -> str | None:
        """The value of a cluster property. It also finds the spelling with underscores, which Pacemaker 1 accepts."""
        old = () if self.release >= (2,) else (name.replace("-", "_"),)
        return value(self.properties, name, *old)

    def has(self, id_: str) -> bool:
        """Whether a resource, group, clone, bundle, template or tag has this id."""
        return any(id_ in each for each in (self.primitives, self.holders, self.tags, self.templates))

    def members_of(self, id_: str) -> tuple[str, ...]:
        """The primitives in a group, clone, bundle or tag, or the primitive with this ID."""
        found: dict[str, None] = {}
        todo, seen = [id_], set()
        while todo:
            each = todo.pop(0)
            if each in seen:
                continue
            seen.add(each)
            if each in self.primitives:
                found[each] = None
            elif each in self.holders:
                todo += self.holders[each].children
            else:
                todo += self.tags.get(each, ())
        return tuple(found)

    def top(self, id_: str) -> str:
        """The outermost group, clone or bundle that has this resource, or the resource itself."""
        inner = self.primitives.get(id_) or self.holders.get(id_)
        return inner.within[-1] if inner and inner.within else id_

    def clone_of(self, id_: str) -> Holder | None:
        """The clone or bundle that has this resource."""
        inner = self.primitives.get(id_) or self.holders.get(id_)
        around = [self.holders[each] for each in (inner.within if inner else ()) if each in self.holders]
        return next((each for each in around if each.kind != "group"), None)

    def instances(self, id_: str) -> int:
        """The maximum number of instances of a resource."""
        clone = self.holders.get(self.top(id_))
        if clone is None or clone.kind == "group":
            return 1
        if clone.kind == "bundle":
            counts = (score(clone.attributes.get(name)) for name in ("replicas", "promoted-max", "masters"))
            number = next(filter(None, counts), 1)
        else:
            number = score(value(clone.options, "clone-max"), len(self.nodes))
        return int(max(0, min(number, _MOST_INSTANCES)))

    def followers(self, id_: str) -> list[str]:
        """The primitives that a colocation places with this resource, or with its group or clone."""
        colocations = (each for each in self.colocations if self.top(each.other) == self.top(id_) and each.score > 0)
        return [follower for each in colocations for follower in self.members_of(each.resource)]

    def without_replica(self, id_: str) -> str:
        """The key in `containers` for the container of a replica. Other IDs stay as they are."""
        stem, _, number = id_.rpartition("-")
        return stem if stem in self.containers and number.isdigit() else id_

    def guests(self) -> dict[str, str]:
        """By guest node: the resource that runs it, a virtual machine or the container of a replica."""
        found = {name: id_ for id_, each in self.primitives.items() if (name := value(each.meta, "remote-node"))}
        for id_, each in self.containers.items():
            if id_ not in self.primitives:
                (bundle,) = each.within
                found |= {f"{bundle}-{number}": f"{id_}-{number}" for number in range(self.instances(bundle))}
        return found

    def meta(self, id_: str, *names: str) -> str | None:
        """The effective meta attribute of a resource: its own, or else from its group or clone, or else the default."""
        inner = self.primitives.get(id_) or self.holders.get(id_)
        return value(inner.options if inner else self.defaults, *names)

    def is_conditional(self, id_: str, name: str) -> bool:
        """Whether a meta attribute of a primitive depends on a rule, such as one about the time of day."""
        pair = self.primitives[id_].options.get(name)
        return pair is not None and pair.conditional

    def is_promotable(self, id_: str) -> bool:
        """Whether this is a promotable clone or bundle, or a resource in one."""
        clone = self.holders.get(self.top(id_))
        return clone is not None and clone.promotable

    def allowed(self, locations: Iterable[Location], nodes: Collection[str]) -> set[str]:
        """Those of the nodes that these constraints leave. Rules about more than a node's name count as permissive."""
        allowed = {*nodes} if is_true(self.property("symmetric-cluster"), default=True) else set()
        banned: set[str] = set()
        for each in locations:
            named = {node for node in nodes if each.conditional or (node == each.node) != each.negated}
            if each.score > -FOREVER:
                allowed |= named
            elif not each.conditional:
                banned |= named
        return allowed - banned

    def timeout(self, operation: Operation) -> float:
        """The effective time-out of an operation in seconds. Pacemaker's own default is 20 s."""
        if operation.timeout is not None:
            return operation.timeout
        return seconds(value(operation.defaults, "timeout")) or 20.0

    def operation(self, id_: str, name: str) -> Operation:
        """A non-recurring operation of a resource, whether it is written or not: start, stop, promote or demote."""
        primitive = self.primitives[id_]
        written = (each for each in primitive.operations if each.name == name and each.interval == 0)
        return next(written, primitive.implied[name])
