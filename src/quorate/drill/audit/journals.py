"""The journals of the nodes, with all times converted to this machine's clock. Changes of a node's clock don't matter.

Besides the wall clock, every entry has the time of the boot's monotonic clock, which can't be set
(systemd.journal-fields(7), `__MONOTONIC_TIMESTAMP`). For the current boot, the start of that clock is measured over
SSH. For earlier boots that is no longer possible: their wall clock is assumed to have had its current offset.
"""

import asyncio
import json
import time
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace

from quorate.errors import HostError
from quorate.hosts import Host, Hosts

SOURCES = (
    "kernel",
    "corosync",
    "pacemakerd",
    *(f"pacemaker-{daemon}" for daemon in ("attrd", "based", "controld", "execd", "fenced", "schedulerd")),
    "quorate-fence-peer",
    "systemd-coredump",
)
"""The SYSLOG_IDENTIFIERs to read. Printing the whole journal takes seconds on a slow node."""
DUMPED = "EXIT_CODE=dumped"
"""The only entries of systemd itself to read: "Main process exited, code=dumped" has this field."""
LOST = "MESSAGE_ID=e9bf28e6e834481bb6f48f548ad13606"
"""journald's "Missed 12 kernel messages" (sd-messages.h, SD_MESSAGE_JOURNAL_MISSED). The kernel's buffer was full. One
of these messages may have been about the promotion of a volume."""
JOURNALD = "systemd-journald"

CLOCK_READINGS = 5
LARGEST_STEP = 900.0
"""Seconds by which a clock may have been set back during the drill, which gives later entries an earlier time."""
LONGEST_DELAY = 30.0
"""Seconds between sending and receiving an entry. Longer or negative values mean that the clock was set."""

BOOT = """
import time
with open("/proc/sys/kernel/random/boot_id") as file:
    print(file.read().strip().replace("-", ""), time.time() - time.monotonic())
"""


@dataclass(frozen=True)
class Entry:
    """An entry of a journal."""

    node: str
    time: float
    """Seconds since the epoch on this machine's clock."""
    source: str
    message: str


@dataclass(frozen=True)
class Clock:
    """The difference between a node's clock and this machine's clock."""

    offset: float
    """Seconds by which the node's clock is ahead."""
    uncertainty: float
    """± seconds: half of the fastest round trip."""
    boot: str = ""
    """The ID of the current boot, as in the journal."""
    started: float = 0.0
    """The start of the node's monotonic clock, in this machine's time."""

    def local_time(self, fields: Mapping[str, str]) -> float:
        """When an entry was sent, in this machine's time. Uses the time of receipt if the journal has no other."""
        received = int(fields["__REALTIME_TIMESTAMP"]) / 1e6
        sent = int(fields.get("_SOURCE_REALTIME_TIMESTAMP") or fields["__REALTIME_TIMESTAMP"]) / 1e6
        if not self.boot or fields.get("_BOOT_ID") != self.boot:
            return sent - self.offset
        delay = received - sent if 0 <= received - sent <= LONGEST_DELAY else 0.0
        return self.started + int(fields["__MONOTONIC_TIMESTAMP"]) / 1e6 - delay


@dataclass(frozen=True)
class Journals:
    """The entries of all journals, in order of time."""

    entries: tuple[Entry, ...]
    clocks: Mapping[str, Clock]
    unread: Mapping[str, str]
    """By node: why its journal could not be read, or what it lacks."""

    @property
    def uncertainty(self) -> float:
        """Seconds by which entries of different nodes may be in the wrong order."""
        return 2 * max((clock.uncertainty for clock in self.clocks.values()), default=0.0)


def parse(text: str, node: str, clock: Clock) -> list[Entry]:
    """Parses the output of `journalctl -o json`. Uses the sender's times if available."""
    entries = []
    for line in text.splitlines():
        fields = json.loads(line)
        message = fields.get("MESSAGE") or ""
        if isinstance(message, list):  # bytes that aren't valid UTF-8: systemd.journal-fields(7)
            message = bytes(message).decode(errors="replace")
        entries.append(Entry(node, clock.local_time(fields), fields.get("SYSLOG_IDENTIFIER", ""), message.strip()))
    return entries


async def collect(hosts: Hosts, nodes: Iterable[str], since: float, sources: Collection[str] = SOURCES) -> Journals:
    """Reads the journals of all nodes in parallel. Nodes without a complete journal are in `unread`."""
    entries: list[Entry] = []
    clocks: dict[str, Clock] = {}
    unread: dict[str, str] = {}

    async def read(node: str) -> None:
        try:
            host = await hosts.host(node)
            clocks[node] = clock = await measure_clock(host)
            argv = ["journalctl", "--no-pager", "--quiet", "--output=json"]
            argv += [f"--since=@{int(since + clock.offset - LARGEST_STEP)}"]
            argv += ["--output-fields=MESSAGE,SYSLOG_IDENTIFIER,_SOURCE_REALTIME_TIMESTAMP,_BOOT_ID"]
            argv += [*(f"SYSLOG_IDENTIFIER={source}" for source in sources), "+", DUMPED, "+", LOST]
            found = parse((await host.run(*argv, timeout=120)).stdout, node, clock)
            found = [entry for entry in found if entry.time >= int(since)]
            entries.extend(found)
            if lost := [entry.message for entry in found if entry.source == JOURNALD]:
                unread[node] = f"journald: {', '.join(lost)}"
        except HostError as error:
            unread[node] = str(error)

    await asyncio.gather(*(read(node) for node in nodes))
    return Journals(tuple(sorted(entries, key=lambda entry: entry.time)), clocks, unread)


async def measure_clock(host: Host) -> Clock:
    """Reads a node's time repeatedly and keeps the fastest answer, as it is the most accurate."""
    best = Clock(0.0, float("inf"))
    for _ in range(CLOCK_READINGS):
        sent = time.time()
        remote = float((await host.run("date", "+%s.%N")).stdout)
        answered = time.time()
        uncertainty = (answered - sent) / 2
        if uncertainty < best.uncertainty:
            best = Clock(remote - (sent + answered) / 2, uncertainty)
    boot, started = (await host.run("python3", "-I", "-S", "-c", BOOT)).stdout.split()
    return replace(best, boot=boot, started=float(started) - best.offset)
