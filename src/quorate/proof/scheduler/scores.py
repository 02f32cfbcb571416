"""The scheduler's scores: how much Pacemaker wants a resource on each node, with the state that this is based on."""

import copy
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from lxml import etree

from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.pacemaker import FOREVER, Element, score
from quorate.proof.scheduler.editing import remove
from quorate.proof.scheduler.healthy import SCHEMA, with_everything_started, with_healthy_status
from quorate.proof.scheduler.recorded import time_of
from quorate.proof.scheduler.simulation import Running, Simulation, Unpredictable, placement
from quorate.proof.scheduler.transition import primitive_of


@dataclass(frozen=True)
class Decision:
    """What the scheduler decides for a CIB."""

    cib: Element
    running: Running
    nodes: Mapping[str, Mapping[str, str]]
    """By node: its state in the scheduler's words, such as `standby`, each `true` or `false`."""
    scores: Mapping[tuple[str, str], float]
    """By primitive and node."""
    promotion: Mapping[tuple[str, str], float]
    planned: tuple[Element, ...]
    """The scheduler's next actions on resources."""


def has_recorded_state(pacemaker: Pacemaker) -> bool:
    """Whether the CIB says what runs where."""
    return pacemaker.document.find("status/node_state/lrm/lrm_resources/lrm_resource") is not None


class Scores:
    """Asks for the scores of one cluster. Use it as a context manager, because it has a temporary folder."""

    def __init__(self, evidence: Evidence, program: str) -> None:
        """`program` is the path of crm_simulate."""
        if evidence.pacemaker is None:
            raise Unpredictable("only a CIB has resources", todo="Pass one with `--cib`.")
        self._evidence, self._pacemaker = evidence, evidence.pacemaker
        self._simulation = Simulation(program, self._pacemaker.source)

    def __enter__(self) -> "Scores":
        return self

    def __exit__(self, *_: object) -> None:
        self._simulation.close()

    def current(self) -> Decision:
        """The decision for the recorded state, or else for a cluster without failures. Raises Unpredictable."""
        return self._decide(self._recorded() if has_recorded_state(self._pacemaker) else self._healthy())

    def of_constraint(self, decision: Decision, id_: str, resources: Collection[str]) -> dict[str, float]:
        """By node: what one location constraint adds to the score of a resource. Raises Unpredictable.

        `resources` are the primitive and what contains it. Only the scheduler knows which rules match, so it gets the
        CIB with this constraint alone, and with none.
        """
        alone, none = (self._with_constraints(decision.cib, [id_] if wanted else []) for wanted in (True, False))
        found: dict[str, float] = {}
        for (resource, node), value in alone.items():
            before = none.get((resource, node), 0.0)
            if resource in resources and value != before:
                found[node] = value if abs(value) == FOREVER else value - before
        return found

    def _with_constraints(self, cib: Element, kept: Collection[str]) -> dict[tuple[str, str], float]:
        cib = copy.deepcopy(cib)
        remove(each for each in cib.iterfind("configuration/constraints/*") if each.get("id") not in kept)
        answer = self._simulation.decide(self._simulation.write(cib), "--show-scores")
        return _scores(self._pacemaker, answer, "node_weight")

    def _recorded(self) -> Element:
        cib = copy.deepcopy(self._pacemaker.document)
        if self._pacemaker.schema_version > (3, 9):
            cib.set("validate-with", SCHEMA)
        for name, default in (("admin_epoch", "0"), ("epoch", "0"), ("num_updates", "0"), ("have-quorum", "1")):
            cib.set(name, cib.get(name) or default)
        for state in cib.iterfind("status/node_state"):
            _with_words(state)
        if not cib.get("execution-date") and (known := time_of(cib)):
            cib.set("execution-date", str(known))
        return cib

    def _healthy(self) -> Element:
        stopped = with_healthy_status(self._evidence, self._pacemaker)
        planned = self._simulation.decide(self._simulation.write(stopped))
        started = self._simulation.write(with_everything_started(stopped, self._pacemaker, planned))
        *_, settled = self._simulation.settle(started)
        return etree.parse(settled).getroot()

    def _decide(self, cib: Element) -> Decision:
        answer = self._simulation.decide(self._simulation.write(cib), "--show-scores")
        return Decision(
            cib,
            placement(answer, "cluster_status"),
            {
                str(node.get("name")): {str(name): str(text) for name, text in node.items()}
                for node in answer.iterfind("cluster_status/nodes/node")
            },
            _scores(self._pacemaker, answer, "node_weight"),
            _scores(self._pacemaker, answer, "promotion_score"),
            tuple(answer.iterfind("actions/rsc_action")),
        )


def _with_words(state: Element) -> None:
    """Pacemaker 2.1.7 and later write times for a node's membership, which earlier schedulers misread."""
    for name, yes, no in (("in_ccm", "true", "false"), ("crmd", "online", "offline")):
        if (text := str(state.get(name))).isdigit():
            state.set(name, yes if int(text) else no)


def _scores(pacemaker: Pacemaker, answer: Element, kind: str) -> dict[tuple[str, str], float]:
    """The last score of each resource and node: the scheduler prints one at each step of its decision.

    After an instance of a clone has its node, that node is closed to the others. So the best instance counts.
    """
    last = {
        (str(each.get("id")), str(each.get("node"))): score(each.get("score"))
        for each in answer.iterfind(f"allocations/{kind}")
    }
    best: dict[tuple[str, str], float] = {}
    for (instance, node), value in last.items():
        key = pacemaker.without_replica(primitive_of(instance)), node
        best[key] = max(value, best.get(key, -FOREVER))
    return best
