"""Waits until Pacemaker has no action left to run.

`crm_resource --wait` alone isn't enough. A recurring monitor that has failed can stay in Pacemaker's history after the
failure has expired, for example if the node's controller has rejoined the cluster in the meantime. The scheduler then
plans this monitor again in each run, although it succeeds, and the tool waits for ever. So a cluster counts as idle,
too, if only recurring monitors are left. The tool doesn't list actions that already run, such as a slow start. These
are read from `crm_mon`.
"""

import re
import time

from quorate.errors import HostError
from quorate.hosts.errors import CommandFailed
from quorate.hosts.pacemaker import actions_in_progress
from quorate.hosts.ssh import Host

SLICE = 10
"""Seconds after which `crm_resource --wait` prints the actions that it still waits for."""
GRACE = 60
"""More seconds for the tool itself, on a busy node."""
TIMEOUT_OCCURRED = 124
"""The tool's exit status in that case (crm_exit_t in Pacemaker)."""

ACTION = re.compile(r"^\s*Action \d+: (\S+)", re.MULTILINE)
RECURRING_MONITOR = re.compile(r".+_monitor_[1-9]\d*")


async def wait_until_idle(host: Host, limit: float) -> None:
    """Waits until the cluster is idle, according to one of its nodes.

    Raises:
        HostError: it isn't idle after `limit` seconds, or the tool fails.
    """
    argv = ("crm_resource", "--wait", f"--timeout={SLICE}")
    deadline = time.monotonic() + limit
    while True:
        done = await host.run(*argv, timeout=SLICE + GRACE, check=False)
        if done.status == 0:
            return
        if done.status != TIMEOUT_OCCURRED:
            raise CommandFailed(host.name, argv, done.status, done.stdout, done.stderr)
        pending = ACTION.findall(done.stdout + done.stderr)
        if pending and all(map(RECURRING_MONITOR.fullmatch, pending)):
            monitor = await host.run("crm_mon", "--one-shot", "--inactive", "--output-as=xml")
            if not (pending := actions_in_progress(monitor.stdout)):
                return
        if time.monotonic() > deadline:
            raise HostError(
                f"Pacemaker isn't idle after {limit:g} s: {', '.join(pending) or 'it reports no details'}",
                where=host.name,
                todo="`journalctl -u pacemaker` on the nodes shows the reason. Then run the same command again.",
            )
