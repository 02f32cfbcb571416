"""A new key for the running Corosync.

Corosync can't accept a second key in advance. At a reload, all members read their files and change the key together.
Until then, a node that boots with the new file can't join, and has no quorum. So one step writes and reloads.

The reload has a race (Corosync 3.1.9). A member that is slower to load the key drops the first messages with it. By
default it asks for them after five rounds of the token, but the others delete the old key after two. It would be cut
off and fenced. With `AT_ONCE` it asks in the first round. The later steps of `apply` remove that option again.
"""

import asyncio
import contextlib
import hashlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from quorate.credentials.rollover import OTHER
from quorate.design import corosync
from quorate.design.pacemaker import AUTHKEY, AUTHKEY_PATH
from quorate.errors import HostError
from quorate.hosts import Host, Hosts
from quorate.hosts.facts import Request
from quorate.hosts.pacemaker import COROSYNC
from quorate.progress import Say
from quorate.steps import marks
from quorate.steps.step import ClusterStep, Phase, View, is_active

MARK = marks.unread_files(AUTHKEY)
TOTEM, AT_ONCE = "totem {\n", "    miss_count_const: 1\n"


@dataclass(frozen=True)
class ChangeKey(ClusterStep):
    """Changes it on the nodes on which Corosync runs. The others get it with their files."""

    nodes: tuple[str, ...]
    key: bytes = field(repr=False)
    earlier: bytes = field(repr=False)
    """The replaced key. Without `quorate rotate`, it is unknown, and this is the new one."""
    phase: ClassVar[Phase] = Phase.PASSWORDS
    title: ClassVar[str] = "give Corosync its new key"

    def requests(self) -> Mapping[str, Request]:
        """The key, the members in corosync.conf, whether Corosync runs, and the marks."""
        request = Request(files=frozenset({AUTHKEY_PATH}), cluster=frozenset({"links"}), units=frozenset({COROSYNC}))
        return dict.fromkeys(self.nodes, request | marks.REQUEST)

    def _running(self, view: View) -> list[str]:
        members = (name for name in self.nodes if name in view[name].corosync_nodes.values())
        return [name for name in members if is_active(COROSYNC, view[name])]

    def _outdated(self, view: View) -> list[str]:
        files = {name: view[name].files.get(AUTHKEY_PATH) for name in self._running(view)}
        return [name for name, file in files.items() if not file or file.sha256 != hashlib.sha256(self.key).hexdigest()]

    def differs(self, view: View) -> str | None:
        """The nodes with another key, or an interrupted change."""
        if outdated := self._outdated(view):
            return f"it has another one on {', '.join(outdated)}"
        return "an earlier change was interrupted" if any(MARK in view[name].pending for name in self.nodes) else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Reloads only if all nodes have the file."""
        running = {name: await hosts.host(name) for name in self._running(view)}
        for host in running.values():
            await marks.make(host, MARK)
            text = (await host.run("cat", corosync.PATH)).stdout.replace(AT_ONCE, "")
            await host.put(corosync.PATH, text.replace(TOTEM, TOTEM + AT_ONCE).encode())
        await self._write([running[name] for name in self._outdated(view)])
        failures = []
        # One command reloads a whole partition. But a node that has booted with the new key is in one of its own.
        for host in running.values():
            try:
                await host.run("corosync-cfgtool", "-R")
            except HostError as error:
                failures.append(error)
        if failures:
            raise failures[0]
        for name in self.nodes:
            await marks.remove(await hosts.host(name), MARK)

    async def _write(self, outdated: list[Host]) -> None:
        """If a node fails, the others get their old file back. Otherwise, their next reboot would end the quorum."""
        writes = (host.put(AUTHKEY_PATH, self.key, mode=0o400) for host in outdated)
        if failure := next(filter(None, await asyncio.gather(*writes, return_exceptions=True)), None):
            for host in outdated:
                with contextlib.suppress(HostError):
                    await host.put(AUTHKEY_PATH, self.earlier, mode=0o400)
            raise failure


def step(nodes: tuple[str, ...], secret: Callable[[str], bytes]) -> ChangeKey:
    """The step for a cluster."""
    return ChangeKey(nodes, secret(AUTHKEY), secret(OTHER + AUTHKEY))
