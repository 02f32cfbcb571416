"""One lab: a tool sets the cluster up on new nodes, and runs again when the cluster is ready.

All labs use the same image. It has the packages of the cluster, so no tool has to install any.
"""

import asyncio
import time
from collections.abc import Sequence
from pathlib import Path

from bench.deploy import inventory, programs, ready
from bench.deploy.configurations import CONFIGURATIONS, Prepared, Tool
from bench.deploy.trials import Trial
from bench.shared import labs, results, rounds
from bench.shared.place import Place

from quorate.cli.progress import progress
from quorate.errors import QuorateError
from quorate.hosts.waiting import until
from quorate.lab import LabSpec
from quorate.progress import Progress
from quorate.site import Site
from quorate.site.lab_spec import spec_of

EXAMPLE = "database.yaml"
FOR_ANSIBLE = "python3-apt"
"""Ansible's module `apt` needs it on the nodes."""
BOOT_LIMIT = 60.0


def specification(site: Site) -> LabSpec:
    """The lab, with the packages for all tools in its image."""
    spec = spec_of(site)
    packages = {*spec.packages, *inventory.PACKAGES, FOR_ANSIBLE}
    return spec.model_copy(update={"packages": tuple(sorted(packages))})


def visit(folder: Path, round_: int, name: str, _measurements: Sequence[str], *, keep: bool = False) -> None:
    """Measures a tool and saves the result. With `keep` the lab stays after an error.

    Raises:
        QuorateError: the tool has failed, the cluster didn't become ready, or the second run has changed something.
    """
    tool, shown = CONFIGURATIONS[name], progress()
    site = Site.open(labs.cluster_file(folder, name, EXAMPLE))
    if not tool.is_installed:
        with shown.phase("Ansible and pyinfra"):
            programs.install(folder)
    print(f"\nRound {round_}: {name}", flush=True)
    output = folder / "output" / f"{round_:02}-{name}"
    output.mkdir(parents=True, exist_ok=True)
    with labs.running(site, specification(site), folder / "failures" / output.name, shown, keep=keep):
        asyncio.run(_boot(site, shown))
        prepared = tool.prepare(site, folder)
        began = time.monotonic()
        with shown.phase("Set-up"):
            prepared.run(output / "set-up.log")
        command = time.monotonic() - began
        set_up = asyncio.run(_ready(site, output, shown)) - began
        unchanged = _repeat(tool, prepared, output / "unchanged.log", shown)
        trial = Trial(
            round_,
            name,
            prepared.version,
            set_up=round(set_up, 2),
            command=round(command, 2),
            unchanged=None if unchanged is None else round(unchanged, 2),
        )
        results.save(folder, trial.name, trial)
    again = "" if unchanged is None else f", and {unchanged:.1f} s for a run without changes"
    print(f"{name}: {set_up:.1f} s until the cluster was ready{again}", flush=True)


async def _boot(site: Site, shown: Progress) -> None:
    """Waits until the nodes have started all units. SSH answers earlier."""
    async with site.hosts() as hosts:

        async def booted() -> bool:
            found = [await hosts.host(node) for node in site.cluster.nodes]
            states = [(await host.run("systemctl", "is-system-running", check=False)).stdout.strip() for host in found]
            return all(state in ("running", "degraded") for state in states)

        with shown.phase("Wait until the nodes have booted") as say:
            if not await until(booted, BOOT_LIMIT):
                say(f"a node still starts units after {BOOT_LIMIT:g} s")


async def _ready(site: Site, records: Path, shown: Progress) -> float:
    """Waits until the cluster is ready. Returns the time by `time.monotonic`."""
    async with site.hosts() as hosts:
        with shown.phase("Wait until the cluster is ready") as say:
            return await ready.wait(Place(site, hosts), records, say)


def _repeat(tool: Tool, prepared: Prepared, log: Path, shown: Progress) -> float | None:
    """Runs a tool again. Returns the seconds; None for a tool that doesn't find out what must be changed."""
    if tool.unchanged is None:
        return None
    began = time.monotonic()
    with shown.phase("A run without changes"):
        prepared.run(log)
    seconds = time.monotonic() - began
    if not tool.unchanged.search(log.read_text()):
        raise QuorateError("the second run has changed something", where=str(log))
    return seconds


if __name__ == "__main__":
    rounds.main(visit)
