"""Predicts the reaction of Pacemaker to a failure, with Pacemaker's own scheduler (`crm_simulate`).

The CIB first gets the status section of a healthy cluster: all nodes online, no failures, and the promotion scores
that the agents would set. The scheduler starts all resources. Then a failure is injected, and the scheduler runs until
it has no more actions. Two things are done here because crm_simulate doesn't do them: counting quorum (`votes`), and
leaving a node unfenced if no device can fence it.
"""

import copy
import os
from collections.abc import Collection, Iterable, Mapping, Sequence
from concurrent.futures import Executor, ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import combinations
from pathlib import Path

from lxml import etree

from quorate.progress import Say
from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.pacemaker import Element, Operation, is_converted
from quorate.proof.lint import external
from quorate.proof.lint.fence_devices import fencing_enabled
from quorate.proof.lint.fencer import Fencer
from quorate.proof.lint.queries import PROMOTED, monitors
from quorate.proof.lint.quorum import ignores_quorum
from quorate.proof.scheduler import coordinator
from quorate.proof.scheduler.blocked import Blocked
from quorate.proof.scheduler.effects import Effects
from quorate.proof.scheduler.healthy import (
    with_dead_links,
    with_dead_remotes,
    with_everything_started,
    with_healthy_status,
    without_thresholds,
)
from quorate.proof.scheduler.prediction import Effect, Failure, Prediction
from quorate.proof.scheduler.program import find
from quorate.proof.scheduler.questions import Questions
from quorate.proof.scheduler.recorded import Start, with_fenced_returned, with_recorded_status
from quorate.proof.scheduler.simulation import Running, Simulation, Unpredictable
from quorate.proof.scheduler.transition import Action
from quorate.proof.scheduler.votes import is_quorate
from quorate.proof.services import Service
from quorate.services.blocks.links import PREFIX

WORKERS = 2
"""Parallel simulations if the number of processors is unknown."""
_MOST_NAMES = 8
"""The maximum number of failures that the progress display names."""


@dataclass(frozen=True)
class _Healthy:
    """The cluster without failures: its CIB, as a file and parsed, and the placement of its resources."""

    document: Path
    cib: Element
    running: Running
    questions: Questions | None
    """Only for a stable cluster with full members. Others need `Simulation.settle`."""


class Scheduler:
    """Predicts failures of one cluster. Use it as a context manager, because it has a temporary folder."""

    def __init__(
        self, evidence: Evidence, services: Iterable[Service], program: str | None = None, *, quick: bool = True
    ) -> None:
        """`quick`: apply ordinary transitions here. crm_simulate is slower, and keeps a fenced guest's history."""
        if evidence.pacemaker is None:
            raise Unpredictable("a prediction needs a CIB", todo="Pass one with `--cib`.")
        self.evidence, self.pacemaker = evidence, evidence.pacemaker
        self.services = tuple(services)
        self._effects = Effects(self.pacemaker, self.services)
        self._blocked = Blocked(self.pacemaker)
        self._simulation = Simulation(program or find(), self.pacemaker.source, quick=quick)
        self._is_quick = quick
        self.unpredicted: list[tuple[Failure, Unpredictable]] = []
        """Failures for which `predict_all` has no prediction, with the reason."""
        self._healthy: _Healthy | None = None
        self._without: dict[tuple[bool, tuple[str, ...]], tuple[Running, Path]] = {}
        """By quorum and lost nodes: the placement and the CIB after the reaction, from `Simulation.settle`."""
        self._fencer = Fencer(self.pacemaker, evidence)
        self._remotes, self._guests = self.pacemaker.remotes, self.pacemaker.guests()
        self.start = Start()
        """The state from which predictions start. Known after the first one."""

    def __enter__(self) -> "Scheduler":
        return self

    def __exit__(self, *_: object) -> None:
        self._simulation.close()

    def healthy(self) -> Running:
        """The placement of all resources without failures. Raises Unpredictable."""
        return self._start().running

    def never_run(self, excused: Collection[str] = ()) -> tuple[str, ...]:
        """Services that don't run completely, even without failures. `excused` primitives needn't run."""
        running = self.healthy()
        return tuple(
            each.name
            for each in self.services
            if not all(running.on.get(id_) or id_ in excused for id_ in each.primitives)
        )

    def single_failures(self) -> list[Failure]:
        """Each node, resource, link that rules evaluate, the quorum device and each of SBD's disks."""
        nodes = [Failure(name, nodes=frozenset({name})) for name in (*self.evidence.nodes, *self._remotes)]
        working = [
            id_ for id_, each in self.pacemaker.primitives.items() if not each.is_fencing and id_ not in self._remotes
        ]
        links = [
            Failure(f"{node}'s link to {network}", links=frozenset({(node, network)}))
            for network in self._watched_networks()
            for node in self.evidence.nodes
        ]
        resources = [Failure(id_, resources=frozenset({id_})) for id_ in working]
        without = [Failure(name, outside=frozenset({name})) for name in external.parts(self.evidence)]
        return [*nodes, *resources, *links, *without]

    def _watched_networks(self) -> list[str]:
        expressions = self.pacemaker.document.iterfind("configuration/constraints/rsc_location/rule/expression")
        named = dict.fromkeys(str(each.get("attribute")) for each in expressions)
        return [name.removeprefix(PREFIX) for name in named if name.startswith(PREFIX)]

    def double_failures(self) -> list[Failure]:
        """Each pair of members, and each member together with the quorum device or one of SBD's disks."""
        nodes = self.evidence.nodes
        pairs = combinations(nodes, 2)
        both = [Failure(f"{one} and {other}", nodes=frozenset({one, other})) for one, other in pairs]
        return both + [
            Failure(f"{node} and {name}", nodes=frozenset({node}), outside=frozenset({name}))
            for name in external.parts(self.evidence)
            for node in nodes
        ]

    def predict_all(
        self, failures: Iterable[Failure], workers: int | None = None, say: Say = lambda _: None
    ) -> list[Prediction]:
        """Predicts several failures, in parallel on all processors. `say` gets the number of complete ones.

        After the number, it gets what is known so far about single failures, in lines of their own.

        Failures without a prediction are left out and added to `unpredicted`. Raises Unpredictable if the scheduler
        can't use this cluster's configuration at all.
        """
        self.healthy()
        failures = tuple(failures)
        with ThreadPoolExecutor(workers or os.cpu_count() or WORKERS) as pool:
            self._expect(failures, pool)
            predictions = []
            known = _Known()
            for number, each in enumerate(pool.map(self._predict_or_note, failures), 1):
                if each:
                    predictions.append(each)
                    known.add(each)
                say(f"{number} of {len(failures)}{known}")
            return predictions

    def _expect(self, failures: Iterable[Failure], pool: Executor) -> None:
        """Asks about the failures of single resources together."""
        healthy = self._start()
        alone = [id_ for each in failures if each.size == 1 for id_ in each.resources]
        failing = {id_: specs for id_ in alone if (specs := self._injections(id_, healthy.running))}
        if healthy.questions:
            healthy.questions.expect(failing, pool)

    def _predict_or_note(self, failure: Failure) -> Prediction | None:
        try:
            return self.predict(failure)
        except Unpredictable as error:
            self.unpredicted.append((failure, error))
            return None

    def predict(self, failure: Failure) -> Prediction:
        """Predicts the reaction to a failure. Raises Unpredictable."""
        before = self._start().running
        if not set(self.evidence.nodes) - failure.nodes:
            return Prediction(failure, (), dict.fromkeys((each.name for each in self.services), Effect.GONE), False)
        without_device = external.device_host(self.evidence.corosync) in failure.outside
        quorate = is_quorate(self.evidence, failure.nodes, without_device=without_device)
        stuck = self._stuck(failure, failure.nodes, quorate)
        failing: dict[str, list[str]] = {}
        unnoticed = []
        connections = failure.nodes.intersection(self._remotes).difference(stuck)
        for id_ in sorted(failure.resources | connections):
            if specs := self._injections(id_, before):
                failing[id_] = specs
            elif before.on.get(id_):
                unnoticed.append(id_)
        actions, after = self._settled(failure, stuck, failing, quorate)
        fenced = {each.node for each in actions if each.what == "fence"} - failure.nodes - self._guests.keys()
        if further := self._stuck(failure, fenced, quorate):  # after a failed resource or connection
            stuck = (*stuck, *further)
            actions, after = (actions, after) if failure.nodes else ((), before)
        if not quorate and external.fences_itself(self.evidence):
            left = [node for node in self.evidence.nodes if node not in failure.nodes]
            actions, after = (*actions, *(Action("self-fence", "", node) for node in left)), after.without(left)
        survivors = after.without(self._with_guests({*failure.nodes, *stuck}, after))
        ignored = [id_ for id_ in failing if quorate and not further and not self._effects.is_handled(id_, actions)]
        survivors = survivors.without([name for name, id_ in self._guests.items() if id_ in (*unnoticed, *ignored)])
        serving = self._blocked.serving(before, survivors, stuck, quorate=quorate)
        effects = self._effects.of(failure, before, serving, actions, (*unnoticed, *ignored))
        unsafe = any(
            self._fencer.is_unsafe(node, failure.nodes | failure.outside) for node in {*stuck} - failure.unfenceable
        )
        return Prediction(
            failure, actions, effects, quorate, stuck, tuple(unnoticed), survivors, tuple(ignored), unsafe
        )

    def _with_guests(self, nodes: set[str], running: Running) -> set[str]:
        """The nodes, and the guest nodes on them."""
        return nodes | {name for name, id_ in self._guests.items() if nodes.issuperset(running.on.get(id_, ()))}

    def cib(self) -> Element:
        """A copy of the CIB in the state from which predictions start. Raises Unpredictable."""
        return copy.deepcopy(self._start().cib)

    def without(self, nodes: Collection[str]) -> tuple[Element, Running]:
        """The CIB and the placement after the cluster's reaction to lost nodes. Raises Unpredictable."""
        failure = Failure("", nodes=frozenset(nodes))
        quorate = is_quorate(self.evidence, failure.nodes)
        stuck = self._stuck(failure, failure.nodes, quorate)
        key = quorate, tuple(sorted(failure.nodes - {*stuck}))
        if key not in self._without:
            failing = {id_: self._injections(id_, self.healthy()) for id_ in key[1] if id_ in self._remotes}
            self._settled_slowly(failure, [node for node in key[1] if node not in failing], failing, quorate)
        after, document = self._without[key]
        return etree.parse(document).getroot(), after.without(failure.nodes)

    def react(self, name: str, changed: Element, before: Running) -> Prediction:
        """Predicts what the cluster does when its CIB has been changed. All nodes are members. Raises Unpredictable."""
        actions, after, _ = self._simulation.settle(self._simulation.write(changed))
        change = Failure(name)
        effects = self._effects.of(change, before, after, actions)
        return Prediction(change, actions, effects, quorate=True, after=after)

    def decide(self, cib: Element) -> Element:
        """The next decisions for a CIB, as the scheduler's XML output. Raises Unpredictable."""
        return self._simulation.decide(self._simulation.write(cib))

    def has_independent_parts(self) -> bool:
        """Whether `parts` applies to this cluster. Raises Unpredictable."""
        return self._start().questions is not None

    def _stuck(self, failure: Failure, nodes: Iterable[str], quorate: bool) -> tuple[str, ...]:
        """Those of the nodes that need fencing, but that no device can fence."""
        if not fencing_enabled(self.pacemaker) or not (quorate or ignores_quorum(self.pacemaker)):
            return ()
        return tuple(
            node
            for node in sorted(nodes)
            if node in failure.unfenceable or not self._fencer.of(node, failure.nodes | failure.outside).works
        )

    def _injections(self, id_: str, running: Running) -> list[str]:
        """The failure of a resource's most important instance: the promoted one, or the one that others depend on."""
        nodes = running.promoted.get(id_) or running.on.get(id_) or ()
        monitor = _monitor_of(self.pacemaker, id_, promoted=bool(running.promoted.get(id_)))
        if monitor is None or not nodes:
            return []
        beside = [node for each in self.pacemaker.followers(id_) for node in running.on.get(each, ()) if node in nodes]
        node = (*beside, *nodes)[0]
        if id_ in self.pacemaker.containers:
            replicas = (f"{id_}-{number}" for number in range(self.pacemaker.instances(id_)))
            id_ = next(each for each in replicas if node in running.on.get(each, ()))
        return [f"{id_}_monitor_{round(monitor.interval * 1000)}@{node}=7"]

    def _settled(
        self, failure: Failure, stuck: Collection[str], failing: Mapping[str, Sequence[str]], quorate: bool
    ) -> tuple[tuple[Action, ...], Running]:
        """The actions after a failure, and the new placement. `failing` has the injected results of each resource."""
        healthy = self._start()
        lost = sorted(failure.nodes - {*stuck, *self._remotes})
        if quorate and not (lost or failing or failure.links):
            return (), healthy.running
        if healthy.questions and (quick := healthy.questions.ask(lost, failing, failure.links, quorate=quorate)):
            return quick
        return self._settled_slowly(failure, lost, failing, quorate)

    def _settled_slowly(
        self, failure: Failure, lost: Sequence[str], failing: Mapping[str, Sequence[str]], quorate: bool
    ) -> tuple[tuple[Action, ...], Running]:
        """The same with the whole CIB, which is kept for the return of the nodes. `lost` are the members to fence."""
        healthy = self._start()
        document = healthy.document
        if (remotes := failure.nodes & failing.keys()) or failure.links:
            document = self._simulation.write(with_dead_remotes(with_dead_links(healthy.cib, failure.links), remotes))
        injected = [word for specs in failing.values() for spec in specs for word in ("--op-inject", spec)]
        actions, after, document = self._simulation.settle(document, lost, injected, quorate=quorate)
        if not (failure.resources or failure.links):
            self._without[quorate, tuple(sorted((*lost, *remotes)))] = after, document
        return actions, after

    def _start(self) -> _Healthy:
        if self._healthy is None:
            running, settled = self._recorded() or self._invented()
            document = self._unvalidated(settled)
            cib = etree.parse(document).getroot()
            questions = None
            if self._is_simple and document is not settled:
                questions = Questions(self._simulation, self.pacemaker, cib, running)
            self._healthy = _Healthy(document, cib, running, questions)
        return self._healthy

    def _recorded(self) -> tuple[Running, Path] | None:
        """The recorded state, after everything that Pacemaker still does in it. None if there is none to use."""
        if (found := with_recorded_status(self.evidence, self.pacemaker)) is None:
            return None
        cib, start = found
        try:
            _, running, settled = self._simulation.settle(self._simulation.write(cib))
            after = etree.parse(settled).getroot()
            if fenced := with_fenced_returned(after, cib):
                start = replace(start, returned=(*start.returned, *fenced))
                _, running, settled = self._simulation.settle(self._simulation.write(after))
        except Unpredictable as error:
            self.start = Start(unusable=str(error))
            return None
        self.start = start
        return running, settled

    def _invented(self) -> tuple[Running, Path]:
        """A healthy state, with all resources where the scheduler places them."""
        stopped = with_healthy_status(self.evidence, self.pacemaker)
        planned = self._simulation.decide(self._lean(stopped))
        started = with_everything_started(stopped, self.pacemaker, planned)
        document = self._simulation.write(started)
        if self._is_simple and (running := self._simulation.at_rest(self._lean(started))):
            return running, document
        return self._simulation.settle(document)[1:]

    @cached_property
    def _is_simple(self) -> bool:
        """Whether the quick ways apply: no remote nodes, guest nodes, bundles, or rules about the DC."""
        kinds = {node.kind for node in self.pacemaker.nodes.values()}
        return (
            self._is_quick
            and kinds <= {"member"}
            and not coordinator.is_evaluated(self.pacemaker)
            and all(holder.kind != "bundle" for holder in self.pacemaker.holders.values())
        )

    def _unvalidated(self, document: Path) -> Path:
        """The CIB without schema validation, which saves a third of the time. Unchanged if the scheduler rejects it.

        Without validation, the scheduler doesn't convert old schemas either, so that is done before.
        """
        cib = etree.parse(document).getroot()
        if is_converted(cib.get("validate-with") or ""):
            if not self._is_simple:
                return document
            cib = self._simulation.converted(document)
        cib.set("validate-with", "none")
        return self._simulation.write(cib) if self._simulation.at_rest(self._lean(cib)) else document

    def _lean(self, cib: Element) -> Path:
        """Writes a CIB without its migration thresholds, if they have no effect. That saves half of the time."""
        lean = without_thresholds(cib, self.pacemaker) if self._is_simple else None
        return self._simulation.write(cib if lean is None else lean)


class _Known:
    """The effects of the single failures so far, as lines for the progress display."""

    def __init__(self) -> None:
        self._down: list[str] = []
        self._interrupted = 0

    def add(self, prediction: Prediction) -> None:
        """Counts a prediction, if it is for a single failure."""
        if prediction.failure.size == 1:
            self._down += [prediction.failure.name] if prediction.worst is Effect.GONE else []
            self._interrupted += prediction.worst is Effect.INTERRUPTED

    def __str__(self) -> str:
        shown = ", ".join(self._down[:_MOST_NAMES]) + (" ..." if len(self._down) > _MOST_NAMES else "")
        down = f"\n  single failures that leave a service down: {len(self._down)} ({shown})" if self._down else ""
        interrupted = f"\n  single failures that interrupt a service: {self._interrupted}" if self._interrupted else ""
        return down + interrupted


def _monitor_of(pacemaker: Pacemaker, id_: str, promoted: bool) -> Operation | None:
    recurring = monitors(pacemaker.primitives.get(id_) or pacemaker.containers[pacemaker.without_replica(id_)])
    fitting = [each for each in recurring if (each.role.lower() in PROMOTED) is promoted]
    return min(fitting, key=lambda each: each.interval, default=None)
