"""The journals of many hosts as one, in the order of the hosts' own clocks."""

import heapq
import json
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime

from quorate.errors import HostError
from quorate.hosts import CommandFailed, Host, Hosts
from quorate.hosts.turns import in_turns

READ = ("journalctl", "--quiet", "--all", "--reverse", "--output=json", "--output-fields=MESSAGE,SYSLOG_IDENTIFIER")
TIMEOUT = 120.0


@dataclass(frozen=True)
class Line:
    """An entry of a journal."""

    time: datetime
    host: str
    source: str
    message: str


@dataclass
class Merged:
    """The latest entries."""

    lines: list[Line] = field(default_factory=list)
    is_cut: bool = False
    """Whether earlier entries match, too."""
    unread: dict[str, HostError] = field(default_factory=dict)


async def read(
    hosts: Hosts,
    filters: Mapping[str, Sequence[str]],
    seconds: float,
    most: int,
    writers: Mapping[str, str] | None = None,
) -> Merged:
    """At most `most` entries of the last seconds. `filters` has options of journalctl(1), by host.

    `writers` selects entries of all namespaces by their source, each only from the given user. It drops the copies
    that several hosts have of one message.
    """
    merged = Merged()

    async def one(name: str) -> None:
        argv: tuple[str, ...] = (*READ, f"--since=-{math.ceil(seconds)}s", f"--lines={most + 1}", *filters[name])
        try:
            host = await hosts.host(name)
            argv += await _written_by(host, writers) if writers else ()
            done = await host.run(*argv, timeout=TIMEOUT, check=False)
            if done.status and done.stderr:  # --grep without a match has the status 1
                raise CommandFailed(name, argv, done.status, "", done.stderr)
        except HostError as error:
            merged.unread[name] = error
            return
        own = [_line(name, text) for text in reversed(done.stdout.split("\n")) if text.startswith("{")]
        if writers:
            known = {each.message for each in merged.lines}
            own = [each for each in own if each.message not in known]
        merged.is_cut |= len(merged.lines) + len(own) > most
        merged.lines = list(heapq.merge(merged.lines, own, key=lambda each: each.time))[-most:]

    await in_turns(hosts, filters, one)
    return merged


async def _written_by(host: Host, writers: Mapping[str, str]) -> tuple[str, ...]:
    """Options of journalctl(1). A writer chooses its source, but the kernel reports its user."""
    words = []
    for source, user in writers.items():
        found = await host.run("id", "--user", user, check=False)
        if not found.status:
            words += ["+", f"SYSLOG_IDENTIFIER={source}", f"_UID={found.stdout.split()[-1]}"]
    return "--namespace=*", *words[1:]


def _line(host: str, text: str) -> Line:
    fields = json.loads(text)
    time = datetime.fromtimestamp(int(fields["__REALTIME_TIMESTAMP"]) / 1e6, UTC)
    return Line(time, host, _text(fields.get("SYSLOG_IDENTIFIER")), _text(fields.get("MESSAGE")).rstrip())


def _text(value: object) -> str:
    """A field is a list of numbers if it isn't printable, and a list of values if it is repeated."""
    if not isinstance(value, list):
        return str(value or "")
    is_binary = all(isinstance(each, int) for each in value)
    return bytes(value).decode(errors="replace") if is_binary else " ".join(map(_text, value))
