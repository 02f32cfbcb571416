"""Checks of single values of a cluster file, as pydantic types.

An invalid value raises `wrong(...)`, which `loading.py` turns into a finding. None means that the key isn't written.
"""

import math
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import timedelta
from ipaddress import IPv4Address, IPv4Network
from typing import Annotated, TypeVar

from pydantic import BeforeValidator
from pydantic_core import PydanticCustomError

from quorate.cluster import units
from quorate.cluster.findings import Path, quoted, repeated, suggestion
from quorate.cluster.keys import backup_places
from quorate.cluster.model import Use, Vlans
from quorate.cluster.releases import RELEASES

T = TypeVar("T")

LONGEST_LIST = 64
SMALLEST_VOLUME = 512 << 20
"""Bytes. The redo log of a database alone takes 96 MiB (MariaDB's innodb_log_file_size)."""


def wrong(
    code: str, what: str, todo: str = "", means: str = "", *, at: Path = (), at_key: bool = False
) -> PydanticCustomError:
    """A finding about one value, as an error that pydantic passes on. `at` is the path of the cause in the value."""
    context = {"code": code, "what": what, "todo": todo, "means": means, "at": at, "at_key": at_key}
    return PydanticCustomError("quorate", "{what}", context)


@contextmanager
def within(*path: str | int) -> Iterator[None]:
    """Findings of this block are about a part of the value."""
    try:
        yield
    except PydanticCustomError as error:
        context = error.context or {}
        raise wrong(**context | {"at": (*path, *context["at"])}) from None


def items(check: Callable[[object], T], value: object) -> tuple[T, ...]:
    """Checks each item of a list, or a single value. A finding points to its item."""
    if not isinstance(value, list):
        return (check(value),)
    checked = []
    for index, item in enumerate(value):
        with within(index):
            checked.append(check(item))
    return tuple(checked)


def kind(value: object) -> str:
    """The type of a value as messages name it."""
    names = {dict: "a mapping", list: "a list", bool: "true or false", int: "a number", type(None): "nothing"}
    return names.get(type(value), "text")


def text(value: object, example: str) -> str:
    """Returns a value that must be text. Raises a finding for any other."""
    if value is None:
        raise wrong("no-value", "the value is missing", f"Write one, for example `{example}`, or remove the line.")
    if not isinstance(value, str):
        raise wrong("wrong-type", f"this is {kind(value)}, but must be text", f"For example `{example}`.")
    return value


def address(value: object) -> IPv4Address:
    """A host's address."""
    written = text(value, "10.20.0.11")
    if re.fullmatch(r"([0-9A-Fa-f]{2}[:-]){5}[0-9A-Fa-f]{2}", written):
        raise wrong("bad-address", f"{quoted(written)} is a MAC address", "Write the IPv4 address instead.")
    if written.count(":") > 1:
        raise wrong("ipv6", "IPv6 isn't supported yet", "Use the IPv4 address.")
    try:
        address = IPv4Address(written)
    except ValueError:
        raise wrong("bad-address", f"{quoted(written)} is not an IPv4 address", "For example `10.20.0.11`.") from None
    if (
        address.is_loopback
        or address.is_multicast
        or address.is_unspecified
        or address == IPv4Address("255.255.255.255")
    ):
        raise wrong(
            "bad-address", f"{address} can't be the address of a host", "Write a unicast address such as `10.20.0.11`."
        )
    return address


def _network(value: object) -> IPv4Network:
    written = text(value, "10.20.0.0/24")
    if written.count(":") > 1:
        raise wrong("ipv6", "IPv6 isn't supported yet", "Use the IPv4 network.")
    try:
        network = IPv4Network(written, strict=False)
    except ValueError:
        raise wrong("bad-network", f"{quoted(written)} is not an IPv4 network", "For example `10.20.0.0/24`.") from None
    if "/" not in written:
        raise wrong("bad-network", f"{quoted(written)} has no prefix length", f"For example `{written}/24`.")
    if str(network) != written:
        raise wrong(
            "bad-network",
            f"{quoted(written)} is an address in a network, not the network itself",
            f"Did you mean `{network}`?",
        )
    if network.is_loopback or network.is_multicast or not 8 <= network.prefixlen <= 29:
        todo = "Write a unicast network with a prefix length from 8 to 29."
        raise wrong("bad-network", f"{network} can't be a network of cluster nodes", todo)
    return network


def _destination(value: object) -> IPv4Network:
    written = text(value, "10.9.0.80")
    try:
        return IPv4Network(written)
    except ValueError:
        what = f"{quoted(written)} is neither an IPv4 address nor a network"
        raise wrong("bad-network", what, "For example `10.9.0.80` or `10.9.0.0/24`.") from None


def _source(value: object) -> IPv4Network:
    """An address or a network of clients."""
    written = text(value, "192.0.2.0/24")
    try:
        return IPv4Network(written)
    except ValueError:
        what = f"{quoted(written)} is neither an IPv4 address nor a network"
        raise wrong("bad-network", what, "For example `192.0.2.7` or `192.0.2.0/24`.") from None


def _time(value: object, example: str) -> timedelta:
    """A duration, which may be zero."""
    written = text(value, example) if not isinstance(value, int) or isinstance(value, bool) else str(value)
    try:
        return units.duration(written)
    except ValueError:
        todo = f"Write a whole number with a unit ({', '.join(units.DURATIONS)}), for example `{example}`."
        raise wrong("bad-unit", f"{quoted(written)} is not a duration", todo) from None


def _duration(value: object) -> timedelta:
    if not (duration := _time(value, "30s")):
        raise wrong("impossible-objective", "a duration can't be zero", "Write a positive duration, for example `30s`.")
    return duration


def _setting(shortest: str, longest: str, unit: str = "s") -> Callable[[object], timedelta]:
    """A validator for a setting of another program, which accepts these limits and whole numbers of the unit."""
    limits = units.duration(shortest), units.duration(longest)

    def check(value: object) -> timedelta:
        duration = _time(value, longest)
        if not limits[0] <= duration <= limits[1] or duration % units.DURATIONS[unit]:
            what = f"{units.write_duration(duration)} is not a valid value here"
            raise wrong("bad-duration", what, f"Write {shortest} to {longest}, in whole `{unit}`.")
        return duration

    return check


def _bytes(value: object) -> int:
    written = text(value, "2GiB") if not isinstance(value, int) or isinstance(value, bool) else str(value)
    try:
        return units.size(written)
    except ValueError:
        todo = f"Write a whole number with a unit ({', '.join(units.SIZES)}), for example `2GiB`."
        raise wrong("bad-unit", f"{quoted(written)} is not a size", todo) from None


def _size(value: object) -> int:
    size, written = _bytes(value), str(value)
    if size < SMALLEST_VOLUME:
        raise wrong("bad-size", f"{quoted(written)} is too small for a volume", "Write at least `512MiB`.")
    if size > 1 << 50:
        raise wrong("bad-size", f"{quoted(written)} is more than DRBD can replicate", "Write at most `1024TiB`.")
    return size


def _body_size(value: object) -> int:
    if not 0 < (size := _bytes(value)) <= 1 << 40:
        raise wrong("bad-size", f"{quoted(str(value))} can't be the limit of a body", "Write `1MiB` to `1TiB`.")
    return size


def _whole(value: object) -> int:
    if isinstance(value, bool) or not isinstance(value, int):
        raise wrong("wrong-type", f"this is {kind(value)}, but must be a whole number")
    return value


def _between(least: int, most: float, code: str, what: str, todo: str) -> Callable[[object], int]:
    """A validator for a whole number. `what` may have `{}` for the number."""

    def check(value: object) -> int:
        if not least <= (number := _whole(value)) <= most:
            raise wrong(code, what.format(number), todo)
        return number

    return check


def matching(pattern: str, code: str, meaning: str, example: str, todo: str = "") -> Callable[[object], str]:
    """A validator for a text. Without `todo`, the fix is the example."""

    def check(value: object) -> str:
        if not re.fullmatch(pattern, written := text(value, example), re.ASCII):
            raise wrong(code, f"{quoted(written)} is not {meaning}", todo or f"For example `{example}`.")
        return written

    return check


def _identifier(meaning: str, example: str) -> Callable[[object], str]:
    """A validator for a name that goes into configuration files and commands."""
    todo = f"Use letters, digits and `_.@-`, for example `{example}`."
    return matching(r"\w[\w.@-]{0,63}", "bad-name", f"the name of {meaning}", example, todo)


def _flag(value: object) -> bool:
    if not isinstance(value, bool):
        raise wrong("wrong-type", f"this is {kind(value)}, but must be true or false", "Write `true` or `false`.")
    return value


def _device(value: object) -> str:
    written = text(value, "/dev/disk/by-id/...")
    if not re.fullmatch(r"/dev(/[\w.:+@=,-]+)+", written, re.ASCII) or ".." in written.split("/"):
        todo = "Write a path under `/dev`, preferably from `/dev/disk/by-id`."
        raise wrong("bad-device", f"{quoted(written)} is not the path of a block device", todo)
    return written


def _backup_place(value: object) -> str:
    written = text(value, "/srv/backup")
    try:
        backup_places.parse(written)
    except ValueError as error:
        raise wrong("bad-folder", f"{quoted(written)} {error}", f"For example {backup_places.EXAMPLES}.") from None
    return written


def _cloud_name(value: object) -> str:
    name = text(value, "m1.tiny")
    if not 0 < len(name) < 256 or not name.isprintable():
        raise wrong("bad-name", f"{quoted(name)} is not a name in OpenStack", "Write 1 to 255 visible characters.")
    return name


def _interface_name(value: object) -> str:
    written = text(value, "eno1")
    if not re.fullmatch(r"(?!\.\.?$)[\w.-]+(:[\w.-]+)?", written, re.ASCII) or len(written) > 15:  # IFNAMSIZ of if.h
        what = f"{quoted(written)} is not the name of a network interface"
        raise wrong("bad-nic", what, "For example `eno1`, or `[eno1, eno2]` for a bond.")
    return written


def _interfaces(value: object) -> tuple[str, ...]:
    """One interface, or those of a bond."""
    names = items(_interface_name, value) or (_interface_name(value),)
    if twice := repeated(names):
        raise wrong("bad-nic", "an interface is listed twice in this bond", "List each interface once.", at=twice)
    return names


def _interface(value: object) -> str:
    if isinstance(value, list):
        what = "this is a list, but must be one interface"
        raise wrong("bad-nic", what, "For a bond, write the bond's own interface, such as `bond0`.")
    name = _interface_name(value)
    if name.startswith("-") or ":" in name:  # an alias is only the label of an address
        raise wrong("bad-nic", f"{quoted(name)} is not the name of a network interface", "For example `eno2`.")
    return name


def _vlans(value: object) -> tuple[Vlans, ...]:
    """VLAN IDs and ranges of them: `100-199`, `300`, or a list."""
    return items(_vlan_range, value)


def _vlan_range(value: object) -> Vlans:
    written = str(value)
    found = re.fullmatch(r"([0-9]{1,4})(?:-([0-9]{1,4}))?", written, re.ASCII)
    first, last = (int(found[1]), int(found[2] or found[1])) if found else (0, 0)
    if not 1 <= first <= last <= 4094:  # IEEE 802.1Q
        what = f"{quoted(written)} is not a range of VLAN IDs"
        raise wrong("bad-vlans", what, "Write IDs from 1 to 4094, for example `[100-199, 300]`.")
    return first, last


def _list(value: object) -> tuple[str, ...]:
    def name(item: object) -> str:
        if not isinstance(value, list) or not isinstance(item, str):
            raise wrong("wrong-type", "this must be a list of node names", "For example `[ctl1, ctl2, ctl3]`.")
        return item

    return items(name, value)


def _names(value: object) -> tuple[str, ...]:
    if not (names := _list(value)):
        raise wrong("bad-placement", "the list is empty, so the service would run on no node", "List its nodes.")
    if twice := repeated(names):
        raise wrong("bad-placement", "a node is listed twice", "List each node once.", at=twice)
    return names


def _name(value: object) -> str:
    return text(str(value) if type(value) is int else value, "lab")


def _uses(value: object) -> frozenset[Use]:
    if not isinstance(value, list):
        raise wrong("wrong-type", f"this is {kind(value)}, but must be a list", "For example `[ssh, ring]`.")
    for index, word in enumerate(value):
        if word not in list(Use):
            what = f"{quoted(word)} is not a valid use of a network"
            raise wrong("unknown-word", what, suggestion(str(word), Use), at=(index,))
    return frozenset(map(Use, value))


def _fqdn(value: object) -> str:
    written = text(value, "cloud.example.org")
    if not is_dns_name(name := written.lower().removesuffix(".")):
        todo = "Write the name alone, without `https://` or a port: `cloud.example.org`."
        raise wrong("bad-name", f"{quoted(written)} is not a DNS name", todo)
    return name


def is_dns_name(name: str) -> bool:
    """Whether a text is a host name in lower case, with or without its domain (RFC 1123, 2.1)."""
    labels = name.split(".")
    are_valid = all(re.fullmatch(r"(?!-)[a-z0-9-]{1,63}(?<!-)", each) for each in labels)
    return are_valid and len(name) <= 253 and not labels[-1].isdigit() and labels[0] != "localhost"


def _several(check: Callable[[object], T]) -> Callable[[object], tuple[T, ...]]:
    """A validator for one value or a short list."""

    def several(value: object) -> tuple[T, ...]:
        if isinstance(value, list) and len(value) > LONGEST_LIST:
            raise wrong("too-many", f"this list can have at most {LONGEST_LIST} items")
        return tuple(dict.fromkeys(items(check, value)))

    return several


@dataclass(frozen=True)
class Choice:
    """A validator that accepts these words."""

    words: tuple[str, ...]

    def __call__(self, value: object) -> str:
        """Returns the word. Raises a finding for any other value."""
        written = text(value, self.words[0])
        if written not in self.words:
            raise wrong("unknown-word", f"{quoted(written)} is not a valid value here", suggestion(written, self.words))
        return written


def word(*words: str) -> Choice:
    """The validator for these words."""
    return Choice(words)


def _release(value: object) -> str:
    written = str(value) if type(value) is int else text(value, [*RELEASES][-1])
    if written not in RELEASES:
        todo = f"Write {' or '.join(map(quoted, RELEASES))}."
        raise wrong("unknown-release", f"this version of Quorate doesn't deploy OpenStack {quoted(written)}", todo)
    return written


_count = _between(1, math.inf, "bad-setting", "{} is too few", "Write 1 or more.")
_connections = _between(1, 15_000, "bad-setting", "{} can't be a limit of connections", "Write 1 to 15000.")
"""Each takes two open files, and systemd permits 524,288 for those of all services."""
_logins = _between(1, 1_000_000, "bad-setting", "{} can't be a limit of logins", "Write 1 to 1000000.")
_port = _between(1024, 65535, "bad-port", "a service without root privileges can't use port {}", "Write 1024 to 65535.")
_lost_writes = _between(
    0, math.inf, "impossible-objective", "the number of lost writes can't be negative", "Write `0` or more."
)
_mtu = _between(1280, 9216, "bad-mtu", "{} is not a usual MTU", "Write 1280 to 9216, for example `9000`.")
"""The least for IPv6, and the most that usual switches forward."""
_processes = _between(
    4, 64, "bad-setting", "an API can't have {} processes", "Write 4 to 64. Two are kept for monitors."
)
_cipher = _between(
    1, 17, "bad-cipher", "{} is not a valid IPMI cipher suite", "Write 1 to 17; most BMCs support `3` or `17`."
)
"""Suite 0 asks for no password."""
_region = matching(r"[\w-]{1,64}", "bad-region", "the name of a region", "eu-central-1")
_bmc_user = matching(
    r"[\w.@+-]{1,16}", "bad-user", "a valid user name for a BMC", "admin", "Use at most 16 letters, digits and `_.@+-`."
)
"""IPMI 2.0 has 16 bytes for it."""
_endpoint = matching(
    r"https?://[\w.-]+(:[0-9]{1,5})?",
    "bad-endpoint",
    "the address of an S3 server",
    "https://s3.example.org",
    "For example `https://s3.example.org` or `http://10.20.0.9:9000`.",
)

Address = Annotated[IPv4Address | None, BeforeValidator(address)]
Addresses = Annotated[tuple[IPv4Address, ...] | None, BeforeValidator(_several(address))]
Subnets = Annotated[tuple[IPv4Network, ...] | None, BeforeValidator(_several(_network))]
Sources = Annotated[tuple[IPv4Network, ...] | None, BeforeValidator(_several(_source))]
Connections = Annotated[int | None, BeforeValidator(_connections)]
Logins = Annotated[int | None, BeforeValidator(_logins)]
BodySize = Annotated[int | None, BeforeValidator(_body_size)]
Fqdn = Annotated[str | None, BeforeValidator(_fqdn)]
Memory = Annotated[int | None, BeforeValidator(_bytes)]
Zone = Annotated[str | None, BeforeValidator(_identifier("an availability zone", "north"))]
CpuModel = Annotated[str | None, BeforeValidator(_identifier("a CPU model", "EPYC-Milan"))]
Login = Annotated[str | None, BeforeValidator(_identifier("a user", "deploy"))]
Destinations = Annotated[tuple[IPv4Network, ...] | None, BeforeValidator(_several(_destination))]
Cidr = Annotated[IPv4Network | None, BeforeValidator(_network)]
Duration = Annotated[timedelta | None, BeforeValidator(_duration)]
BmcTimeout = Annotated[timedelta | None, BeforeValidator(_setting("5s", "60s"))]
BmcWait = Annotated[timedelta | None, BeforeValidator(_setting("0s", "30s"))]
Token = Annotated[timedelta | None, BeforeValidator(_setting("500ms", "30s", "ms"))]
ProbeInterval = Annotated[timedelta | None, BeforeValidator(_setting("5s", "180s"))]
MemberTimeout = Annotated[timedelta | None, BeforeValidator(_setting("1s", "5s"))]
Period = Annotated[timedelta | None, BeforeValidator(_setting("1min", "1d"))]
CloudName = Annotated[str | None, BeforeValidator(_cloud_name)]
Silence = Annotated[timedelta | None, BeforeValidator(_setting("5s", "300s"))]
Flag = Annotated[bool | None, BeforeValidator(_flag)]
Count = Annotated[int | None, BeforeValidator(_count)]
DiskTimeout = Annotated[timedelta | None, BeforeValidator(_setting("5s", "300s"))]
BackupInterval = Annotated[timedelta | None, BeforeValidator(_setting("15min", "30d", "min"))]
Days = Annotated[timedelta | None, BeforeValidator(_setting("1d", "20y", "d"))]
BackupAge = Annotated[timedelta | None, BeforeValidator(_setting("1d", "20y", "h"))]
Size = Annotated[int | None, BeforeValidator(_size)]
Port = Annotated[int | None, BeforeValidator(_port)]
LostWrites = Annotated[int | None, BeforeValidator(_lost_writes)]
Device = Annotated[str | None, BeforeValidator(_device)]
BackupPlace = Annotated[str | None, BeforeValidator(_backup_place)]
Endpoint = Annotated[str | None, BeforeValidator(_endpoint)]
Release = Annotated[str | None, BeforeValidator(_release)]
Region = Annotated[str | None, BeforeValidator(_region)]
Interfaces = Annotated[tuple[str, ...] | None, BeforeValidator(_interfaces)]
Interface = Annotated[str | None, BeforeValidator(_interface)]
Mtu = Annotated[int | None, BeforeValidator(_mtu)]
Processes = Annotated[int | None, BeforeValidator(_processes)]
VlanRanges = Annotated[tuple[Vlans, ...] | None, BeforeValidator(_vlans)]
BmcUser = Annotated[str | None, BeforeValidator(_bmc_user)]
Cipher = Annotated[int | None, BeforeValidator(_cipher)]
Name = Annotated[str | None, BeforeValidator(_name)]
Uses = Annotated[frozenset[Use] | None, BeforeValidator(_uses)]
Replicas = Annotated[tuple[str, ...] | None, BeforeValidator(_list)]
"""The hosts of a database. Their number depends on its replication (`cluster.checking.service_checks`)."""
Names = Annotated[tuple[str, ...] | None, BeforeValidator(_names)]
