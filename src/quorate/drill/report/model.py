"""report.json: the measurements of a drill, in a format that later versions can read.

`docs/report.md` explains it, and `docs/report.schema.json` is generated from these models (`quorate report schema`). A
new field needs a default, so that older reports stay valid. Readers ignore unknown fields. A renamed field, or one with
another meaning, needs a new `SCHEMA`.

Times are seconds, or seconds since the epoch, UTC, unless a field says otherwise.
"""

import enum
import json
from collections.abc import Mapping
from typing import Annotated, Any, Final, Literal

from pydantic import BaseModel, ConfigDict, Field, model_validator

SCHEMA: Final = 3

Seconds = Annotated[float, Field(allow_inf_nan=False)]


class Result(enum.StrEnum):
    """How a drill ended."""

    KEPT = "kept"
    BROKEN = "broken"
    REFUSED = "refused"
    """Not started, because of a safety rule or a missing tool. Nothing was changed."""
    STOPPED = "stopped"
    """Ended without a verdict, by an error or by the user."""


class _Part(BaseModel):
    model_config = ConfigDict(extra="allow", frozen=True, use_attribute_docstrings=True, populate_by_name=True)


class Gap(_Part):
    """A time without a successful operation."""

    start: Seconds
    """The last answer before it."""
    end: Seconds | None
    """The first answer after it; null if there was none until the probe ended."""
    seconds: Seconds
    """Duration; a minimum if there is no end."""


class Outage(_Part):
    """The outage of a service for its clients."""

    gap: Gap
    """The longest one that ends after the fault: the downtime."""
    precision: Seconds
    """Possible error of the downtime in both directions, in seconds."""
    others: list[Gap] = []
    """Further gaps after the fault, longest first."""


class Latency(_Part):
    """Latency of successful operations, in seconds from their due time."""

    writes: int
    p50: Seconds
    p99: Seconds


class Clients(_Part):
    """The operations of a service's clients."""

    rate: Seconds
    """Operations due per second."""
    outcomes: Mapping[str, int]
    """Numbers of `acknowledged`, `refused` and `unknown` operations."""
    complete: bool
    """Whether the probe ran until it was stopped."""
    probe_lag: Seconds
    """The longest delay of the probe itself, not of the service, behind its schedule."""
    outage: Outage | None
    """Null if no operation was acknowledged before the fault, so the outage can't be measured."""
    latency_before: Latency | None
    latency_during: Latency | None = None
    """Of operations due between the fault and the end of the outage; most of them waited for that end."""
    latency_after: Latency | None
    stale: list[int] = []
    """Numbers of the operations that missed an earlier acknowledged write."""

    @property
    def failed(self) -> int:
        """The number of operations for which the client got an error or no answer: refused and unknown ones."""
        return self.outcomes.get("refused", 0) + self.outcomes.get("unknown", 0)


class Promise(_Part):
    """The objective."""

    downtime: Seconds | None
    """Allowed downtime; null if no objective applies, as for more than one failure."""
    lost_writes: int


class Ledger(_Part):
    """The data of one replica, compared with the probe's record. Lists have numbers of operations, ascending."""

    acknowledged: int
    refused: int
    unknown_found: int
    unknown_missing: int
    lost: list[int]
    """Acknowledged, but missing."""
    never_sent: list[int]
    """Found, although refused or never sent."""
    undecided: list[int] = []
    """Found, but not in the record, which is incomplete."""
    duplicated: list[int] = []
    """Found more than once."""
    disordered: list[int] = []
    """Acknowledged, but found behind a later operation of the same client."""
    wrong: list[str] = []
    """Contradictions in the data, in sentences, such as a wrong total of all accounts."""
    redelivered: int = 0
    """The number of repeated deliveries that were marked as such, which is allowed."""


class Verify(_Part):
    """DRBD's comparison of both disks."""

    volume: str
    out_of_sync: int
    """KiB that differ."""
    seconds: Seconds


class Holding(_Part):
    """The data of a service after the drill."""

    nodes: list[str]
    """The nodes with a replica; none for a service without a volume."""
    ledgers: Mapping[str, Ledger]
    """By the node that was active when the data was read."""
    verify: Verify | None
    """Null if the disks were not compared."""


class Phase(_Part):
    """A step of the recovery."""

    name: str
    seconds: Seconds | None
    """From the fault to its end; null if it was not seen."""
    node: str = ""
    """The node whose journal has the evidence."""
    evidence: str = ""
    """The line of the journal."""


class Operations(_Part):
    """All operations of a probe as columns, with an entry per operation, sorted by due time."""

    due: list[int]
    """Due time in microseconds from the fault; negative before it."""
    latency: list[Annotated[int, Field(ge=0)]]
    """Microseconds from the due time until the outcome was known."""
    outcome: Annotated[str, Field(pattern="^[afru]*$")]
    """A letter per operation: `a` acknowledged and successful, `f` acknowledged, but another part of it failed,
    `r` refused, `u` unknown."""
    reasons: Mapping[str, int] = {}
    """Reasons of failed operations with their counts, the most frequent first."""

    @model_validator(mode="after")
    def _even(self) -> "Operations":
        if not len(self.due) == len(self.latency) == len(self.outcome):
            raise ValueError("the columns `due`, `latency` and `outcome` don't have the same length")
        return self


class Service(_Part):
    """The result of one service, or of one address."""

    kept: bool
    broken: list[str]
    """The reasons if it isn't kept, in sentences."""
    lost: int | None
    """Acknowledged operations that a replica lacks; null if not checked."""
    duplicated: int | None = None
    """Operations that a replica has more than once; null if not checked."""
    disordered: int | None = None
    """Operations that a replica has behind a later one; null if not checked."""
    time_to_repair: Seconds | None = None
    """From the fault, or from a later last answer, to the first answer after the downtime; null without one. Its mean
    over several drills is the MTTR."""
    service: str
    what: str
    """The plural of one operation: `rows`."""
    before: str
    """The active node before the fault."""
    after: str | None
    """The active node when the cluster was ready again."""
    volume: str | None
    promise: Promise
    clients: Clients
    holding: Holding
    phases: list[Phase]
    """The phases of its recovery."""
    writes: bool = True
    """Whether its probe writes data that can be checked; false for an address."""
    operations: Operations | None = None
    """Null in a report that was printed and not saved."""


class PowerRequest(_Part):
    """A power request to a BMC."""

    time: Seconds
    client: str
    """The address that sent it."""
    action: str
    """`off`, `on`, `cycle` or `reset`."""


class Reign(_Part):
    """A period in which a node was primary of a volume."""

    node: str
    start: Seconds
    end: Seconds


class Overlap(_Part):
    """Two primaries at once."""

    volume: str
    nodes: list[str]
    start: Seconds
    seconds: Seconds


class Crash(_Part):
    """A crash, from a node's journal."""

    node: str
    kind: str
    """`kernel panic`, `kernel oops`, `kernel bug`, `segmentation fault`, `out of memory` or `core dump`."""
    time: Seconds
    """The time of the first line about it."""
    evidence: str
    """That line."""
    lines: int
    """The number of lines about it."""
    expected: bool
    """Whether the fault itself causes it; then it doesn't break the drill."""


class Holder(_Part):
    """A period in which one host answered for an address."""

    mac: str
    start: Seconds
    end: Seconds
    answers: int


class Contest(_Part):
    """An address that two hosts used at once."""

    address: str
    macs: list[str]
    start: Seconds
    seconds: Seconds
    """From the first time to the last."""
    times: int
    expected: bool
    """Whether the fault itself causes it; then it doesn't break the drill."""


class Audit(_Part):
    """The results from journals, BMC logs and the cluster's state."""

    phases: list[Phase]
    """The phases of the recovery that all services share."""
    fenced: Mapping[str, list[PowerRequest]]
    """By node: requests to its BMC since the fault."""
    reigns: Mapping[str, list[Reign]]
    """By volume: its primaries since the fault."""
    overlaps: list[Overlap]
    journals_unread: Mapping[str, str]
    """By node: why its journal could not be read, or what it lacks."""
    leftovers: list[str]
    """Constraints in the cluster that aren't in the design."""
    failures: list[str] = []
    """Actions of the cluster that failed during the drill."""
    remains: list[str] = []
    """Anything else left behind, in sentences: failed actions, failure counts, nodes in standby or maintenance."""
    crashes: list[Crash] = []
    """Crashes in the journals."""
    holders: Mapping[str, list[Holder]] = {}
    """By address: the hosts that answered ARP requests for it, and when."""
    contests: list[Contest] = []
    """Addresses that two hosts used at once."""
    unasked: Mapping[str, str] = {}
    """By address: why its hosts were not checked."""


class Forecast(_Part):
    """The prediction, saved before the fault."""

    parts: list[str] = []
    """The parts that fail."""
    lost: list[str] = []
    """The nodes that the cluster loses."""
    fenced: list[str] = []
    """The lost nodes that are fenced while the parts are broken."""
    quorate: bool = True
    """Whether the remaining nodes have the majority."""
    fates: Mapping[str, str] = {}
    """By service: its predicted state."""
    why: Mapping[str, str] = {}
    """By service: the result of `quorate check --what-if`."""
    borne: list[str] = []
    """The services whose outage is accepted: several parts failed, or the cluster file has a waiver."""
    damage: Mapping[str, list[Any]] = {}
    """The nodes, BMCs, links and networks that don't work."""


class Glimpse(_Part):
    """The cluster while the parts were broken."""

    lost: list[str] = []
    fenced: list[str] = []
    serving: Mapping[str, str | None] = {}
    """By service: the active node."""
    healed: Seconds | None = None
    """When the healing began."""


class Prediction(_Part):
    """The prediction for a fault beside the observation."""

    forecast: Forecast
    seen: Glimpse
    fates: Mapping[str, str] = {}
    """By probed service: its observed state."""
    differences: list[str] = []
    """The differences, in sentences. Each breaks the drill."""


class Step(_Part):
    """A step of a recovery that Pacemaker's own scheduler predicted."""

    what: str
    """`fence`, `stop`, `demote`, `start` or `promote`."""
    resource: str
    """Empty for the fencing of a node."""
    node: str
    after: list[int] = []
    """The steps that it waits for, as indexes of the list."""


class Takes(_Part):
    """The predicted downtime of a service, from its time budget."""

    expected: Seconds
    longest: Seconds
    """If every step takes its whole time-out."""


class Course(_Part):
    """The recovery plan of Pacemaker's scheduler beside the observation."""

    steps: list[Step]
    takes: Mapping[str, Takes] = {}
    """By service that stops."""
    seconds: list[Seconds | None] = []
    """By step: time from the fault to its end; null if it was not seen."""
    downtimes: Mapping[str, Seconds] = {}
    """By probed service: its downtime, less the precision."""
    differences: list[str] = []
    """The differences, in sentences. Each breaks the drill."""


class EventKind(enum.StrEnum):
    """The subject of an event."""

    FAILURE = "failure"
    FENCING = "fencing"
    QUORUM = "quorum"
    MEMBERSHIP = "membership"
    REPLICATION = "replication"
    RESOURCE = "resource"
    BOOT = "boot"


class Event(_Part):
    """An event of the cluster, from the nodes' journals and the BMCs' logs."""

    at: Seconds
    """Time from the fault."""
    nodes: list[str]
    """The nodes whose journals have it, the first one first."""
    kind: EventKind
    text: str
    """A short description."""
    evidence: str
    """The first line about it."""


class Report(_Part):
    """One drill."""

    version: Literal[3] = Field(default=SCHEMA, alias="schema")
    """3. A program should refuse an unknown number."""
    made_by: str = ""
    """The program and its version."""
    run: str = ""
    """The name of the drill, which is that of its folder."""
    cluster: str = ""
    """The cluster's name."""
    result: Result
    why: str = ""
    """The reason if it was refused or stopped."""
    kept: bool
    """Whether all objectives were met, and all checks passed."""
    broken: list[str] = []
    """The reasons if it isn't kept, in sentences, for all services and the cluster."""
    lost: int | None = None
    """Lost acknowledged operations of all services; null if one was not checked."""
    fault: str
    on: str
    """The target as typed."""
    nodes: list[str] = []
    """The target's nodes."""
    target: str | None = None
    """The target's service, if it has one."""
    injected: Seconds | None = None
    """Time of the fault; null if there was none."""
    over: Seconds | None = None
    """When the cluster was ready again, or the drill stopped waiting for it; null if not known."""
    healed_after: Seconds | None = None
    """Seconds from the fault until the drill healed it; null if the cluster recovered by itself."""
    time_to_ready: Seconds | None = None
    """Seconds from the fault, or from its healing, until the cluster was ready again; null if that took too long. Its
    mean over several drills is the cluster's MTTR."""
    fences: list[str] = []
    """The nodes that the cluster must fence."""
    may_fence: list[str] = []
    thorough: bool = True
    """Whether both replicas of each volume are checked and compared; false with `--quick`."""
    node_kind: str = ""
    """`containers` or `kernels` in a lab, else `hosts`. Empty in older reports, and for a drill without a verdict."""
    services: Mapping[str, Service] = {}
    """By probed service and address."""
    audit: Audit | None = None
    """Null for a drill that was refused or stopped."""
    events: list[Event] = []
    """Sorted by time, while the probes ran."""
    prediction: Prediction | None = None
    """Null for a fault without a prediction."""
    course: Course | None = None
    """Null for a fault that the scheduler can't simulate."""
    problems: list[str] = []
    """Other problems, in sentences."""
    seconds: Seconds = 0.0
    """Duration of the drill."""
    folder: str = ""
    """The original folder."""

    def since(self, moment: float | None) -> float | None:
        """Seconds from the fault to a moment."""
        return None if moment is None or self.injected is None else moment - self.injected

    @property
    def healed(self) -> float | None:
        """Seconds from the fault until the drill healed it; None if the cluster recovered by itself."""
        if self.healed_after is not None or self.prediction is None:
            return self.healed_after
        # Older reports only have the snapshot's time, which without a healing is the same as `over`.
        seen = self.prediction.seen.healed
        return None if seen == self.over else self.since(seen)


def document_schema() -> str:
    """The JSON Schema of report.json, the content of `docs/report.schema.json`."""
    schema = {"$schema": "https://json-schema.org/draft/2020-12/schema", **Report.model_json_schema(by_alias=True)}
    return json.dumps(schema, indent=2) + "\n"
