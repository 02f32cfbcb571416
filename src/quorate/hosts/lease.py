"""A lock on several hosts, which expires unless its holder renews it.

A majority of the hosts grants it, so there is one holder. Without a reachable majority, it is granted unless a host
names another holder: a recovery must work with one host.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Sequence
from dataclasses import dataclass

from quorate import node
from quorate.errors import HostError, Refused
from quorate.hosts.ssh import Hosts

FILE = "/run/quorate-change.lease"
LIFETIME = 60
"""Seconds for which a killed command blocks other operators."""
RELEASE_TIMEOUT = 3.0
TAKEN = 75


@dataclass(frozen=True)
class Holder:
    """A command that wants the lock."""

    key: str
    """One word. A holder with the same key gets the lock at once."""
    description: str


@contextlib.asynccontextmanager
async def held(hosts: Hosts, names: Sequence[str], holder: Holder, lost: Callable[[str], None]) -> AsyncIterator[None]:
    """Holds the lock. Calls `lost` with another holder, if that has got it after an expiry. Raises Refused."""
    answers: dict[str, str | None] = {}
    decided, granted, ended = asyncio.Event(), asyncio.Event(), asyncio.Event()

    def is_ours() -> bool:
        return 2 * list(answers.values()).count("") > len(names)

    def others() -> list[str]:
        return [each for each in answers.values() if each]

    async def keep(name: str) -> None:
        while not ended.is_set():
            answers[name] = await _ask(hosts, name, "take", holder)
            if is_ours() or len(answers) == len(names):
                decided.set()
            if granted.is_set() and 2 * len(others()) > len(names):
                granted.clear()
                lost(others()[0])
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(ended.wait(), LIFETIME / 4)
        if answers[name] == "":
            await _ask(hosts, name, "release", holder)

    tasks = [asyncio.create_task(keep(name)) for name in names]
    for task in tasks:
        task.add_done_callback(lambda _: decided.set())
    try:
        await decided.wait()
        for task in filter(asyncio.Task.done, tasks):
            task.result()
        if others() and not is_ours():
            raise Refused(
                f"the cluster is locked by {others()[0]}",
                means="Nothing was changed.",
                todo=f"Wait until that command ends. If it was killed, its lock expires within {LIFETIME} s.",
            )
        granted.set()
        yield
    finally:
        ended.set()
        for task in (await asyncio.wait(tasks, timeout=RELEASE_TIMEOUT))[1]:
            task.cancel()


async def _ask(hosts: Hosts, name: str, action: str, holder: Holder) -> str | None:
    """The other holder on one host; empty if there is none, and None without an answer."""
    words = (action, FILE, holder.key, str(LIFETIME), holder.description)
    try:
        host = await hosts.host(name)
        done = await host.run("sh", "-s", *words, input=node.source("tasks/lease.sh"), timeout=LIFETIME, check=False)
    except HostError:  # the command itself reports that, if it needs the host
        return None
    return {0: "", TAKEN: done.stdout.strip().rpartition("\n")[2]}.get(done.status)
