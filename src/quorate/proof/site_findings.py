"""Findings about a site's networks, backups and servers, from its cluster file and the results in its state folder."""

from collections.abc import Callable, Iterator
from urllib.parse import urlsplit

from quorate.cluster.findings import Path
from quorate.cluster.loading import DEFAULT, Loaded
from quorate.cluster.model import Api, Cluster, Use, fronts
from quorate.proof import servers
from quorate.proof.evidence import Spot
from quorate.proof.lint.rule import ERROR, WARNING, Hit, Rule, described
from quorate.proof.lint.run import Finding

DATABASE: Path = ("services", "database")
Check = Callable[[Cluster, str], Iterator[tuple[Path, str]]]


def shared_network(cluster: Cluster, _recorded: str) -> Iterator[tuple[Path, str]]:
    """API clients have a network of their own.

    Only files with a `facility` and the addresses of all BMCs are examined, as others may describe a lab. Clients on
    the nodes' network can connect to SSH, the database and the brokers. An attacker among them needs only a password or
    a fault in one of these programs.

    Fix: Add a network with `uses: [api]` and a `vip`. It gets the public address of all APIs, so plan this with their
    users.
    """
    if any(isinstance(service, Api) for service in cluster.services.declared().values()):
        for network in fronts(cluster.networks.values())[1:] or cluster.networks.values():
            if Use.API in network.uses and network.uses - {Use.API}:
                yield ("networks", network.name), f"API clients share {network.name} with the cluster's own traffic"


def no_backup(cluster: Cluster, _recorded: str) -> Iterator[tuple[Path, str]]:
    """A site's cluster file says where the database's backups are stored.

    Only files with a `facility` and the addresses of all BMCs are examined, as others may describe a lab. Replication
    copies a deleted project or a damaged table within milliseconds. Only a backup brings it back.

    Fix: Write `backup: {to: ...}` under `database`, and run `quorate apply`. If another program makes the backups,
    waive this finding.
    """
    database = cluster.services.database
    if database and not database.backup:
        yield DATABASE, "the database has no backup"


def backup_inside(cluster: Cluster, _recorded: str) -> Iterator[tuple[Path, str]]:
    """Backups are stored outside the cluster.

    Whatever destroys the nodes, or an attacker who controls them, also destroys the backups.

    Fix: Store them on a machine in another place.
    """
    database = cluster.services.database
    if database and database.backup:
        path: Path = (*DATABASE, "backup", "to")
        hosts = {urlsplit(each).hostname for each in (database.backup.to, database.backup.endpoint or "")}
        for name, node in cluster.nodes.items():
            if hosts & {name, *(str(link.address.ip) for link in node.links.values())}:
                yield path, f"the backups of the database are stored on {name}, a node of the cluster"


def backup_unverified(cluster: Cluster, unverified: str) -> Iterator[tuple[Path, str]]:
    """A backup was verified in the last two weeks.

    Only a restored backup is known to be good. The state folder has the result of the last verification. Without a key
    of backups there, this isn't examined.

    Fix: With a schedule, run `quorate status`: it fetches the result of the nodes' weekly verification. Otherwise run
    `quorate backup verify`, each week with cron. If it fails, make a new backup with `quorate backup`.
    """
    database = cluster.services.database
    if database and database.backup and unverified:
        yield (*DATABASE, "backup"), unverified


def backup_failing(_cluster: Cluster, failing: str) -> Iterator[tuple[Path, str]]:
    """The last backup has succeeded, and is recent.

    What was written since the last copy is lost with the hosts. The state folder has the result of the last
    `quorate backup`, which may be a week old. With a schedule, it has the warnings of the last `quorate status`.

    Fix: Remove the cause. Then run `quorate backup`; with a schedule, run `quorate status` after the next backup.
    """
    if failing:
        yield (*DATABASE, "backup"), failing


SITE_RULES: dict[str, tuple[Rule, Check]] = {
    code: (described(code, ERROR if check is servers.too_slow else WARNING, check, subject), check)
    for code, subject, check in (
        ("shared-network", "network", shared_network),
        ("no-backup", "backup", no_backup),
        ("backup-inside", "backup", backup_inside),
        ("backup-unverified", "backup", backup_unverified),
        ("backup-failing", "backup", backup_failing),
        ("servers-unprotected", "servers", servers.unprotected),
        ("servers-stranded", "servers", servers.stranded),
        ("pool-not-redundant", "servers", servers.weak_pools),
        ("servers-unfenced", "servers", servers.unfenced),
        ("servers-objective-missed", "servers", servers.too_slow),
    )
}


def findings(
    file: Loaded, source: str, unverified: str = "", failing: str = "", survey: str = "", pools: str = ""
) -> list[Finding]:
    """All findings.

    Args:
        file: the cluster file.
        source: its name.
        unverified: why no backup is known to be good. Empty if one is, or if nothing is known.
        failing: likewise, why there is no recent backup.
        survey: likewise, the running servers that wouldn't survive their node.
        pools: likewise, the pools of Ceph that wouldn't survive a host.
    """
    cluster = file.cluster
    recorded: dict[Check, str] = {
        backup_unverified: unverified,
        backup_failing: failing,
        servers.unprotected: survey,
        servers.weak_pools: pools,
    }
    bmcs = (file.origins.get(("nodes", name, "bmc", "ipmi"), "") for name in cluster.nodes)
    is_site = bool(cluster.facility.parts) and not any(origin.startswith(DEFAULT) for origin in bmcs)
    return [
        Finding.of(rule, Hit(Spot(source, file.line(path), str(path[1])), what))
        for rule, check in SITE_RULES.values()
        if is_site or check not in (shared_network, no_backup)
        for path, what in check(cluster, recorded.get(check, ""))
    ]
