#!/usr/bin/python3 -IS
"""Resource agent `ocf:quorate:rabbitmq`: a RabbitMQ broker as a systemd unit, monitored by its answers.

If the unit is active, the monitor distinguishes three states by the broker's ports. `rabbitmqctl` would take seconds.

| AMQP port | port for other brokers | state |
| --- | --- | --- |
| sends a greeting | not checked | running |
| closed | answers, or is closed during the start | degraded: waits for a majority, or stopped with `rabbitmqctl` |
| closed | no answer | failed |
| no greeting | not checked | failed |

A restart wouldn't help a degraded broker. The greeting is AMQP's `Connection.Start`, which needs no account. On the
port for other brokers the Erlang virtual machine closes the connection after an invalid byte, at once and without a log
entry.

As a clone, one broker creates the cluster and the others join it (`find_peer`). A stopped broker stays a member, as it
will return. Only an operator can remove it: `rabbitmqctl forget_cluster_node rabbit@HOST` on another broker.

The agent never deletes data. Before the first start it writes the cluster's name to the data folder. If the folder has
data of another cluster, or data without a name, the start fails and the data stays unchanged.

RabbitMQ doesn't flush many of its files, above all those of its first start. With version 4.0.5, a power failure within
half a minute can leave them empty or missing:

- With an empty `meta.dets` of Ra, or an empty list of feature flags (rabbit_feature_flags.erl), the broker never starts
  again.
- Without the list of feature flags, the broker creates a cluster of its own, without the queues of the existing one.

So during the first start all writes are synchronous (attribute S of the folder, chattr(1)). Before each start the agent
writes the list if it is missing or empty, and after the start it flushes the list to disk. With the list, a first start
also doesn't use Mnesia, which could fail on a member that has lost its data.
"""

import _socket  # only the C module: loading `socket` takes longer than the rest of a monitor
import os
import struct
import time

from quorate.node.agents import ocf
from quorate.node.shared import files

UNIT = ocf.Parameter("unit", "rabbitmq-server.service", "The broker's systemd unit, with Type=notify")
CLUSTER = ocf.Parameter(
    "cluster", "", "The cluster's name. The broker starts only with data of this cluster; empty: with any data"
)
DATA = ocf.Parameter("data", "/var/lib/rabbitmq/mnesia", "The broker's data folder")
SEED = ocf.Parameter(
    "seed", "/etc/quorate/messaging", "A folder with files that are copied to the data if they are missing or empty"
)
PORT = ocf.Parameter("port", "5672", "The port for AMQP without TLS on 127.0.0.1", "integer")
PEERS_PORT = ocf.Parameter("peers_port", "25672", "The port for other brokers", "integer")
ANSWER = ocf.Parameter("answer_timeout", "15", "Seconds in which each port must answer", "integer")
START_WAIT = ocf.Parameter(
    "patience", "120", "Seconds after which a start succeeds although the broker waits", "integer"
)

HEADER = b"AMQP\0\0\x09\x01"
"""The first bytes from a client (AMQP 0-9-1, 4.2.2)."""
METHOD_FRAME, CONNECTION_START = 1, bytes([0, 10, 0, 10])
"""The type of a frame, which channel and size follow, and the class and method of `Connection.Start` (4.2.3, 1.4.1)."""

FIRST = ".first-start"
"""A file in the data folder until the broker's first start has ended."""

BEGINS = ".begins"
"""A file in the data folder of the broker that creates the cluster, until it has done so."""

MONITOR_TIMEOUT = 40
"""Seconds. A monitor with a longer timeout waits longer for the greeting."""

STOP_ANSWER = 5
"""Seconds in which a broker must send its greeting for an orderly stop. A monitor waits longer: on an overloaded node a
restart would only add load, and clients can use the other brokers."""

UP, CLOSED, SILENT = "up", "closed", "silent"
"""States of a port: a correct answer; no server listens; no answer in time, or an unexpected one."""


def start() -> int:
    """Starts the unit and waits until the broker is ready, or for `patience` seconds.

    A broker may wait for other brokers for a long time. That is no failure: after a failed start Pacemaker would not
    start it on this node again.
    """
    if broker()[0] == UP:
        return ocf.SUCCESS
    claim()
    if os.path.exists(os.path.join(DATA.value, FIRST)):
        os.spawnlp(os.P_WAIT, "chattr", "chattr", "+S", DATA.value)  # has no effect if the file system lacks it
    seed()
    try:
        start_unit()
    except TimeoutError:
        if erlang() == SILENT:
            raise ocf.ActionFailed(f"{UNIT.value} doesn't answer {START_WAIT.value} s after its start") from None
        ocf.warn(f"{UNIT.value} is still starting, or waits for other brokers")
        return ocf.SUCCESS
    state, why = broker()
    if state != UP:
        raise ocf.ActionFailed(f"started, but {why}")
    finish_start()
    return ocf.SUCCESS


def start_unit() -> None:
    """Starts the unit, and a second time if the broker fails.

    With Khepri, RabbitMQ before 4.0.7 fails if it finds an exclusive queue with a binding that its last run has left
    behind, as after a power failure of all nodes (rabbitmq-server issue 13352). Before that it deletes all such queues,
    so the second start succeeds.
    """
    begun = time.monotonic()
    try:
        ocf.start_unit(UNIT.value, START_WAIT.seconds)
    except ocf.ActionFailed as failed:
        ocf.warn(f"{failed.reason}; starting it again")
        ocf.start_unit(UNIT.value, max(1, START_WAIT.seconds - (time.monotonic() - begun)))


def stop() -> int:
    """Stops the unit. A broker that hangs is killed at once, as it would ignore SIGTERM.

    A broker that is still starting is killed, too: it has acknowledged no message, and may wait for a long time.
    """
    active, loaded = ocf.unit_state(UNIT.value)
    if loaded == "not-found" or active in ("inactive", "failed"):
        return ocf.SUCCESS
    state, why = broker(min(ANSWER.seconds, STOP_ANSWER))
    hangs = state != UP and (active == "activating" or state == SILENT or erlang() != UP)
    return ocf.stop_unit(UNIT.value, why if hangs else "")


def monitor() -> int:
    """Succeeds if the broker sends its greeting. Only otherwise it checks the unit and the other port.

    A probe of a broker without a process ends before that: while a node boots, systemd may answer after the probe's
    timeout, and Pacemaker would take the broker for active.
    """
    state, why = broker()
    if state == SILENT and (more := ocf.extra_time(UNIT.value, MONITOR_TIMEOUT)):
        state, why = broker(more)
    if state == UP:
        if os.path.exists(os.path.join(DATA.value, FIRST)):
            finish_start()  # `start` ended while the broker waited for others
        return ocf.SUCCESS
    is_probe = os.environ.get("OCF_RESKEY_CRM_meta_interval", "0") == "0"  # noqa: SIM112
    if is_probe and state == CLOSED and not has_process(UNIT.value):
        return ocf.NOT_RUNNING
    active, loaded = ocf.unit_state(UNIT.value)
    if loaded == "not-found" or active in ("inactive", "failed"):
        return ocf.NOT_RUNNING
    if state == CLOSED:
        peers_port = erlang()
        if active == "activating" and peers_port != SILENT:
            raise ocf.ActionFailed("the broker is starting, and waits for a majority of the brokers", ocf.DEGRADED)
        if peers_port == UP:
            raise ocf.ActionFailed("the broker is paused, or was stopped by `rabbitmqctl stop_app`", ocf.DEGRADED)
        why += ", and its Erlang virtual machine doesn't answer"
    raise ocf.ActionFailed(f"the unit is {active}, but {why}")


def has_process(unit: str) -> bool:
    """Whether a process is in the unit's cgroup (cgroups(7), /proc/PID/cgroup)."""
    for pid in filter(str.isdecimal, os.listdir("/proc")):
        try:
            with open(f"/proc/{pid}/cgroup", encoding="utf-8") as groups:
                if any(unit in group.rstrip().split("/") for group in groups):
                    return True
        except OSError:
            pass  # the process has ended
    return False


def validate() -> int:
    """Fails if a parameter is invalid or the unit doesn't exist."""
    for number in (ANSWER, START_WAIT):
        number.seconds  # noqa: B018
    for port in (PORT, PEERS_PORT):
        if not (port.value.isdecimal() and 0 < int(port.value) < 65536):
            raise ocf.ActionFailed(f"{port.name}: {port.value!r} is not a port", ocf.ERR_CONFIGURED)
    if not DATA.value.startswith("/"):
        raise ocf.ActionFailed(f"data: {DATA.value!r} is not an absolute path", ocf.ERR_CONFIGURED)
    ocf.validate_unit(UNIT.value)
    return ocf.SUCCESS


def claim() -> None:
    """Writes the cluster's name to an empty data folder. Fails if the folder has data of another cluster."""
    if not CLUSTER.value:
        return
    mark = os.path.join(DATA.value, "cluster")
    try:
        with open(mark, encoding="utf-8") as file:
            owner = file.read().strip()
        names = []
    except FileNotFoundError:
        owner = ""
        try:
            names = [name for name in os.listdir(DATA.value) if name != "lost+found" and not name.startswith(".")]
        except FileNotFoundError:
            raise ocf.ActionFailed(f"{DATA.value} doesn't exist", ocf.ERR_INSTALLED) from None
    if owner == CLUSTER.value:
        return
    if owner or names:
        other = f"the cluster {owner!r}" if owner else "a cluster that Quorate didn't make"
        raise ocf.ActionFailed(
            f"{DATA.value} has data of {other}, not of {CLUSTER.value!r}; move it to another folder if it isn't needed",
            ocf.ERR_INSTALLED,
        )
    write(os.path.join(DATA.value, FIRST), b"")
    write(mark, f"{CLUSTER.value}\n".encode())


def seeds() -> "list[str]":
    """The names of the files that the data folder must have."""
    try:
        return os.listdir(SEED.value)
    except FileNotFoundError:
        return []


def seed() -> None:
    """Writes these files to the data folder if they are missing or empty, with the owner of the folder."""
    for name in seeds():
        path = os.path.join(DATA.value, name)
        try:
            if os.path.getsize(path):
                continue
            ocf.warn(f"{path} is empty, as after a power failure: copying it from {SEED.value}")
        except FileNotFoundError:
            pass
        with open(os.path.join(SEED.value, name), "rb") as file:
            write(path, file.read())


def finish_start() -> None:
    """Flushes these files to disk, as the broker has changed them, and ends the settings of a first start."""
    for name in seeds():
        with open(os.path.join(DATA.value, name), "rb") as file:
            os.fsync(file.fileno())
    begins = os.path.join(DATA.value, BEGINS)
    if os.path.exists(begins):
        os.unlink(begins)
    flush_folder()
    try:
        os.unlink(os.path.join(DATA.value, FIRST))
    except FileNotFoundError:
        return
    os.spawnlp(os.P_WAIT, "chattr", "chattr", "-Rf", "-S", DATA.value)  # files created in the meantime keep it


def write(path: str, content: bytes) -> None:
    """Writes a file to the data folder, with the owner of the folder."""
    try:
        files.write(path, content, 0o640)
    except OSError as error:
        raise ocf.ActionFailed(f"{error.filename or path}: {error.strerror}") from None


def flush_folder() -> None:
    """Writes the data folder's list of files to disk."""
    folder = os.open(DATA.value, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)


def broker(seconds: "int | None" = None) -> "tuple[str, str]":
    """The state of the AMQP port, and why it isn't UP."""
    seconds = seconds or ANSWER.seconds
    try:
        answer = ask("127.0.0.1", int(PORT.value), HEADER, 11, seconds)
    except ConnectionRefusedError:
        return CLOSED, f"nothing listens on 127.0.0.1:{PORT.value}"
    except BlockingIOError:
        return SILENT, f"the broker sends no greeting within {seconds} s"
    except OSError as error:
        return SILENT, f"the broker has closed the connection ({error.strerror})"
    if answer[:1] == bytes([METHOD_FRAME]) and answer[7:] == CONNECTION_START:
        return UP, ""
    return SILENT, f"the broker sends an unexpected greeting: {answer!r}"


def erlang() -> str:
    """The state of the port for other brokers, on which the Erlang virtual machine listens."""
    port = int(PEERS_PORT.value)
    address = listener(port)
    if not address:
        return CLOSED
    try:
        ask(address, port, b"\0\1x", 1, ANSWER.seconds)
    except ConnectionRefusedError:
        return CLOSED
    except ConnectionResetError:
        return UP  # closing the connection is an answer
    except OSError:
        return SILENT
    return UP


def listener(port: int) -> str:
    """The IPv4 address on which a server listens on this port (proc(5), /proc/net/tcp); empty if none does."""
    with open("/proc/net/tcp", encoding="ascii") as table:
        for line in table.readlines()[1:]:
            _, local, _, state, *_ = line.split()
            address, _, listens = local.partition(":")
            if state == "0A" and int(listens, 16) == port:
                return _socket.inet_ntoa(struct.pack("=I", int(address, 16)))
    return ""


def ask(address: str, port: int, request: bytes, size: int, seconds: int) -> bytes:
    """Sends a request and returns `size` bytes of the answer, or fewer if the server closes the connection."""
    connection = _socket.socket()
    try:
        # With `settimeout`, `recv` would not wait for the whole answer.
        patience = struct.pack("ll", seconds, 0)
        connection.setsockopt(_socket.SOL_SOCKET, _socket.SO_SNDTIMEO, patience)
        connection.setsockopt(_socket.SOL_SOCKET, _socket.SO_RCVTIMEO, patience)
        connection.connect((address, port))
        connection.sendall(request)
        return connection.recv(size, _socket.MSG_WAITALL)
    finally:
        connection.close()


def main() -> None:
    """Carries out the action that Pacemaker requests."""
    ocf.run(
        "rabbitmq",
        "A RabbitMQ broker as a systemd unit, monitored by its greeting\n"
        "Starts and stops the unit. The monitor waits for AMQP's greeting, so it also detects a broker that hangs. A "
        "broker that waits for others is degraded. The brokers of a clone form a cluster by their configuration. The "
        "agent refuses data of another cluster, and never deletes data.",
        [UNIT, CLUSTER, DATA, SEED, PORT, PEERS_PORT, ANSWER, START_WAIT],
        [
            ocf.Action("start", start, timeout=180),
            ocf.Action("stop", stop, timeout=60),
            ocf.Action("monitor", monitor, timeout=MONITOR_TIMEOUT, interval=5),
            ocf.Action("validate-all", validate, timeout=10),
        ],
    )


if __name__ == "__main__":
    main()
