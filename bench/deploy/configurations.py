"""The tools. Each sets up MariaDB on DRBD under Pacemaker, with fencing and a virtual address, on the same nodes.

quorate   `quorate apply` with examples/database.yaml
crmsh     the commands of `bench.failover.configurations.crmsh` over SSH, on all nodes at the same time
ansible   a playbook with the modules of ansible-core, and Ansible's default settings: automation/site.yaml
pyinfra   a deploy with pyinfra's operations, and its default settings: automation/cluster.py

The clusters of the last three have the same files and resources.
"""

import asyncio
import re
import sys
import tempfile
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

from bench.deploy import inventory, programs
from bench.failover.configurations.crmsh import CRMSH
from bench.shared.place import Place

import quorate
from quorate.lab.command import run_long
from quorate.progress import Progress, Silent
from quorate.site import Site

AUTOMATION = Path(__file__).with_name("automation")


@dataclass(frozen=True)
class Prepared:
    """A tool that has everything it needs for one lab."""

    version: str
    run: Callable[[Path], None]
    """Sets the cluster up, or finds nothing to change. The output goes to this file. Raises QuorateError."""


@dataclass(frozen=True)
class Tool:
    """A tool. `prepare` isn't measured. It gets the lab's site and the folder with the results."""

    prepare: Callable[[Site, Path], Prepared]
    unchanged: re.Pattern[str] | None = None
    """Matches the output of a run that has changed nothing. None: the tool doesn't find out what must be changed."""
    is_installed: bool = True
    """It is a part of Quorate or of the nodes, and not one of `programs`."""


def _quorate(site: Site, _folder: Path) -> Prepared:
    command = (sys.executable, "-m", "quorate", "apply", "--file", site.path)
    return Prepared(quorate.__version__, lambda log: _run(log, *command))


def _crmsh(site: Site, _folder: Path) -> Prepared:
    async def version() -> str:
        async with site.hosts() as hosts:
            host = await hosts.host(next(iter(site.cluster.nodes)))
            return (await host.run("dpkg-query", "--show", "--showformat=${Version}", "crmsh")).stdout

    async def configure(phases: Progress) -> None:
        async with site.hosts() as hosts:
            await CRMSH.configure(Place(site, hosts), phases)

    def run(log: Path) -> None:
        phases = Silent()
        asyncio.run(configure(phases))
        log.write_text("".join(f"{seconds:5.1f} s  {title}\n" for title, seconds in phases.seconds.items()))

    return Prepared(asyncio.run(version()), run)


def _ansible(site: Site, folder: Path) -> Prepared:
    nodes = inventory.for_ansible(site)
    command = (programs.folder(folder) / "ansible-playbook", "--inventory", nodes, AUTOMATION / "site.yaml")

    def run(log: Path) -> None:
        # Ansible keeps its connections for a minute. With a new folder for them, each run starts without any, as with
        # the other tools.
        with tempfile.TemporaryDirectory(prefix="ssh-") as connections:
            _run(log, "env", f"ANSIBLE_SSH_CONTROL_PATH_DIR={connections}", *command)

    return Prepared(programs.version("ansible-core"), run)


def _pyinfra(site: Site, folder: Path) -> Prepared:
    nodes = inventory.for_pyinfra(site)
    command = (programs.folder(folder) / "pyinfra", "--yes", "--chdir", AUTOMATION, nodes, "cluster.py")
    return Prepared(programs.version("pyinfra"), lambda log: _run(log, *command))


def _run(log: Path, *command: str | Path) -> None:
    run_long(command, log, todo=f"The whole output is in {log}")


CONFIGURATIONS: Mapping[str, Tool] = {
    "quorate": Tool(_quorate, re.compile(r"No changes were needed")),
    "crmsh": Tool(_crmsh),
    "ansible": Tool(_ansible, re.compile(r"\A(?!.*changed=[1-9]).*PLAY RECAP", re.DOTALL), False),
    "pyinfra": Tool(_pyinfra, re.compile(r"Grand total +(\d+) +- +- +\1\b"), False),
}
"""By name, in the order of a round."""
