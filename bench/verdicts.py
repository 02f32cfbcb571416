"""The verdict of a prediction follows from its actions: replays them, without the scheduler's final placement."""

from collections.abc import Iterator

from quorate.proof.scheduler import Effect, Prediction, Scheduler

Instance = tuple[str, str, bool]
"""A resource and its node. A promoted instance has a second entry, with True."""


class Replay:
    """The instances that have run throughout a prediction (`kept`), and those that it has begun (`new`)."""

    def __init__(self, scheduler: Scheduler, prediction: Prediction) -> None:
        pacemaker, before = scheduler.pacemaker, scheduler.healthy()
        self.guests = {id_: name for name, id_ in pacemaker.guests().items()}
        self.first: list[Instance] = [
            (id_, node, is_promoted)
            for is_promoted, places in ((False, before.on), (True, before.promoted))
            for id_, nodes in places.items()
            for node in nodes
        ]
        self.kept, self.new = self.first[:], self.first[:0]
        for node in (*prediction.failure.nodes, *prediction.stuck):
            self.lose(node)
        migrating = {each.resource for each in prediction.actions if each.what == "migrate_to"}
        for each in prediction.actions:
            if each.what in ("fence", "self-fence"):
                self.lose(each.node)
            for id_ in {each.resource, pacemaker.without_replica(each.resource)} - migrating:
                if each.what in ("start", "promote"):
                    self.new.append((id_, each.node, each.what == "promote"))
                elif each.what in ("stop", "demote"):
                    self.end((id_, each.node, each.what == "demote"))

    def lose(self, node: str) -> None:
        """Ends everything on a node."""
        for each in [each for each in (*self.kept, *self.new) if each[1] == node]:
            self.end(each)

    def end(self, instance: Instance) -> None:
        """Ends an instance, with the guest node that it runs."""
        for found in (self.kept, self.new):
            if instance in found:
                found.remove(instance)
                if instance[0] in self.guests:
                    self.lose(self.guests[instance[0]])
                return

    def effect(self, id_: str, *, is_promoted: bool) -> Effect:
        """The effect on one role of a primitive."""
        first, kept, new = (
            sum(each[::2] == (id_, is_promoted) for each in found) for found in (self.first, self.kept, self.new)
        )
        if kept == first:
            return Effect.NONE
        return Effect.REDUNDANCY if kept else Effect.INTERRUPTED if new else Effect.GONE


def contradictions(scheduler: Scheduler, prediction: Prediction) -> Iterator[str]:
    """What doesn't follow from the actions. A failed resource that Pacemaker doesn't stop has none to replay."""
    failure, replay = prediction.failure, Replay(scheduler, prediction)
    yield from (f"{failure.name}: {id_} starts on {node}" for id_, node, _ in replay.new if node in failure.nodes)
    for service in () if prediction.unnoticed or prediction.ignored else scheduler.services:
        if not any(scheduler.healthy().on.get(id_) for id_ in service.primitives):
            continue
        shown = max(replay.effect(id_, is_promoted=role) for id_ in service.primitives for role in (False, True))
        verdict = prediction.effects[service.name]
        # Clients also notice the restart of the one instance behind their address.
        is_hit = (shown, verdict) == (Effect.REDUNDANCY, Effect.INTERRUPTED) and failure.resources & {
            *service.primitives
        }
        if shown != verdict and not is_hit:
            yield f"{failure.name}: {service.name} is {verdict}, but by the actions {shown}"
