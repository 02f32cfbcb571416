"""Warnings about file systems that fill up, failed purges, and the hosts' certificates that expire."""

import asyncio
import contextlib
import time
from collections.abc import Collection, Iterator, Mapping
from datetime import UTC, datetime
from typing import Any

from quorate import node
from quorate.credentials.authority import RENEWAL
from quorate.design import monitoring, purge
from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.turns import in_turns

FULL = 0.85
ANSWER_TIMEOUT = 10.0


async def look(hosts: Hosts, design: Design, names: Collection[str]) -> list[str]:
    """The warnings about the hosts that answer."""
    designs = design.all_hosts

    async def read(name: str) -> Any:
        with contextlib.suppress(HostError, TimeoutError):
            async with asyncio.timeout(ANSWER_TIMEOUT):
                request = monitoring.reserves(designs[name].files, design.volumes)
                request["jobs"] = [purge.SERVICE for each in designs[name].units if each.name == purge.UNIT]
                return await (await hosts.host(name)).python(node.program("inspection/reserves"), request)

    answers = zip(names, await in_turns(hosts, names, read), strict=True)
    return list(warnings({name: answer for name, answer in answers if answer}, time.time()))


def warnings(answers: Mapping[str, Any], now: float) -> Iterator[str]:
    """One sentence for each file system and job, and one for all certificates. Pure."""
    for name, answer in answers.items():
        for job in answer.get("failed", ()):
            yield f"The last run of {job} on {name} has failed. `journalctl -u {job}` there shows why."
        for point, (used, available) in answer["space"].items():
            if used > FULL * (used + available):
                yield (
                    f"{point} on {name} is {100 * used / (used + available):.0f} % full, with "
                    f"{available / 2**30:.1f} GiB left. Delete data there, or enlarge it."
                )
    ends = ((end, path, name) for name, answer in answers.items() for path, end in answer["expiries"].items())
    if due := [each for each in ends if each[0] < now + RENEWAL.total_seconds()]:
        end, path, name = min(due)
        when = f"{'expired' if end < now else 'expires'} on {datetime.fromtimestamp(end, UTC):%Y-%m-%d}"
        more = f" (and {len(due) - 1} more within {RENEWAL.days} days)" if due[1:] else ""
        yield (
            f"The certificate {path} on {name} {when}{more}. Run `quorate init`, or replace a certificate of your own; "
            "then `quorate apply`."
        )
