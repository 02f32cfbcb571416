#!/usr/bin/python3 -IS
"""Resource agent `ocf:quorate:openstack-api`: an OpenStack service as a systemd unit, monitored by HTTP.

The monitor requests a path that needs no account and no other service. All threads of the service may be waiting for a
dependency that is down, such as the database. So a late answer is no failure as long as a dependency doesn't answer
either. A service whose main process is suspended (SIGSTOP) has failed in any case.

On a busy node a service may take minutes to start. Pacemaker delays all other actions in the cluster until a start has
ended. So the start then succeeds early, and monitors wait for the first answer. `quorate status` shows which services
are starting.

At depth 10 (`OCF_CHECK_LEVEL=10`) the monitor also checks the dependencies and logs a warning for each that doesn't
answer. It doesn't fail then, because a restart of the service doesn't repair its database.

Services that only process messages have no URL. For them the monitor checks that the unit is active and its main
process isn't suspended. Without its dependencies such a service can't finish its work, so a stop kills it. Otherwise
cinder-volume would delay the failover of all volumes by over a minute when its node loses a link.

If the resource has a program in /usr/lib/quorate/before-stop, the stop of a service that answers runs that first. Its
argument is the name of a file that it may create, and that the stop removes at its end.

`workers` are units without a resource of their own. systemd runs them beside the service and starts each again when it
ends. It doesn't notice a suspended process, so the monitor kills such a unit. That is no failure of the service.
"""

import _socket  # only the C module: loading `socket` takes longer than the rest of a monitor
import os
import sys
import time

from quorate.node.agents import ocf
from quorate.node.health import marks
from quorate.node.shared.waiting import polls

UNIT = ocf.Parameter("unit", "", "The service's systemd unit, with Type=notify if the service supports it")
URL = ocf.Parameter("url", "", "The URL to monitor, http://ADDRESS:PORT/PATH; empty for a service without HTTP")
STATUSES = ocf.Parameter("statuses", "200", "HTTP statuses of a working service, separated by spaces")
ANSWER = ocf.Parameter("answer_timeout", "15", "Seconds in which the service must answer", "integer")
STANDS_ON = ocf.Parameter(
    "stands_on",
    "",
    "ADDRESS:PORT of servers that the service depends on, separated by spaces. They must send a greeting to each new "
    "connection, as MariaDB does",
)
WORKERS = ocf.Parameter(
    "workers",
    "",
    "Systemd units that run beside the service, separated by spaces. The monitor kills those with a suspended process",
)

SOON = 2
"""Seconds without an answer until the main process is checked. Before a stop, the whole time to wait for an answer."""
MONITOR_TIMEOUT = 60
"""Seconds. A monitor with a longer timeout waits longer for the answer."""
FIRST_ANSWER = 180
"""Seconds after its start in which a late answer is no failure: all processes prepare themselves at once."""
CUT_OFF = 4
"""Seconds without an answer of a dependency, after which a service without HTTP gets no graceful stop."""
STOPPED = "its main process is suspended"
BEFORE_STOP = f"/usr/lib/quorate/before-stop/{os.environ.get('OCF_RESOURCE_INSTANCE')}"
LEAVING = f"/run/quorate-leaving-{os.environ.get('OCF_RESOURCE_INSTANCE')}"
WITHOUT_STORE = marks.lost(os.environ.get("OCF_RESOURCE_INSTANCE", ""))


class Silent(Exception):
    """The service doesn't answer. `late`: it may still answer, as it hasn't refused or closed the connection."""

    def __init__(self, why: str, late: bool = False) -> None:
        super().__init__(why)
        self.why, self.late = why, late


def start() -> int:
    """Starts the unit, and waits until the service answers, but not longer than the action may take."""
    accept_requests()  # after an interrupted stop
    if not silence(SOON):
        return ocf.SUCCESS
    end = time.monotonic() + ocf.patience()
    try:
        ocf.start_unit(UNIT.value, ocf.patience())
    except TimeoutError:
        ocf.warn(f"{UNIT.value} is still starting; systemd ends it if it hangs")
        return ocf.SUCCESS
    for _ in polls(ANSWER.seconds, 0.1):
        if not (silent := silence(max(SOON, int(end - time.monotonic())))):
            return ocf.SUCCESS
    assert silent
    if not is_starting(silent):
        raise ocf.ActionFailed(f"started, but {silent.why}")
    ocf.warn(f"{UNIT.value} has started, but {silent.why} yet")
    return ocf.SUCCESS


def stop() -> int:
    """Stops the unit. A service that doesn't answer is killed at once, whatever the reason."""
    why, spent = "", 0.0
    try:
        if URL.value:
            ask(SOON)
            spent = drain()
        elif main_process_is_stopped():
            why = STOPPED
        elif not ocf.is_empty(UNIT.value) and (lost := lost_dependencies()):
            ocf.warn(f"{' '.join(lost)} doesn't answer, so {UNIT.value} can't finish its work: killing it")
            ocf.systemctl("--no-block", "stop", UNIT.value)  # otherwise systemd would start its workers again
            for unit in (UNIT.value, *WORKERS.value.split()):
                ocf.systemctl("kill", "--signal=SIGKILL", unit)
    except Silent as silent:
        why = silent.why
    result = ocf.stop_unit(UNIT.value, why, spent)
    accept_requests()
    # systemd has stopped them with the service, unless that wasn't active any more.
    for worker in WORKERS.value.split():
        if not ocf.is_empty(worker):
            ocf.stop_unit(worker, "")
    return result


def drain() -> float:
    """Runs the resource's program, if it has one. Returns the seconds that this took."""
    began = time.monotonic()
    if os.path.exists(BEFORE_STOP):
        import subprocess  # here, because it takes long to load

        try:
            subprocess.run([BEFORE_STOP, LEAVING], timeout=ocf.patience() * 0.6)
        except (OSError, subprocess.TimeoutExpired) as error:  # a failed stop means fencing
            ocf.warn(f"requests may be cut off: {error}")
    return time.monotonic() - began


def accept_requests() -> None:
    """Lets HAProxy send requests to the service whenever it is healthy."""
    if os.path.exists(LEAVING):
        os.unlink(LEAVING)


def monitor() -> int:
    """Succeeds if the service answers. Only otherwise it needs the unit's state, which costs a process."""
    silent = silence(ANSWER.seconds)
    # Not during a start: a transition waits for the first monitor.
    if silent and silent.late and (more := ocf.extra_time(UNIT.value, MONITOR_TIMEOUT)) and not is_starting(silent):
        silent = silence(more)
    if silent:
        if not is_starting(silent):
            return ocf.judge_unit(UNIT.value, silent.why)
        # Not as degraded: Pacemaker would keep a record of that, also when the service answers.
        ocf.warn(f"the service is starting: {silent.why}")
    for worker in WORKERS.value.split():
        if ocf.has_suspended_process(worker):
            ocf.warn(f"a process of {worker} is suspended: killing the unit, so that systemd starts it again")
            ocf.systemctl("kill", "--signal=SIGKILL", worker)
    if ocf.check_level() >= 10:
        for server in silent_dependencies():
            ocf.warn(f"{UNIT.value} depends on {server}, which doesn't answer")
    return ocf.SUCCESS


def validate() -> int:
    """Fails if a parameter is invalid or the unit doesn't exist."""
    ANSWER.seconds  # noqa: B018
    if not UNIT.value:
        raise ocf.ActionFailed("unit: this parameter is required", ocf.ERR_CONFIGURED)
    if not all(status.isdigit() for status in STATUSES.value.split()):
        raise ocf.ActionFailed(f"statuses: {STATUSES.value!r} is not a list of HTTP statuses", ocf.ERR_CONFIGURED)
    if URL.value:
        url_parts()
    dependencies()
    ocf.validate_unit(UNIT.value)
    return ocf.SUCCESS


def silence(patience: int) -> "Silent | None":
    """Why the service has failed. None if it answers, or if only its dependencies have failed."""
    if not URL.value:
        why = worker_failure()
        return Silent(why) if why else None
    try:
        status = ask(patience)
    except Silent as silent:
        if silent.late and main_process_is_stopped():
            return Silent(STOPPED)
        if silent.late and (down := silent_dependencies()):
            ocf.warn(f"{silent.why}, and neither does {' '.join(down)}, which it depends on")
            return None
        return silent
    return None if status in STATUSES.value.split() else Silent(f"the service returns the HTTP status {status}")


def is_starting(silent: Silent) -> bool:
    """Whether a service that doesn't answer only needs more time: it is starting, or has started a moment ago."""
    if silent.why == STOPPED or ocf.is_empty(UNIT.value):
        return False
    _, output = ocf.systemctl("show", "--property=ActiveState,ActiveEnterTimestampMonotonic", UNIT.value)
    state = dict(line.split("=", 1) for line in output.splitlines() if "=" in line)
    if state.get("ActiveState") == "activating":
        return True
    since = int(state.get("ActiveEnterTimestampMonotonic") or 0) / 1_000_000  # 0: it has never been active
    return silent.late and since > 0 and time.monotonic() < since + FIRST_ANSWER


def worker_failure() -> str:
    """Why a service without HTTP has failed, by its unit and its main process; empty if it hasn't."""
    if ocf.is_empty(UNIT.value):
        return "the unit has no process"
    active, _ = ocf.unit_state(UNIT.value)
    if active != "active":
        return f"the unit is {active}"
    return STOPPED if main_process_is_stopped() else ""


def main_process_is_stopped() -> bool:
    """Whether a signal has suspended the unit's main process."""
    return ocf.is_suspended(ocf.systemctl("show", "--property=MainPID", "--value", UNIT.value)[1])


def ask(patience: int) -> str:
    """Requests the URL and returns the HTTP status.

    Raises:
        Silent: there is no answer within `patience` seconds.
    """
    address, port, path = url_parts()
    request = f"GET {path} HTTP/1.0\r\nHost: {address}:{port}\r\nUser-Agent: quorate\r\n\r\n"
    deadline = time.monotonic() + patience
    connection = connected(address, port, min(patience, SOON))
    answer = b""
    try:
        connection.sendall(request.encode())
        # Reads the whole answer, as the service would log an error if the connection were closed earlier.
        while len(answer) < 1 << 20:
            try:
                if not (piece := connection.recv(1 << 16)):
                    break
                answer += piece
            except BlockingIOError:
                if time.monotonic() >= deadline or main_process_is_stopped():
                    raise Silent(f"the service doesn't answer within {patience} s", late=True) from None
    except OSError as error:
        raise Silent(f"the service has closed the connection ({error.strerror})") from None
    finally:
        connection.close()
    protocol, _, rest = answer.partition(b" ")
    if not protocol.startswith(b"HTTP/1.") or not rest[:3].isdigit():
        raise Silent(f"the service sends no HTTP answer: {answer[:40]!r}")
    return rest[:3].decode()


def connected(address: str, port: int, patience: int) -> _socket.socket:
    """A connection on which each operation is limited to `patience` seconds."""
    connection = _socket.socket(_socket.AF_INET, _socket.SOCK_STREAM)
    # struct timeval. `settimeout` would add a call of poll(2) to each operation.
    limit = patience.to_bytes(8, sys.byteorder) + bytes(8)
    connection.setsockopt(_socket.SOL_SOCKET, _socket.SO_SNDTIMEO, limit)
    connection.setsockopt(_socket.SOL_SOCKET, _socket.SO_RCVTIMEO, limit)
    try:
        connection.connect((address, port))
    except BlockingIOError:
        connection.close()
        raise Silent(f"{address}:{port} doesn't accept the connection within {patience} s", late=True) from None
    except OSError as error:
        connection.close()
        raise Silent(f"nothing listens on {address}:{port} ({error.strerror})") from None
    return connection


def silent_dependencies() -> list[str]:
    """The dependencies that send no greeting. For a server that hangs, the kernel still accepts connections."""
    silent = []
    for address, port in dependencies():
        try:
            connection = connected(address, port, 1)
            try:
                greeting = connection.recv(1)
            finally:
                connection.close()
        except (Silent, OSError):
            greeting = b""
        if not greeting:
            silent.append(f"{address}:{port}")
    return silent


def lost_dependencies() -> list[str]:
    """The dependencies that stay silent for `CUT_OFF` seconds, or the store that the health monitor has lost."""
    if os.path.exists(WITHOUT_STORE):
        return ["its store"]
    for _ in polls(CUT_OFF, 0.2):
        if not (silent := silent_dependencies()):
            break
    return silent


def url_parts() -> tuple[str, int, str]:
    """The URL's address, port and path."""
    scheme, _, rest = URL.value.partition("://")
    host, slash, path = rest.partition("/")
    if scheme != "http" or not slash:
        raise ocf.ActionFailed(f"url: {URL.value!r} is not of the form http://ADDRESS:PORT/PATH", ocf.ERR_CONFIGURED)
    return (*endpoint(host, "url"), f"/{path}")


def dependencies() -> list[tuple[str, int]]:
    """The servers that the service depends on."""
    return [endpoint(word, "stands_on") for word in STANDS_ON.value.split()]


def endpoint(word: str, parameter: str) -> tuple[str, int]:
    """Parses `ADDRESS:PORT`. Only IPv4 addresses are valid, as a monitor must not wait for a name server."""
    address, _, port = word.rpartition(":")
    if not port.isdigit() or address.count(".") != 3:
        raise ocf.ActionFailed(f"{parameter}: {word!r} is not of the form ADDRESS:PORT", ocf.ERR_CONFIGURED)
    return address, int(port)


def main() -> None:
    """Carries out the action that Pacemaker requests."""
    ocf.run(
        "openstack-api",
        "An OpenStack API as a systemd unit, monitored by HTTP\n"
        "Starts and stops the unit. The monitor requests a URL, so it also detects a service that hangs. A late answer "
        "is no failure while a server that the service depends on is down. At depth 10 the monitor logs a warning for "
        "each of these servers that is down.",
        [UNIT, URL, STATUSES, ANSWER, STANDS_ON, WORKERS],
        [
            ocf.Action("start", start, timeout=120),
            ocf.Action("stop", stop, timeout=40),
            ocf.Action("monitor", monitor, timeout=40, interval=10),
            ocf.Action("validate-all", validate, timeout=10),
        ],
    )


if __name__ == "__main__":
    main()
