"""Sets a node's clock wrong, and right again, for drills.

    step SECONDS            sets the wall clock to the right time plus SECONDS
    strobe SECONDS EVERY    sets it forward and back by SECONDS in turn, each for EVERY seconds, until killed
    right                   sets it to the right time, if it was wrong

The right time is that of the wall clock before the first step, plus the time since then. CLOCK_BOOTTIME measures that
time, which can't be set (clock_gettime(2)).
"""

import contextlib
import os
import sys
import time

BOOT_TIME_FILE = "/run/quorate-drill-clock"
"""The right wall-clock time of the boot. A reboot removes the file, and sets the clock anyway."""


def boot_time() -> float:
    """The right time of the boot, saved at the first call."""
    with contextlib.suppress(FileExistsError), open(BOOT_TIME_FILE, "x") as file:
        file.write(repr(time.time() - time.clock_gettime(time.CLOCK_BOOTTIME)))
    with open(BOOT_TIME_FILE) as file:
        return float(file.read())


def set_clock(error: float) -> None:
    """Sets the clock to the right time plus `error` seconds."""
    right = boot_time() + time.clock_gettime(time.CLOCK_BOOTTIME)
    time.clock_settime(time.CLOCK_REALTIME, right + error)


def strobe(seconds: float, every: float) -> None:
    """Sets the clock forward and back in turn, without end."""
    while True:
        for error in (seconds, -seconds):
            set_clock(error)
            time.sleep(every)


def right() -> None:
    """Sets the clock right, if it was wrong."""
    if os.path.exists(BOOT_TIME_FILE):
        set_clock(0.0)
        os.remove(BOOT_TIME_FILE)


def main() -> None:
    """Runs the command in the arguments."""
    match sys.argv[1:]:
        case ["step", seconds]:
            set_clock(float(seconds))
        case ["strobe", seconds, every]:
            strobe(float(seconds), float(every))
        case ["right"]:
            right()


if __name__ == "__main__":
    main()
