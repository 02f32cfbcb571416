"""The servers that the compute nodes really have."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from quorate import node
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.turns import in_turns

TIMEOUT = 120.0


@dataclass(frozen=True)
class Domain:
    """A server in libvirt."""

    id: str
    name: str
    host: str
    number: int
    """The number of its row in Nova, which is a part of its name in libvirt."""
    is_running: bool
    volumes: Mapping[str, str] = field(default_factory=dict)
    """By ID: the device, such as `vdb`."""
    ports: Sequence[str] = ()
    layered: Sequence[str] = ()
    """The devices that need an image in Nova's cache."""
    sizes: Mapping[str, int] = field(default_factory=dict)
    """By volume: its GiB according to QEMU, while the server runs."""


@dataclass(frozen=True)
class Reality:
    """The answers of the compute nodes."""

    domains: Mapping[str, Domain]
    """By ID. If several hosts have a server, as in a migration, one on which it runs."""
    hosts: frozenset[str]
    """Those that have answered."""
    silent: tuple[str, ...] = ()


async def look(hosts: Hosts, names: Iterable[str]) -> Reality:
    """Asks these compute nodes."""

    async def ask(name: str) -> list[Domain] | None:
        try:
            answer = await (await hosts.host(name)).python(node.program("inspection/domains"), {}, timeout=TIMEOUT)
        except HostError:
            return None
        return [Domain(host=name, **each) for each in answer]

    names = tuple(names)
    answers = dict(zip(names, await in_turns(hosts, names, ask), strict=True))
    found = sorted((each for domains in answers.values() for each in domains or ()), key=lambda each: each.is_running)
    silent = tuple(name for name, domains in answers.items() if domains is None)
    return Reality({each.id: each for each in found}, frozenset(names) - {*silent}, silent)
