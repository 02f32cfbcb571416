"""Checks of the facility: names are unique, references are declared and of the right kind, and no part needs itself."""

import re
from collections.abc import Iterator
from graphlib import CycleError

from quorate.cluster.facility import Kind
from quorate.cluster.filling.provider_networks import PROVIDER_NETWORKS
from quorate.cluster.findings import Path, Problem, Severity, quoted, suggestion
from quorate.cluster.graphs import children_first
from quorate.cluster.interfaces import port
from quorate.cluster.keys.schema import WrittenCluster, WrittenHost
from quorate.cluster.keys.schema_facility import SECTIONS, WrittenFacility, WrittenNeed, WrittenRack
from quorate.cluster.model import Cluster
from quorate.cluster.text.characters import invisible

_NAME = re.compile(r"[A-Za-z0-9][\w.-]{0,62}", re.ASCII)

_LETTERS = "Use letters, digits, `-`, `.` and `_`: at most 63, with a letter or digit first."

_PLACES = {"rack": {Kind.RACK}, "zone": {Kind.ZONE}, "site": {Kind.SITE}}
_KINDS = {
    **_PLACES,
    "power": {Kind.FEED, Kind.PDU, Kind.UPS, Kind.PART},
    "ups": {Kind.UPS},
    "cooling": {Kind.COOLING, Kind.PART},
    "via": {Kind.SWITCH, Kind.ROUTER, Kind.PART},
    "uplinks": {Kind.UPLINK, Kind.PART},
    "gateway": {Kind.ROUTER, Kind.SWITCH, Kind.PART},
}
"""The kinds of part that each key can name. `needs` can name any part."""
_Needed = tuple[str, bool]
"""A part or a node, and whether it needs cooling."""


def problems(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    """All problems of the facility."""
    yield from _names(written.facility, cluster)
    references = [*_of_facility(written.facility), *_of_cluster(written)]
    for path, word, name in references:
        yield from _reference(path, word, name, cluster)
    yield from _dependency_cycles(cluster, references)
    yield from _adapters(cluster)
    yield from _waived_names(cluster)


def _waived_names(cluster: Cluster) -> Iterator[Problem]:
    """Names that only look like those of a finding. A warning, because released versions accept such files."""
    for index, waiver in enumerate(cluster.waivers):
        names: dict[Path, str] = {("where", number): name for number, name in enumerate(waiver.where)}
        names[("finding",)] = waiver.finding
        for path, name in names.items():
            if invisible(name):
                what, single = f"{quoted(name)} matches no finding", ("waivers", index, path[0])
                yield Problem("bad-name", ("waivers", index, *path), what, also=(single,), severity=Severity.WARNING)


def _names(written: WrittenFacility, cluster: Cluster) -> Iterator[Problem]:
    """Names are unique across all kinds: messages and `--what-if` identify parts by name alone."""
    seen: dict[str, str] = dict.fromkeys(cluster.nodes, "a node")
    seen |= dict.fromkeys(cluster.networks, "a network")
    for path, name, kind in _declared(written):
        if not _NAME.fullmatch(name):
            yield Problem(
                "bad-name", path, f"{quoted(name)} is not a valid name for a part", todo=_LETTERS, at_key=True
            )
        elif name in cluster.compute_nodes and kind != Kind.MACHINE:
            what = f"{quoted(name)} is already the name of a compute node, which can only be a machine here"
            yield Problem("same-name", path, what, todo="Choose another name.", at_key=True)
        elif name in seen:
            means = "Messages and `--what-if` identify parts by name alone."
            what = f"{quoted(name)} is already the name of {seen[name]}"
            yield Problem("same-name", path, what, means, "Choose another name.", at_key=True)
        seen.setdefault(name, _with_article(kind))


def _declared(written: WrittenFacility) -> Iterator[tuple[Path, str, str]]:
    for section, kind in SECTIONS.items():
        for name, body in getattr(written, section).items():
            yield ("facility", section, name), name, kind
            for pdu in body.pdus if isinstance(body, WrittenRack) else ():
                yield ("facility", section, name, "pdus", pdu), pdu, Kind.PDU
    for name in written.goals:
        yield ("facility", "goals", name), name, "goal"


def _of_facility(written: WrittenFacility) -> Iterator[tuple[Path, str, str]]:
    """Every reference in the facility: its path, its key (such as `power`) and the name."""
    for section in SECTIONS:
        for name, body in getattr(written, section).items():
            path: Path = ("facility", section, name)
            yield from _of_part(path, body)
            for pdu, of_pdu in body.pdus.items() if isinstance(body, WrittenRack) else ():
                yield from _of_part((*path, "pdus", pdu), of_pdu)
    for name, goal in written.goals.items():
        yield from _of_need(("facility", "goals", name), "needs", goal)


def _of_part(path: Path, body: object) -> Iterator[tuple[Path, str, str]]:
    for word in ("rack", "zone", "site", "power", "ups", "cooling", "via", "uplinks", "needs"):
        value = getattr(body, word, None)
        if isinstance(value, str):
            yield (*path, word), word, value
        else:
            yield from _of_need((*path, word), word, value)


def _of_need(path: Path, word: str, value: WrittenNeed | None) -> Iterator[tuple[Path, str, str]]:
    for inner, name in value.places if value else ():
        yield (*path, *inner), word, name


def _of_cluster(written: WrittenCluster) -> Iterator[tuple[Path, str, str]]:
    for name, network in (written.networks or {}).items():
        yield from _of_need(("networks", name, "gateway"), "gateway", network.gateway)
    for name, provider in written.services.network.provider_networks.items() if written.services.network else ():
        yield from _of_need((*PROVIDER_NETWORKS, name, "via"), "via", provider.via)
        for host, switches in provider.switches.items():
            yield from _of_need((*PROVIDER_NETWORKS, name, "switches", host), "via", switches)
    hosts: dict[Path, WrittenHost] = {("nodes", name): node for name, node in (written.nodes or {}).items()}
    hosts |= {("compute-nodes", name): node for name, node in written.compute_nodes.items()}
    for path, node in hosts.items():
        yield from _of_part(path, node)
        yield from _of_part((*path, "bmc"), node.bmc)
        for name, outlet in (node.bmc.outlets or {}).items():
            yield from _of_part((*path, "bmc", "outlets", name), outlet)
        for network_name, link in node.links.items():
            yield from _of_need((*path, "links", network_name, "via"), "via", link.via)


def _reference(path: Path, word: str, name: str, cluster: Cluster) -> Iterator[Problem]:
    parts = cluster.facility.parts
    also: tuple[Path, ...] = (("facility",),)
    fitting = [part.name for part in parts.values() if part.kind in _KINDS.get(word, Kind)]
    part = parts.get(name)
    is_host = name in cluster.nodes or name in cluster.compute_nodes
    else_known = {**dict.fromkeys(cluster.networks, "a network"), **dict.fromkeys(cluster.facility.goals, "a goal")}
    else_known |= {name: "a node"} if is_host and word != "needs" else {}
    if name in else_known:
        what = f"{quoted(name)} is {else_known[name]}, which `{word}` can't refer to"
        yield Problem("wrong-kind", path, what, todo=suggestion(name, fitting), also=also, whole=True)
    elif not _NAME.fullmatch(name):
        yield Problem("bad-name", path, f"{quoted(name)} is not a valid name for a part", todo=_LETTERS, also=also)
    elif part is None and not is_host:
        what = f"{quoted(name)} isn't declared under `facility`"
        todo = suggestion(name, fitting) or f"Declare it: {_example(word, name)}."
        yield Problem("undeclared-part", path, what, todo=todo, also=also, whole=True)
    elif part and word in _KINDS and part.kind not in _KINDS[word]:
        *kinds, last = sorted(_KINDS[word])
        expected = f"{', '.join(kinds)} or {last}" if kinds else last
        what = f"{quoted(name)} is {_with_article(part.kind)}, but `{word}` needs a {expected}"
        yield Problem("wrong-kind", path, what, todo=suggestion(name, fitting), also=also, whole=True)


def _with_article(kind: str) -> str:
    return f"{'an' if kind == Kind.UPLINK else 'a'} {kind}"


def _example(word: str, name: str) -> str:
    sections = {"rack": "racks", "zone": "zones", "site": "sites", "power": "feeds", "via": "switches"}
    return f"`facility: {{{sections.get(word, 'parts')}: {{{name}: }}}}`"


def _dependency_cycles(cluster: Cluster, references: list[tuple[Path, str, str]]) -> Iterator[Problem]:
    """Parts and nodes that need each other: none could ever start, and the dependency graph would have no end."""
    starts = [(name, True) for name in (*cluster.facility.parts, *cluster.all_hosts)]
    try:
        children_first(starts, lambda each: _above(each, cluster))
    except CycleError as error:
        cycle = [*dict.fromkeys(name for name, _ in error.args[1])]
        what = f"these parts depend on each other in a cycle: {', '.join(map(quoted, cycle))}"
        means = "After a failure of one, none of them could start again."
        todo = "Make one of them depend on another part."
        own, needed = _place(cycle[0], cluster), [*cycle, *cycle][1]
        named = (at for at, word, name in references if name == needed and at[: len(own) + 1] == (*own, word))
        yield Problem("circle", next(named, own), what, means, todo, at_key=True)


def _above(needed: _Needed, cluster: Cluster) -> Iterator[_Needed]:
    """The direct dependencies of a part or node. A PDU needs its rack but no cooling, so it can power the cooling."""
    name, is_cool = needed
    if part := cluster.facility.parts.get(name):
        for word, need in part.needs.items():
            yield from ((other, True) for other in need.names() if is_cool or word != "cooling")
        if part.place:
            yield part.place, is_cool and part.kind is not Kind.PDU
    if node := cluster.nodes.get(name) or cluster.compute_nodes.get(name):
        for each in (node.power, node.needs):
            yield from ((other, True) for other in (each.names() if each else ()))
        if node.rack:
            yield node.rack, True


def _place(name: str, cluster: Cluster) -> Path:
    """The path at which a part or a node is declared."""
    part = cluster.facility.parts.get(name)
    if part is None:
        return cluster.place_of(name)
    if part.kind is Kind.PDU and part.place:
        return ("facility", "racks", part.place, "pdus", name)
    return ("facility", next((section for section, kind in SECTIONS.items() if kind is part.kind), "racks"), name)


def _adapters(cluster: Cluster) -> Iterator[Problem]:
    for node in cluster.all_hosts.values():
        nics = {name for link in node.links.values() for nic in link.nics for name in (nic, port(nic))}
        for card, on_card in node.cards.items():
            for index, nic in enumerate(on_card):
                if nic not in nics:
                    yield Problem(
                        "undeclared-nic",
                        (*cluster.place_of(node.name), "cards", card, index),
                        f"no link of {node.name} uses {quoted(nic)}",
                        todo=suggestion(nic, sorted(nics)) or "Add `nic` to the links of the node.",
                        also=((*cluster.place_of(node.name), "links"), ("networks",)),
                        whole=True,
                    )
