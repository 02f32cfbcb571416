"""systemd units: which ones systemd starts, and which ones it leaves to Pacemaker."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate.hosts import Hosts
from quorate.hosts.facts import HostState, Request
from quorate.hosts.pacemaker import PACEMAKER
from quorate.node.tasks import start_block
from quorate.progress import Say
from quorate.services.parts import Unit
from quorate.steps import marks
from quorate.steps.pacemaker import managed
from quorate.steps.step import Phase, View, is_active

START_TIMEOUT = 120.0

WITHOUT_SYSV = ("env", "SYSTEMCTL_SKIP_SYSV=1")
"""Skips update-rc.d, which makes systemd reload all its files for each unit.

Every `systemctl disable` needs it, too: update-rc.d fails for a unit that was enabled without it.
"""


@dataclass(frozen=True)
class SetUnits:
    """Enables and disables units. It starts none: Pacemaker does that, or a later step."""

    host: str
    units: tuple[Unit, ...]
    phase: ClassVar[Phase] = Phase.UNITS
    title: ClassVar[str] = "enable and disable systemd units"

    def requests(self) -> Mapping[str, Request]:
        """The units' states. Whether Pacemaker runs decides who may have started a unit."""
        return {self.host: Request(units=frozenset({PACEMAKER, *(unit.name for unit in self.units)})) | marks.REQUEST}

    def differs(self, view: View) -> str | None:
        """The difference of each unit."""
        found = [f"{unit.name} {why}" for unit in self.units if (why := _differs(unit, view[self.host]))]
        return "; ".join(found) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Changes all units with one reload of systemd."""
        host, state = await hosts.host(self.host), view[self.host]
        due = [unit for unit in self.units if _differs(unit, state)]
        await host.run(*start_block.RELEASE)  # in case the installation was interrupted
        for verb, enabled in (("enable", True), ("disable", False)):
            if names := [unit.name for unit in due if unit.enabled is enabled]:
                await host.run("systemctl", verb, "--quiet", "--no-reload", "--", *names, under=WITHOUT_SYSV)
        await host.run("systemctl", "daemon-reload", timeout=START_TIMEOUT)
        if started := [unit.name for unit in due if started_by_installation(unit, state)]:
            await host.run("systemctl", "stop", "--", *started, timeout=120)
        await marks.remove(host, *(marks.new_unit(unit.name) for unit in due))


@dataclass(frozen=True)
class StartUnits:
    """Starts the units that systemd manages, and restarts those with outdated files."""

    host: str
    files: Mapping[str, tuple[str, ...]]
    """The paths of each unit's files, by unit."""
    phase: ClassVar[Phase] = Phase.UNITS
    title: ClassVar[str] = "start systemd units"

    def requests(self) -> Mapping[str, Request]:
        """The units' states, and when they and their files last changed."""
        paths = frozenset(path for paths in self.files.values() for path in paths)
        return {self.host: Request(units=frozenset(self.files), files=paths) | marks.REQUEST}

    def differs(self, view: View) -> str | None:
        """Units that don't run, or run with outdated files."""
        found = [f"{unit} {why}" for unit in self.files if (why := self._differs(unit, view[self.host]))]
        return "; ".join(found) or None

    def outdated(self, view: View) -> list[str]:
        """The running units that it restarts."""
        return [unit for unit, paths in self.files.items() if managed.unread_files(unit, paths, view[self.host])]

    def _differs(self, unit: str, state: HostState) -> str | None:
        if not is_active(unit, state) or marks.new_unit(unit) in state.pending:
            return "doesn't run"
        paths = managed.unread_files(unit, self.files[unit], state)
        return f"has yet to read {' and '.join(paths)}" if paths else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Starts or restarts each unit. A reload isn't enough: `managed` compares the files with the time of the last
        start.
        """
        host, state = await hosts.host(self.host), view[self.host]
        due = [unit for unit in self.files if self._differs(unit, state)]
        if running := self.outdated(view):
            # A socket can't be bound again while the service that received it still runs.
            if sockets := [unit for unit in running if unit.endswith(".socket")]:
                shown = await host.run("systemctl", "show", "--property=Triggers", "--value", "--", *sockets)
                if services := list(dict.fromkeys(shown.stdout.split())):
                    await host.run("systemctl", "stop", "--", *services, timeout=START_TIMEOUT)
                due += [unit for unit in services if unit in self.files and unit not in due]
            await host.run("systemctl", "restart", "--", *running, timeout=START_TIMEOUT)
        if others := [unit for unit in due if unit not in running]:
            await host.run("systemctl", "start", "--", *others, timeout=START_TIMEOUT)


def _differs(unit: Unit, state: HostState) -> str | None:
    found = state.units.get(unit.name)
    if found is None or found.load == "not-found":
        return "is missing" if unit.enabled else None
    if found.stale:
        return "has changed, and systemd hasn't reloaded it"
    if found.enabled.startswith("enabled") != unit.enabled:
        return f"is {found.enabled}"
    if started_by_installation(unit, state):
        return "was started by its installation"
    return "is newly installed" if marks.new_unit(unit.name) in state.pending else None


def started_by_installation(unit: Unit, state: HostState) -> bool:
    """The unit's package has started it during an interrupted `apply`, so it runs with the package's own settings."""
    return is_active(unit.name, state) and marks.new_unit(unit.name) in state.pending


def runs_without_pacemaker(unit: Unit, state: HostState) -> bool:
    """A unit of Pacemaker runs although Pacemaker doesn't. A unit beside another one follows that one."""
    return not unit.enabled and not unit.beside and is_active(unit.name, state) and not is_active(PACEMAKER, state)
