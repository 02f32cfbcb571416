"""The format of MariaDB's binary logs: where a log begins, and where its last complete transaction ends.

A log starts with four fixed bytes and an event that describes the format. Each event has a header with its time, type
and length, and ends with a checksum. A transaction starts with an event that has its global ID.

https://mariadb.com/kb/en/2-binlog-event-header/
"""

from __future__ import annotations

import struct
import zlib

from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from typing import IO, Any

MAGIC = b"\xfebin"
HEADER = struct.Struct("<IBIIIH")
"""Time, type, server, length, end and flags."""
CHECKSUM = 4
FORMAT, START, ENCRYPTED = 15, 162, 164
ENDS = (2, 16, 38, 165)
"""The last event of a transaction: a statement, a commit, XA PREPARE, a compressed statement."""
WITH_CHECKSUMS = 1
STARTUP = slice(71, 75)
"""A part of the first event. It isn't zero if the log began when the server started."""


class Invalid(Failed):
    """This is no binary log that can be read."""


def head(log: IO[bytes]) -> bytes:
    """The beginning of a log, which describes its format."""
    start = log.read(len(MAGIC) + HEADER.size)
    if len(start) < len(MAGIC) + HEADER.size or not start.startswith(MAGIC):
        raise Invalid("this isn't a binary log")
    _, kind, _, length, _, _ = HEADER.unpack_from(start, len(MAGIC))
    if kind != FORMAT:
        raise Invalid("this binary log has an unknown format")
    return start + log.read(length - HEADER.size)


def created(head: bytes) -> int:
    """When the log was begun, in seconds since 1970. With its name, this identifies a log."""
    return int(HEADER.unpack_from(head, len(MAGIC))[0])


def begins_at_startup(head: bytes) -> bool:
    """Whether the server started with this log. Then the log before may end with half a transaction."""
    return any(head[len(MAGIC) :][STARTUP])


def complete(log: Any, head: bytes, until: float) -> tuple[int, bool]:
    """Where the last complete transaction ends that began before `until`, and whether a later one follows.

    Half a transaction at the end isn't counted: its commit was never acknowledged.

    Args:
        log: the content of the log, which begins with `head`.
        head: its beginning.
        until: seconds since 1970.
    """
    has_checksums = head[-CHECKSUM - 1] == WITH_CHECKSUMS
    position = end = len(head)
    is_open = False
    while position + HEADER.size <= len(log):
        time, kind, _, length, _, _ = HEADER.unpack_from(log, position)
        following = position + length
        if length < HEADER.size or following > len(log):
            break
        if has_checksums and kind != FORMAT:
            body = following - CHECKSUM
            if zlib.crc32(log[position:body]) != int.from_bytes(log[body:following], "little"):
                break
        if kind == ENCRYPTED:
            raise Invalid("this binary log is encrypted")
        if kind == START:
            if time >= until:
                return position, True
            is_open = True
        elif kind in ENDS:
            is_open = False
        if not is_open:
            end = following
        position = following
    return end, False
