"""Promotable clones of any agent but DRBD's: one instance is primary, and the others must follow it."""

from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.pacemaker import is_true
from quorate.proof.lint.agent_table import agent_of
from quorate.proof.lint.rule import ERROR, Found, Hit, on_pacemaker


@on_pacemaker("clone-not-promotable", ERROR)
def servers_with_roles_are_promotable(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A daemon with a primary and replicas is in a promotable clone.

    Agents such as `galera`, `pgsqlms`, `SAPHana` and `ovndb-servers` only start a replica. Without a promotion there is
    no primary, or the agent refuses to start.

    Fix: Set `promotable=true` for the clone.
    """
    for primitive in pacemaker.primitives.values():
        clone = pacemaker.clone_of(primitive.id)
        if agent_of(primitive).only_promotable and not (clone and clone.promotable):
            yield Hit(primitive.spot, f"{primitive.id} ({primitive.agent}) isn't in a promotable clone")


@on_pacemaker("several-primaries", ERROR)
def servers_have_one_primary(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A daemon with one writable instance has one primary.

    With `promoted-max` above 1, Pacemaker promotes several replicas. Each accepts writes that the others don't have.
    Only Galera writes on several nodes.

    Fix: Delete `promoted-max` and `promoted-node-max`. The default is 1.
    """
    for primitive in pacemaker.primitives.values():
        clone = pacemaker.clone_of(primitive.id)
        if clone and clone.primaries > 1 and agent_of(primitive).one_primary:
            yield Hit(clone.spot, f"{clone.id} may have {clone.primaries:g} primaries")


@on_pacemaker("promotable-without-notify", ERROR)
def replicas_are_notified(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Replicas are notified of a new primary.

    The agents of PostgreSQL, MySQL, Redis and OVN connect a replica to the new primary when Pacemaker notifies them of
    the promotion. Without `notify=true` the replicas follow the lost primary, or the agent refuses to start.

    Fix: Set `notify=true` for the clone.
    """
    for primitive in pacemaker.primitives.values():
        clone = pacemaker.clone_of(primitive.id)
        if clone is None or clone.kind == "bundle" or not clone.promotable:
            continue  # in a bundle, the option belongs to the primitive
        if agent_of(primitive).notified and not is_true(pacemaker.meta(clone.id, "notify")):
            yield Hit(clone.spot, f"{clone.id} has no `notify=true`")
