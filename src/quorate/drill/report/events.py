"""Events of the cluster, from journals and BMC logs, for the drill's timeline. Pure.

The messages are those of Corosync 3.1, Pacemaker 2.1 and 3.0, DRBD 8.4 and Quorate's fence-peer handler. Other lines
are only in journals.tsv.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence

from quorate.drill.audit import phases
from quorate.drill.audit.fencing import PowerRequest
from quorate.drill.audit.journals import Entry
from quorate.drill.report.model import Event, EventKind

TOGETHER = 2.0
"""Seconds within which equal messages of several nodes are one event."""

_RESULT = r"Result of {} operation for (\S+) on \S+: {}".format
_DEVICE = r"drbd (\S+?)/\d+ drbd\d+: "
_SIGNS: Mapping[str, Sequence[tuple[str, EventKind, str]]] = {
    "corosync": (
        (r"A processor failed, forming new", EventKind.MEMBERSHIP, "token lost"),
        (r"within the primary component and will provide", EventKind.QUORUM, "{node} has quorum"),
        (r"within the non-primary component", EventKind.QUORUM, "{node} without quorum"),
        (r"Corosync Cluster Engine .* starting up", EventKind.BOOT, "Corosync starts on {node}"),
    ),
    "pacemakerd": (
        (r"Starting Pacemaker \d", EventKind.BOOT, "Pacemaker starts on {node}"),
        (r"(pacemaker-\w+)\[\d+\] (?:terminated|exited|was killed)", EventKind.FAILURE, "{1} ended"),
    ),
    "pacemaker-controld": (
        (r"Node (\S+) state is now lost", EventKind.MEMBERSHIP, "{1} lost"),
        (r"Node (\S+) state is now member", EventKind.MEMBERSHIP, "{1} is member"),
        (r"Requesting fencing \((\w+)\) targeting node (\S+)", EventKind.FENCING, "{2} to fence"),
        (phases.fenced_message(r"(\S+)"), EventKind.FENCING, "{1} fenced"),
        (r"Peer (\S+) was not terminated \(\w+\) by ", EventKind.FAILURE, "{1} not fenced"),
        (_RESULT("promote", r"ok\b"), EventKind.RESOURCE, "{1} promoted"),
        (_RESULT("demote", r"ok\b"), EventKind.RESOURCE, "{1} demoted"),
        (_RESULT("start", r"ok\b"), EventKind.RESOURCE, "{1} started"),
        (_RESULT("stop", r"ok\b"), EventKind.RESOURCE, "{1} stopped"),
        (_RESULT("(promote|demote|start|stop)", r"(?!ok\b|cancelled)"), EventKind.FAILURE, "{2}: {1} failed"),
        (_RESULT("monitor", r"(?!ok\b|promoted|cancelled)"), EventKind.FAILURE, "{1}: monitor failed"),
    ),
    "kernel": (
        (rf"{_DEVICE}.*\brole\( Secondary -> Primary", EventKind.REPLICATION, "{1}: primary {node}"),
        (rf"{_DEVICE}.*\brole\( Primary -> Secondary", EventKind.REPLICATION, "{1}: {node} steps down"),
        (rf"{_DEVICE}Split-Brain detected", EventKind.FAILURE, "{1}: split brain"),
        (rf"{_DEVICE}Resync done", EventKind.REPLICATION, "{1}: in step again"),
        (r"^Linux version ", EventKind.BOOT, "{node} boots"),
        (r"Kernel panic|\bOops: |\bBUG: ", EventKind.FAILURE, "{node}: kernel panic"),
    ),
    "quorate-fence-peer": ((r"^(\S+): (\w+): ", EventKind.REPLICATION, "{1}: fence-peer: {2}"),),
}
"""By source: a regular expression, and the event's kind and text. The text can contain the expression's groups by
number, and `node`, the journal's node."""


def events(
    entries: Iterable[Entry], fenced: Mapping[str, Sequence[PowerRequest]], fault: float, until: float
) -> list[Event]:
    """The events from the fault on.

    Args:
        entries: the journals.
        fenced: by node, the requests to its BMC.
        fault: when the fault was injected.
        until: the end of the load. Later events are caused by the drill's own checks.
    """
    found = list(_of_journals(entry for entry in entries if fault <= entry.time <= until))
    found += [
        (request.time, node, EventKind.FENCING, f"BMC of {node}: {request.action}", f"requested by {request.client}")
        for node, requests in fenced.items()
        for request in requests
        if request.time <= until
    ]
    result: list[Event] = []
    latest: dict[str, int] = {}
    for time, node, kind, text, evidence in sorted(found, key=lambda each: each[0]):
        at, before = time - fault, latest.get(text)
        if before is not None and at - result[before].at <= TOGETHER:
            known = result[before]
            if node not in known.nodes:
                result[before] = known.model_copy(update={"nodes": [*known.nodes, node]})
        else:
            latest[text] = len(result)
            result.append(Event(at=at, nodes=[node], kind=kind, text=text, evidence=evidence))
    return result


def _of_journals(entries: Iterable[Entry]) -> Iterator[tuple[float, str, EventKind, str, str]]:
    for entry in entries:
        for message, kind, text in _SIGNS.get(entry.source, ()):
            if found := re.search(message, entry.message, re.IGNORECASE):
                yield entry.time, entry.node, kind, text.format("", *found.groups(), node=entry.node), entry.message
                break
