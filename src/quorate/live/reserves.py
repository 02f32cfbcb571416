"""Warnings about file systems that fill up, failed purges, and the hosts' certificates that expire."""

import asyncio
import contextlib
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
from quorate.live import environments
from quorate.node.health.conditions import DOWN, Condition
from quorate.services import front

FULL = 0.85
ANSWER_TIMEOUT = 10.0


def request(design: Design, name: str) -> dict[str, list[str]]:
    """That for one host."""
    host = design.all_hosts[name]
    jobs = [purge.SERVICE for each in host.units if each.name == purge.UNIT]
    return monitoring.reserves(host.files, design.volumes) | {"jobs": jobs} | environments.request(design, name)


async def ask(hosts: Hosts, design: Design, names: Collection[str]) -> dict[str, Any]:
    """The answers of these hosts, as far as they give one."""

    async def read(name: str) -> Any:
        with contextlib.suppress(HostError, TimeoutError):
            async with asyncio.timeout(ANSWER_TIMEOUT):
                return await (await hosts.host(name)).python(node.program("inspection/reserves"), request(design, name))

    return {name: each for name, each in zip(names, await in_turns(hosts, names, read), strict=True) if each}


def outages(design: Design, answers: Mapping[str, Any], now: float) -> Iterator[Condition]:
    """Replicated volumes that take no more data, and expired certificates of the APIs. Pure."""
    for name, answer in answers.items():
        for volume in (each for each in design.volumes if each.mountpoint in answer["exhausted"]):
            text = f"The volume of {volume.name} has no space or no inodes left on {name}, so writes fail."
            yield Condition("volume", volume.name, name, DOWN, text)
        for path in (front.CERTIFICATE, front.PUBLIC_CERTIFICATE):
            if answer["expiries"].get(path, now) < now:
                yield Condition("certificate", path, name, DOWN, f"Clients reject {path} on {name}: it has expired.")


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
