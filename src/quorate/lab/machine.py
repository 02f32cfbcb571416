"""One machine of the lab: a kernel or a container (`system`) with a power switch.

Its state is in its folder, so that every process (a command, a BMC) can read and change it:

    power        position of the switch, `on` or `off`
    powerless    exists while the power supply has failed; the switch can be moved in the meantime
    process      pid and start time of its system
    console      output of kernel and systemd
"""

import enum
import time
from collections import deque
from pathlib import Path

from quorate.lab.cache import locked
from quorate.lab.network import Namespace
from quorate.lab.process import Process
from quorate.lab.spec import LabSpec
from quorate.lab.system import Boot, system


class Condition(enum.StrEnum):
    """The state of a machine."""

    RUNNING = "running"
    STARTING = "starting"
    """Switched on or restarted, and still in its firmware."""
    OFF = "off"
    POWERLESS = "without power"
    """The power supply has failed, whatever the switch says."""
    PANICKED = "panicked"
    DEAD = "dead"
    """Switched on, but its process has ended."""


class Machine:
    """A machine by its folder."""

    def __init__(self, spec: LabSpec, name: str, folder: Path, memory: Path, namespace: Namespace) -> None:
        self.spec, self.name, self.folder = spec, name, folder
        self._system = system(spec, name, folder, memory, namespace)
        self._process = Process(folder / "process")
        self._lock, self._powerless = folder / "lock", folder / "powerless"
        self.console = folder / "console"
        """The file with all output since the lab was created."""

    def prepare(self) -> None:
        """Creates its disks."""
        self._system.prepare()

    def power_on(self, boot: Boot) -> None:
        """Switches the machine on; it starts at once, unless it runs already or has no power."""
        with locked(self._lock):
            (self.folder / "power").write_text("on")
            if self._process.pid() is None and not self.is_powerless():
                self._system.start(boot)

    def switch_on(self) -> None:
        """Moves the switch to `on`, for a BMC, which starts the machine after the firmware's time."""
        (self.folder / "power").write_text("on")

    def power_off(self) -> None:
        """Cuts the power: memory and unfinished writes are lost. Returns when the machine is off."""
        with locked(self._lock):
            (self.folder / "power").write_text("off")
            self._system.kill()

    def erase(self) -> None:
        """Removes the content of its disks. The machine must be off. `prepare` and the next start make new ones."""
        self._system.erase()

    def reset(self) -> None:
        """Removes what is left of a system that has ended: a container's addresses would still answer."""
        with locked(self._lock):
            if self._process.pid() is None:
                self._system.kill()

    def lose_power(self) -> None:
        """The power supply fails: as `power_off`, but the switch keeps its position. Returns when it is off."""
        with locked(self._lock):
            self._powerless.touch()
            self._system.kill()

    def freeze(self) -> None:
        """Suspends the machine, with its power on. Does nothing if it is off."""
        with locked(self._lock):
            self._system.freeze()

    def thaw(self) -> None:
        """Resumes the machine. Does nothing if it runs or is off."""
        with locked(self._lock):
            self._system.thaw()

    def regain_power(self) -> bool:
        """The power supply works again. Returns whether the machine must start, as with a BIOS set to "last state".

        That is the position of the switch, which a BMC with other power may have moved in the meantime.
        """
        self._powerless.unlink(missing_ok=True)
        return self._is_switched_on()

    def is_powerless(self) -> bool:
        """Whether the power supply has failed."""
        return self._powerless.exists()

    def is_on(self) -> bool:
        """Whether the machine is switched on, and running or about to start."""
        return self._is_switched_on() and (self._process.pid() is not None or self.condition() is Condition.STARTING)

    def condition(self) -> Condition:
        """The present state."""
        if self._process.pid() is not None:
            return Condition.RUNNING
        if self.is_powerless():
            return Condition.POWERLESS
        if not self._is_switched_on():
            return Condition.OFF
        if self.has_restarted() or not self._process.was_started():
            return Condition.STARTING
        if time.time() < (self.folder / "power").stat().st_mtime + self.spec.firmware_seconds + 2:
            return Condition.STARTING
        return Condition.PANICKED if "Kernel panic" in "\n".join(self.tail(60)) else Condition.DEAD

    def has_restarted(self) -> bool:
        """Whether its system has ended with a request for a restart, for the firmware (`bmc.restart`) to carry out."""
        ended = self._is_switched_on() and self._process.was_started() and self._process.pid() is None
        return ended and any(word in line for line in self.tail(5) for word in self._system.restarts)

    def tail(self, lines: int = 15) -> list[str]:
        """The last lines of the console."""
        if not self.console.exists():
            return []
        with self.console.open("rb") as file:
            file.seek(max(0, self.console.stat().st_size - 200 * lines))
            return list(deque(file.read().decode(errors="replace").splitlines(), maxlen=lines))

    def _is_switched_on(self) -> bool:
        power = self.folder / "power"
        return not self.is_powerless() and power.exists() and power.read_text() == "on"
