"""The configuration meets the requirements of the agents in `agent_table`."""

from collections.abc import Iterator

from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.pacemaker import FOREVER, Primitive, is_true, value
from quorate.proof.lint.agent_table import ADDRESS, DLM, LOCK_MANAGERS, agent_of
from quorate.proof.lint.queries import share_one_node
from quorate.proof.lint.relations import Relations
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, on_pacemaker, property_spot


def _providers(pacemaker: Pacemaker) -> dict[str, set[str]]:
    found: dict[str, set[str]] = {}
    for id_, primitive in pacemaker.primitives.items():
        for thing in agent_of(primitive).provides:
            found.setdefault(thing, set()).add(id_)
    return found


def _needs(pacemaker: Pacemaker) -> Iterator[tuple[Primitive, set[str], bool]]:
    """Each need of each resource: the resources that can meet it, and whether that one must start first."""
    providers = _providers(pacemaker)
    for primitive in pacemaker.primitives.values():
        agent = agent_of(primitive)
        for need in (*agent.after, *agent.beside, *(agent.waits_for if pacemaker.instances(primitive.id) < 2 else ())):
            found = next((providers[each] for each in need if each in providers), None)
            if found and primitive.id not in found:
                yield primitive, found, need in agent.after


@on_pacemaker("dependency-missing", ERROR)
def resources_follow_what_they_need(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A resource starts after the resources that its agent needs, and on their node.

    Without constraints the start fails, or the resource uses an empty mount point. A stop in the wrong order fails too,
    and leads to fencing.

    Fix: Put the resources into one group in this order, or add an order and a colocation constraint.
    """
    relations = Relations(pacemaker, least=1)
    for primitive, providers, is_ordered in _needs(pacemaker):
        id_ = primitive.id
        first = providers & relations.with_earlier(id_) if is_ordered else providers
        beside = providers & relations.with_colocated(id_)
        beside = beside or {each for each in providers if share_one_node(pacemaker, id_, each)}
        # A plain clone runs on every node. For promotable ones, `constraints` has the rules.
        if (
            first & beside
            or any(map(pacemaker.clone_of, first))
            or any(pacemaker.is_promotable(each) for each in beside)
        ):
            continue
        other = min(beside or first or providers)
        what = "doesn't start after it" if beside or pacemaker.clone_of(other) else "may run on another node"
        todo = _to_follow(pacemaker, relations, id_, other, is_ordered=other in first, is_beside=bool(beside))
        if len(beside or first or providers) > 1:
            other, todo = " or ".join(sorted(beside or first or providers)), ""
        yield Hit(primitive.spot, f"{id_} needs {other}, but {what}", todo)


def _to_follow(
    pacemaker: Pacemaker, relations: Relations, id_: str, other: str, *, is_ordered: bool, is_beside: bool
) -> str:
    """How a resource comes to run after another one and beside it, without a loss of instances or an early address."""
    own, top = pacemaker.top(id_), pacemaker.top(other)
    group = next((each for each in pacemaker.primitives[other].within if pacemaker.holders[each].kind == "group"), "")
    if own == top:
        for name in ("ordered", "collocated"):
            if not is_true(pacemaker.meta(group, name), default=True):
                return f"Set `{name}=true` for the group {group}, and put {other} before {id_}."
        return f"Move {other} before {id_} in their group."
    is_cloned = pacemaker.instances(id_) > 1 and not pacemaker.clone_of(other)
    has_address = any(ADDRESS in agent_of(pacemaker.primitives[each]).provides for each in pacemaker.members_of(top))
    if is_cloned or (has_address and agent_of(pacemaker.primitives[id_]).before_address):
        where = f"the group {group}, directly after {other}" if group else f"a group after {other}"
        return f"Move {id_} {'out of its clone and ' * is_cloned}into {where}, and delete its own constraints."
    if id_ in relations.with_earlier(other):
        return f"Reverse the order constraints, so that {other} starts before {id_}."
    action, role = (":promote", ":Promoted") if pacemaker.is_promotable(other) else (":start", "")
    missing = [] if is_ordered else [f"`order {own}-after-{top} Mandatory: {top}{action} {own}:start`"]
    missing += [] if is_beside else [f"`colocation {own}-with-{top} inf: {own} {top}{role}`"]
    return f"Add the missing constraints. In crmsh: {' and '.join(missing)}."


@on_pacemaker("lock-manager-missing", WARNING)
def lock_managers_are_resources(pacemaker: Pacemaker, _: Evidence) -> Found:
    """The lock manager of shared storage is a resource of the cluster.

    GFS2 and shared volume groups don't start without it. If the host starts it instead, Pacemaker neither waits
    for it nor detects its failure.

    Fix: Add `ocf:pacemaker:controld` for DLM, then `lvmlockd` for LVM, in an interleaved clone before the storage.
    """
    missing = LOCK_MANAGERS - _providers(pacemaker).keys()
    for id_, primitive in pacemaker.primitives.items():
        if pacemaker.property("cluster-infrastructure") == "cman" or value(primitive.parameters, "fstype") == "ocfs2":
            continue  # both can have a lock manager of their own
        for thing in (each for need in agent_of(primitive).after for each in need if each in missing):
            yield Hit(primitive.spot, f"{id_} needs {thing}, but no resource runs that")


@on_pacemaker("not-clonable", ERROR)
def clones_can_run_twice(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A clone has only resources that can run on several nodes at once.

    The agent refuses to start in a clone, or all instances but one fail. Two nodes that write to an ordinary file
    system destroy it.

    Fix: Take the resource out of the clone. Shared storage needs GFS2 or OCFS2, and LVM with `activation_mode=shared`.
    """
    for id_, primitive in pacemaker.primitives.items():
        agent = agent_of(primitive)
        shares_clients = ADDRESS in agent.provides and is_true(pacemaker.meta(id_, "globally-unique"))
        if pacemaker.instances(id_) > 1 and (why := agent.single) and not shares_clients:
            yield Hit(primitive.spot, f"{id_} is in the clone {pacemaker.top(id_)}, but {why}")


@on_pacemaker("dlm-without-freeze", WARNING)
def locks_are_frozen_without_quorum(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A cluster with DLM stops nothing when it loses quorum.

    GFS2, OCFS2 and shared volume groups need quorum to stop. Without it their stops fail, and the nodes are fenced.

    Fix: Set `no-quorum-policy=freeze`.
    """
    policy = (pacemaker.property("no-quorum-policy") or "stop").lower()
    freezing = [id_ for id_, each in pacemaker.primitives.items() if agent_of(each).freezes]
    daemons = _providers(pacemaker).get(DLM, set())
    for id_ in (sorted(daemons) or freezing[:1]) if policy in ("stop", "demote") else ():
        what = f"{id_} {'runs' if daemons else 'uses'} DLM, but `no-quorum-policy` is {policy}"
        yield Hit(property_spot(pacemaker, "no-quorum-policy"), what)


@on_pacemaker("address-before-export", WARNING)
def clients_arrive_after_the_exports(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Clients reach an NFS or iSCSI server only while its exports exist.

    If the address starts first, it also stops last. During a failover, clients then get stale file handles or I/O
    errors instead of a delay.

    Fix: Start the address after the exports. If a daemon must bind to it, block the port with `portblock` until
    the exports have started.
    """
    relations, providers = Relations(pacemaker), _providers(pacemaker)
    for id_, primitive in pacemaker.primitives.items():
        agent = agent_of(primitive)
        mounts = sorted(each for need in agent.waits_for for thing in need for each in providers.get(thing, ()))
        for last in (id_, *mounts) if agent.before_address else ():
            earlier = relations.with_earlier(last)
            if not any(pacemaker.primitives[each].agent.endswith(":portblock") for each in earlier):
                for address in sorted(earlier & providers.get(ADDRESS, set())):
                    what = f"{address} starts before {last}" + (f", which {id_} exports" if last != id_ else "")
                    yield Hit(pacemaker.primitives[address].spot, what)


@on_pacemaker("server-without-address", WARNING)
def an_address_follows_the_server(pacemaker: Pacemaker, _: Evidence) -> Found:
    """An address runs with its daemon: the primary of a database, a web server, or the exports of NFS or iSCSI.

    No address follows this daemon, and one address follows nothing. Its clients may reach a replica or an idle node.

    Fix: If the address is for this daemon, colocate them with the score `INFINITY`. For a database, name the role
    `Promoted`.
    """
    relations, addresses = Relations(pacemaker, least=-FOREVER), _providers(pacemaker).get(ADDRESS, set())
    ruled = {id_ for id_ in addresses if any(each.rule for each in pacemaker.locations_of[id_])}
    agents = {id_: agent_of(each) for id_, each in pacemaker.primitives.items()}
    # An address without constraints may be for a server that runs on every node.
    is_served = any(each.serves and pacemaker.clone_of(id_) for id_, each in agents.items())
    for id_, agent in agents.items():
        is_server = (
            agent.one_primary
            if pacemaker.is_promotable(id_)
            else (agent.before_address or (agent.serves and not is_served)) and not pacemaker.clone_of(id_)
        )
        if is_server and addresses.isdisjoint(relations.with_colocated(id_)):
            for address in sorted(addresses - ruled - relations.with_earlier(id_)):  # see `order-without-colocation`
                if relations.with_colocated(address) | relations.with_earlier(address) <= addresses:
                    yield Hit(
                        pacemaker.primitives[address].spot, f"nothing keeps {address} on the active node of {id_}"
                    )


@on_pacemaker("drbd-without-users", WARNING)
def a_resource_follows_drbd(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A resource is colocated with the primary of each DRBD volume.

    Only the primary can open the device. A volume group or file system on it may start on the other node, or too early.

    Fix: Colocate the resource on this volume with the role `Promoted`, and order its start after the promotion.
    """
    relations, volumes = Relations(pacemaker, least=1), _providers(pacemaker).get("drbd", set())
    for id_ in sorted(volumes):
        if relations.with_colocated(id_) | relations.with_dependents(id_) == {id_}:
            yield Hit(pacemaker.primitives[id_].spot, f"no constraint ties a resource to {id_}")


@on_pacemaker("booth-needs-ticket", ERROR)
def booth_runs_without_a_ticket(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Booth runs whether or not its site holds a ticket.

    A site gets its tickets through booth. If booth itself depends on one, the site can never take over.

    Fix: Put booth and its address into a group of their own, without constraints on resources that need a ticket.
    """
    relations = Relations(pacemaker)
    for ticket, resource, where in pacemaker.tickets:
        for id_ in sorted(relations.with_dependents(resource)):
            if agent_of(pacemaker.primitives[id_]).grants_tickets:
                yield Hit(where, f"{id_} only runs with the ticket {ticket}")
