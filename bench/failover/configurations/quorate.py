"""Quorate itself: `quorate apply` with the cluster files of examples/, unchanged.

quorate-drbd         examples/database.yaml
quorate-galera       examples/galera.yaml
quorate-drbd-api     examples/lab.yaml
quorate-galera-api   examples/lab-galera.yaml
"""

import dataclasses
from dataclasses import dataclass

from bench.failover.configuration import STANDBY
from bench.shared.place import Place
from bench.shared.waiting import clear_failures, reach

from quorate import live
from quorate.cloud import applying
from quorate.drill.audit import phases
from quorate.drill.audit.phases import Signs
from quorate.drill.faults import Fault
from quorate.drill.spec import REPAIR_LIMIT
from quorate.progress import Progress
from quorate.services.database.mariadb import ADDRESS, NAME, SERVER
from quorate.site import Site


@dataclass(frozen=True)
class Quorate:
    """Implements `Configuration`."""

    title: str
    counterpart: str
    cluster_file: str
    packages: tuple[str, ...] = ()
    server: str = SERVER
    planned: Fault = STANDBY

    def set_up(self, site: Site, progress: Progress) -> None:
        """Does what `quorate apply` does."""
        applying.apply(site, progress)

    def signs(self, site: Site) -> Signs:
        """The phases that a drill reports."""
        return phases.takeover_signs(site.design, NAME)

    async def active(self, place: Place) -> str:
        """See `Configuration`."""
        return await live.active_on(place.hosts, place.site.design, NAME)

    async def missing(self, place: Place) -> list[str]:
        """What `quorate status` reports, except for failures that are over."""
        state = await live.read(place.hosts, place.site.design)
        return live.unmet(place.site.design, dataclasses.replace(state, failed_actions=()))

    async def tidy(self, place: Place) -> None:
        """Clears Pacemaker's failure history, as a drill does."""
        if self is GALERA:
            await separate(place)
        await clear_failures(place, lambda: self.missing(place))


async def separate(place: Place) -> None:
    """Moves Galera's address away from the writer, as in a new cluster. A failover may bring them together."""
    design = place.site.design
    writer = (state := await live.read(place.hosts, design)).active[NAME]
    if writer is None or writer not in state.started(ADDRESS):
        return

    async def unmoved() -> list[str]:
        elsewhere = set((await live.read(place.hosts, design)).started(ADDRESS)) - {writer}
        return [] if elsewhere else [f"the address hasn't moved from {writer}"]

    await place.run([writer], "crm_resource", "--ban", "--resource", ADDRESS, "--node", writer)
    await reach(unmoved, REPAIR_LIMIT, print)
    await place.run([writer], "crm_resource", "--clear", "--resource", ADDRESS, "--node", writer)


DRBD = Quorate("Quorate, DRBD", "quorate-drbd", "database.yaml")
GALERA = Quorate("Quorate, Galera", "quorate-galera", "galera.yaml")
DRBD_API = Quorate("Quorate, DRBD, with RabbitMQ and APIs", "quorate-drbd-api", "lab.yaml")
GALERA_API = Quorate("Quorate, Galera, with RabbitMQ and APIs", "quorate-galera-api", "lab-galera.yaml")
WITH_APIS = (DRBD_API, GALERA_API)
