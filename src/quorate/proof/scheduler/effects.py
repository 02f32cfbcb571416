"""What a failure or a change does to each service, from the placement before and after it and the actions. Pure."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping

from quorate.proof.evidence import Pacemaker
from quorate.proof.scheduler.prediction import Effect, Failure
from quorate.proof.scheduler.simulation import Running
from quorate.proof.scheduler.transition import Action
from quorate.proof.services import Service

_HARMLESS = ("monitor", "notify", "fence", "cancel", "delete")
"""Actions that change no resource. `delete` is for the history of a stopped one."""


class Effects:
    """The effects on the services of one cluster."""

    def __init__(self, pacemaker: Pacemaker, services: Iterable[Service]) -> None:
        self._pacemaker, self._services = pacemaker, tuple(services)

    def of(
        self,
        failure: Failure,
        before: Running,
        after: Running,
        actions: tuple[Action, ...],
        left: Collection[str] = (),
    ) -> Mapping[str, Effect]:
        """The effect on each service, by name. `left` has the failed resources that stay failed."""
        by_primitive: dict[str, list[Action]] = defaultdict(list)
        for each in actions:
            by_primitive[self._pacemaker.without_replica(each.resource)].append(each)

        def on_service(service: Service) -> Effect:
            running = (id_ for id_ in service.primitives if before.on.get(id_))
            found = (self._on(id_, failure, before, after, by_primitive[id_], id_ in left) for id_ in running)
            return max(found, default=Effect.NONE)

        own = {each.name: on_service(each) for each in self._services}
        return {each.name: _with_dependencies(each, own) for each in self._services}

    def is_handled(self, id_: str, actions: Iterable[Action]) -> bool:
        """Whether the actions do something about a failed resource: they stop or restart it, or fence its node."""
        own = self._pacemaker.without_replica
        return any(
            each.what == "fence" or (own(each.resource) == own(id_) and each.what not in _HARMLESS) for each in actions
        )

    def _on(
        self, id_: str, failure: Failure, before: Running, after: Running, actions: list[Action], left: bool
    ) -> Effect:
        was, now = before.on[id_], after.on.get(id_, ())
        active_was, active_now = before.promoted.get(id_, ()), after.promoted.get(id_, ())
        if not now or (active_was and (left or not active_now)):
            return Effect.GONE
        hit = id_ in failure.resources
        if hit and (len(active_was or was) == 1 or self._is_behind_address(id_, before)):
            return Effect.GONE if left else Effect.INTERRUPTED
        running = _undisturbed(was, now, actions, "stop", "start")
        active = _undisturbed(active_was, active_now, actions, "demote", "promote")
        if not running or (active_was and not active):
            return Effect.INTERRUPTED
        return Effect.REDUNDANCY if hit or running < len(was) or active < len(active_was) else Effect.NONE

    def _is_behind_address(self, id_: str, running: Running) -> bool:
        """Whether a part of the same service must run together with one instance of this clone."""
        service = next((each for each in self._services if id_ in each.primitives), None)
        followers = self._pacemaker.followers(id_)
        return service is not None and any(running.on.get(each) for each in followers if each in service.primitives)


def _undisturbed(was: tuple[str, ...], now: tuple[str, ...], actions: list[Action], end: str, begin: str) -> int:
    """The number of instances that keep their role throughout. Fencing ends an instance without any action on it."""
    if was == now and not actions:
        return len(was)
    ended, begun, migrated = (
        Counter(each.node for each in actions if each.what == what) for what in (end, begin, "migrate_to")
    )
    return ((Counter(was) - ended) & (Counter(now) - begun)).total() + (Counter(was) & migrated).total()


def _with_dependencies(service: Service, own: Mapping[str, Effect]) -> Effect:
    """The effect on a service, including outages (but not less redundancy) of those on which it depends."""
    others = [own[name] for name in service.depends_on if own.get(name, Effect.NONE) > Effect.REDUNDANCY]
    return max([own[service.name], *others])
