"""Constraints: resources must run on the right node, start in the right order, and be able to fail over."""

import re
from dataclasses import replace
from graphlib import CycleError

from quorate.cluster.graphs import children_first
from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.kinds import ADDRESSES, DRBD, WATCHES
from quorate.proof.evidence.pacemaker import (
    FOREVER,
    REMOTE,
    Colocation,
    Location,
    Order,
    Primitive,
    is_true,
    score,
    value,
)
from quorate.proof.lint.agent_table import agent_of
from quorate.proof.lint.queries import PROMOTED, locations, places, share_one_node
from quorate.proof.lint.relations import Relations, has_one_primary
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, on_pacemaker

_EARLY = (*ADDRESSES, "ocf:heartbeat:SendArp")
"""May start before the data is available: clients then get a refusal at once instead of a time-out."""
_FOR_ADDRESS = re.compile(r"ocf:\w+:(SendArp|IPsrcaddr|Route|portblock|MailTo|azure-lb|aws[ev]ip|\w+-vpc-move-\w+)")
"""Agents that accompany an address, but serve no client."""
_INSTEAD = {"promote": "start", "demote": "stop"}
_HANDLERS = ("drbd-fence-by-handler-", "quorate-fence-")


def mandatory(pacemaker: Pacemaker) -> list[Order]:
    """The order constraints that aren't optional."""
    return [each for each in pacemaker.orders if each.kind.lower() in ("mandatory", "serialize") and each.then]


def _is_drbd(pacemaker: Pacemaker, id_: str) -> bool:
    """Whether this is a promotable clone of DRBD's agent, or a resource in one."""
    agents = {pacemaker.primitives[each].agent for each in pacemaker.members_of(id_)}
    return not agents.isdisjoint(DRBD) and pacemaker.is_promotable(id_)


def _needs_promotion(pacemaker: Pacemaker, id_: str) -> bool:
    """Whether the instances of a promotable clone do nothing before their promotion."""
    agents = {pacemaker.primitives[each].agent for each in pacemaker.members_of(id_)}
    return not agents.isdisjoint((*DRBD, "ocf:heartbeat:galera")) and pacemaker.is_promotable(id_)


@on_pacemaker("constraint-unresolved", ERROR)
def constraints_name_existing_resources(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Every constraint names existing resources.

    Pacemaker ignores a constraint for a missing resource. Its tools also refuse every further change while the
    configuration is invalid.

    Fix: Correct the name, or delete the constraint.
    """
    for name, where in pacemaker.references:
        if not pacemaker.has(name):
            yield Hit(where, f"there is no resource {name}")


@on_pacemaker("location-unknown-node", WARNING)
def locations_name_existing_nodes(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """Every location constraint names an existing node.

    With a misspelled or removed node the constraint has no effect.

    Fix: Correct the name, or delete the constraint.
    """
    nodes = {*pacemaker.nodes, *evidence.nodes}
    bundles = tuple(f"{each.id}-" for each in pacemaker.holders.values() if each.kind == "bundle")
    for each in pacemaker.locations:
        is_unknown = each.node and each.node not in nodes and not (bundles and each.node.startswith(bundles))
        if nodes and is_unknown:
            yield Hit(each.spot, f"{each.id} names {each.node}, which isn't a node of this cluster")


@on_pacemaker("role-never-applies", ERROR)
def constraints_name_possible_roles(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Constraints name roles and promotions only for promotable clones.

    No other resource is ever promoted or demoted, so the constraint has no effect. An order without `then-action`
    repeats its `first-action`.

    Fix: Delete the role from the constraint, or write `Started`.
    """
    roles = [
        (each, id_, each.role)
        for each in pacemaker.locations
        for id_ in each.resources
        if each.role.lower() in PROMOTED
    ]
    named: list[tuple[Location | Colocation | Order, str, str]] = [*roles]
    for one in pacemaker.colocations:
        named += [(one, one.resource, one.role), (one, one.other, one.other_role)]
    for order in pacemaker.orders:
        named += [(order, order.first, order.first_action), (order, order.then, order.then_action)]
    applied = {each.id for each, id_, _ in roles if pacemaker.is_promotable(id_)}  # by a pattern or a set
    for each, id_, word in named:
        members = pacemaker.members_of(id_)
        if not members or each.id in applied or any(pacemaker.is_promotable(member) for member in members):
            continue
        if word.lower() in (*PROMOTED, "unpromoted", "slave", *_INSTEAD):
            todo = f"Write the action `{_INSTEAD[word]}` for {id_}." if word in _INSTEAD else ""
            yield Hit(each.spot, f"{each.id} has `{word}` for {id_}, which is in no promotable clone", todo)


@on_pacemaker("colocation-without-role", ERROR)
def colocations_name_the_promoted_role(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A resource that needs the primary of a promotable clone is colocated with the promoted role.

    Without the role, Pacemaker may place it on the node of a replica. There a file system can't be mounted, and clients
    of a database's address can't write.

    Fix: Set `with-rsc-role="Promoted"` in the constraint. In crmsh: `colocation NAME inf: RESOURCE CLONE:Promoted`.
    """
    with_primary = {
        (each.resource, each.other) for each in pacemaker.colocations if each.other_role.lower() in PROMOTED
    }
    with_any = [each for each in pacemaker.colocations if each.other_role.lower() in ("", "started")]
    with_any = [each for each in with_any if each.score > 0 and pacemaker.is_promotable(each.other)]
    others = Relations(replace(pacemaker, colocations=tuple({*pacemaker.colocations}.difference(with_any))))
    for each in with_any:
        follower = pacemaker.members_of(each.resource)[:1]
        if not follower or (each.resource, each.other) in with_primary:
            continue
        if others.with_colocated(each.resource).intersection(pacemaker.members_of(each.other)):
            continue  # further constraints tie it to a role
        alone = pacemaker.clone_of(follower[0]) is None and has_one_primary(pacemaker, each.other)
        if _is_drbd(pacemaker, each.other) or alone:
            yield Hit(
                each.spot, f"{each.resource} is colocated with any instance of {each.other}, not with the promoted one"
            )


@on_pacemaker("order-not-after-promotion", ERROR)
def orders_wait_for_the_promotion(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A resource that needs the primary of DRBD or Galera starts after the promotion.

    Both start long before they are promoted. In between, DRBD's device isn't writable, and MariaDB doesn't run.

    Fix: Set `first-action="promote" then-action="start"` in the constraint. In crmsh: `order NAME Mandatory:
    CLONE:promote FILESYSTEM:start`.
    """
    after = _predecessors(pacemaker)
    for each in mandatory(pacemaker):
        if not (each.first_action == each.then_action == "start" and _needs_promotion(pacemaker, each.first)):
            continue
        if not all(_waits_for_promotion(after, id_, each.first, pacemaker) for id_ in pacemaker.members_of(each.then)):
            yield Hit(each.spot, f"{each.then} waits for the start of {each.first}, not for its promotion")


@on_pacemaker("colocation-without-order", ERROR)
def colocated_resources_are_ordered(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A resource that is colocated with a primary also has an order constraint.

    A colocation sets the node, not the sequence. Pacemaker starts the resource during the promotion, and the start
    fails.

    Fix: Add an order constraint: first `promote` the clone, then `start` the resource.
    """
    after = _predecessors(pacemaker)
    for each in pacemaker.colocations:
        to_primary = each.other_role.lower() in PROMOTED and pacemaker.is_promotable(each.other)
        is_beside = each.role.lower() in PROMOTED  # two primaries on one node don't need each other
        if each.score != FOREVER or not to_primary or is_beside:
            continue
        early = [
            id_ for id_ in _dependents(pacemaker, each) if not _waits_for_promotion(after, id_, each.other, pacemaker)
        ]
        if early:
            yield Hit(
                each.spot, f"{early[0]} runs with the primary of {each.other}, but doesn't wait for its promotion"
            )


def _dependents(pacemaker: Pacemaker, each: Colocation) -> list[str]:
    return [
        id_
        for id_ in pacemaker.members_of(each.resource)
        if pacemaker.primitives[id_].agent not in _EARLY and not pacemaker.primitives[id_].is_fencing
    ]


@on_pacemaker("order-without-colocation", WARNING)
def ordered_resources_are_colocated(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A resource runs on the node of the file system, the primary or the address with which it is ordered.

    With an order constraint alone, Pacemaker may mount the file system on one node and start the service on another.
    Or it starts an address on a node without its daemon, and clients reach nothing.

    Fix: Add a colocation constraint with the score `INFINITY`, or put both resources into a group.
    """
    required, preferred = Relations(pacemaker), Relations(pacemaker, least=1)
    for each in pacemaker.orders:
        first, then = each.first, each.then
        needed, later = ([pacemaker.primitives[id_] for id_ in pacemaker.members_of(one)] for one in (first, then))
        if not ({each.first_action, each.then_action} <= {"start", "promote"} and needed and later):
            continue
        if any(one.is_fencing for one in later) or share_one_node(pacemaker, first, then):
            continue
        is_local = any(map(_is_node_local, needed))
        is_needed = each.kind.lower() != "optional" and each.then_action == "start"
        if is_needed and (is_local or _is_for_address(pacemaker, preferred, each)):
            follower, leader, relations = then, first, required if is_local else preferred
            is_shared = pacemaker.clone_of(needed[0].id) or any(one.agent in ADDRESSES for one in needed)
            if pacemaker.clone_of(later[0].id) and is_shared:
                continue  # both run on every node, or the clone is a client
        elif _lacks_server(pacemaker, preferred, first, then):
            follower, leader, relations = first, then, preferred
        elif _lacks_server(pacemaker, preferred, then, first):
            follower, leader, relations = then, first, preferred
        else:
            continue
        beside = relations.with_colocated(follower)
        if beside.isdisjoint(pacemaker.members_of(leader)) and not _are_apart(pacemaker, required, first, then):
            what = f"{then} starts after {first}, but may run on another node"
            yield Hit(each.spot, what, _to_colocate(pacemaker, follower, leader))


def _to_colocate(pacemaker: Pacemaker, follower: str, leader: str) -> str:
    """How a resource comes to run beside another one, without a loss of instances."""
    if pacemaker.instances(follower) > 1:
        return f"Run {leader} on all nodes of {follower}, or take the resource out of its clone and add a colocation."
    role = ":Promoted" if pacemaker.is_promotable(leader) else ""
    todo = f"Add a colocation. In crmsh: `colocation {follower}-with-{leader} inf: {follower} {leader}{role}`."
    if places(pacemaker, follower, pacemaker.nodes).isdisjoint(places(pacemaker, leader, pacemaker.nodes)):
        todo += " Before that, change the location constraints: they leave no node for both."
    return todo


def _are_apart(pacemaker: Pacemaker, relations: Relations, one: str, other: str) -> bool:
    """Whether a colocation is meant to keep two resources on different nodes."""
    sides = [relations.with_colocated(id_) for id_ in (one, other)]
    return any(
        here.intersection(pacemaker.members_of(each.resource)) and there.intersection(pacemaker.members_of(each.other))
        for each in pacemaker.colocations
        for here, there in (sides, sides[::-1])
        if each.score < 0
    )


def _lacks_server(pacemaker: Pacemaker, relations: Relations, address: str, server: str) -> bool:
    """Whether an address runs with no server, and may run on a node without this one."""
    known, unrelated = pacemaker.primitives, (*ADDRESSES, *WATCHES, REMOTE)
    if pacemaker.instances(address) > 1 or all(
        known[id_].agent not in ADDRESSES for id_ in pacemaker.members_of(address)
    ):
        return False
    if all(known[id_].agent in unrelated or known[id_].is_fencing for id_ in pacemaker.members_of(server)):
        return False
    for each in (known[id_] for id_ in relations.with_colocated(address)):
        if not (each.agent in unrelated or _FOR_ADDRESS.fullmatch(each.agent) or _is_node_local(each)):
            return False
    if pacemaker.instances(server) == 1:
        return True
    if any(each.conditional for each in locations(pacemaker, address)):
        return False  # it may follow an attribute that the server's agent sets
    nodes = places(pacemaker, server, pacemaker.members)
    is_everywhere = pacemaker.instances(server) >= len(nodes) and nodes >= places(pacemaker, address, pacemaker.members)
    return has_one_primary(pacemaker, server) or not is_everywhere


def _is_for_address(pacemaker: Pacemaker, relations: Relations, order: Order) -> bool:
    """Whether an order starts the address of a primary or an export. A group with an address may be a client
    instead.
    """
    known = pacemaker.primitives
    is_primary = order.first_action == "promote" and has_one_primary(pacemaker, order.first)
    is_export = any(
        agent_of(known[id_]).before_address and not pacemaker.clone_of(id_) for id_ in pacemaker.members_of(order.first)
    )
    addresses = [known[id_].agent in _EARLY for id_ in pacemaker.members_of(order.then)]
    if not (is_primary or is_export) or not any(addresses):
        return False
    return all(addresses) or not any(known[id_].agent in _EARLY for id_ in relations.with_colocated(order.first))


def _is_node_local(primitive: Primitive) -> bool:
    """Whether only processes on the same node can use a resource."""
    return any(each.startswith(("mount ", "lvm ", "device ", "drbd")) for each in agent_of(primitive).provides)


@on_pacemaker("order-loop", ERROR)
def orders_have_no_loop(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Order constraints don't form a loop.

    Pacemaker starts none of the resources in a loop, or ignores an arbitrary constraint of it.

    Fix: Delete one order constraint of the loop.
    """
    edges: dict[tuple[str, str], dict[tuple[str, str], Order]] = {}
    for each in mandatory(pacemaker):
        edges.setdefault((each.first, each.first_action), {})[(each.then, each.then_action)] = each
    try:
        children_first(edges, lambda action: edges.get(action, ()))
    except CycleError as error:
        ring = error.args[1]
        names = ", ".join(name for name, _ in (*ring, ring[0]))
        yield Hit(edges[ring[-1]][ring[0]].spot, f"order constraints form a loop: {names}")


@on_pacemaker("leftover-constraint", WARNING)
def no_constraint_is_left_over(pacemaker: Pacemaker, _: Evidence) -> Found:
    """No constraint is left over from a `move` or `ban` command.

    A `move` or `ban` command can create a permanent constraint. The resource then never runs on a node again, or always
    returns to one.

    Fix: Run `crm resource clear NAME` or `pcs resource clear NAME`.
    """
    for each in pacemaker.locations:
        if each.id.startswith(("cli-ban-", "cli-prefer-", "cli-standby-")):
            effect, word = ("bans", "from") if each.id.startswith("cli-ban-") else ("ties", "to")
            node = f" {word} {each.node}" if each.node else ""
            yield Hit(each.spot, f"{each.id} still {effect} {', '.join(each.resources)}{node}")


@on_pacemaker("replica-fenced-off", ERROR)
def no_replica_is_fenced_off(pacemaker: Pacemaker, _: Evidence) -> Found:
    """No constraint of a fence-peer handler is left over.

    DRBD uses this constraint to prevent the promotion of an outdated replica. While it exists, only one copy of the
    data is current, and a failover isn't possible. A handler deletes it after the resync. If it stays, that handler has
    failed.

    Fix: Run `drbdadm status` on both nodes. If both disks are UpToDate and connected, delete the constraint: `cibadmin
    --delete --xml-text '<rsc_location id="ID"/>'`.
    """
    for each in pacemaker.locations:
        if each.id.startswith(_HANDLERS):
            others = f" on all nodes except {each.node}" if each.negated and each.node else ""
            yield Hit(each.spot, f"{each.id} prevents the promotion of {', '.join(each.resources)}{others}")


@on_pacemaker("one-node-only", ERROR)
def every_resource_has_two_nodes(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """Every resource may run on at least two nodes.

    If constraints allow only one node, the resource can't fail over.

    Fix: Change or delete the location constraint, so that a second node may run the resource.
    """
    nodes = evidence.nodes or pacemaker.members
    if len(nodes) < 2:
        return
    everywhere = {*nodes, *(name for name, node in pacemaker.nodes.items() if node.kind != "bundle")}
    for id_ in dict.fromkeys(pacemaker.top(each) for each in pacemaker.primitives):
        members = [pacemaker.primitives[each] for each in pacemaker.members_of(id_)]
        if not members or any(each.is_fencing or each.agent == REMOTE for each in members):
            continue
        mine = [each for each in locations(pacemaker, id_) if not each.id.startswith(("cli-", *_HANDLERS))]
        running = [each for each in mine if each.role.lower() not in PROMOTED]
        for verb, counting in (("run", running), ("be promoted", mine if pacemaker.is_promotable(id_) else [])):
            left = pacemaker.allowed(counting, everywhere)
            is_guest = any(node in left and pacemaker.nodes[node].kind == "guest" for node in pacemaker.nodes)
            if len(left) == 1 and counting and not is_guest:  # a guest node fails over itself
                yield Hit(counting[0].spot, f"{id_} may only {verb} on {min(left)}")
                break


def _predecessors(pacemaker: Pacemaker) -> dict[str, set[str]]:
    """By ID: everything that a resource directly waits for. Members of a group wait for the previous member.

    `NAME` stands for a promotion, `NAME!` for a start, `NAME<` for the orders of a group.
    """
    found: dict[str, set[str]] = {}
    for each in pacemaker.orders:  # also optional ones: the start is in the same transition as the promotion
        if each.then_action in ("start", "promote"):
            found.setdefault(each.then, set()).add(each.first if each.first_action == "promote" else f"{each.first}!")
    for holder in pacemaker.holders.values():
        previous = ""
        for child in holder.children if holder.kind == "group" else ():
            found.setdefault(child, set()).add(f"{holder.id}<")
            if previous and is_true(pacemaker.meta(holder.id, "ordered"), default=True):
                found[child].add(f"{previous}!")
            previous = child
    return found


def _waits_for_promotion(after: dict[str, set[str]], id_: str, goal: str, pacemaker: Pacemaker) -> bool:
    """Whether a resource waits, directly or indirectly, for the promotion of another (`goal`)."""
    goals = {goal, *pacemaker.members_of(goal)}
    goals |= {holder for each in pacemaker.members_of(goal) for holder in pacemaker.primitives[each].within}
    todo, seen = [id_, *pacemaker.primitives[id_].within], set()
    while todo:
        each = todo.pop()
        if each in seen:
            continue
        seen.add(each)
        for before in after.get(each, ()):
            if before in goals:
                return True
            name = before.rstrip("!<")
            if before.endswith("<"):  # what the group waits for, its members wait for
                todo.append(name)
            elif name not in goals:
                todo += [name, *pacemaker.members_of(name)[-1:]]
    return False


@on_pacemaker("clone-not-interleaved", ERROR)
def clones_wait_for_their_own_node(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A clone that depends on another clone has `interleave=true`.

    Otherwise each instance waits for all instances of the other clone, not only for the one on its node. If one of them
    fails, or a node returns, Pacemaker stops the dependent clone on all nodes, also on healthy ones.

    Fix: Set the meta attribute `interleave=true` for the dependent clone.
    """
    orders = (each for each in pacemaker.orders if each.kind.lower() == "mandatory" and each.requires_all)
    waiting = [(each.then, each.first) for each in orders]
    for dependent, other in dict.fromkeys(waiting):
        clones = [pacemaker.holders.get(pacemaker.top(id_)) for id_ in (dependent, other)]
        if any(clone is None or clone.kind not in ("clone", "master") for clone in clones) or clones[0] == clones[1]:
            continue
        clone = clones[0]
        assert clone
        several = all(score(value(each.options, "clone-max"), 2) > 1 for each in clones if each)
        if several and not is_true(pacemaker.meta(clone.id, "interleave")):
            what = f"{clone.id} waits for all instances of {pacemaker.top(other)}, because it has no `interleave=true`"
            yield Hit(clone.spot, what)
