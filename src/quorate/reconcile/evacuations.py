"""Corrections that keep a restore from continuing evacuations and moves that have ended since. Pure.

At its start, nova-compute destroys each server with an open evacuation from its node, even if the server has come back.
And the stage "fenced" would let servers start elsewhere, although their node has power again.
An old record of a resize or migration would let its nodes undo it (`quorate.node.interrupted`).
"""

from collections.abc import Container, Iterator

from quorate.node.evacuation import stages
from quorate.node.interrupted import outcome
from quorate.reconcile.corrections import Correction
from quorate.reconcile.reality import Reality
from quorate.reconcile.records import MOVES, Records, literal
from quorate.services.declaration import Table

SERVICES = ("nova", "services")
END = "UPDATE nova.migrations SET status = IF(status = 'done', 'completed', 'failed') WHERE uuid = {uuid};"
END_MOVES = """
UPDATE nova.migrations SET status = 'failed' WHERE migration_type <> 'evacuation' AND status IN ({states})
AND instance_uuid = {server};"""
FENCE_AGAIN = "UPDATE nova.services SET disabled_reason = {new} WHERE disabled_reason IN ({old});"


def find(then: Records, now: Records, reality: Reality, restored: Container[Table]) -> Iterator[Correction]:
    """A record stays open only while its source may have a copy to remove."""
    leftovers = {(each.id, each.host) for each in reality.copies}
    for identity, move in then.moves.items() if MOVES in restored else ():
        is_clean = move.source in reality.hosts and (move.server, move.source) not in leftovers
        if move.kind == "evacuation" and (is_clean or identity in now.completed_evacuations):
            yield Correction(END.format(uuid=literal(identity)))
    states = ", ".join(map(literal, (*outcome.OPEN, "finished", "reverted")))
    for identity, server in then.servers.items() if MOVES in restored else ():
        if server.task in outcome.TASKS:
            yield Correction(END_MOVES.format(states=states, server=literal(identity)))
    if SERVICES in restored:
        yield Correction(FENCE_AGAIN.format(new=literal(stages.FENCING), old=", ".join(map(literal, stages.STOPPED))))
