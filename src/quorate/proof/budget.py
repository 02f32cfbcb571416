"""The expected outage after a failure, step by step with the source of each figure, against the objective.

lost node:     detection + fencing + starts, in order + load balancer
dead process:  monitor interval + stop + start
lost link:     monitor interval of the link + dampening + stops + starts on another node, after those of
               services that move first
hanging disk:  limit for a disk without progress + monitor interval + fencing + starts, in order

Detection times come from corosync.conf. Start times aren't in any configuration, so they are medians of a few drills in
the lab, or assumptions for services without a drill. The output marks both. The drills ran on an earlier version with
slower steps, so the estimates are rather too long.
"""

import dataclasses
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.kinds import daemon_of
from quorate.proof.evidence.pacemaker import Primitive, seconds, value
from quorate.proof.lint.addresses import floating
from quorate.proof.lint.fence_devices import (
    KDUMP,
    WATCHDOG,
    agent_name,
    cuts_off,
    devices,
    fencing_enabled,
    time_limit,
    uses_shared_disk,
)
from quorate.proof.lint.fencer import Fencer, Fencing
from quorate.proof.lint.queries import PROMOTED, monitors
from quorate.proof.lint.sbd_settings import MSGWAIT, watchdog_wait
from quorate.proof.services import Service
from quorate.services.blocks.links import DAMPENING, INTERVAL, PREFIX, SILENCE

DRILLS = "measured: median of power cuts in the lab, docs/measured.md"
SWITCHES = "measured: median of planned switch-overs in the lab, docs/measured.md"
ASSUMED = "assumed, not measured"
FENCING = 4.4
"""Seconds from the new membership until a node is confirmed off by IPMI: the median of four power cuts."""
KDUMP_WAITS = 60.0
"""Default of its parameter `timeout`, fence_kdump(8)."""
MSGWAIT_SOURCE = "SBD's default, the disk's header wasn't read"
_PROMOTE = {"ocf:quorate:drbd": 1.3, "ocf:linbit:drbd": 2.9}
_DEMOTE = {"ocf:quorate:drbd": 0.1, "ocf:linbit:drbd": 1.2}
_MOUNT = {"ocf:quorate:filesystem": 0.65, "ocf:heartbeat:Filesystem": 3.05}
_UNMOUNT = {"ocf:quorate:filesystem": 0.2, "ocf:heartbeat:Filesystem": 4.1}
"""By agent, in seconds: medians of 3 to 12 runs. Agents that start many programs take longer."""
MARIADB, MARIADB_STOPS = 3.05, 1.8
START = 2.0
STOP = 1.0
ADDRESS = 1.0
HAPROXY = ("/etc/quorate/haproxy.cfg", "/etc/haproxy/haproxy.cfg")
COROSYNC_DEFAULT, COROSYNC_2_DEFAULT = 3.0, 1.0
"""Token time-outs in seconds. No distribution ships Pacemaker 1 with Corosync 3."""
BALANCER = "time until the load balancer removes the backend"
BROKERS = "measured: median of 3 drills in the lab, docs/measured.md; Erlang starts slowly on the lab's CPU"
APIS = "measured: Keystone and Glance in the lab, docs/measured.md; Python starts slowly on the lab's CPU"
_STARTS = {
    "ocf:quorate:rabbitmq": (57.3, BROKERS),
    "ocf:quorate:openstack-api": (10.0, APIS),
}
"""Seconds from the start of the agent until the daemon responds, and the source of the figure."""


@dataclass(frozen=True)
class Stage:
    """One step of an outage, in seconds. `limit` is its maximum, if it has a time-out."""

    name: str
    seconds: float
    source: str
    limit: float | None = None


@dataclass(frozen=True)
class Budget:
    """The expected outage of a service after one kind of failure."""

    service: str
    failure: str
    """`node`, `process`, `link` or `disk` (a disk that hangs)."""
    parts: tuple[Stage, ...]
    objective: float | None
    move: tuple[Stage, ...] = ()
    """The last of the parts, if the service leaves a running node: its stops and starts."""
    moves_after: frozenset[str] = frozenset()
    """Resources that must have started before this move begins, if they move, too."""

    @property
    def expected(self) -> float:
        """Seconds, if every step takes its usual time."""
        return sum(part.seconds for part in self.parts)

    @property
    def worst(self) -> float:
        """Seconds, if every step succeeds just before its time-out."""
        return sum(part.limit if part.limit is not None else part.seconds for part in self.parts)

    @property
    def is_balanced(self) -> bool:
        """Whether the recovery consists of the load balancer's change to another backend alone."""
        return [part.name for part in self.parts] == [BALANCER]

    @property
    def is_met(self) -> bool:
        """Whether the expected outage is within the objective. True without an objective."""
        return self.objective is None or self.expected <= self.objective

    def cheapest(self) -> str:
        """The longest step that a setting controls, in words."""
        movable = [part for part in self.parts if part.source.split(",")[0] in ("corosync.conf", "monitor", "delay")]
        if not movable:
            return "No setting shortens it. Run the service on several nodes behind a load balancer instead."
        part = max(movable, key=lambda each: each.seconds)
        return f"The longest step that a setting controls is the {part.name}: {part.seconds:.1f} s ({part.source})."


def budgets(
    evidence: Evidence,
    service: Service,
    objective: float | None,
    fencing: tuple[Stage, ...] | None = None,
    remote: str = "",
) -> tuple[Budget, ...]:
    """The outage after the loss of the active node, of the process alone, and of the node's link to clients.

    `fencing` is the result of `fencing_stages`, which is the same for all services. `remote` is the active node, if
    that is a remote one.
    """
    pacemaker = evidence.pacemaker
    if pacemaker is None:
        return ()
    fencing = fencing_stages(evidence) if fencing is None else fencing
    starting = tuple(_starting(pacemaker, service))
    detection = _lost_connection(pacemaker, remote) if remote else _detection(evidence)
    awaited = (*_waited_for(pacemaker, service), *_moves_after(pacemaker, service))
    if all(id_ in pacemaker.primitives and pacemaker.meta(id_, "requires") in ("quorum", "nothing") for id_ in awaited):
        # Only in the worst case: Pacemaker may begin the fencing in an earlier transition.
        fencing = tuple(dataclasses.replace(each, seconds=0, source="not awaited, by `requires`") for each in fencing)
    takeover = (*detection, *fencing, *starting) if starting else ()
    node = (*takeover, *_balancer(evidence, service, sum(part.seconds for part in takeover)))
    found = [Budget(service.name, "node", node, objective)] if node else []
    balanced = not _is_active_on_one_node(pacemaker, service) and tuple(_balancer(evidence, service, 0.0))
    if process := balanced or tuple(_process(pacemaker, service)):
        found.append(Budget(service.name, "process", process, objective))
    if starting and (link := tuple(_link(pacemaker, service))):
        move = (*_stopping(pacemaker, service), *starting)
        found.append(Budget(service.name, "link", (*link, *move), objective, move, _moves_after(pacemaker, service)))
    if starting and (disk := tuple(_disk(pacemaker, service))):
        found.append(Budget(service.name, "disk", (*disk, *fencing, *starting), objective))
    return tuple(found)


def with_dependencies(own: Iterable[Budget], services: Iterable[Service]) -> tuple[Budget, ...]:
    """The budgets of several services. A service is down at least as long as those on which it depends."""
    own, services = tuple(own), tuple(services)
    own = tuple(_in_turn(each, own, services) for each in own)
    known = {(each.service, each.failure): each for each in own if each.failure != "process"}
    depends_on = {service.name: service.depends_on for service in services}
    found = []
    for each in own:
        beneath = ((name, each.failure) for name in depends_on.get(each.service, ()))
        longest = max((known[key] for key in beneath if key in known), key=lambda other: other.expected, default=each)
        if longest.expected > each.expected:
            what = f"recovery of {longest.service}, on which it depends"
            part = Stage(what, longest.expected, f"the time budget of {longest.service}", longest.worst)
            each = dataclasses.replace(each, parts=(part,))
        found.append(each)
    return tuple(found)


def _in_turn(budget: Budget, all_budgets: Iterable[Budget], services: Iterable[Service]) -> Budget:
    """The budget of a service that leaves a node only after another one has."""
    first = {service.name for service in services if budget.moves_after.intersection(service.primitives)}
    before = [each for each in all_budgets if each.failure == budget.failure and each.service in first]
    if not before:
        return budget
    last = max(before, key=lambda each: each.expected)
    what = f"recovery of {last.service}, which moves first"
    part = Stage(what, last.expected, f"the time budget of {last.service}", last.worst)
    return dataclasses.replace(budget, parts=(part, *budget.move))


def _moves_after(pacemaker: Pacemaker, service: Service) -> frozenset[str]:
    """The resources of other services that start before those of this service stop."""
    own = {pacemaker.top(id_) for id_ in _waited_for(pacemaker, service)}
    return frozenset(
        each.first
        for each in pacemaker.orders
        if (each.first_action, each.then_action) == ("start", "stop") and each.then in own
    ).difference(service.primitives)


def _detection(evidence: Evidence) -> Iterator[Stage]:
    conf = evidence.corosync
    if conf is None:
        default = COROSYNC_2_DEFAULT if evidence.pacemaker and evidence.pacemaker.is_before_2 else COROSYNC_DEFAULT
        token = default + 0.65 * max(len(evidence.nodes) - 2, 0)
        source = f"Corosync's default for {len(evidence.nodes)} nodes, without corosync.conf"
        yield Stage("token time-out", token, source)
        yield Stage("consensus time-out", 1.2 * token, source)
        return
    token_source = "corosync.conf, token" if conf.totem.number("token", 0) else "corosync.conf, token by default"
    consensus = "consensus" if conf.totem.get("consensus") else "consensus by default, 1.2 times token"
    yield Stage("token time-out", conf.token, token_source, conf.token)
    yield Stage("consensus time-out", conf.consensus, f"corosync.conf, {consensus}", conf.consensus)


def _lost_connection(pacemaker: Pacemaker, remote: str) -> Iterator[Stage]:
    """A remote node has no Corosync. Only the monitor of its connection detects its loss."""
    for monitor in sorted(monitors(pacemaker.primitives[remote]), key=lambda each: each.interval)[:1]:
        for name, length in (("interval", monitor.interval), ("time-out", pacemaker.timeout(monitor))):
            yield Stage(f"monitor {name} of {remote}", length, f"monitor, {name}", length)


def fencing_stages(evidence: Evidence) -> tuple[Stage, ...]:
    """The steps for the node whose fencing takes longest."""
    pacemaker = evidence.pacemaker
    if pacemaker is None or not fencing_enabled(pacemaker):
        return ()
    fencer = Fencer(pacemaker, evidence)
    ways = (tuple(_levels(pacemaker, evidence, each)) for each in map(fencer.of, fencer.machines) if each.works)
    return (*max(ways, key=lambda stages: sum(each.seconds for each in stages), default=()), *_delayed(pacemaker))


def _levels(pacemaker: Pacemaker, evidence: Evidence, fencing: Fencing) -> Iterator[Stage]:
    for device in fencing.failed:
        waits = limit = time_limit(pacemaker, device)
        if agent_name(device) == KDUMP:
            waits = min(limit, seconds(value(device.parameters, "timeout")) or KDUMP_WAITS)
        yield Stage(f"failed attempt with {device.id}", waits, "delay, the time-out of this fence device", limit)
    for device in fencing.by:
        limit = time_limit(pacemaker, device)
        if agent_name(device) == WATCHDOG:
            waits = watchdog_wait(pacemaker, evidence)
            yield Stage("watchdog time-out", waits, "delay, stonith-watchdog-timeout", waits)
        elif uses_shared_disk(device):
            yield Stage("SBD message time-out (msgwait)", MSGWAIT, MSGWAIT_SOURCE, limit)
        elif cuts_off(pacemaker, device):
            yield Stage("fencing", FENCING, DRILLS, limit)


def _delayed(pacemaker: Pacemaker) -> Iterator[Stage]:
    expected, longest = _delay(pacemaker)
    if longest:
        yield Stage("fencing delay", expected, "delay, of the fence devices or priority-fencing-delay", longest)


def _delay(pacemaker: Pacemaker) -> tuple[float, float]:
    """The expected and the longest fencing delay. Up to `pcmk_delay_max`, the delay is random."""

    def longest(device: Primitive, *names: str) -> float:
        texts = [each for name in names for each in re.split(r"[\s;,]+", value(device.parameters, name) or "") if each]
        return max((seconds(each.rpartition(":")[2]) or 0.0 for each in texts), default=0.0)

    always = seconds(pacemaker.property("priority-fencing-delay")) or 0.0
    least = [longest(device, "pcmk_delay_base", "delay") for device in devices(pacemaker)]
    most = [longest(device, "pcmk_delay_max") for device in devices(pacemaker)]
    expected = [(low + max(low, high)) / 2 for low, high in zip(least, most, strict=True)]
    return max([always, *expected]), max([always, *least, *most])


def duration(action: str, agent: str, *, is_address: bool = False) -> tuple[float, str]:
    """The usual seconds of a `start`, `stop`, `promote` or `demote`, and the source of the figure."""
    is_database = daemon_of(agent) == "mysql" and "galera" not in agent
    if action in ("stop", "demote"):
        known = _DEMOTE if action == "demote" else {agent: MARIADB_STOPS} if is_database else _UNMOUNT
        return (known[agent], SWITCHES) if agent in known else (STOP, ASSUMED)
    if agent in (known := _PROMOTE if action == "promote" else _MOUNT):
        return known[agent], DRILLS
    if action == "start" and is_database:
        return MARIADB, DRILLS
    return (START, ASSUMED) if action == "promote" else _STARTS.get(agent, (ADDRESS if is_address else START, ASSUMED))


def _starting(pacemaker: Pacemaker, service: Service) -> Iterator[Stage]:
    """The resources that start one after the other."""
    addresses = {primitive.id for primitive, _ in floating(pacemaker)}
    for id_ in _waited_for(pacemaker, service):
        agent, clone = pacemaker.primitives[id_].agent, pacemaker.clone_of(id_)
        action = "promote" if clone and clone.promotable else "start"
        name = "promotion" if action == "promote" else "mount" if agent in _MOUNT else action
        figure = duration(action, agent, is_address=id_ in addresses)
        yield Stage(f"{name} of {id_}", *figure, limit=_limit(pacemaker, id_, action))


def _link(pacemaker: Pacemaker, service: Service) -> Iterator[Stage]:
    """From the loss of a monitored link until the service begins to stop. No node is fenced."""
    watchers = [each for each in pacemaker.primitives.values() if each.agent == "ocf:quorate:links"]
    moving = [id_ for id_ in service.primitives if _moves(pacemaker, id_)]
    ruled = _ruled(pacemaker)
    if not watchers or not any({id_, pacemaker.top(id_)} & ruled for id_ in moving):
        return
    watcher = watchers[0]
    yield Stage("interval of the link monitor", INTERVAL, "ocf:quorate:links", INTERVAL)
    yield Stage("time-out of the link monitor", SILENCE, "ocf:quorate:links", SILENCE)
    dampening = seconds(value(watcher.parameters, "dampening")) or float(DAMPENING)
    yield Stage("dampening of the link monitors", dampening, "delay, the parameter dampening", dampening)


def _disk(pacemaker: Pacemaker, service: Service) -> Iterator[Stage]:
    """From the first request that a hanging disk doesn't complete until the node is fenced."""
    own = {pacemaker.top(id_) for id_ in service.primitives}
    beside = {each.resource for each in pacemaker.colocations if each.other in own}
    for agent in pacemaker.primitives.values():
        limit = seconds(value(agent.parameters, "patience"))
        if agent.agent == "ocf:quorate:backing-disk" and agent.id in beside and limit:
            interval = min((each.interval for each in monitors(agent)), default=0.0)
            yield Stage("limit for a disk without progress", limit, "delay, the parameter patience", limit)
            yield Stage(f"monitor interval of {agent.id}", interval, "monitor, interval", interval)


def _stopping(pacemaker: Pacemaker, service: Service) -> Iterator[Stage]:
    """The resources that stop one after the other on a running node."""
    for id_ in reversed(_waited_for(pacemaker, service)):
        agent, clone = pacemaker.primitives[id_].agent, pacemaker.clone_of(id_)
        action = "demote" if clone and clone.promotable else "stop"
        name = "demotion" if action == "demote" else "unmount" if agent in _UNMOUNT else action
        yield Stage(f"{name} of {id_}", *duration(action, agent), limit=_limit(pacemaker, id_, action))


def _ruled(pacemaker: Pacemaker) -> set[str]:
    """The resources with a location rule on the state of links."""
    locations = pacemaker.document.iterfind("configuration/constraints/rsc_location")
    return {
        str(each.get("rsc"))
        for each in locations
        if any(str(rule.get("attribute")).startswith(PREFIX) for rule in each.iterfind("rule/expression"))
    }


def _waited_for(pacemaker: Pacemaker, service: Service) -> list[str]:
    """The resources that move one after the other. An address moves in parallel, unless there is nothing else."""
    whole = [id_ for id_ in service.primitives if _moves(pacemaker, id_)]
    addresses = {primitive.id for primitive, _ in floating(pacemaker)}
    return [id_ for id_ in whole if id_ not in addresses] or whole[:1]


def _moves(pacemaker: Pacemaker, id_: str) -> bool:
    """Whether a resource must start or be promoted elsewhere after the loss of its node."""
    clone = pacemaker.clone_of(id_)
    return clone is None or clone.promotable or pacemaker.instances(id_) == 1


def _limit(pacemaker: Pacemaker, id_: str, name: str) -> float:
    return pacemaker.timeout(pacemaker.operation(id_, name))


def _balancer(evidence: Evidence, service: Service, before: float) -> Iterator[Stage]:
    """How long a load balancer still sends requests to a lost backend after the failover (`before`)."""
    for host, path in ((host, path) for host in evidence.hosts.values() for path in HAPROXY):
        file = host.files.get(path)
        if (
            file
            and file.text
            and re.search(rf"^(backend|listen) {re.escape(service.name)}\s*$", file.text, re.MULTILINE)
        ):
            delay = balancer_delay(file.text, has_requests=True)
            if delay > before:
                yield Stage(
                    BALANCER,
                    delay - before,
                    f"{path}: inter, fall",
                    balancer_delay(file.text) - before,
                )
            return


def balancer_delay(text: str, *, has_requests: bool = False) -> float:
    """Seconds until HAProxy removes a lost backend.

    The first check fails `inter` after the last good one, then `fall` - 1 more follow, `fastinter` apart. HAProxy's
    defaults are 2 s and 3 checks. With `on-error fastinter`, a failed request brings the first check forward.
    """
    inter = [_haproxy_time(each) for each in re.findall(r"\binter (\d\w*)", text)]
    fast = [_haproxy_time(each) for each in re.findall(r"\bfastinter (\d\w*)", text)]
    fall = [int(each) for each in re.findall(r"\bfall (\d{1,4})\b", text)]
    if not inter and not fall and " check" not in text:
        return 0.0
    slow = max(inter, default=2.0)
    later = max(fast, default=slow)
    first = later if has_requests and re.search(r"\bobserve\b.*\bon-error fastinter\b", text) else slow
    return first + (max(fall, default=3) - 1) * later


def _haproxy_time(text: str) -> float:
    """A duration in HAProxy's format: milliseconds without a unit."""
    return int(text) / 1000 if text.isdigit() else seconds(text) or 2.0


def _is_active_on_one_node(pacemaker: Pacemaker, service: Service) -> bool:
    """Whether the service is active on one node at a time: it has a resource, other than an address, that moves."""
    addresses = {primitive.id for primitive, _ in floating(pacemaker)}
    return any(_moves(pacemaker, id_) for id_ in service.primitives if id_ not in addresses)


def _process(pacemaker: Pacemaker, service: Service) -> Iterator[Stage]:
    """The restart of the daemon, which is the last resource that starts. Nothing if no monitor detects it."""
    alone = _is_active_on_one_node(pacemaker, service)
    whole = [each for each in service.primitives if alone or _moves(pacemaker, each)]
    addresses = {primitive.id for primitive, _ in floating(pacemaker)}
    servers = [each for each in whole if each not in addresses] or whole
    if not servers:
        return
    id_, clone = servers[-1], pacemaker.clone_of(servers[-1])
    recurring = monitors(pacemaker.primitives[id_])
    fitting = [each for each in recurring if clone is None or not clone.promotable or each.role.lower() in PROMOTED]
    if not fitting:
        return
    monitor = min(fitting, key=lambda each: each.interval)
    most = monitor.interval + pacemaker.timeout(monitor)
    yield Stage(f"monitor interval of {id_}", monitor.interval, "monitor, interval", most)
    stop = _limit(pacemaker, id_, "stop")
    yield Stage(f"stop of {id_}", STOP, ASSUMED, stop)
    start = duration("start", pacemaker.primitives[id_].agent)
    yield Stage(f"start of {id_}", *start, limit=_limit(pacemaker, id_, "start"))
