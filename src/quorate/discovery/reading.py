"""The hosts on the command line, and their facts."""

import asyncio
import json
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Interface
from pathlib import Path
from typing import Any

from quorate.cluster.findings import quoted
from quorate.cluster.keys import values
from quorate.converge.apply import raise_any
from quorate.errors import HostError, InputError
from quorate.hosts import Endpoint, Host, Hosts, bare
from quorate.hosts.facts import HostState, Request
from quorate.hosts.ssh import JUMPS

TARGET = re.compile(r"(?:(\w[\w.@-]*)@)?(\w[\w-]{0,62}(?:\.[\w-]{1,63})*\.?)(?::(\d{1,5}))?", re.ASCII)
LABELLED = "/dev/disk/by-partlabel/quorate-data"


@dataclass(frozen=True)
class Link:
    """An address of a host."""

    address: IPv4Interface
    interface: str
    bonded: tuple[str, ...] = ()
    """The members of the bond that it uses."""
    mtu: int = 1500
    is_infiniband: bool = False
    is_leased: bool = False
    is_down: bool = False


@dataclass(frozen=True)
class Machine:
    """A host as it was found."""

    endpoint: Endpoint
    user: str
    """The user of the login, which an ssh_config may have chosen."""
    state: HostState
    links: tuple[Link, ...]
    reached_at: str = ""
    """The address of the login, as the host sees it."""
    neighbours: frozenset[IPv4Address] = frozenset()
    """Addresses of other machines that it knows."""
    bmc: IPv4Address | None = None


def endpoint(target: str) -> Endpoint:
    """Parses `[USER@]HOST[:PORT]`. Raises InputError."""
    found = TARGET.fullmatch(target)
    if not found or not 0 < (port := int(found[3] or Endpoint.port)) < 65536:
        todo = "Write `[USER@]HOST[:PORT]`, with a name or an IPv4 address."
        raise InputError(f"{quoted(target)} isn't a valid host", todo=todo)
    return Endpoint(found[2], found[2], found[1] or Endpoint.user, port)


async def read(endpoints: Sequence[Endpoint], ssh_config: Path | None) -> list[Machine]:
    """Reads all hosts. Raises HostError with all failures, and InputError for a host that is named twice."""
    turns = asyncio.Semaphore(JUMPS)

    async def one(place: Endpoint) -> Machine | HostError:
        try:
            async with turns, Hosts([place], ssh_config) as hosts:  # not shared: hosts may differ only in the port
                return await _machine(place, await hosts.host(place.name))
        except HostError as error:
            return error

    answers = await asyncio.gather(*map(one, endpoints))
    raise_any(answers)
    found: dict[object, Machine] = {}
    for each in answers:
        assert isinstance(each, Machine)
        if (first := found.setdefault((each.state.hostname, each.links), each)) is not each:
            what = f"{first.endpoint.name} and {each.endpoint.name} are the same host"
            raise InputError(what, todo="Name each host once.")
    return list(found.values())


async def _machine(place: Endpoint, host: Host) -> Machine:
    found = await bare.rows(host, "hardware.sh")
    with bare.understood(host):
        devices = frozenset({LABELLED, *(path for (path,) in found["device"])})
        state, interfaces = await bare.inspect(host, Request(devices=devices))
        known = [each.get("gateway") for each in json.loads(found["routes"][0][0] or "[]")]
        known += [each["dst"] for each in json.loads(found["neighbours"][0][0] or "[]") if "lladdr" in each]
        return Machine(
            place,
            host.user,
            state,
            tuple(links(interfaces)),
            reached_at="".join(found["connection"][0][0].split()[2:3]),
            neighbours=frozenset(filter(None, map(_address, known))),
            bmc=_address(found["bmc"][0][0].strip()),
        )


def _address(text: object) -> IPv4Address | None:
    try:
        return values.address(text)
    except ValueError:
        return None


def links(interfaces: Sequence[dict[str, Any]]) -> Iterator[Link]:
    """The addresses in the output of `ip -json -details address`, each primary one before its secondary ones."""

    def bonded(upper: dict[str, Any], depth: int = 4) -> tuple[str, ...]:
        kind = upper.get("linkinfo", {}).get("info_kind")
        lower = [each for each in interfaces if each.get("master") == upper["ifname"]]
        if kind in ("bond", "team"):
            return tuple(str(each["ifname"]) for each in lower)
        if kind == "vlan":
            lower = [each for each in interfaces if each["ifname"] == upper.get("link")]
        return next((found for each in lower if depth and (found := bonded(each, depth - 1))), ())

    for interface in interfaces:
        for each in bare.ipv4(interface):
            if each["scope"] == "global" and _address(each["local"]):
                yield Link(
                    IPv4Interface((each["local"], each["prefixlen"])),
                    str(interface["ifname"]),
                    bonded(interface),
                    int(interface["mtu"]),
                    is_infiniband=interface.get("link_type") == "infiniband",
                    is_leased="dynamic" in each,
                    is_down="LOWER_UP" not in interface["flags"],
                )
