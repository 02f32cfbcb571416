"""Records a command that changes the cluster in the audit trail of each controller: its beginning, and its result.

A controller that doesn't answer never stops the command, because a recovery must work with one host.
"""

import asyncio
import contextlib
import os
import secrets
import shlex
import socket
import sys
from collections.abc import Iterable

from quorate import __version__, ending, terminal
from quorate.errors import QuorateError
from quorate.hosts import Hosts
from quorate.node.shared import trail
from quorate.site import Site

TIMEOUT, GRACE = 15.0, 1.0
"""Seconds for the first controller to store an entry, and then for the others."""
RESULTS = {0: "ok", ending.INTERRUPTED: "interrupted"}


def operator() -> str:
    """Who runs this command, according to this machine."""
    user = os.environ.get("SUDO_USER") or os.environ.get("USER") or f"uid {os.getuid()}"
    return f"{user}@{socket.gethostname()}"


class Command:
    """This run of Quorate. Create it in the command's thread."""

    def __init__(self, site: Site) -> None:
        self._site, self._listeners = site, ending.listeners.get({})
        words = shlex.join(["quorate", *sys.argv[1:]])
        self._fields = {"by": operator(), "command": words, "version": __version__, "run": secrets.token_hex(4)}

    async def begin(self, hosts: Hosts) -> None:
        """Records the beginning now, unless the command has done so before, and the result at its exit."""
        text = trail.entry("begin", **self._fields)
        if self._site.path not in self._listeners and await _write(hosts, self._site.cluster.nodes, text):
            self._listeners[self._site.path] = self._end

    def _end(self, status: int) -> None:
        text = trail.entry("end", result=RESULTS.get(status, f"failed:{status}"), **self._fields)
        self._site.run(lambda hosts: _write(hosts, self._site.cluster.nodes, text))


async def _write(hosts: Hosts, names: Iterable[str], text: str) -> bool:
    """Returns whether a host has stored the entry, and warns otherwise."""

    async def stores(name: str) -> bool:
        logger = ("logger", "--socket-errors=on", "--size=8192", "--priority=authpriv.info", f"--tag={trail.COMMANDS}")
        with contextlib.suppress(QuorateError):
            host = await hosts.host(name)
            for path in trail.sockets(trail.CHANGES):
                if not (await host.run(*logger, f"--socket={path}", input=text, timeout=TIMEOUT, check=False)).status:
                    return True
        return False

    tasks = [asyncio.create_task(stores(name)) for name in names]
    with contextlib.suppress(TimeoutError):
        for answer in asyncio.as_completed(tasks, timeout=TIMEOUT):
            if await answer:
                await asyncio.wait(tasks, timeout=GRACE)
                return True
    terminal.warn(f"no controller has stored this entry of the audit trail: {text}")
    return False
