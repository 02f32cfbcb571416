"""One lab: sets a configuration up, and injects faults one after another.

If a configuration needs an operator after a fault, and the cause isn't a split brain, the visit ends. The next fault
gets a new lab (`bench.shared.rounds`).

All configurations of a database alone use the same image, which has the packages of all of them.
"""

import asyncio
import time
from collections.abc import Sequence
from pathlib import Path

from bench.failover import split_brain
from bench.failover.configuration import Configuration
from bench.failover.configurations import CONFIGURATIONS
from bench.failover.measuring import measure
from bench.failover.trials import Injection
from bench.shared import labs, results, rounds
from bench.shared.place import Place

from quorate.cli.progress import progress
from quorate.lab import LabSpec
from quorate.site import Site
from quorate.site.lab_spec import spec_of

APART = 70.0
"""Seconds between two trials of the same fault. A server that fails again sooner is in a crash loop, and Quorate leaves
it to Pacemaker (`quorate.services.blocks.agents.restart_once`)."""


def open_site(folder: Path, name: str) -> Site:
    """The site of a configuration's lab."""
    return Site.open(labs.cluster_file(folder, name, CONFIGURATIONS[name].cluster_file))


def specification(folder: Path, site: Site) -> LabSpec:
    """The lab of a site, with the packages of all comparable configurations in its image."""
    if "identity" in site.design.services:
        return spec_of(site)
    alike = [each for name in CONFIGURATIONS if "identity" not in (each := open_site(folder, name)).design.services]
    packages = {package for each in CONFIGURATIONS.values() for package in each.packages}
    packages |= {package for each in alike for package in spec_of(each).packages}
    return spec_of(site).model_copy(update={"packages": tuple(sorted(packages))})


def visit(folder: Path, round_: int, name: str, measurements: Sequence[str], *, keep: bool = False) -> None:
    """Saves a result for each of these faults, up to the first one after which the lab can't be used.

    With `keep` the lab stays after an error.

    Raises:
        QuorateError: the lab or the configuration couldn't be started, or a fault couldn't be measured.
    """
    configuration, site, shown = CONFIGURATIONS[name], open_site(folder, name), progress()
    failures = folder / "failures" / f"{round_:02}-{name}"
    with labs.running(site, specification(folder, site), failures, shown, keep=keep):
        began = time.time()
        configuration.set_up(site, shown)
        print(f"{name} is set up after {time.time() - began:.0f} s", flush=True)
        asyncio.run(_inject(folder, round_, name, configuration, site, measurements))


async def _inject(
    folder: Path, round_: int, name: str, configuration: Configuration, site: Site, faults: Sequence[str]
) -> None:
    due: dict[str, float] = {}
    async with site.hosts() as hosts:
        for fault in faults:
            injection = Injection.named(fault)
            await asyncio.sleep(due.get(injection.fault, 0) - time.monotonic())
            due[injection.fault] = time.monotonic() + APART
            print(f"\nRound {round_}: {fault} on {name}", flush=True)
            place = Place(site, hosts)
            trial = await measure(place, configuration, (round_, name, injection), folder, progress())
            results.save(folder, trial.name, trial)
            lost = "an unknown number of" if trial.lost is None else trial.lost
            print(f"{trial.outage:.1f} s without an acknowledged write; {lost} lost writes", flush=True)
            if not trial.recovered:
                print(f"It needs an operator: {'; '.join(trial.missing)}", flush=True)
                if fault == faults[-1] or not await split_brain.repaired(place, configuration, progress()):
                    return


if __name__ == "__main__":
    rounds.main(visit)
