"""Waits until nothing is missing, and nothing has begun to move a moment later.

Progress extends the time limit, as a resynchronisation may take minutes.
"""

from collections.abc import Awaitable, Callable, Sequence

from bench.shared.place import Place

from quorate import live
from quorate.drill.spec import REPAIR_LIMIT
from quorate.errors import HostError
from quorate.hosts.waiting import Patience
from quorate.live import settling
from quorate.progress import Say, without_repeats

EVERY = 2.0
"""Seconds between two questions, as in `quorate.live.settling`."""
OFTEN = 0.5
"""The same, if it matters when exactly nothing is missing any more."""
CALM = 3
"""The number of successive answers without anything missing. Pacemaker moves resources back to a node that returns only
after that node is ready."""
STUCK = 8
"""The number of successive answers with something `Stuck`. A starting DRBD is StandAlone for a moment, too."""

Missing = Callable[[], Awaitable[list[str]]]


class Stuck(str):
    """A sentence about a state that only an operator ends."""

    __slots__ = ()


async def settled(
    missing: Missing, limit: float, say: Say, *, calm_answers: int = CALM, every: float = EVERY, give_up: bool = False
) -> list[str]:
    """Waits until nothing is missing.

    Returns:
        What is still missing after `limit` seconds without progress. With `give_up`, sooner if some of it is `Stuck`.
    """
    say, calm, stuck = without_repeats(say), 0, 0
    async for patience in Patience(limit, every):
        try:
            found = await missing()
        except HostError as error:
            found = [str(error)]
        calm = 0 if found else calm + 1
        stuck = stuck + 1 if any(isinstance(each, Stuck) for each in found) else 0
        if calm == calm_answers or (give_up and stuck == STUCK):
            break
        patience.saw(tuple(found))
        if found:
            say("; ".join(found))
    return found


async def require(missing: Missing, limit: float, say: Say) -> None:
    """Waits until nothing is missing. Raises HostError if something is still missing."""
    _raise(await settled(missing, limit, say), limit)


async def reach(missing: Missing, limit: float, say: Say) -> None:
    """Waits for the first moment in which nothing is missing. Raises HostError if there is none."""
    _raise(await settled(missing, limit, say, calm_answers=1, every=OFTEN), limit)


async def clear_failures(place: Place, missing: Missing) -> None:
    """Clears Pacemaker's failure history, and waits until nothing is missing. Raises HostError.

    Pacemaker deletes the whole history of a resource with a failure, and reports it as stopped until the next probe.
    """
    await settling.clean_up(place.hosts, place.site.design, await live.read(place.hosts, place.site.design))
    await reach(missing, REPAIR_LIMIT, print)


def _raise(missing: Sequence[str], limit: float) -> None:
    if missing:
        raise HostError(f"not within {limit:g} s: {'; '.join(missing)}")
