"""Nodes that left the cluster file: they are stopped first, and lose the cluster's passwords, keys and settings last.

Their addresses are in the corosync.conf of the other hosts until `apply` replaces it. So marks on these hosts keep them
until the work is done (`marks`). A node that can't be reached keeps its mark, and `plan` and `apply` name it.

A node is changed only if its key for Corosync is the cluster's. So one that was reinstalled, or that belongs to another
cluster by now, stays as it is.
"""

import contextlib
from collections.abc import AsyncIterator, Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate.design import corosync
from quorate.design.firewall import UNIT as FIREWALL
from quorate.design.model import Design
from quorate.errors import HostError, Refused
from quorate.hosts import Endpoint, Host, Hosts, pacemaker
from quorate.hosts.facts import HostState, Request
from quorate.hosts.inspection import PROGRAM
from quorate.hosts.pacemaker import DAEMONS
from quorate.progress import Say
from quorate.services.parts import Volume
from quorate.steps import marks
from quorate.steps.host.units import WITHOUT_SYSV
from quorate.steps.removal import leftovers
from quorate.steps.step import ClusterStep, Phase, View

MARK = "left:"
KEY = "/etc/corosync/authkey"
STOP_TIMEOUT = 600.0
REQUEST = Request(cluster=frozenset({"links"}), files=frozenset({KEY})) | marks.REQUEST
BY_HAND = (
    f"{' '.join(WITHOUT_SYSV)} systemctl disable --now {' '.join(DAEMONS)}; rm -rf {KEY} "
    f"{' '.join(path for paths in leftovers.WITH.values() for path in paths)} "
    "/etc/quorate/accepted /etc/quorate/backup /etc/quorate/bmc /etc/quorate/tls /etc/quorate/uwsgi "
    "/etc/rabbitmq/conf.d/quorate-account.conf $(grep -ls /usr/lib/quorate/ /etc/drbd.d/*.res) "
    "$(grep -ls '^# Written by Quorate ' /etc/*/*.conf /etc/openstack-dashboard/local_settings.py)"
)
"""The shell command that removes all secrets from a node."""


def _known(nodes: tuple[str, ...], state: HostState) -> dict[str, str]:
    """By name: the marks for nodes that left, according to a host's corosync.conf. One without the host isn't ours."""
    members = state.corosync_addresses
    gone = {name: places for name, places in members.items() if places and state.host in members and name not in nodes}
    return {name: f"{MARK}{name}@{','.join(places)}" for name, places in gone.items()}


def departed(nodes: tuple[str, ...], view: View) -> dict[str, tuple[str, ...]]:
    """The nodes that left, with their addresses."""
    found = {mark for state in view.values() for mark in (*_known(nodes, state).values(), *state.pending)}
    pairs = (mark.removeprefix(MARK).partition("@") for mark in sorted(found) if mark.startswith(MARK))
    return {name: tuple(places.split(",")) for name, _, places in pairs if places and name not in nodes}


@dataclass(frozen=True)
class Remember:
    """Keeps the addresses of nodes that left, before corosync.conf is replaced."""

    host: str
    nodes: tuple[str, ...]
    phase: ClassVar[Phase] = Phase.FILES
    title: ClassVar[str] = "mark nodes that left the cluster file"

    def requests(self) -> Mapping[str, Request]:
        """The members in corosync.conf, and the marks."""
        return {self.host: REQUEST}

    def _due(self, view: View) -> dict[str, str]:
        known = _known(self.nodes, view[self.host])
        return {name: mark for name, mark in known.items() if mark not in view[self.host].pending}

    def differs(self, view: View) -> str | None:
        """The nodes without a mark."""
        return ", ".join(self._due(view)) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Writes the marks."""
        await marks.make(await hosts.host(self.host), *self._due(view).values())


@dataclass(frozen=True)
class Stop(ClusterStep):
    """Stops the cluster on nodes that left, so that their services move and no node is fenced."""

    nodes: tuple[str, ...]
    volumes: tuple[Volume, ...]
    phase: ClassVar[Phase] = Phase.START
    title: ClassVar[str] = "stop Pacemaker and Corosync on nodes that left the cluster file; their services move"

    def requests(self) -> Mapping[str, Request]:
        """Pacemaker's status."""
        return dict.fromkeys(self.nodes, pacemaker.STATUS_AND_CIB | REQUEST)

    def _running(self, view: View) -> dict[str, tuple[str, ...]]:
        status = pacemaker.quorate_status(view)
        online = status.online if status else ()
        return {name: places for name, places in departed(self.nodes, view).items() if name in online}

    def differs(self, view: View) -> str | None:
        """The nodes that are still online."""
        return ", ".join(self._running(view)) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Stops one after another, if no data is on them alone."""
        running = self._running(view)
        for volume in self.volumes:
            for name in volume.hosts:
                side, pair = view[name].drbd.get(volume.minor), view[name].drbd_hosts.get(volume.name, frozenset())
                if side and side.disk != "UpToDate" and not pair.isdisjoint(running):
                    raise Refused(
                        f"the copy of {volume.name} on this host isn't current ({side.disk}), so no node can leave",
                        where=name,
                        todo="`quorate status` shows both copies. Run `quorate apply` again when this one is UpToDate.",
                    )
        for name, places in running.items():
            try:
                async with reached(hosts, name, places) as host:
                    if await _belongs(host, _keys(self.nodes, view)):  # not if it only has a new name
                        await host.run("systemctl", "stop", "--", *reversed(DAEMONS), timeout=STOP_TIMEOUT)
            except HostError as error:
                say(f"{name} can't be stopped, so the others may fence it: {error}")


@dataclass(frozen=True)
class Clean(ClusterStep):
    """Removes passwords, keys and settings from nodes that left."""

    nodes: tuple[str, ...]
    phase: ClassVar[Phase] = Phase.LEFTOVERS
    title: ClassVar[str] = "remove the cluster's passwords, keys and settings from nodes that left the cluster file"

    def requests(self) -> Mapping[str, Request]:
        """The members in corosync.conf, the marks, and the cluster's key."""
        return dict.fromkeys(self.nodes, REQUEST)

    def differs(self, view: View) -> str | None:
        """The nodes."""
        return ", ".join(departed(self.nodes, view)) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Cleans all nodes that can be reached. The others keep their marks."""
        keys = _keys(self.nodes, view)
        for name, places in departed(self.nodes, view).items():
            try:
                async with reached(hosts, name, places) as host:
                    if await _belongs(host, keys):
                        await _clean(host, say)
                    else:
                        say(f"{name} has no key of this cluster, so it stays as it is")
            except HostError as error:
                say(f"{name} keeps its passwords, keys and settings: {error}")
                continue
            first = await hosts.host(self.nodes[0])
            await first.run("crm_node", "--force", "--remove", name, check=False)  # Pacemaker may have forgotten it
            for other in self.nodes:
                own = [mark for mark in view[other].pending if mark.startswith(f"{MARK}{name}@")]
                await marks.remove(await hosts.host(other), *own)


@contextlib.asynccontextmanager
async def reached(hosts: Hosts, name: str, places: tuple[str, ...]) -> AsyncIterator[Host]:
    """A node that isn't in the cluster file, at the first of its addresses that works. Raises HostError."""
    async with contextlib.AsyncExitStack() as stack:
        for place in places:
            beside = await stack.enter_async_context(hosts.beside(Endpoint(name, place)))
            try:
                host = await beside.host(name)
                break
            except HostError:
                if place == places[-1]:
                    raise
        yield host


def _keys(nodes: tuple[str, ...], view: View) -> set[str]:
    """The hashes of the cluster's key on its nodes."""
    return {file.sha256 for name in nodes if (file := view[name].files.get(KEY))}


async def _belongs(host: Host, keys: set[str]) -> bool:
    """Whether the host is still the node that left."""
    name = (await host.run("uname", "-n")).stdout.strip()
    key = (await host.run("sha256sum", KEY, check=False)).stdout.partition(" ")[0]
    return name == host.name and key in keys


async def _clean(host: Host, say: Say) -> None:
    """Stops the cluster's daemons for good, and removes the files. The key is last, as it shows whose the host is."""
    await host.run(
        "systemctl", "disable", "--now", "--quiet", "--", *reversed(DAEMONS), under=WITHOUT_SYSV, timeout=STOP_TIMEOUT
    )
    await host.run("systemctl", "disable", "--quiet", "--", FIREWALL)  # its rules are removed
    found = await host.python(PROGRAM, Request(own=leftovers.PLACES).as_json())
    await leftovers.remove(host, sorted(found["own"]), say)
    await host.run("rm", "-f", "--", corosync.PATH, KEY)


def steps(design: Design) -> tuple[Stop, Clean]:
    """The steps of the whole cluster."""
    nodes = tuple(design.hosts)
    return Stop(nodes, design.volumes), Clean(nodes)


def notices(nodes: tuple[str, ...], view: View) -> Iterator[str]:
    """The nodes that an earlier `apply` couldn't clean, each a sentence."""
    marked = {name: [mark for mark in state.pending if mark.startswith(MARK)] for name, state in view.items()}
    for name, places in departed(nodes, view).items():
        holders = [host for host, own in marked.items() if any(mark.startswith(f"{MARK}{name}@") for mark in own)]
        if holders:
            yield (
                f"{name} ({', '.join(places)}) left the cluster file, and still has the cluster's passwords, keys and "
                f"settings. `quorate apply` removes them when it can log in there. Or run on {name}: {BY_HAND}\n"
                f"Then, or if {name} doesn't exist any more, run on {' and '.join(holders)}: "
                f"rm {marks.FOLDER}/{MARK}{name}@*"
            )
