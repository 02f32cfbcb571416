"""Debian packages, installed without questions and without starting services that Pacemaker manages.

Work that the scripts of hundreds of packages would repeat is postponed and done once at the end. That saves half the
processor time of an installation.

dpkg runs without `--force-unsafe-io`, although that option is faster: after a power failure, dpkg would take packages
with empty files for installed.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate import node
from quorate.hosts import CommandFailed, Host, Hosts
from quorate.hosts.facts import HostState, Request
from quorate.node.tasks import start_block
from quorate.progress import Say
from quorate.steps import marks
from quorate.steps.step import Phase, View

INSTALL_TIMEOUT = 1800.0
FOLDER = "/var/lib/quorate/installing"
"""The folder of the wrappers, first in the PATH of the packages' scripts. It isn't in /run, which is often mounted
`noexec`.
"""
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
WRAPPERS = {
    # Skips the compilation of a package's public modules: hundreds of calls, each with three starts of Python.
    "py3compile": b"""#!/bin/sh
[ $# -eq 2 ] && [ "$1" = -p ] && exit 0
exec /usr/bin/py3compile "$@"
""",
    # Skips dozens of reloads of all units. systemd reads a new unit when it starts, and an upgraded one is restarted.
    "systemctl": b"""#!/bin/sh
case "$*" in
    daemon-reload | "--system daemon-reload") exit 0 ;;
    *restart*) /usr/bin/systemctl daemon-reload ;;
esac
exec /usr/bin/systemctl "$@"
""",
    # Skips the first of two runs, which start a quarter of all processes. dpkg's trigger causes the second.
    "update-ca-certificates": b"""#!/bin/sh
[ $# -eq 2 ] && [ "$1" = --hooksdir ] && [ -z "$2" ] && exit 0
exec /usr/sbin/update-ca-certificates "$@"
""",
}
"""Replacements for programs that the packages' scripts call. They skip the work that is postponed."""
COMPILE = """\
find /usr/lib/python3/dist-packages -mindepth 1 -maxdepth 1 -print0 | xargs -0 -r -n 100 -P "$(nproc)" py3compile
"""
"""Compiles all Python modules, on all processors. It skips those that are compiled already."""
NONINTERACTIVE = ("env", "DEBIAN_FRONTEND=noninteractive", "LC_ALL=C")
APT = (
    "apt-get",
    "--quiet",
    "--yes",
    "--option=DPkg::Lock::Timeout=300",  # for unattended-upgrades, or an interrupted `apply` that still runs
    "--option=Dpkg::Options::=--force-confdef",
    "--option=Dpkg::Options::=--force-confold",
)


@dataclass(frozen=True)
class InstallPython:
    """Installs Python. The inspection of a host needs it, so it comes before everything else."""

    host: str
    phase: ClassVar[Phase] = Phase.PYTHON
    title: ClassVar[str] = "install python3"

    def requests(self) -> Mapping[str, Request]:
        """Nothing: an inspection without Python fails."""
        return {}

    def differs(self, view: View) -> str | None:
        """Due if the inspection found no Python."""
        return None if view[self.host].python else "missing; other differences on this host are only known afterwards"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Installs it."""
        await install(await hosts.host(self.host), ("python3",))


@dataclass(frozen=True)
class InstallPackages:
    """Installs all packages of a host at once."""

    host: str
    packages: tuple[str, ...]
    units: tuple[str, ...]
    """The units of these packages. Only later steps start them."""
    phase: ClassVar[Phase] = Phase.PACKAGES
    title: ClassVar[str] = "install packages"

    def requests(self) -> Mapping[str, Request]:
        """The installed packages and existing units."""
        return {self.host: Request(packages=frozenset(self.packages), units=frozenset(self.units)) | marks.REQUEST}

    def differs(self, view: View) -> str | None:
        """Missing packages, or an interrupted installation."""
        if missing := self.missing(view[self.host]):
            return f"missing: {', '.join(missing)}"
        return "an installation was interrupted" if marks.INSTALLING in view[self.host].pending else None

    def missing(self, state: HostState) -> list[str]:
        """The packages that aren't installed."""
        return [name for name in self.packages if name not in state.packages]

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Installs the missing packages. Debian would start their daemons, so these are blocked."""
        host, state = await hosts.host(self.host), view[self.host]
        coming = [unit for unit in self.units if is_new_unit(unit, state)]
        # After an interruption, the marks make the next run unblock the units and do the postponed work.
        await marks.make(host, marks.INSTALLING, *map(marks.new_unit, coming))
        if coming:
            await host.python(node.program("tasks/start_block"), coming)
        for name, content in WRAPPERS.items():
            await host.put(f"{FOLDER}/{name}", content, mode=0o755)
        try:
            if missing := self.missing(state):
                await install(host, tuple(missing), f"--option=DPkg::Path={FOLDER}:{PATH}")
        finally:
            await host.run(*start_block.RELEASE)
            await host.run("systemctl", "daemon-reload")
        # Python also runs modules that can't be compiled, so errors don't matter.
        await host.run("sh", "-c", COMPILE, timeout=INSTALL_TIMEOUT, check=False)
        await host.run("rm", "-rf", "--", FOLDER)
        await marks.remove(host, marks.INSTALLING)


def is_new_unit(unit: str, state: HostState) -> bool:
    """The unit comes with the packages to install, or came with an interrupted installation."""
    return unit not in state.units or state.units[unit].load == "not-found" or marks.new_unit(unit) in state.pending


async def install(host: Host, packages: tuple[str, ...], *options: str) -> None:
    """Installs packages and their dependencies, and removes none. The package lists are updated only if that fails."""
    command = (*APT, *options, "install", "--no-install-recommends", "--no-remove", "--", *packages)
    try:
        await host.run(*command, under=NONINTERACTIVE, timeout=INSTALL_TIMEOUT)
    except CommandFailed:
        # The package lists may be missing or old, or a power failure has interrupted an installation.
        for remedy in (("dpkg", "--configure", "--pending"), (*APT, "update"), command):
            await host.run(*remedy, under=NONINTERACTIVE, timeout=INSTALL_TIMEOUT)
