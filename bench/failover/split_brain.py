"""Repairs a split brain of DRBD after a trial, so that the next one needs no new lab.

Source: DRBD's user's guide, "Manual split brain recovery". The active node keeps its data.
"""

from functools import partial

from bench.failover.configuration import Configuration
from bench.shared.place import Place
from bench.shared.waiting import settled

from quorate import live
from quorate.drill.spec import REPAIR_LIMIT
from quorate.errors import HostError
from quorate.progress import Progress


async def repaired(place: Place, configuration: Configuration, progress: Progress) -> bool:
    """Returns whether there was a split brain, and nothing is missing after its repair."""
    if not place.site.design.volumes:
        return False
    with progress.phase("Repairing a split brain") as say:
        try:
            sides = (await live.read(place.hosts, place.site.design)).replicas["database"]
            if not any(side.connection == "StandAlone" for side in sides.values()):
                say("there is none")
                return False
            active = await configuration.active(place)
            for node, side in sides.items():
                if side.connection != "StandAlone":
                    await place.run([node], "drbdadm", "disconnect", "all")
            await place.run(sides.keys() - {active}, "drbdadm", "connect", "--discard-my-data", "all")
            await place.run([active], "drbdadm", "connect", "all")
            if await settled(partial(configuration.missing, place), REPAIR_LIMIT, say, give_up=True):
                return False
            await configuration.tidy(place)
        except HostError as error:
            say(str(error))
            return False
    return True
