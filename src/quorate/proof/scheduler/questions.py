"""Asks the scheduler about a failure, with the smallest part of the cluster that gives the same answer (`parts`)."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Executor
from functools import cached_property
from itertools import zip_longest

from quorate.proof.evidence import Pacemaker
from quorate.proof.evidence.pacemaker import Element
from quorate.proof.scheduler.bystanders import Bystanders
from quorate.proof.scheduler.healthy import with_dead_links, without_thresholds
from quorate.proof.scheduler.parts import Parts, Role, Shape, only
from quorate.proof.scheduler.simulation import Running, Simulation, Unpredictable
from quorate.proof.scheduler.transition import Action

MOST_TOGETHER = 16
"""The maximum number of resources that fail in one run. crm_simulate copies the CIB for each of them."""

Answer = tuple[tuple[Action, ...], Running]


class Questions:
    """Questions about one stable cluster of full members. None as an answer: only `Simulation.settle` can tell."""

    def __init__(self, simulation: Simulation, pacemaker: Pacemaker, cib: Element, running: Running) -> None:
        self._simulation, self._pacemaker, self._cib, self._running = simulation, pacemaker, cib, running
        self._parts = Parts(cib, pacemaker, running)
        self._whole = self._lean(cib)
        self._uneven = only(self._whole, self._parts.without_even())
        self._calm: set[tuple[frozenset[str], Role]] = set()
        """Parts that don't react to the loss of a node with a certain role in them."""
        self._stable: set[Shape] = set()
        """Placements of parts that the scheduler has confirmed after a failure."""
        self._in_place: dict[str, Answer] = {}
        """By failed resource: the answer, if `expect` has found that it recovers where it was."""

    def expect(self, failing: Mapping[str, Sequence[str]], pool: Executor) -> None:
        """Finds the answers for failures of single resources, with as few runs as possible, for `ask` to return them.

        A resource that recovers where it was influences only its own part, so resources of different parts can fail in
        the same run. For those that move, and if a node is fenced, `ask` finds out more.

        Args:
            failing: the injected results of each resource. Each of them fails alone.
            pool: for parallel runs.
        """
        if self._parts.is_special:
            return
        rounds = [*self._rounds(failing, restless=False), *self._rounds(failing, restless=True)]
        together = [
            {id_: failing[id_] for id_ in ids[start : start + MOST_TOGETHER]}
            for ids in rounds
            for start in range(0, len(ids), MOST_TOGETHER)
        ]
        for found in pool.map(self._recovered, (each for each in together if len(each) > 1)):
            self._in_place |= found

    def _rounds(self, failing: Iterable[str], *, restless: bool) -> Iterator[list[str]]:
        """Divides the restless resources, or the others, into lists with at most one resource of each part."""
        by_part: dict[frozenset[str], list[str]] = {}
        for id_ in failing:
            part = self._parts.part(id_)
            if self._parts.may_stay(id_) and self._parts.restless.isdisjoint(part) is not restless:
                by_part.setdefault(part, []).append(id_)
        return ([id_ for id_ in each if id_] for each in zip_longest(*by_part.values()))

    def _recovered(self, failing: Mapping[str, Sequence[str]]) -> Mapping[str, Answer]:
        """The answer for each of these resources that recovers where it was.

        Restless resources have an answer only if all of them do, because any that moves may move others.
        """
        tops = self._parts.around(failing)
        if not self._parts.restless.isdisjoint(tops):
            tops = self._parts.without_even(failing)
        cib = self._lean(only(self._cib, tops), failing)
        try:
            found = self._simulation.settle_quickly(cib, (), _injected(failing), quorate=True)
        except Unpredictable:
            return {}  # `ask` finds out which of them the scheduler can't predict
        if not found or any(each.what == "fence" or not each.resource for each in found[0]):
            return {}
        by_part: dict[frozenset[str], list[Action]] = {self._parts.part(id_): [] for id_ in failing}
        for each in found[0]:
            by_part.setdefault(self._parts.part(each.resource), []).append(each)
        moved = {part for part, actions in by_part.items() if not self._parts.stays(actions, found[1], part)}
        if moved and not self._parts.restless.isdisjoint(tops):
            return {}
        answers = {id_: (tuple(by_part[self._parts.part(id_)]), self._running) for id_ in failing}
        return {id_: answer for id_, answer in answers.items() if self._parts.part(id_) not in moved}

    def ask(
        self,
        lost: Collection[str],
        failing: Mapping[str, Sequence[str]],
        links: Collection[tuple[str, str]],
        *,
        quorate: bool,
    ) -> Answer | None:
        """The actions after a failure, and the new placement.

        Args:
            lost: the lost nodes.
            failing: the injected results of each failed resource.
            links: dead links, each a node and a network.
            quorate: whether the remaining nodes have quorum. Without it, all parts are affected.
        """
        injected = _injected(failing)
        if not quorate:
            cib = self._lean(self._cib, failing) if failing else self._whole
            return self._simulation.settle_quickly(with_dead_links(cib, links), lost, injected, quorate=False)
        if len(failing) == 1 and not lost and not links and (known := self._in_place.get(next(iter(failing)))):
            return known
        if failing and not lost and not links and self._parts.restless.isdisjoint(tops := self._parts.around(failing)):
            cib = self._lean(only(self._cib, tops), failing)
            found = self._simulation.settle_quickly(cib, lost, injected, quorate=True)
            if found and self._parts.stays(*found, tops):
                return found[0], self._running
        if not self._parts.is_special and not links and (found := self._changed(lost, failing)):
            return found
        tops, down = self._parts.without_even(failing), {*lost}
        cib = with_dead_links(self._lean(only(self._cib, tops), failing) if failing else self._uneven, links)

        def affected(after: Callable[[], Element], actions: tuple[Action, ...]) -> Element:
            """The parts that the transition changed. All others are where they were, and stay there."""
            nonlocal tops
            down.update(each.node for each in actions if each.what == "fence")
            if not self._parts.is_steady or links:
                return after()
            tops = self._parts.on(down) | self._parts.around({each.resource for each in actions} | set(failing))
            return only(after(), tops)

        found = self._simulation.settle_quickly(cib, lost, injected, quorate=True, affected=affected)
        return found and (found[0], self._parts.merged(found[1], tops, down))

    def _changed(self, lost: Collection[str], failing: Mapping[str, Sequence[str]]) -> Answer | None:
        """The answer with placeholders for all parts that stay where they are. None if the cluster fences others."""
        here = [(part, role) for node in lost for part, role in self._parts.by_node[node].items()]
        restless = self._parts.restless - self._parts.even
        real = restless | self._parts.around(
            [*failing, *(id_ for each in here if each not in self._calm for id_ in each[0])]
        )
        tops = real
        on: dict[str, tuple[str, ...]] = {}  # the placement of the parts that are known to be stable now
        new: list[Shape] = []

        def affected(after: Callable[[], Element], actions: tuple[Action, ...]) -> Element | None:
            """The parts that reacted, or have lost something else than an instance of a clone on all nodes."""
            nonlocal tops
            by_part: dict[frozenset[str], list[Action]] = {}
            for each in actions:
                if each.resource:
                    by_part.setdefault(self._parts.part(each.resource), []).append(each)
            moved = {*by_part}
            moved |= {
                part
                for part, role in here
                if any(self._parts.top(id_) not in self._parts.spread for id_, _ in role.primitives)
            }
            if len(lost) == 1 and not failing:
                self._calm.update(each for each in here if each[0] not in moved)
            if restless - self._parts.alone or (restless and failing):
                return after()
            for part in [] if failing else [*moved]:
                if nodes := self._parts.moved(part, lost, by_part.get(part, ())):
                    shape = self._parts.shape(part, nodes)
                    if part <= self._parts.alone or shape in self._stable:
                        moved.remove(part)
                        on.update({id_: (node,) for id_, node in nodes.items()})
                    new.append(shape)
            tops = self._parts.around(id_ for part in moved for id_ in part) if moved else frozenset()
            return only(after(), tops) if moved else None

        cib = self._lean(self._with_thresholds.cib(real), failing) if failing else self._bystanders.cib(real)
        found = self._simulation.settle_quickly(cib, lost, _injected(failing), quorate=True, affected=affected)
        if found is None or any(each.what == "fence" and each.node not in lost for each in found[0]):
            return None
        self._stable.update(new)
        after = self._parts.merged(found[1], tops, lost)
        return found[0], Running({**after.on, **on}, after.promoted)

    @cached_property
    def _bystanders(self) -> Bystanders:
        return Bystanders(self._whole, self._parts, self._running)

    @cached_property
    def _with_thresholds(self) -> Bystanders:
        return Bystanders(self._cib, self._parts, self._running)

    def _lean(self, cib: Element, failing: Collection[str] = ()) -> Element:
        leaner = without_thresholds(cib, self._pacemaker, failing)
        return cib if leaner is None else leaner


def _injected(failing: Mapping[str, Sequence[str]]) -> list[str]:
    """The options of crm_simulate for these results."""
    return [word for specs in failing.values() for spec in specs for word in ("--op-inject", spec)]
