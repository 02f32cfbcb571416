"""Runs Pacemaker's scheduler, `crm_simulate`, on a CIB until the cluster is stable.

crm_simulate makes all decisions. Ordinary transitions are applied here (`transition`), in a fifth of the time that
crm_simulate needs for it. `settle` continues until nothing is left to do, and always works. `settle_quickly` runs the
scheduler twice at most. It returns None for anything unusual, and the caller then uses `settle`.

libpacemaker isn't called in-process. That would save a quarter of the time, but the library aborts the whole process on
some errors, and its functions differ between versions.
"""

import contextlib
import copy
import os
import resource as limits
import signal
import subprocess
import tempfile
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count
from pathlib import Path

from lxml import etree

from quorate.errors import QuorateError
from quorate.proof.evidence.pacemaker import Element
from quorate.proof.scheduler.coordinator import elect
from quorate.proof.scheduler.editing import MEMBER, section
from quorate.proof.scheduler.transition import CLEAR, WITHOUT_TRACE, Action, Unusual, carry_out, planned, primitive_of

PROGRAM = "crm_simulate"
ROUNDS = 12
"""The maximum number of runs until the cluster is stable."""
CPU_LIMIT = 60
"""CPU seconds for one run. The clock doesn't limit it: on a busy machine, two CPU seconds may take a minute."""
_OF_EARLIER_START = {"op-force-restart", "op-restart-digest", "op-secure-params", "op-secure-digest"}
"""Attributes that crm_simulate leaves in an entry when it enters a new result.

They describe the parameters of an earlier start. With them, the scheduler restarts the resource in each transition.
"""
_MEMORY = ":".join(
    f"glibc.malloc.{option}"
    for option in ("tcache_count=60000", "mmap_threshold=500000000", "top_pad=67108864", "hugetlb=1")
)
"""Options of the GNU C library that save a fifth of the time, as Pacemaker allocates many small pieces of memory.

With other C libraries they have no effect.
"""


class Unpredictable(QuorateError):
    """The scheduler can't predict this cluster on this machine."""


class MissingProgram(Unpredictable):
    """Pacemaker's scheduler isn't installed on this machine."""


@dataclass(frozen=True)
class Running:
    """The placement of resources: by primitive, the nodes with an instance, and those with a promoted one."""

    on: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    promoted: Mapping[str, tuple[str, ...]] = field(default_factory=dict)

    def without(self, nodes: Collection[str]) -> "Running":
        """The placement without these nodes."""
        lost = {*nodes}
        on, promoted = (
            {
                id_: found if lost.isdisjoint(found) else tuple(node for node in found if node not in lost)
                for id_, found in each.items()
            }
            for each in (self.on, self.promoted)
        )
        return Running(on, promoted)


_Round = tuple[tuple[Action, ...], Running | None, Path]
"""The actions of a transition, the placement if it was the last one, and the CIB after it."""


class Simulation:
    """Runs crm_simulate on files in a temporary folder, until `close`."""

    def __init__(self, program: str, source: str, *, quick: bool = True) -> None:
        """`source` is the name of the CIB in error messages. `quick`: apply ordinary transitions here."""
        self._program, self._source, self._is_quick = program, source, quick
        self._folder = tempfile.TemporaryDirectory(prefix="quorate-")
        self._numbers = count()

    def close(self) -> None:
        """Deletes the temporary folder."""
        self._folder.cleanup()

    def write(self, cib: Element) -> Path:
        """Writes a CIB to a file."""
        path = self._path()
        path.write_bytes(etree.tostring(cib))
        return path

    def decide(self, document: Path, *options: str) -> Element:
        """The scheduler's next decisions, as its XML output. Raises Unpredictable."""
        return self._ask(document, ["--run", *options])

    def converted(self, document: Path) -> Element:
        """The CIB in the scheduler's own schema, into which it converts older ones. Raises Unpredictable."""
        after = self._path()
        self.decide(document, "--save-input", str(after))
        return etree.parse(after).getroot()

    def at_rest(self, document: Path) -> Running | None:
        """The placement, if the scheduler accepts this CIB and has no actions for it."""
        graph = self._path()
        try:
            answer = self._ask(document, ["--run", "--save-graph", str(graph)])
        except Unpredictable:
            return None
        return None if _is_anything_left(graph) else placement(answer, "cluster_status")

    def settle(
        self, document: Path, lost: Collection[str] = (), injected: Sequence[str] = (), *, quorate: bool = True
    ) -> tuple[tuple[Action, ...], Running, Path]:
        """The actions after failures, the new placement, and the new CIB. Raises Unpredictable.

        Args:
            document: the CIB before the failures.
            lost: the nodes that fail.
            injected: the results of failed operations, as options of crm_simulate.
            quorate: whether the remaining nodes have quorum.
        """
        document = self._as_it_fails(document, lost, injected, quorate=quorate)
        actions: list[Action] = []
        before: tuple[Action, ...] = ()
        for _ in range(ROUNDS):
            done, running, document = self._carried_out(document) or self._transition(document)
            if running is None and done == before:
                break  # the scheduler would repeat it forever, such as the monitor of an unmanaged, failed resource
            actions += done
            if running is not None:
                return tuple(actions), running, document
            before = done
        return tuple(actions), placement(self._ask(document, []), "cluster_status"), document

    def _as_it_fails(self, document: Path, lost: Collection[str], injected: Sequence[str], *, quorate: bool) -> Path:
        """The CIB with injected failures. In the same run, Pacemaker 3.0 would omit the transition from its XML."""
        cib = etree.parse(document).getroot()
        cib.set("have-quorum", "true" if quorate else "false")
        unknown = _without_members(cib, lost)
        before = self.write(cib)
        failures = [*(word for node in unknown for word in ("--node-fail", node)), *injected]
        if not failures:
            return before
        after = self._path()
        self._ask(before, [*failures, "--save-input", str(after)])
        # Only the status: to the configuration, the scheduler has added its own connections to guest nodes.
        cib.replace(section(cib, "status"), section(etree.parse(after).getroot(), "status"))
        return self.write(cib)

    def settle_quickly(
        self,
        cib: Element,
        lost: Collection[str],
        failures: Sequence[str],
        *,
        quorate: bool,
        affected: Callable[[Callable[[], Element], tuple[Action, ...]], Element | None] = lambda after, _: after(),
    ) -> tuple[tuple[Action, ...], Running] | None:
        """The same for lost nodes and failed resources; None if the transition is unusual.

        The scheduler runs twice: for the actions, and to confirm that the cluster is stable after them. `affected` gets
        a function that returns the CIB after these actions, and reduces it to the resources that matter then. If it
        returns None, there is no second run, and the placement is empty.
        """
        cib = copy.deepcopy(cib)
        cib.set("have-quorum", "true" if quorate else "false")
        if _without_members(cib, lost):
            return None
        with tempfile.TemporaryDirectory(dir=self._folder.name) as folder:
            document, graph, after = (Path(folder) / name for name in ("cib.xml", "graph.xml", "after.xml"))
            document.write_bytes(etree.tostring(cib))
            extra = [*failures, "--save-input", str(after)] if failures else []
            self._ask(document, ["--run", "--quiet", "--save-graph", str(graph), *extra])
            transition = etree.parse(graph).getroot()

            def carried_out() -> Element:
                done = etree.parse(after).getroot() if failures else cib
                carry_out(transition, done)
                return done

            try:
                actions = planned(transition)
                if (rest := affected(carried_out, actions)) is None:
                    return actions, Running()
                document.write_bytes(etree.tostring(rest))
                answer = self._ask(document, ["--run", "--save-graph", str(graph)])
                if _is_anything_left(graph) and planned(etree.parse(graph).getroot()) != actions:
                    return None  # for an equal transition, see `settle`
            except Unusual:
                return None
        return actions, placement(answer, "cluster_status")

    def _carried_out(self, document: Path) -> _Round | None:
        """Gets the next transition and applies it here. None if only crm_simulate can do that."""
        if not self._is_quick:
            return None
        graph = self._path()
        answer = self._ask(document, ["--run", "--save-graph", str(graph)])
        cib = etree.parse(document).getroot()
        try:
            actions = carry_out(etree.parse(graph).getroot(), cib)
        except Unusual:
            return None
        if all(each.what in WITHOUT_TRACE for each in actions):
            return actions, placement(answer, "cluster_status"), document
        return actions, None, self.write(cib)

    def _transition(self, document: Path) -> _Round:
        """Lets crm_simulate apply the next transition."""
        after = self._path()
        answer = self._ask(document, ["--simulate", "--save-output", str(after)])
        if not after.exists():
            raise Unpredictable(f"{PROGRAM} saved no CIB", where=self._source)
        cib = etree.parse(after).getroot()
        for entry in cib.iterfind(f"status//lrm_rsc_op[@crm-debug-origin='{PROGRAM}']"):
            for name in _OF_EARLIER_START & {*entry.attrib}:
                del entry.attrib[name]
        after.write_bytes(etree.tostring(cib))
        actions = tuple(_actions(answer))
        is_last = _is_unfinished(answer) or all(each.what in WITHOUT_TRACE for each in actions)
        return actions, placement(answer, "revised_cluster_status") if is_last else None, after

    def _ask(self, document: Path, options: Sequence[str]) -> Element:
        argv = [self._program, "--xml-file", str(document), *options, "--output-as=xml"]
        try:
            environment = {"GLIBC_TUNABLES": _MEMORY} | os.environ
            with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=environment) as process:
                with contextlib.suppress(ProcessLookupError):
                    limits.prlimit(process.pid, limits.RLIMIT_CPU, (CPU_LIMIT, CPU_LIMIT))
                stdout, stderr = process.communicate()
            if process.returncode in (-signal.SIGXCPU, -signal.SIGKILL):
                raise Unpredictable(f"{PROGRAM} was stopped after {CPU_LIMIT} CPU seconds", where=self._source)
            answer = etree.fromstring(stdout)
        except (OSError, etree.XMLSyntaxError) as error:
            raise Unpredictable(f"{PROGRAM} failed: {error}", where=self._source) from None
        status = answer.find("status")
        if (process.returncode != 0 or status is None or status.get("code") != "0") and not _is_unfinished(answer):
            errors = [each.text or "" for each in answer.iterfind(".//error")]
            errors += stderr.decode(errors="replace").splitlines()
            why = "; ".join(line for line in errors[:3] if line) or f"status {process.returncode}"
            why = why.replace(f"{document}:", "line ").replace(str(document), "the CIB")
            raise Unpredictable(f"{PROGRAM} rejects this CIB: {why}", where=self._source)
        return answer

    def _path(self) -> Path:
        return Path(self._folder.name) / f"{next(self._numbers)}.xml"


def _without_members(cib: Element, lost: Collection[str]) -> set[str]:
    """Lets nodes fail in a CIB, as `crm_simulate --node-fail` does. Returns those that have no state in it."""
    states = {str(state.get("uname")): state for state in cib.iterfind("status/node_state")}
    for name in {*lost} & states.keys():
        states[name].attrib.update([*MEMBER.items(), ("in_ccm", "false")])
    elect(cib, lost)  # Pacemaker fences the DC last
    return {*lost} - states.keys()


def _is_anything_left(graph: Path) -> bool:
    """Whether a transition graph has actions that change or monitor something."""
    found = etree.parse(graph).getroot().iterfind("synapse/action_set/*")
    return any(each.tag != "pseudo_event" and each.get("operation") not in ("notify", CLEAR) for each in found)


def _is_unfinished(answer: Element) -> bool:
    """Whether the transition can't finish: an action waits for one on a node that must be fenced, but can't be.

    crm_simulate reports this as an error. Its output has the resulting state all the same.
    """
    errors = [each.text or "" for each in answer.iterfind("status/errors/error")]
    return answer.find("revised_cluster_status") is not None and any("Transition failed" in each for each in errors)


def _actions(answer: Element) -> Iterable[Action]:
    for each in answer.iterfind("transition/*"):
        operation = str(each.get("op") or each.get("task") or "")
        resource = primitive_of(str(each.get("resource") or ""))
        if each.tag == "fencing_action" and operation != "on":
            yield Action("fence", "", str(each.get("target")))
        elif each.tag == "rsc_action" and operation not in ("notify", CLEAR):
            yield Action(operation, resource, str(each.get("node")))
        elif each.tag == "cluster_action" and operation != CLEAR:
            yield Action(operation, "", str(each.get("node")))


def placement(answer: Element, status: str) -> Running:
    """The placement in one of the two states that the scheduler prints."""
    on: dict[str, list[str]] = {}
    promoted: dict[str, list[str]] = {}
    for resource in answer.iterfind(f"{status}/resources//resource"):
        id_ = primitive_of(str(resource.get("id")))
        nodes = [str(node.get("name")) for node in resource.iterfind("node")]
        good = resource.get("active") == "true" and resource.get("orphaned") != "true"
        if good and resource.get("role") in ("Started", "Promoted", "Unpromoted", "Master", "Slave"):
            on.setdefault(id_, []).extend(nodes)
            if resource.get("role") in ("Promoted", "Master"):
                promoted.setdefault(id_, []).extend(nodes)
    for bundle in answer.iterfind(f"{status}/resources/bundle"):  # see `Pacemaker.containers`
        id_ = f"{bundle.get('id')}-{bundle.get('type')}"
        on.setdefault(
            id_, [node for each in bundle.iterfind("replica") for node in on.get(f"{id_}-{each.get('id')}", ())]
        )
    return Running({id_: tuple(each) for id_, each in on.items()}, {id_: tuple(each) for id_, each in promoted.items()})
