"""Keeps each machine of a lab on one processor at a time. A machine then does up to three times as much.

    python -m quorate.lab.processors LABFOLDER

On this host a machine's kernel and each of its programs are separate processes, and one waits for the other at every
system call. On two processors each call has to wake up the other processor. That takes longer than the call itself, and
much longer on virtual processors of a busy host. The host's scheduler doesn't know this and uses any idle processor.

With fewer processors than machines, some machines share one. The assignment is updated twice a second, so that two busy
machines don't share a processor while a third machine is idle or off. Machines of other labs are not considered.
"""

import contextlib
import os
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Mapping
from pathlib import Path

from quorate.lab.process import Process

INTERVAL = 0.5
"""Seconds between two updates of the assignment."""
GAIN = 0.2
"""Machines move only if the load of the busiest processor falls by more than this share of a processor."""


def assign(busy: Mapping[int, float], now: Mapping[int, int], processors: list[int]) -> dict[int, int]:
    """The processor of each machine. Starting with the busiest machine, each gets the processor with the least load.

    Args:
        busy: by machine, the share of a processor that it has used lately.
        now: the present assignment; new machines are not in it.
        processors: all processors.
    """
    load: dict[int, float] = dict.fromkeys(processors, 0.0)
    found: dict[int, int] = {}
    for machine in sorted(busy, key=lambda machine: -busy[machine]):
        shared = Counter(found.values())
        found[machine] = min(processors, key=lambda each: (load[each], shared[each], each != now.get(machine)))
        load[found[machine]] += busy[machine]
    if not busy.keys() <= now.keys():
        return found
    before = dict.fromkeys(processors, 0.0)
    for machine, share in busy.items():
        before[now[machine]] += share
    return found if max(load.values()) < max(before.values()) - GAIN else {machine: now[machine] for machine in busy}


def sessions(leaders: set[int]) -> dict[int, dict[int, int]]:
    """By session leader: the processes of its session, each with the clock ticks that it has run (proc_pid_stat(5))."""
    found: dict[int, dict[int, int]] = defaultdict(dict)
    # Without pathlib, which would take most of the time for the 400 processes of a cloud.
    for process in map(int, filter(str.isdigit, os.listdir("/proc"))):  # noqa: PTH208
        with contextlib.suppress(OSError):
            if (leader := os.getsid(process)) in leaders:
                with open(f"/proc/{process}/stat", "rb", buffering=0) as stat:  # noqa: PTH123
                    fields = stat.read(1024).rpartition(b")")[2].split()
                found[leader][process] = int(fields[11]) + int(fields[12])
    return found


def _pin(process: int, processor: int) -> None:
    with contextlib.suppress(OSError):  # the process may have ended
        if os.sched_getaffinity(process) == {processor}:
            return
        for thread in Path(f"/proc/{process}/task").iterdir():
            os.sched_setaffinity(int(thread.name), {processor})


def watch(folder: Path) -> None:
    """Updates the assignment until the lab is removed."""
    processors, ticks = sorted(os.sched_getaffinity(0)), os.sysconf("SC_CLK_TCK")
    now: dict[int, int] = {}
    before: dict[int, dict[int, int]] = {}
    while (folder / "lab.json").exists():
        running = {pid for file in folder.glob("*/process") if (pid := Process(file).pid())}
        found = sessions(running)
        busy = {
            leader: sum(ran - before.get(leader, {}).get(pid, 0) for pid, ran in processes.items()) / ticks / INTERVAL
            for leader, processes in found.items()
        }
        now, before = assign(busy, now, processors), found
        for leader, processes in found.items():
            for process in processes:
                _pin(process, now[leader])
        time.sleep(INTERVAL)


if __name__ == "__main__":
    watch(Path(sys.argv[1]))
