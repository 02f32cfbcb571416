"""Resources that Pacemaker leaves running after a failure, but that can't serve. The scheduler doesn't know this.

DLM recovers the locks of a lost node only with quorum, and after that node is fenced (dlm.conf(5)). Until then, access
to GFS2 and OCFS2 blocks. Galera refuses queries without a majority of its servers, and Pacemaker needs quorum to
bootstrap it again.
"""

from collections.abc import Collection
from functools import cached_property

from quorate.proof.evidence import Pacemaker
from quorate.proof.lint.agent_table import agent_of, lock_users
from quorate.proof.lint.relations import Relations
from quorate.proof.scheduler.simulation import Running


class Blocked:
    """The resources of one cluster that can block."""

    def __init__(self, pacemaker: Pacemaker) -> None:
        self._pacemaker = pacemaker
        self._locking = lock_users(pacemaker)
        self._voting = [id_ for id_, each in pacemaker.primitives.items() if agent_of(each).needs_majority]

    @cached_property
    def _relations(self) -> Relations:
        return Relations(self._pacemaker)

    def serving(self, before: Running, after: Running, unfenced: Collection[str], *, quorate: bool) -> Running:
        """The placement after a failure, without the blocked resources and those that depend on them."""
        found = [id_ for id_ in self._locking if not quorate or {*before.on.get(id_, ())}.intersection(unfenced)]
        for id_ in () if quorate else self._voting:
            if 2 * len(after.promoted.get(id_, ())) <= len(before.promoted.get(id_, ())):
                found.append(id_)
        blocked = {each for id_ in found for each in self._relations.with_dependents(id_)}
        return Running({**after.on, **dict.fromkeys(blocked, ())}, after.promoted) if blocked else after
