"""The loss of all nodes of a lab, and the way back, for the drill `all-hosts-lost`.

Implements `drill.faults.fault.Rebuilding`. The drill runs the commands that an operator would, in processes of their
own. So an interrupted drill is continued by the same commands.
"""

import asyncio
import shlex
import time
from collections.abc import Mapping

from quorate.drill.tools import own_commands
from quorate.hosts import Host, Hosts
from quorate.live import active_on
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Progress, Silent
from quorate.services import image
from quorate.services.database import mariadb
from quorate.site import Site

INTERVAL = 5.0
"""Seconds under load between the backup, the copy of later changes, and the loss."""
RESTORE = ("restore", "--at", "latest", "--yes")
SQL = (*CLIENT, "--raw")
ACCOUNTS = "SELECT CONCAT('SHOW GRANTS FOR ', QUOTE(User), '@', QUOTE(Host), ';') FROM mysql.user WHERE User REGEXP "
ACCOUNTS += "'^quorate_drill_'"


class LabRebuilding:
    """Destroys the nodes of a lab, and restores the cluster on new ones."""

    def __init__(self, site: Site, hosts: Hosts) -> None:
        self._site, self._hosts = site, hosts
        self._grants = ""
        """SQL that creates the accounts of the drill's clients. A restore leaves accounts as they are."""
        self._is_due = False
        self.covered: Mapping[str, float] = {}
        self.steps: Mapping[str, float] = {}
        self.unfinished = ""
        self.shown: Progress = Silent()

    async def back_up(self) -> None:
        """Makes a backup, and copies later changes."""
        server = await self._server()
        shown = (await server.run(*SQL, input=ACCOUNTS)).stdout
        self._grants = "".join(f"{line};\n" for line in (await server.run(*SQL, input=shown)).stdout.splitlines())
        began = time.time()
        await self._quorate("backup")
        await asyncio.sleep(INTERVAL)
        copied = time.time()
        await self._quorate("backup", "logs")
        self.covered = {**dict.fromkeys(self._site.design.services, copied), image.NAME: began}
        await asyncio.sleep(INTERVAL)

    async def destroy(self) -> None:
        """All nodes lose their power and their disks."""
        commands = [("lab", "up"), ("apply",), RESTORE]
        written = ", ".join(f"`quorate {shlex.join((*words, '--file', str(self._site.path)))}`" for words in commands)
        self.unfinished = f"All nodes have lost their disks. These commands restore the cluster: {written}."
        self.shown.note(f"    If the drill is interrupted from now on, continue with {written}")
        self._is_due, self.steps = True, {}
        await asyncio.to_thread(self._site.lab.destroy)

    async def rebuild(self) -> None:
        """Starts new nodes, and restores the cluster with its data. After Ctrl-C that is left to the operator."""
        task = asyncio.current_task()
        if not self._is_due or (task and task.cancelling()):
            return
        self._is_due = False
        lab = self._site.lab
        await asyncio.to_thread(lab.up, lab.spec, Silent())
        self._done("new nodes started")
        await self._quorate("apply")
        self._done("cluster set up")
        await self._quorate(*RESTORE)
        await (await self._server()).run(*SQL, input=self._grants)
        self._done("data restored")
        self.unfinished = ""
        await self._quorate("backup", "clean", "--yes")  # what `apply` had created, and the restore has replaced

    def _done(self, step: str) -> None:
        self.steps = {**self.steps, step: time.time()}
        self.shown.note(f"    {step}")

    async def _server(self) -> Host:
        return await self._hosts.host(await active_on(self._hosts, self._site.design, mariadb.NAME))

    async def _quorate(self, *words: str) -> None:
        await own_commands.run(self._site.path, *words)
