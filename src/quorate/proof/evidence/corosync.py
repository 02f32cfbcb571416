"""Reads corosync.conf of any version: the nodes and times that result from its sections and keys."""

import ipaddress
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from quorate.proof.evidence.corosync_syntax import Refused, Section, parse
from quorate.proof.evidence.documents import Spot, Text

TOKEN = 3000
"""The default time-out of the token in Corosync 3.1, in milliseconds."""
OLD_TOKEN = 1000
"""The same before 3.1.0."""
TOKEN_COEFFICIENT = 650
CONSENSUS_FACTOR = 1.2


@dataclass(frozen=True)
class Member:
    """A node in the node list, with its addresses by link number."""

    name: str
    nodeid: str
    addresses: dict[int, str]
    spot: Spot


@dataclass(frozen=True)
class Corosync:
    """The whole file. Times are in seconds."""

    source: str
    root: Section
    members: tuple[Member, ...]
    unknown: tuple[str, ...]
    release: tuple[int, ...] = (3, 1)
    """The version of Corosync, or its probable one."""
    is_release_known: bool = False
    """Whether the version is known, not only probable by the file's style."""
    refused: tuple[Refused, ...] = ()
    """The lines with which Corosync doesn't start."""

    @property
    def is_version_2(self) -> bool:
        """Whether this is Corosync 2 or older, which has no knet."""
        return self.release < (3,)

    @property
    def spot(self) -> Spot:
        """The place for findings about the whole file."""
        return Spot(self.source)

    @property
    def totem(self) -> Section:
        """The section for communication between the nodes."""
        return self.root.one("totem")

    @property
    def quorum(self) -> Section:
        """The section for votes and the quorum device."""
        return self.root.one("quorum")

    @property
    def nodes(self) -> list[Section]:
        """The sections of the node list."""
        return self.root.one("nodelist").all("node")

    @property
    def device(self) -> Section:
        """The section of the quorum device. Empty if there is none."""
        return self.quorum.one("device")

    @property
    def has_device(self) -> bool:
        """Whether a quorum device is configured."""
        return bool(self.quorum.all("device"))

    @property
    def transport(self) -> str:
        """The transport: knet, udp or udpu."""
        return self.totem.get("transport") or ("udp" if self.is_version_2 else "knet")

    @property
    def size(self) -> int:
        """The number of nodes."""
        return len(self.members) or self.quorum.number("expected_votes", 0)

    @property
    def token(self) -> float:
        """Seconds until a missing token counts as lost. Includes the coefficient for more than two nodes."""
        coefficient = self.totem.number("token_coefficient", TOKEN_COEFFICIENT)
        default = TOKEN if self.release >= (3, 1) else OLD_TOKEN
        return (self.totem.number("token", default) + max(len(self.members) - 2, 0) * coefficient) / 1000

    @property
    def consensus(self) -> float:
        """Seconds that the other nodes then have to agree on a new membership."""
        text = self.totem.number("consensus", 0)
        return text / 1000 if text else CONSENSUS_FACTOR * self.token

    def member(self, host: str) -> Member | None:
        """The node with this name or address."""
        return next((each for each in self.members if host in (each.name, *each.addresses.values())), None)

    @property
    def links(self) -> tuple[int, ...]:
        """The numbers of all links on which any node has an address."""
        return tuple(sorted({number for member in self.members for number in member.addresses}))

    def at(self, section: Section, key: str) -> Spot:
        """The place of a key, or of its section if the key isn't set."""
        line = section.keys[key][1] if key in section.keys else section.line
        return Spot(self.source, line, f"{section.name}.{key}" if section.name else key)


def read(text: Text, names: Mapping[str, str] | None = None, release: tuple[int, ...] = ()) -> Corosync:
    """Reads the file. It never raises an error: invalid lines are skipped, and listed in `unknown` or `refused`.

    Args:
        text: the file.
        names: Pacemaker's node names by ID.
        release: the version of Corosync, if it is known. Otherwise the file's style decides.
    """
    root, unknown, refused = parse(text.content)
    nodes = root.one("nodelist").all("node")
    members = [_member(node, text.source) for node in nodes] or list(_old_members(root, text.source))
    named = with_names(members, names or {}, high_bit=root.one("totem").get("clear_node_high_bit") != "yes")
    probable = release or _probable_release(root, members)
    return Corosync(text.source, root, named, unknown, probable, is_release_known=bool(release), refused=refused)


def _probable_release(root: Section, members: Sequence[Member]) -> tuple[int, ...]:
    """The version by what Corosync 3 refuses: several links or encryption without knet; and by rings with multicast."""
    totem = root.one("totem")
    interfaces = totem.all("interface")
    several = any(len(member.addresses) > 1 for member in members)
    encrypted = totem.get("secauth") == "on" or (totem.get("crypto_cipher") or "none") != "none"
    numbered = any("ringnumber" in each.keys for each in interfaces)
    match totem.get("transport"):
        case "udp" | "udpu":
            old = several or encrypted or numbered
        case None:
            old = (several and "rrp_mode" in totem.keys) or (
                numbered and any("mcastaddr" in x.keys for x in interfaces)
            )
        case _:
            old = False
    return (2, 4) if old else (3, 1)


def with_names(members: Sequence[Member], names: Mapping[str, str], *, high_bit: bool = True) -> tuple[Member, ...]:
    """The nodes with the names that Pacemaker has for them.

    It compares the name, then the ID, then the address. If nothing else matches, as many nodes as names are left, and
    they are no host names, they are the same nodes in the same order.

    Args:
        members: the nodes in corosync.conf.
        names: Pacemaker's node names by ID.
        high_bit: whether the highest bit counts in an ID that Corosync derives from an address.
    """
    by_name = {name.lower(): name for name in names.values()}
    found: dict[int, str] = {}
    for index, member in enumerate(members):
        derived = _derived_id(member.addresses.get(0, ""), high_bit=high_bit)
        known = by_name.get(member.name.lower()) or names.get(member.nodeid or derived)
        known = known or next((by_name[each.lower()] for each in member.addresses.values() if each in by_name), None)
        if known and known not in found.values():
            found[index] = known
    left = [name for name in names.values() if name not in found.values()]
    unnamed = [index for index, member in enumerate(members) if index not in found and is_address(member.name)]
    if len(left) == len(unnamed):
        found |= dict(zip(unnamed, left, strict=True))
    return tuple(
        replace(
            member, name=found.get(index, member.name), spot=replace(member.spot, name=found.get(index, member.name))
        )
        for index, member in enumerate(members)
    )


def is_address(text: str) -> bool:
    """Whether this is an IP address, not a host name."""
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True


def _derived_id(address: str, *, high_bit: bool) -> str:
    """The ID that Corosync gives to a node without one: the IPv4 address of ring 0 as a number."""
    try:
        number = int(ipaddress.IPv4Address(address))
    except ValueError:
        return ""
    return str(number if high_bit else number & 0x7FFFFFFF)


def _member(node: Section, source: str) -> Member:
    addresses = {
        int(match[1]): text
        for key, (text, _) in node.keys.items()
        if (match := re.fullmatch(r"ring([0-9])_addr", key)) and text
    }
    nodeid = node.get("nodeid") or ""
    name = node.get("name") or addresses.get(0, "")
    return Member(name, nodeid, addresses, Spot(source, node.line, name))


def _old_members(root: Section, source: str) -> Iterator[Member]:
    """The nodes in the form of Corosync 1, which had no node list: `member { memberaddr: }` in each interface."""
    addresses: dict[int, list[str]] = {}
    for interface in root.one("totem").all("interface"):
        ring = interface.number("ringnumber", 0)
        addresses[ring] = [address for each in interface.all("member") if (address := each.get("memberaddr"))]
    for index, address in enumerate(addresses.get(0, [])):
        others = {ring: found[index] for ring, found in addresses.items() if index < len(found)}
        yield Member(address, "", others, Spot(source, 0, address))
