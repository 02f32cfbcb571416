"""A fault, and the tools that the site provides to inject and heal it."""

import enum
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

from quorate.drill.faults.targets import Aim, Target
from quorate.errors import InputError, Refused
from quorate.progress import Progress

DURATION = 40.0
"""Seconds that most faults last: more than twice the time of a failover, so an unwanted failover would show."""
MARGIN = 60.0
"""Seconds after `DURATION` until the node heals the fault itself, if the drill has not."""


class Power(Protocol):
    """The power supply of the nodes. It works independently of their BMCs, like a switched PDU."""

    async def off(self, node: str) -> None:
        """Cuts a node's power at once."""
        ...

    async def on(self, node: str) -> None:
        """Restores a node's power and starts it. Does nothing if the power is on."""
        ...

    async def is_on(self, node: str) -> bool:
        """Whether a node has power."""
        ...


class Processes(Protocol):
    """The processes of systemd units on the nodes."""

    async def signal(self, node: str, unit: str, signal: str) -> None:
        """Sends a signal to every process of a unit. Raises HostError, also for a unit without processes."""
        ...


class Facility(Protocol):
    """The parts of the facility that the nodes depend on."""

    async def fail(self, parts: Sequence[str]) -> None:
        """Breaks parts, with everything that depends on them alone."""
        ...

    async def heal(self, parts: Sequence[str]) -> None:
        """Repairs these parts and what depends on them. Nodes without power start. Working parts stay as they are."""
        ...


class Commands(Protocol):
    """Programs that run as root on the nodes."""

    pending_timers: set[str]
    """Timers that still have to undo something, because neither the drill nor another node could."""

    async def run(self, node: str, *argv: str) -> None:
        """Runs a program and waits until it ends. Raises HostError."""
        ...

    async def run_later(self, node: str, name: str, seconds: float, *argv: str) -> None:
        """Sets a timer on the node that runs a program, even if the node is unreachable by then. Raises HostError."""
        ...

    async def undo(self, node: str, name: str, *argv: str, others: Sequence[str] = ()) -> None:
        """Runs a timer's program now, if necessary on one of `others`, and removes the timer if that succeeded."""
        ...


class Machine(Protocol):
    """The machines that the nodes run on."""

    async def freeze(self, node: str) -> None:
        """Stops a machine between two instructions. Its power stays on, its clock stops."""
        ...

    async def thaw(self, node: str) -> None:
        """Resumes a frozen machine. Does nothing if it runs or is off."""
        ...

    async def hang(self, node: str) -> None:
        """Stops its processes, but not its kernel. `thaw` resumes them."""
        ...

    async def suspend_ceph(self, *, suspended: bool) -> None:
        """Stops or resumes the processes of Ceph."""
        ...


@dataclass(frozen=True)
class Cut:
    """Frames that a network drops."""

    network: str
    sender: str | None
    """A node; None: any host, including this machine."""
    receiver: str | None
    protocol: str | None = None
    """`tcp` or `udp`, with `ports` (source or destination); None: all traffic."""
    ports: tuple[int, ...] = ()
    longer_than: int | None = None
    """Drops only packets with more bytes than this; None: packets of any length."""


class Network(Protocol):
    """The networks between the nodes."""

    async def cut(self, cuts: Sequence[Cut], every: float | None = None) -> None:
        """Drops these frames and forwards all others. With `every`: on and off in turn, for this many seconds each."""
        ...

    async def mend(self) -> None:
        """Forwards all frames again."""
        ...

    async def connect(self, node: str, network: str, *, connected: bool, carrier: bool) -> None:
        """Connects or cuts one link."""
        ...

    async def impersonate(self, address: str) -> None:
        """Adds a host that claims a service's address."""
        ...

    async def banish(self) -> None:
        """Removes that host, if there is one."""
        ...


class Bmcs(Protocol):
    """The nodes' BMCs."""

    async def misbehave(self, node: str, how: str) -> None:
        """Breaks a BMC: `dead`, `slow`, `stranger` (it rejects every password) or `liar` (it reports "off")."""
        ...

    async def behave(self, node: str) -> None:
        """Repairs it."""
        ...


class Certificates(Protocol):
    """The site's CA."""

    async def put_expired(self, node: str, path: str) -> None:
        """Writes a certificate and key like the front's to a node. The certificate expired an hour ago."""
        ...


class Membership(Protocol):
    """The cluster's membership and state. Every method raises HostError on a time-out."""

    async def wait_until_left(self, node: str) -> None:
        """Waits until a node is no longer a member."""
        ...

    async def wait_until_joined(self, node: str, standby: bool = False) -> None:
        """Waits until a node is a member again: active, or with `standby` in standby."""
        ...

    async def wait_until_idle(self, node: str) -> None:
        """Waits until the cluster, as this node sees it, has no action left to run."""
        ...

    async def wait_until_ready(self) -> None:
        """Waits until the cluster is ready."""
        ...


class Packages(Protocol):
    """The packages on the nodes."""

    async def configure(self, node: str) -> None:
        """Runs the maintainer scripts of the design's packages, as an upgrade does. Raises HostError."""
        ...


class Backups(Protocol):
    """Backups of the database, with its binary logs."""

    async def make(self) -> None:
        """Makes a backup. Raises QuorateError."""
        ...

    async def delete_tables(self) -> None:
        """Drops all tables of the drill's client at the beginning of a second. Raises QuorateError."""
        ...

    async def restore(self) -> None:
        """Restores them as they were at that moment. Does nothing if they are there. Raises QuorateError."""
        ...


class Rebuilding(Protocol):
    """Backups, and the loss and the replacement of all nodes."""

    covered: Mapping[str, float]
    """By service: all operations that were acknowledged before this moment are in the backup."""
    steps: Mapping[str, float]
    """By step of the replacement: its end, in seconds since the epoch."""
    unfinished: str
    """How to continue an interrupted replacement. Empty if none is necessary."""
    shown: Progress
    """Gets the steps. The drill sets it."""

    async def back_up(self) -> None:
        """Makes a backup, and copies later changes. Raises QuorateError."""
        ...

    async def destroy(self) -> None:
        """All nodes lose their power and their disks."""
        ...

    async def rebuild(self) -> None:
        """Starts new nodes in their place, and restores the cluster with its data. Does this only once after a loss.

        Raises QuorateError.
        """
        ...


@dataclass(frozen=True)
class Tools:
    """The tools of a site. A tool that the site doesn't have is None."""

    power: Power | None = None
    processes: Processes | None = None
    facility: Facility | None = None
    commands: Commands | None = None
    machine: Machine | None = None
    network: Network | None = None
    bmcs: Bmcs | None = None
    membership: Membership | None = None
    certificates: Certificates | None = None
    packages: Packages | None = None
    backups: Backups | None = None
    """Only with `backup` in the cluster file, as MariaDB has no binary logs otherwise."""
    rebuilding: Rebuilding | None = None
    """Like `backups`, and only in a lab."""
    in_lab: bool = False
    """The site is a lab, where every fault is allowed."""
    in_containers: bool = False
    """The nodes are containers, which share the kernel of this machine."""
    status: Callable[[], Awaitable[Sequence[str]]] | None = None
    """Gives the faults that `quorate status` reports."""

    @property
    def node_kind(self) -> str:
        """What the nodes are, for reports."""
        return "containers" if self.in_containers else "kernels" if self.in_lab else "hosts"

    @property
    def healing_summary(self) -> str:
        """Whether the fault is healed, or which timers still have to heal it."""
        if self.rebuilding and self.rebuilding.unfinished:
            return self.rebuilding.unfinished
        if self.commands is None or not self.commands.pending_timers:
            return "The fault is healed."
        return (
            f"The fault is not healed yet. These timers will do it: {', '.join(sorted(self.commands.pending_timers))}."
        )


class Fencing(enum.StrEnum):
    """Whether the cluster fences nodes because of a fault."""

    NONE = "nobody"
    """Fencing a node breaks the drill."""
    ALLOWED = "it may be"
    """It depends on timing: the failed part may be restarted before the cluster notices."""
    REQUIRED = "it must be"
    """The cluster can't know the state of the lost nodes."""
    ANY_NODE = "any node may be"
    """Which nodes remain depends on timing."""


class Lost(enum.StrEnum):
    """The nodes that leave the cluster because of a fault."""

    NONE = "nobody"
    TARGET = "target"
    MINORITY = "lesser"
    """The fault separates the target from the other nodes. The side without a majority is lost, or both sides."""


_MISSING = {
    "web": "it has no HTTP interface",
    "configuration": "it has no configuration file of its own",
    "address": "it has no virtual address",
    "volume": "it has no replicated volume",
    "certificate": "it is not behind the front, which has the certificate",
    "keys": "it issues no tokens",
}


async def nothing_to_heal(_tools: "Tools", _target: Target) -> None:
    """The `heal` of a fault that ends by itself: a service or daemon is restarted, a node restarts or is fenced."""


@dataclass(frozen=True)
class Fault:
    """A fault: how to inject and heal it, and the effects that a drill must expect."""

    name: str
    needs: tuple[str, ...]
    """The fields of `Tools` that it uses."""
    description: str
    """The effect, with the placeholders `{target}` and `{service}`. `docs/drills.md` has the same list."""
    inject: Callable[[Tools, Target], Awaitable[None]]
    heal: Callable[[Tools, Target], Awaitable[None]]
    """Undoes what is left of the fault. Safe to call at any time, also if nothing is left or no node is reachable."""
    prepare: Callable[[Tools, Target], Awaitable[None]] | None = None
    """What the drill does before the fault, with the load running."""
    cuts: Callable[[Target], Sequence[Cut]] | None = None
    """The frames that it drops, for a fault that does nothing else."""
    lost: Lost = Lost.NONE
    fencing: Fencing = Fencing.NONE
    """For the lost nodes; if no node is lost, for the target."""
    lasts: float = 0.0
    """Minimum duration in seconds, after which the drill heals the fault. 0: the cluster must recover by itself."""
    cuts_power: bool = False
    """The lost nodes are off immediately, so from then on they can't be primary."""
    disables_bmcs: bool = False
    """The BMCs of the lost nodes fail, too: no node is fenced before the fault is healed."""
    bmcs_lie: bool = False
    """The BMCs of the lost nodes report "off" while the nodes run. The audit must not trust them."""
    nodes_leave: bool = False
    """The nodes leave the cluster in an orderly way and return. The drill waits until it has seen them leave."""
    targets_service: bool = False
    """The target is a service on a node, not the node."""
    failed_operation: tuple[str, int] | None = None
    """The operation of the service's resource that fails, and its OCF exit status. Pacemaker's scheduler predicts the
    recovery from it. `monitor` if a restart helps, `start` if it doesn't."""
    service_needs: str = ""
    """The field of `Target` that the service must have for this fault: a key of `_MISSING`."""
    targets_parts: bool = False
    """The target is one or more parts of the facility. The effect is predicted and lasts until the drill heals it."""
    predicted: bool = False
    """The effect is a loss of nodes, which the dependency graph can predict."""
    objectives_apply: bool = True
    """The objectives for downtime apply."""
    visible_to_clients: bool = False
    """No cluster can hide it from clients. The objectives for downtime apply from the end of the fault, and no service
    may move, as that would not help."""
    nothing_moves: bool = False
    """Clients are served all the time, and no service may move."""
    finding: str = ""
    """The code of the finding that `quorate check --live` must report during the fault."""
    crashes: tuple[str, ...] = ()
    """The crashes that it causes on its target (`drill.audit.crashes.Kind`). Any other crash breaks the drill."""
    total_loss: bool = False
    """All nodes are lost with their disks. So no target is necessary, and only what is in a backup must survive."""
    unprobed: tuple[str, ...] = ()
    """The services whose data can't survive. The drill leaves them out."""
    needs_server: bool = False
    """Only the first server of a lab shows its effect."""
    evacuates: bool = False
    """Its target is the first server's compute node. The drill heals it when the server runs on another one."""
    needs_kernel: str = ""
    """Why it isn't possible in a container, as a clause. Empty if it is."""
    safe: bool = False
    """It is allowed on a real cluster: every effect ends by itself or by a timer on the node."""
    default_targets: tuple[str, ...] = ("one",)
    """The targets for `--all`; `*` stands for each probed service."""
    during: str = ""
    """The work that it interrupts (`overlap.WORK`)."""
    one_out: bool = False
    """A node of the database is in standby before it."""
    targets_link: bool = False
    """The target is one link of a host."""
    needs_containers: bool = False
    """The lab can do it only to a container."""
    hidden_from_status: bool = False
    """No part of the cluster fails, so `quorate status` may say "Healthy" during its outage."""

    @property
    def overlaps(self) -> bool:
        """Whether it overlaps with work, or with a standby."""
        return bool(self.during) or self.one_out

    def check_aim(self, aim: Aim) -> None:
        """Checks the type of the target. Raises InputError."""
        if self.targets_service and aim.service is None:
            raise InputError(
                f"{self.name} needs a service on a node as its target",
                where=f"--on {aim.text}",
                todo="choose one of: active:SERVICE, standby:SERVICE, NODE:SERVICE, NODE:UNIT",
            )

    def check(self, target: Target, tools: Tools) -> None:
        """Checks that the fault is possible and allowed on this target and site. Raises Refused."""
        if tools.in_containers and self.needs_kernel:
            raise Refused(
                f"{self.name} needs nodes with kernels of their own: {self.needs_kernel}",
                todo="Run `quorate lab down`, then `quorate lab up --nodes kernels`.",
            )
        if self.targets_service and not target.units:
            raise Refused(f"{target.service} has no processes of its own on {target}")
        if self.targets_service and self.service_needs and not getattr(target, self.service_needs):
            raise Refused(f"{self.name} is not possible for {target.service}: {_MISSING[self.service_needs]}")
        if missing := self.missing(tools):
            raise Refused(
                f"{self.name} needs {', '.join(missing)}, which this site doesn't have",
                todo="Write `backup: {to: FOLDER}` under `services: database:` in the cluster file, and run "
                "`quorate apply`."
                if tools.in_lab
                else "Run the drill on the site's twin: `quorate lab up --as FILE` starts it.",
            )
        if self.cuts and not self.cuts(target):
            raise Refused(
                f"{self.name} on {target} would cut nothing", todo="Choose nodes that have such links to other nodes."
            )
        self.check_place(tools.in_lab)

    def check_place(self, in_lab: bool) -> None:
        """Checks that the fault is allowed on this kind of site. Raises Refused."""
        if not self.safe and not in_lab:
            raise Refused(
                f"{self.name} is allowed in a lab only",
                means="It deletes the disks of all nodes."
                if self.total_loss
                else "If this machine failed during the drill, the fault would remain.",
                todo="Run the drill on the site's twin: `quorate lab up --as FILE` starts it.",
            )

    def missing(self, tools: Tools) -> list[str]:
        """The tools that it needs and this site doesn't have."""
        kernel = ["kernel"] if tools.in_containers and self.needs_kernel else []
        return [*kernel, *(need for need in self.needs if getattr(tools, need) is None)]

    def loses(self, target: Target, nodes: Sequence[str]) -> tuple[str, ...]:
        """Those of all `nodes` that the cluster loses."""
        match self.lost:
            case Lost.NONE:
                return ()
            case Lost.TARGET:
                return target.nodes
            case Lost.MINORITY:
                rest = tuple(node for node in nodes if node not in target.nodes)
                if 2 * len(rest) > len(nodes):
                    return target.nodes
                return rest if 2 * len(target.nodes) > len(nodes) else tuple(nodes)
