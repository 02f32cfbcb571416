"""The servers that the compute nodes really have."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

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
    is_paused: bool = False
    """Its QEMU runs, but executes nothing. One side of a live migration is always paused."""

    @property
    def executes(self) -> bool:
        """Whether it can write to its disks."""
        return self.is_running and not self.is_paused


@dataclass(frozen=True)
class Reality:
    """The answers of the compute nodes."""

    domains: Mapping[str, Domain]
    """By ID. If several hosts have a server, as in a migration, the domain that runs."""
    hosts: frozenset[str]
    """Those that have answered."""
    silent: tuple[str, ...] = ()
    copies: tuple[Domain, ...] = ()
    """The other domains of these servers."""

    def preferring(self, places: Mapping[str, str | None]) -> "Reality":
        """Chooses by these hosts of servers, where the states of their domains are equal."""
        every = sorted(
            (*self.copies, *self.domains.values()),
            key=lambda each: (each.executes, each.is_running, places.get(each.id) == each.host),
        )
        chosen = {each.id: each for each in every}
        return replace(self, domains=chosen, copies=tuple(each for each in every if chosen[each.id] is not each))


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
    found = tuple(each for domains in answers.values() for each in domains or ())
    silent = tuple(name for name, domains in answers.items() if domains is None)
    return Reality({}, frozenset(names) - {*silent}, silent, found).preferring({})
