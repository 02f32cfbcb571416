"""Resources: Pacemaker must detect a failure and react to it correctly."""

import math
from collections import Counter
from collections.abc import Collection, Iterable, Iterator

from quorate.proof.evidence import Evidence, Pacemaker, Spot
from quorate.proof.evidence.kinds import DRBD
from quorate.proof.evidence.pacemaker import (
    FOREVER,
    Holder,
    Location,
    Operation,
    Pair,
    Primitive,
    is_true,
    score,
    score_text,
    seconds,
    value,
)
from quorate.proof.lint.drbd import shares_disks
from quorate.proof.lint.fence_devices import fencing_enabled
from quorate.proof.lint.hosts import spot
from quorate.proof.lint.queries import (
    LEFT_FAILED,
    PROMOTED,
    banned_from,
    monitors,
    service_resources,
)
from quorate.proof.lint.relations import Relations, has_one_primary
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, Missing, on_hosts, on_pacemaker, property_spot

ROLES = frozenset({"", "started", "stopped", "promoted", "unpromoted", "master", "slave"})
CURRENT_ROLES = {"master": "Promoted", "slave": "Unpromoted"}
DROPPED_AGENTS = ("ocf:openstack:", "upstart:", "heartbeat:", "nagios:")
"""Agents that current releases no longer ship or run (Pacemaker 3.0's release notes; Debian for openstack)."""


def _settings(pacemaker: Pacemaker, resources: Iterable[Primitive | Holder], name: str) -> Iterator[tuple[str, Pair]]:
    """Each value of a meta attribute that always applies to one of the resources, with the name of its owner."""
    owners = {each.meta[name]: each.id for each in pacemaker.resources if name in each.meta}
    for pair in dict.fromkeys(each.options[name] for each in resources if name in each.options):
        if not pair.conditional:
            yield owners.get(pair, "rsc_defaults"), pair


def _is_on(pair: Pair | None) -> bool:
    """Whether an option is always true. One with a rule is for a planned time."""
    return pair is not None and not pair.conditional and is_true(pair.value)


def default_spot(pacemaker: Pacemaker, name: str) -> Spot:
    """The place of a resource default, also of one that isn't set."""
    pair = pacemaker.defaults.get(name)
    return pair.spot if pair else Spot(pacemaker.source, 0, f"rsc_defaults, {name}")


@on_pacemaker("obsolete-master", WARNING)
def clones_are_promotable(pacemaker: Pacemaker, _: Evidence) -> Found:
    """From Pacemaker 2 on, no resource uses the obsolete element `<master>`.

    Pacemaker 3.0 converts `<master>` into a promotable clone when it loads the configuration. Scripts that still write
    `<master>` then fail.

    Fix: Replace it with a clone that has `promotable=true`, `promoted-max` and `promoted-node-max`. In Pacemaker 3.0,
    `cibadmin --upgrade` does this.
    """
    if pacemaker.is_before_2:
        return  # it knows no other promotable clone
    for holder in pacemaker.holders.values():
        if holder.kind == "master":
            yield Hit(holder.spot, f"{holder.id} is a `<master>` resource")


@on_pacemaker("old-role-name", WARNING)
def roles_have_current_names(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Roles have their current names, Promoted and Unpromoted.

    Pacemaker 2.1 and 3.0 still accept Master and Slave, with a warning. Later releases may ignore them.

    Fix: Write `Promoted` for `Master`, `Unpromoted` for `Slave` and `promoted-max` for `master-max`.
    """
    if pacemaker.release and pacemaker.release < (2, 1):
        return  # it doesn't know the current names
    for where, role in _roles(pacemaker):
        if role.lower() in CURRENT_ROLES:
            yield Hit(where, f"the role is {role}, which is now {CURRENT_ROLES[role.lower()]}")
    for holder in pacemaker.holders.values():
        for name in ("master-max", "master-node-max"):
            if name in holder.meta and holder.kind == "clone":
                yield Hit(
                    holder.meta[name].spot, f"`{name}` of {holder.id} is now `{name.replace('master', 'promoted')}`"
                )


@on_pacemaker("unknown-role", ERROR)
def roles_exist(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Constraints and monitors only use roles that Pacemaker has.

    A constraint or a monitor for an unknown role has no effect.

    Fix: Use `Started`, `Stopped`, `Promoted` or `Unpromoted`.
    """
    is_old = bool(pacemaker.release) and pacemaker.release < (2, 1) and pacemaker.schema_version < (3, 7)
    known = ROLES - {"promoted", "unpromoted"} if is_old else ROLES
    for where, role in _roles(pacemaker):
        if role.lower() not in known:
            yield Hit(where, f"`{role[:40]}` isn't a role")


def _roles(pacemaker: Pacemaker) -> Iterator[tuple[Spot, str]]:
    seen: set[tuple[Spot, str]] = set()
    for primitive in pacemaker.primitives.values():
        seen.update((op.spot, op.role) for op in primitive.operations)
    seen.update((each.spot, each.role) for each in pacemaker.locations)
    for each in pacemaker.colocations:
        seen.update(((each.spot, each.role), (each.spot, each.other_role)))
    return iter(sorted(seen))


@on_pacemaker("no-monitor", WARNING)
def every_resource_is_monitored(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Every resource has a recurring monitor.

    Pacemaker only detects failures through monitors. Without one, a failed resource still counts as running.

    Fix: Add `op monitor interval=10s timeout=20s`.
    """
    for primitive in service_resources(pacemaker):
        if monitors(primitive):
            continue
        written = [each for each in primitive.operations if each.name == "monitor"]
        if any(not each.has_role for each in written):
            what = f"{primitive.id} only has monitors for roles of a promotable clone, but it isn't in one"
            yield Hit(primitive.spot, what, "Set `promotable=true` for its clone, or delete `role` from the monitor.")
        else:
            off = any(not each.enabled for each in written)
            yield Hit(primitive.spot, f"{primitive.id} {'has a disabled monitor' if off else 'has no monitor'}")


@on_pacemaker("no-promoted-monitor", ERROR)
def promoted_instances_are_monitored(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A promotable clone has a monitor for each role.

    A monitor without a role, or for `Unpromoted`, doesn't run on the promoted instance. If the instance that clients
    use fails, Pacemaker doesn't detect it.

    Fix: Add a second monitor with `role=Promoted` and another interval.
    """
    for primitive in service_resources(pacemaker):
        clone = pacemaker.clone_of(primitive.id)
        roles = {each.role.lower() for each in monitors(primitive)}
        if clone and clone.promotable and clone.kind != "bundle" and roles and not roles & PROMOTED:
            yield Hit(primitive.spot, f"{primitive.id} has no monitor for its promoted instance")


@on_pacemaker("same-interval", ERROR)
def monitors_have_different_intervals(pacemaker: Pacemaker, _: Evidence) -> Found:
    """All monitors of a resource have different intervals.

    Pacemaker identifies an operation by its name and interval. If two are the same, it runs only one of them.

    Fix: Make one interval a second longer.
    """
    for primitive in pacemaker.primitives.values():
        counted = Counter(each.interval for each in monitors(primitive))
        for each in monitors(primitive):
            if counted.pop(each.interval, 1) > 1:
                yield Hit(each.spot, f"{primitive.id} has two monitors every {each.interval:g} s")


@on_pacemaker("on-fail-ignored", WARNING)
def failures_lead_to_a_recovery(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Every failed operation leads to a recovery.

    With `on-fail=ignore`, a failed resource counts as running. With `on-fail=block`, it stays failed until an operator
    acts. After a failed stop, `block` also prevents the failover that fencing would allow.

    Fix: Delete `on-fail`. Pacemaker then restarts a resource after a failed monitor, and fences the node after a failed
    stop.
    """
    for primitive in service_resources(pacemaker) if fencing_enabled(pacemaker) else ():
        for each in (*primitive.operations, *(pacemaker.operation(primitive.id, name) for name in ("start", "stop"))):
            if each.on_fail not in LEFT_FAILED or not each.enabled:
                continue
            if default := each.defaults.get("on-fail"):
                yield Hit(default.spot, f"op_defaults has `on-fail={each.on_fail}`")
            else:
                yield Hit(each.spot, f"{primitive.id} has `on-fail={each.on_fail}` for its {each.name}")


@on_pacemaker("no-stickiness", WARNING)
def resources_stay(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Resources stay where they are when a node returns.

    If `resource-stickiness` is 0, Pacemaker may move services whenever a node joins. Every move is an unnecessary
    outage.

    Fix: Set the resource default `resource-stickiness` above 0, and above the scores of constraints that prefer a node.
    Keep it below those of colocations that keep resources apart.
    """
    for primitive in service_resources(pacemaker):
        if pacemaker.clone_of(primitive.id) or pacemaker.is_conditional(primitive.id, "resource-stickiness"):
            continue
        if score(pacemaker.meta(primitive.id, "resource-stickiness")) <= 0:
            yield Hit(default_spot(pacemaker, "resource-stickiness"), "`resource-stickiness` is not set or 0")
            return


@on_pacemaker("fails-back", WARNING)
def preferences_are_weaker_than_stickiness(pacemaker: Pacemaker, _: Evidence) -> Found:
    """No resource prefers a node more than its stickiness.

    If the preference is stronger, the service moves back as soon as the preferred node returns. That causes a second,
    unplanned outage, and the target is a node that has just failed.

    Fix: Lower the constraint's score below `resource-stickiness`, or delete the constraint.
    """
    relations = Relations(pacemaker)
    for each in filter(_is_preference, pacemaker.locations):
        for id_ in each.resources if each.score > 0 else ():
            members = pacemaker.members_of(id_)
            if all(pacemaker.primitives[name].is_fencing for name in members):
                continue
            is_single = (
                has_one_primary(pacemaker, id_) if each.role.lower() in PROMOTED else not pacemaker.clone_of(members[0])
            )
            moving = {*members, *(name for name in relations.with_colocated(id_) if not pacemaker.clone_of(name))}
            if not is_single or any(pacemaker.is_conditional(name, "resource-stickiness") for name in moving):
                continue
            scores = _preferences(pacemaker, moving)
            here, elsewhere = scores.pop(each.node, -FOREVER), max(scores.values(), default=FOREVER)
            stickiness = sum(score(pacemaker.meta(name, "resource-stickiness")) for name in moving)
            if here - elsewhere > stickiness:
                what = f"{id_} prefers {each.node} by {score_text(each.score)}"
                whose = "its stickiness" if len(moving) == 1 else "the stickiness of all that moves with it"
                yield Hit(each.spot, f"{what}, but {whose} is {score_text(stickiness)}")


def _is_preference(location: Location) -> bool:
    """Whether a constraint is for one node, and permanent."""
    is_temporary = location.id.startswith(("cli-", "drbd-fence-", "quorate-fence-"))
    return not (location.conditional or location.negated or is_temporary)


def _preferences(pacemaker: Pacemaker, ids: Collection[str]) -> dict[str, float]:
    """By node that may run primitives together: the sum of their scores."""
    found = [*dict.fromkeys(each for id_ in ids for each in pacemaker.locations_of[id_])]
    found = [each for each in found if not each.id.startswith("cli-")]
    scores = dict.fromkeys(pacemaker.allowed(found, pacemaker.nodes), 0.0)
    for each in filter(_is_preference, found):
        if each.node in scores:
            scores[each.node] += each.score
    return scores


@on_pacemaker("endless-restarts", WARNING)
def repeated_failures_move_a_resource(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A resource that fails repeatedly moves to another node.

    By default `migration-threshold` is INFINITY. If a service fails again and again, Pacemaker always restarts it on
    the same faulty node.

    Fix: Set the resource defaults `migration-threshold=3` and `failure-timeout=300s`.
    """
    for primitive in service_resources(pacemaker):
        if pacemaker.is_conditional(primitive.id, "migration-threshold"):
            continue
        threshold = score(pacemaker.meta(primitive.id, "migration-threshold"), FOREVER)
        if threshold in (0, FOREVER) and len(pacemaker.members) > 1:
            todo = f"Set the resource defaults `migration-threshold=3` and `failure-timeout={_long_enough(pacemaker)}`."
            yield Hit(default_spot(pacemaker, "migration-threshold"), "`migration-threshold` has no limit", todo)
            return


@on_pacemaker("failures-never-expire", WARNING)
def failures_expire(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Failures expire after a while.

    With `migration-threshold` but without `failure-timeout`, Pacemaker counts failures forever. After three in a year,
    for example, a node may not run the resource until an operator runs `cleanup`. If the other node then fails, a
    failover isn't possible.

    Fix: Set the resource default `failure-timeout`, for example to `300s`.
    """
    for primitive in service_resources(pacemaker):
        if pacemaker.is_conditional(primitive.id, "failure-timeout"):
            continue
        threshold = score(pacemaker.meta(primitive.id, "migration-threshold"), FOREVER)
        if 0 < threshold < FOREVER and not seconds(pacemaker.meta(primitive.id, "failure-timeout")):
            what = "`failure-timeout` is not set, so failures never expire"
            todo = f"Set the resource default `failure-timeout`, for example to `{_long_enough(pacemaker)}`."
            yield Hit(default_spot(pacemaker, "failure-timeout"), what, todo)
            return


@on_pacemaker("failure-timeout-short", ERROR)
def failures_outlast_operations(pacemaker: Pacemaker, _: Evidence) -> Found:
    """`failure-timeout` is longer than the resource's monitors and promotions may take.

    With a shorter `failure-timeout`, a failure expires before a hanging resource can fail again. The count never
    reaches `migration-threshold`, and Pacemaker retries the resource on the faulty node again and again. The same
    applies to starts with `start-failure-is-fatal=false`.

    Fix: Set `failure-timeout` above the longest time-out of these operations.
    """
    for primitive in service_resources(pacemaker):
        if score(pacemaker.meta(primitive.id, "migration-threshold"), FOREVER) in (0, 1, FOREVER):
            continue  # nothing depends on the count, or the first failure moves the resource
        kept = seconds(pacemaker.meta(primitive.id, "failure-timeout"))
        longest = max(_counted(pacemaker, primitive), key=pacemaker.timeout, default=None)
        if kept and longest and kept <= pacemaker.timeout(longest):
            what = f"failures of {primitive.id} expire after {kept:g} s, but its {longest.name} may take"
            yield Hit(longest.spot, f"{what} {pacemaker.timeout(longest):g} s")


def _counted(pacemaker: Pacemaker, primitive: Primitive) -> list[Operation]:
    """The operations whose failures count towards `migration-threshold`. A failed stop always leads to fencing."""
    names = ["promote"] if pacemaker.is_promotable(primitive.id) else []
    names += [] if is_true(pacemaker.property("start-failure-is-fatal"), default=True) else ["start"]
    return [*monitors(primitive), *(pacemaker.operation(primitive.id, name) for name in names)]


def _long_enough(pacemaker: Pacemaker) -> str:
    """A `failure-timeout` for all resources: 300 s, or more if their operations may take longer."""
    counted = [each for primitive in service_resources(pacemaker) for each in _counted(pacemaker, primitive)]
    longest = max(map(pacemaker.timeout, counted), default=0)
    return f"{max(300, 60 * math.ceil(1.2 * longest / 60))}s"


@on_pacemaker("start-failure-loops", ERROR)
def failed_starts_move_a_resource(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A resource that can't start on one node is tried on another.

    With `start-failure-is-fatal=false` and no `migration-threshold`, Pacemaker repeats the failed start on the same
    node forever.

    Fix: Delete `start-failure-is-fatal`, or set `migration-threshold` and `failure-timeout`.
    """
    if is_true(pacemaker.property("start-failure-is-fatal"), default=True):
        return
    for primitive in service_resources(pacemaker):
        if score(pacemaker.meta(primitive.id, "migration-threshold"), FOREVER) in (0, FOREVER):
            yield Hit(
                property_spot(pacemaker, "start-failure-is-fatal"),
                f"a failed start of {primitive.id} is repeated on the same node forever",
            )
            return


@on_pacemaker("maintenance-left-on", ERROR)
def nothing_is_in_maintenance(pacemaker: Pacemaker, _: Evidence) -> Found:
    """The cluster, its nodes and its resources aren't in maintenance mode.

    In maintenance mode, Pacemaker at most monitors resources. It doesn't restart them, move them or fence a node for
    them.

    Fix: Set `maintenance-mode=false` for the cluster. For a node run `crm node ready NODE` or `pcs node unmaintenance
    NODE`. For a resource delete `maintenance` and `is-managed`.
    """
    if _is_on(pacemaker.properties.get("maintenance-mode")):
        yield Hit(property_spot(pacemaker, "maintenance-mode"), "the whole cluster is in maintenance mode")
    for node in pacemaker.nodes.values():
        if _is_on(node.attributes.get("maintenance")):
            yield Hit(node.attributes["maintenance"].spot, f"{node.name} is in maintenance mode")
    for owner, pair in _settings(pacemaker, pacemaker.resources, "maintenance"):
        if is_true(pair.value):
            what = "the resource default `maintenance` is true"
            yield Hit(pair.spot, f"{owner} is in maintenance mode" if pacemaker.has(owner) else what)
    for owner, pair in _settings(pacemaker, pacemaker.resources, "is-managed"):
        if not is_true(pair.value, default=True):
            what = "the resource default `is-managed` is false"
            yield Hit(pair.spot, f"{owner} has `is-managed=false`" if pacemaker.has(owner) else what)


@on_pacemaker("standby-left-on", WARNING)
def no_node_is_in_standby(pacemaker: Pacemaker, _: Evidence) -> Found:
    """No node is in standby.

    A node in standby has a vote, but runs no resources. It can't replace another node.

    Fix: Run `crm node online NODE` or `pcs node unstandby NODE`.
    """
    for node in pacemaker.nodes.values():
        if _is_on(node.attributes.get("standby")):
            yield Hit(node.attributes["standby"].spot, f"{node.name} is in standby")


@on_pacemaker("resource-stopped", WARNING)
def no_resource_is_disabled(pacemaker: Pacemaker, _: Evidence) -> Found:
    """No resource is disabled.

    `target-role=Stopped` keeps a resource stopped, and `Unpromoted` keeps a clone without a primary. Such a setting is
    often left over from maintenance.

    Fix: Run `crm resource start NAME` or `pcs resource enable NAME`, or delete the resource.
    """
    if _is_on(pacemaker.properties.get("stop-all-resources")):
        where = property_spot(pacemaker, "stop-all-resources")
        yield Hit(where, "`stop-all-resources` is true", "Set `stop-all-resources=false`.")
    services = [*service_resources(pacemaker)]
    promotable = [each for each in services if pacemaker.is_promotable(each.id)]
    for resources, roles in ((services, ("stopped",)), (promotable, ("unpromoted", "slave"))):
        for owner, pair in _settings(pacemaker, resources, "target-role"):
            if pair.value.lower() in roles:
                todo = "" if pacemaker.has(owner) else "Delete the resource default `target-role`."
                yield Hit(pair.spot, f"{owner} has `target-role={pair.value}`", todo)


@on_pacemaker("asymmetric-no-location", ERROR)
def every_resource_may_run_somewhere(pacemaker: Pacemaker, _: Evidence) -> Found:
    """In an opt-in cluster, every resource is allowed on at least one node.

    With `symmetric-cluster=false`, a resource only runs where a location constraint allows it. Without such a
    constraint it never starts, and a fence device never fences.

    Fix: Add a location constraint with a score of 0 or more for each node that may run the resource.
    """
    if is_true(pacemaker.property("symmetric-cluster"), default=True):
        return
    allowed = {name for each in pacemaker.locations if each.score > -FOREVER for name in each.resources}
    follows = {each.resource for each in pacemaker.colocations if each.score == FOREVER}
    tops = dict.fromkeys(pacemaker.top(id_) for id_ in pacemaker.primitives)
    for id_ in tops:
        inner = {name for each in pacemaker.members_of(id_) for name in (each, *pacemaker.primitives[each].within)}
        if not inner & (allowed | follows):
            where = (pacemaker.primitives.get(id_) or pacemaker.holders[id_]).spot
            yield Hit(where, f"{id_} isn't allowed on any node")


@on_pacemaker("drbd-clone", ERROR)
def drbd_is_a_pair_with_one_primary(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A DRBD resource is a promotable clone with one primary, and one instance on each node.

    Two primaries destroy any file system that isn't a cluster file system. Without `promotable=true`, no instance
    becomes primary. A second instance on the same node has no disk.

    Fix: Set `promotable=true promoted-max=1 promoted-node-max=1 clone-node-max=1` for the clone, and `clone-max` to the
    number of replicas.
    """
    for primitive in service_resources(pacemaker):
        if primitive.agent not in DRBD:
            continue
        clone = pacemaker.clone_of(primitive.id)
        if clone is None or not clone.promotable:
            yield Hit(primitive.spot, f"{primitive.id} isn't in a promotable clone")
            continue
        primaries = 2 if shares_disks(pacemaker) else 1
        for names, most in ((("promoted-max", "master-max"), primaries), (("clone-node-max",), 1)):
            if score(value(clone.options, *names), 1) > most:
                found = next(clone.options[name] for name in names if name in clone.options)
                yield Hit(found.spot, f"`{names[0]}` of {clone.id} is {found.value}")
        size = value(clone.options, "clone-max")
        follows = any(each.resource == clone.id and each.score == FOREVER for each in pacemaker.colocations)
        if score(size, len(pacemaker.members)) < 2 and not follows:  # else its replica is on another site
            yield Hit(
                clone.spot,
                f"`clone-max` of {clone.id} is {size or len(pacemaker.members)}, so there is no second replica",
            )


@on_pacemaker("drbd-without-notify", ERROR)
def drbd_gets_notifications(pacemaker: Pacemaker, _: Evidence) -> Found:
    """DRBD's agent gets notifications, or is configured to work without them.

    Without `notify=true`, the agent refuses to work or detects a stop of the peer too late.
    `ignore_missing_notifications=true` states that this is intended.

    Fix: Set `notify=true` for the clone.
    """
    for primitive in service_resources(pacemaker):
        clone = pacemaker.clone_of(primitive.id)
        ignored = is_true(value(primitive.parameters, "ignore_missing_notifications"))
        if primitive.agent in DRBD and clone and not ignored and not is_true(value(clone.options, "notify")):
            yield Hit(clone.spot, f"{clone.id} has no `notify=true`")


@on_pacemaker("agent-obsolete", WARNING)
def agents_are_still_shipped(pacemaker: Pacemaker, _: Evidence) -> Found:
    """No resource uses an agent that current releases have dropped.

    After the next upgrade of the host, the resource can't start.

    Fix: Use an `ocf:` agent, or `systemd:UNIT`.
    """
    for primitive in service_resources(pacemaker):
        if primitive.agent.startswith(DROPPED_AGENTS):
            yield Hit(primitive.spot, f"{primitive.id} uses the dropped agent {primitive.agent}")


@on_hosts("agent-missing", ERROR)
def agents_are_installed(evidence: Evidence) -> Found:
    """Every resource agent is installed on all nodes that may run the resource.

    A failover to a node without the agent fails with `not installed`. Pacemaker doesn't retry after this error.

    Fix: Install the agent's package on all nodes.
    """
    pacemaker = evidence.pacemaker
    if pacemaker is None:
        return
    for name in evidence.nodes:
        host = evidence.hosts.get(name)
        if host is None or host.agents is None:
            yield Missing(f"the agents that are installed on {name}")
            continue
        never = banned_from(pacemaker, name)
        for primitive in service_resources(pacemaker):
            kind, _, agent = primitive.agent.partition(":")
            if kind == "ocf" and primitive.id not in never and agent not in host.agents and agent != "pacemaker:remote":
                yield Hit(spot(host), f"{primitive.agent} isn't installed on {name}, but {primitive.id} needs it")
