"""The hosts' software: systemd units, versions, users and clocks."""

from quorate.proof.evidence import Evidence
from quorate.proof.evidence.kinds import DRBD, UNITS, daemon_of, unit_of
from quorate.proof.evidence.pacemaker import Primitive, value
from quorate.proof.lint.hosts import spot
from quorate.proof.lint.queries import service_resources
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, Missing, on_hosts

PACKAGES = (
    "corosync",
    "pacemaker",
    "drbd-utils",
    "mariadb-server",
    "rabbitmq-server",
    "keystone",
    "openstack-keystone",
)
LARGEST_OFFSET = 1.0
"""Seconds between two clocks that tokens, certificates and the order of log entries tolerate."""


def units_of(primitive: Primitive) -> tuple[str, ...]:
    """The systemd units that start the service of a resource."""
    if unit := unit_of(primitive.agent) or value(primitive.parameters, "unit"):
        return (unit,)
    if primitive.agent.startswith("ocf:quorate:") and primitive.agent not in DRBD:
        return ()  # these don't use the distribution's units
    return UNITS.get(daemon_of(primitive.agent), ())


@on_hosts("unit-enabled", ERROR)
def systemd_starts_no_managed_unit(evidence: Evidence) -> Found:
    """Only Pacemaker starts the services that it manages, not systemd.

    If systemd starts the unit at boot, the service may run a second time beside the active one. Two daemons then use
    the same file system or address, or DRBD comes up in the wrong role.

    Fix: Run `systemctl disable UNIT` on all nodes.
    """
    for primitive in service_resources(evidence.pacemaker) if evidence.pacemaker else ():
        for unit in units_of(primitive):
            for host in evidence.hosts.values():
                state = host.units.get(unit)
                if state is None and not host.units:
                    yield Missing(f"the systemd units of {host.name}")
                elif state is not None and state.enabled in ("enabled", "enabled-runtime"):
                    yield Hit(spot(host, unit), f"{unit} is enabled on {host.name}, but {primitive.id} manages it")


@on_hosts("cluster-not-enabled", WARNING)
def the_cluster_starts_at_boot(evidence: Evidence) -> Found:
    """Corosync and Pacemaker start at boot.

    If Pacemaker isn't enabled, a fenced node boots without joining the cluster. The cluster then has less redundancy
    until an operator notices.

    Fix: Run `systemctl enable corosync pacemaker` or `pcs cluster enable --all`, unless this is intended.
    """
    for name in evidence.nodes:
        host = evidence.hosts.get(name)
        if host is None or not host.units:
            yield Missing(f"the systemd units of {name}")
            continue
        # pacemaker.service starts Corosync, whether or not corosync.service is enabled.
        pacemaker = host.units.get("pacemaker.service")
        if pacemaker and pacemaker.enabled in ("disabled", "masked"):
            yield Hit(spot(host, "pacemaker.service"), f"pacemaker.service is not enabled on {name}")


@on_hosts("version-differs", WARNING)
def nodes_have_the_same_software(evidence: Evidence) -> Found:
    """All nodes have the same software versions.

    Different versions are normal during an upgrade. If they remain, an older node may not be able to use a file system
    or a database that a newer one has written.

    Fix: Upgrade the other nodes.
    """
    for package in PACKAGES:
        versions: dict[str, list[str]] = {}
        for host in evidence.hosts.values():
            if host.packages.get(package):
                versions.setdefault(host.packages[package], []).append(host.name)
        if len(versions) > 1:
            listing = "; ".join(f"{version} on {', '.join(names)}" for version, names in sorted(versions.items()))
            yield Hit(spot(evidence.hosts[next(iter(versions.values()))[0]], package), f"{package}: {listing}")
    if not any(host.packages for host in evidence.hosts.values()):
        yield Missing("the versions of the hosts' packages")


@on_hosts("uid-differs", ERROR)
def users_have_the_same_uid(evidence: Evidence) -> Found:
    """A user that owns replicated data has the same UID on all nodes.

    A file system stores UIDs, not names. After a failover, the database's files belong to another user, and the
    database doesn't start.

    Fix: Run `usermod -u UID USER` on the nodes that differ, then `chown` on the mounted volume.
    """
    for user in sorted(
        {name for host in evidence.hosts.values() for name in host.users} - _users_without_shared_data(evidence)
    ):
        numbers = {host.name: host.users[user] for host in evidence.hosts.values() if user in host.users}
        if len(set(numbers.values())) > 1:
            listing = ", ".join(f"UID {number} on {name}" for name, number in numbers.items())
            yield Hit(spot(evidence.hosts[next(iter(numbers))], user), f"the user {user} has {listing}")
    if not any(host.users for host in evidence.hosts.values()):
        yield Missing("the numbers of the services' users")


def _users_without_shared_data(evidence: Evidence) -> set[str]:
    """Users without data that moves to another node.

    HAProxy has no data. Brokers that run on every node have their own data each.
    """
    pacemaker = evidence.pacemaker
    brokers = [each for each in pacemaker.primitives.values() if "rabbitmq" in each.agent] if pacemaker else []
    brokers_everywhere = brokers and pacemaker and all(pacemaker.clone_of(each.id) for each in brokers)
    return {"haproxy", "rabbitmq"} if brokers_everywhere else {"haproxy"}


@on_hosts("clock-differs", WARNING)
def clocks_agree(evidence: Evidence) -> Found:
    """The nodes' clocks differ by at most one second.

    If the clocks differ, services reject tokens as not yet valid, logs show a failover in the wrong order, and failures
    expire too early.

    Fix: Check `chronyc tracking` on each node, and configure the same time servers everywhere.
    """
    clocks = {host.name: host.clock for host in evidence.hosts.values() if host.clock is not None}
    for name in evidence.nodes:
        if name not in clocks:
            yield Missing(f"the clock of {name}")
    if len(clocks) > 1:
        first, last = min(clocks, key=lambda name: clocks[name]), max(clocks, key=lambda name: clocks[name])
        precision = evidence.hosts[first].clock_precision + evidence.hosts[last].clock_precision
        apart = clocks[last] - clocks[first]
        if apart - precision > LARGEST_OFFSET:
            where = spot(evidence.hosts[last], "clock")
            yield Hit(where, f"{last} is {apart:.1f} s ahead of {first} (± {precision:.2f} s)")
