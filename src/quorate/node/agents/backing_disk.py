"""Resource agent `ocf:quorate:backing-disk`: detects a disk under a DRBD volume that hangs.

DRBD detaches a disk that returns errors, and uses the peer's. A disk that hangs returns neither data nor an error, so
DRBD waits, and the service with it. Other monitors don't notice, because the server still accepts connections.

/proc/drbd (DRBD 8.4) counts the requests that wait: of applications (`ap`), for the local disk (`lo`) and for the peer
(`pe`). It also counts the data that the local disk has written and read (`dw`, `dr`). If requests wait, none of them
for the peer, and the disk completes nothing for `patience` seconds, the monitor fails. It needs `on-fail=fence`: a
process that waits for a disk can't be killed.

Alternatives that don't work:

- DRBD's `disk-timeout` detaches such a disk. If the disk completes a request later, it writes into memory that other
  data uses by then (drbd.conf(5)).
- A monitor that reads from the volume (`OCF_CHECK_LEVEL` of the Filesystem agent) needs a timeout. A short one mistakes
  a busy node for a broken disk.
"""

import os
import time

from quorate.node.agents import ocf
from quorate.node.shared import proc_drbd

MINOR = ocf.Parameter("minor", "0", "Minor number of the DRBD device", "integer")
STALL_TIMEOUT = ocf.Parameter(
    "patience", "8", "The monitor fails if requests wait and the disk completes none in this many seconds", "integer"
)


def start() -> int:
    """Starts the observation."""
    validate()
    save("")
    return ocf.SUCCESS


def stop() -> int:
    """Ends the observation."""
    if os.path.exists(state_file()):
        os.unlink(state_file())
    return ocf.SUCCESS


def monitor() -> int:
    """Fails if requests have waited for the disk for too long, and it has completed nothing since."""
    try:
        with open(state_file()) as file:
            saved = file.read()
    except FileNotFoundError:
        return ocf.NOT_RUNNING
    with open(proc_drbd.PATH) as file:
        completed = completed_while_waiting(file.read(), MINOR.value)
    if completed is None:
        if saved:
            save("")
        return ocf.SUCCESS
    before, _, since = saved.partition(" since ")
    now = time.monotonic()  # a reboot resets this clock, and removes the file
    if before != completed:
        save(f"{completed} since {now}")
    elif (waited := now - float(since)) >= STALL_TIMEOUT.seconds:
        raise ocf.ActionFailed(
            f"the disk of DRBD minor {MINOR.value} hangs: requests wait, and none has completed for {waited:.0f} s"
        )
    return ocf.SUCCESS


def validate() -> int:
    """Fails if a parameter is invalid or DRBD isn't loaded."""
    STALL_TIMEOUT.seconds  # noqa: B018
    if not MINOR.value.isdigit():
        raise ocf.ActionFailed(f"minor: {MINOR.value!r} is not a number", ocf.ERR_CONFIGURED)
    if not os.path.exists(proc_drbd.PATH):
        reason = f"{proc_drbd.PATH} doesn't exist: the kernel module drbd (8.4) isn't loaded"
        raise ocf.ActionFailed(reason, ocf.ERR_INSTALLED)
    return ocf.SUCCESS


def completed_while_waiting(text: str, minor: str) -> "str | None":
    """The disk's counters `dw` and `dr`, if requests wait for the local disk and for nothing else; otherwise None.

    A resync or a verification always has requests on the disk, which don't count here. Requests that are suspended
    until the peer is fenced don't wait for a disk.
    """
    device = proc_drbd.devices(text).get(minor)
    if device is None or device.disk != "UpToDate":  # DRBD doesn't use a detached disk
        return None
    count = device.words
    is_busy = "Sync" in device.connection or "Verify" in device.connection or device.is_suspended
    waits = count.get("ap", "0") != "0" and count.get("lo", "0") != "0" and count.get("pe") == "0"
    return f"{count.get('dw')} {count.get('dr')}" if waits and not is_busy else None


def save(state: str) -> None:
    """Saves an observation; empty: no request waits."""
    folder, name = os.path.split(state_file())
    os.makedirs(folder, exist_ok=True)
    with open(f"{folder}/.{name}", "w") as file:
        file.write(state)
    os.replace(f"{folder}/.{name}", state_file())


def state_file() -> str:
    """The file with the last observation."""
    folder = os.environ.get("HA_RSCTMP", "/run/resource-agents")
    return f"{folder}/quorate-backing-disk-{os.environ.get('OCF_RESOURCE_INSTANCE', 'backing-disk')}"


def main() -> None:
    """Carries out the action that Pacemaker requests."""
    ocf.run(
        "backing-disk",
        "Detects a disk under a DRBD volume that hangs\n"
        "Runs where the volume is primary. A disk that hangs blocks every service on the volume, and other monitors "
        "don't notice. Set on-fail=fence for the monitor, because a process that waits for a disk can't be stopped.",
        [MINOR, STALL_TIMEOUT],
        [
            ocf.Action("start", start, timeout=20),
            ocf.Action("stop", stop, timeout=20),
            ocf.Action("monitor", monitor, timeout=60, interval=5),
            ocf.Action("validate-all", validate, timeout=10),
        ],
    )


if __name__ == "__main__":
    main()
