"""Places in the binary logs of a Galera cluster, as marks that are the same on all of its servers.

Each server writes logs of its own, so files and positions differ. MariaDB's global IDs (GTID) aren't reliable either:
each server counts them itself, and a killed one may continue with another number than the others. But Galera numbers
all changes, and MariaDB writes this number at the end of each transaction. Only statements such as CREATE TABLE have
none.

So a mark has three parts: the number of the last transaction before the place, the time of its last row, and how many
statements follow it. All servers log the same time, and it tells two clusters apart: both count from 1.

What a server has executed alone, for example with `wsrep_on=OFF`, has another domain, and doesn't count.
"""

from __future__ import annotations

import mmap
import os
import struct

from quorate.node.backups import binary_log

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterator, Mapping, Sequence
    from typing import Any


COMMIT = 16
"""The last event of a transaction. It has Galera's number."""
START = struct.Struct("<QI")
"""The content of the first event of a transaction or statement: a number of this server, and the domain."""
NUMBER = struct.Struct("<Q")
SKEW = 60
"""Seconds by which the clocks of two hosts may differ."""
SHARED = 0
"""The domain of everything that all servers execute (`wsrep_gtid_domain_id`)."""


def mark(folder: str, logs: Sequence[Mapping[str, Any]]) -> str:
    """The mark of the end of the last one of these logs. Empty if they have no transaction with a number."""
    later = 0
    for log in reversed(logs):
        last, following = (0, 0), 0
        for _, number, time in changes(folder, log):
            last, following = ((number, time), 0) if number else (last, following + 1)
        later += following
        if last[0]:
            return f"{last[0]}:{last[1]}:{later}"
    return ""


def find(folder: str, logs: Sequence[Mapping[str, Any]], mark: str) -> dict[str, Any] | None:
    """The place with a mark in these logs: the log, when it was begun, and the position. None if they don't have it."""
    wanted, moment, left = map(int, mark.split(":"))
    earlier = sum(log["created"] < moment - SKEW for log in logs[1:])
    is_found = False
    for log in logs[earlier:]:
        for place, number, time in changes(folder, log):
            if not is_found:
                is_found = (number, time) == (wanted, moment)
            elif number:
                return None  # it isn't the same history
            elif not left:
                return {**log, "end": place}
            else:
                left -= 1
    return {**logs[-1]} if is_found and not left else None


def changes(folder: str, log: Mapping[str, Any]) -> Iterator[tuple[int, int, int]]:
    """What a log has until its `end`: where each transaction or statement begins, with two zeros; and where each
    transaction with a number ends, with the number and the time of its last row.
    """
    with open(os.path.join(folder, log["log"]), "rb") as file:
        position, last, is_shared = len(binary_log.head(file)), 0, False
        with mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
            while position < log["end"]:
                time, kind, _, length, _, _ = binary_log.HEADER.unpack_from(content, position)
                inside = position + binary_log.HEADER.size
                if kind == binary_log.START:
                    is_shared = START.unpack_from(content, inside)[1] == SHARED
                    if is_shared:
                        yield position, 0, 0
                elif kind == COMMIT and is_shared:
                    yield position, NUMBER.unpack_from(content, inside)[0], last
                elif length < binary_log.HEADER.size:
                    raise binary_log.Invalid(f"{log['log']} is damaged")
                position, last = position + length, time
