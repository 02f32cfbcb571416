#!/usr/bin/python3 -IS
"""Resource agent `ocf:quorate:mariadb`: MariaDB as a systemd unit, monitored by its answers.

A server that hangs keeps its process and its socket. So the monitor connects to the local socket and waits for the
greeting with which every MariaDB connection begins. That needs no account.

The unit has `Type=notify`, so a start returns as soon as MariaDB is ready. `ocf:heartbeat:mysql` checks that only every
2 s.
"""

import _socket  # only the C module: loading `socket` takes longer than the rest of a monitor
import struct

from quorate.node.agents import ocf

UNIT = ocf.Parameter("unit", "mariadb.service", "The server's systemd unit, with Type=notify")
SOCKET = ocf.Parameter("socket", "/run/mysqld/mysqld.sock", "The server's Unix socket")
ANSWER = ocf.Parameter("answer_timeout", "5", "Seconds in which the server must send its greeting", "integer")

SOON = 1
"""Seconds to wait for a greeting before a start, in case the server runs already."""
MONITOR_TIMEOUT = 15
"""Seconds. A monitor with a longer timeout waits longer for the greeting."""
LATE = "MariaDB sends no greeting within"
GREETING, ERROR = 0x0A, 0xFF
"""The first byte of the first packet: protocol version 10, or an error."""
TOO_MANY_CONNECTIONS = 1040


def start() -> int:
    """Starts the unit and waits until the server is ready.

    A recovery from a crash may take longer than the start's timeout. Then the start succeeds, and the recovery goes on.
    After a failed start Pacemaker would kill the server, and the recovery would begin again. Pacemaker also delays all
    other actions in the cluster until a start has ended.
    """
    if not silence(SOON):
        return ocf.SUCCESS
    try:
        ocf.start_unit(UNIT.value, ocf.patience())
    except TimeoutError:
        ocf.warn(f"{UNIT.value} is still starting, probably because of a recovery; systemd ends it if it hangs")
        return ocf.SUCCESS
    if why := silence():
        raise ocf.ActionFailed(f"started, but {why}")
    return ocf.SUCCESS


def stop() -> int:
    """Stops the unit. A server that sends no greeting is killed at once.

    InnoDB recovers from that, in a time that is limited by the size of its log. A server that hangs may take any time
    to stop. If the unit isn't running, the socket isn't checked, as another server may use it.
    """
    active, loaded = ocf.unit_state(UNIT.value)
    if loaded == "not-found" or active in ("inactive", "failed"):
        return ocf.SUCCESS
    return ocf.stop_unit(UNIT.value, silence())


def monitor() -> int:
    """Succeeds if the server sends its greeting. Only otherwise it needs the unit's state, which costs a process."""
    why = silence()
    if why.startswith(LATE) and (more := ocf.extra_time(UNIT.value, MONITOR_TIMEOUT)):
        why = silence(more)
    if why and not ocf.is_empty(UNIT.value) and ocf.unit_state(UNIT.value)[0] == "activating":
        raise ocf.ActionFailed(f"MariaDB is starting: {why}", ocf.DEGRADED)
    return ocf.judge_unit(UNIT.value, why) if why else ocf.SUCCESS


def validate() -> int:
    """Fails if a parameter is invalid or the unit doesn't exist."""
    ANSWER.seconds  # noqa: B018
    if not SOCKET.value.startswith("/"):
        raise ocf.ActionFailed(f"socket: {SOCKET.value!r} is not an absolute path", ocf.ERR_CONFIGURED)
    ocf.validate_unit(UNIT.value)
    return ocf.SUCCESS


def silence(patience: int = 0) -> str:
    """Why the server doesn't answer within `patience` seconds, by default `answer_timeout`; empty if it does."""
    patience = patience or ANSWER.seconds
    connection = _socket.socket(_socket.AF_UNIX)
    try:
        # With `settimeout` the connection would fail at once if the server's queue is full, instead of waiting.
        limit = struct.pack("ll", patience, 0)
        connection.setsockopt(_socket.SOL_SOCKET, _socket.SO_SNDTIMEO, limit)
        connection.setsockopt(_socket.SOL_SOCKET, _socket.SO_RCVTIMEO, limit)
        connection.connect(SOCKET.value)
        packet = connection.recv(64)
    except BlockingIOError:
        return f"{LATE} {patience} s"
    except OSError as error:
        return f"nothing listens on {SOCKET.value} ({error.strerror})"
    finally:
        connection.close()
    # Three bytes of length, one of sequence, then the greeting, or an error with its number, low byte first.
    kind = packet[4:5]
    if kind == bytes([GREETING]):
        return ""
    if kind == bytes([ERROR]) and int.from_bytes(packet[5:7], "little") == TOO_MANY_CONNECTIONS:
        return ""  # it works, and a restart would reduce no load
    return f"MariaDB sends an unexpected greeting: {packet!r}"


def main() -> None:
    """Carries out the action that Pacemaker requests."""
    ocf.run(
        "mariadb",
        "MariaDB as a systemd unit, monitored by its greeting\n"
        "Starts and stops the unit. The monitor connects to the server's socket and waits for the greeting, so it also "
        "detects a server that hangs.",
        [UNIT, SOCKET, ANSWER],
        [
            ocf.Action("start", start, timeout=180),
            ocf.Action("stop", stop, timeout=60),
            ocf.Action("monitor", monitor, timeout=MONITOR_TIMEOUT, interval=5),
            ocf.Action("validate-all", validate, timeout=10),
        ],
    )


if __name__ == "__main__":
    main()
