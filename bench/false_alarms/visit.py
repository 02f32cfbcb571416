"""One lab with a configuration, under stress. All of this happens at the same time:

- four busy programs per processor on each node
- a program that writes to the disk of the active database without a pause, so that DRBD or the disk is saturated
- each node loses 5 % of the packets that it sends on the network of the first ring
- every few seconds one node stands still for a moment, one after another
- the clients of a drill
"""

import asyncio
import contextlib
import itertools
import shutil
import time
from collections.abc import AsyncIterator, Sequence
from functools import partial
from pathlib import Path

from bench.failover.configurations.quorate import DRBD, GALERA, Quorate
from bench.false_alarms import trials
from bench.false_alarms.trials import Stress, Trial
from bench.shared import labs, results, rounds
from bench.shared.client import SERVICE, client
from bench.shared.place import Place
from bench.shared.waiting import require

from quorate.cli.progress import progress
from quorate.cluster.model import Use
from quorate.drill.audit import journals
from quorate.drill.clients import outage, probing
from quorate.drill.faults import netem, node
from quorate.drill.run import diagnostics
from quorate.drill.run.breaking import START_LIMIT, STEADY
from quorate.drill.spec import REPAIR_LIMIT
from quorate.errors import HostError, QuorateError
from quorate.services.database import galera
from quorate.site import Site
from quorate.site.lab_spec import spec_of

EVERY = 3.0
"""Seconds from one pause to the next."""
WRITER = 'while dd if=/dev/zero of="$1" bs=1M count=32 oflag=direct conv=notrunc,fsync status=none; do :; done'
BUSY_UNIT, WRITER_UNIT = "bench-busy.service", "bench-writer.service"


def visit(folder: Path, round_: int, name: str, measurements: Sequence[str], *, keep: bool = False) -> None:
    """Saves a result for each stress, up to the first one with a fenced node.

    Raises:
        QuorateError: the lab, the cluster or the stress couldn't be started.
    """
    configuration = GALERA if name.startswith(trials.GALERA) else DRBD
    file = labs.cluster_file(folder, f"token-{name}", configuration.cluster_file)
    if token := name.removeprefix(trials.GALERA).removeprefix("-"):
        file.write_text(f"{file.read_text()}token: {token}\n")
    site, shown = Site.open(file), progress()
    with labs.running(site, spec_of(site), folder / "failures" / f"{round_:02}-{name}", shown, keep=keep):
        configuration.set_up(site, shown)
        for each in measurements:
            print(f"\nRound {round_}: {name}, pauses of {each}", flush=True)
            result = results.name(round_, name, each)
            records = folder / "records" / result
            shutil.rmtree(records, ignore_errors=True)  # of an interrupted run
            records.mkdir(parents=True)
            trial = asyncio.run(_measure(site, configuration, round_, name, Stress.named(each), records))
            results.save(folder, result, trial)
            print(trials.report([trial]), flush=True)
            if trial.fenced:
                return


async def _measure(site: Site, configuration: Quorate, round_: int, name: str, stress: Stress, records: Path) -> Trial:
    async with site.hosts() as hosts:
        place = Place(site, hosts)
        await require(partial(configuration.missing, place), REPAIR_LIMIT, print)
        await configuration.tidy(place)
        async with (
            client(place, partial(configuration.active, place), records) as probe,
            probing.running(SERVICE, probe.module, probe.config(probe.rate), records) as load,
        ):
            if not await load.steady(STEADY, time.time(), START_LIMIT):
                raise QuorateError(f"no reliable answers before the stress: {load.last_error()}")
            async with _stressed(place, await configuration.active(place)):
                began = time.time()
                pauses = await asyncio.to_thread(_pause_nodes, site, stress, began)
                seconds = time.time() - began
            await load.steady(STEADY, time.time(), REPAIR_LIMIT)
            seen = outage.summarize(await load.stop(), began)
        read = await journals.collect(hosts, site.cluster.nodes, began, trials.SOURCES)
        await diagnostics.collect(hosts, site.design, records, began)
    fenced = _fenced(site, began)
    if seen.outage is None or read.unread.keys() - fenced:
        raise QuorateError(f"the records are incomplete: {read.unread}", where=str(records))
    signs = trials.count([entry for entry in read.entries if entry.time >= began])
    return Trial(round_, name, stress.pause, round(seconds), pauses, signs, fenced, round(seen.outage.downtime, 2))


@contextlib.asynccontextmanager
async def _stressed(place: Place, active: str) -> AsyncIterator[None]:
    """All of the stress but the pauses."""
    cluster, volumes = place.site.cluster, place.site.design.volumes
    ring = cluster.networks_for(Use.RING)[0].name
    addresses = {name: str(each.address_on(ring)) for name, each in cluster.nodes.items()}
    start = ("systemd-run", "--quiet", "--collect", "--unit")
    file = f"{volumes[0].mountpoint if volumes else galera.DATA}/bench.zeros"
    await place.run([active], *start, WRITER_UNIT, "sh", "-c", WRITER.replace("$", "$$"), "sh", file)
    for name, address in addresses.items():
        await place.run([name], "sh", "-ec", netem.SHAPE, "sh", address, "loss", "5%")
        await place.run([name], *start, BUSY_UNIT, "sh", "-c", node.BUSY)
    await place.run([active], "systemctl", "is-active", WRITER_UNIT)
    yield
    for name, address in addresses.items():
        with contextlib.suppress(HostError):  # a fenced node has lost all of it
            await place.run([name], "sh", "-c", netem.UNSHAPE, "sh", address)
            await place.run([name], "systemctl", "stop", BUSY_UNIT, *([WRITER_UNIT] if name == active else []))


def _pause_nodes(site: Site, stress: Stress, began: float) -> int:
    """Pauses one node after another, until the time is over or a node is fenced. Returns the number of pauses."""
    count, nodes = 0, itertools.cycle(site.cluster.nodes)
    while time.time() < began + 60 * stress.minutes and not _fenced(site, began):
        name = next(nodes)
        site.lab.freeze(name)
        time.sleep(stress.pause / 1000)
        site.lab.thaw(name)
        count += 1
        time.sleep(EVERY)
    return count


def _fenced(site: Site, since: float) -> list[str]:
    return [name for name in site.cluster.nodes if any(each["time"] >= since for each in site.lab.bmc_log(name))]


if __name__ == "__main__":
    rounds.main(visit)
