"""MariaDB and MySQL: acknowledged commits must be on disk, and the service must be able to fail over."""

import re
from collections.abc import Iterator

from quorate.proof.evidence import Evidence, HostFacts, Spot
from quorate.proof.evidence.kinds import daemon_of
from quorate.proof.evidence.pacemaker import Primitive
from quorate.proof.lint.addresses import floating
from quorate.proof.lint.hosts import spot
from quorate.proof.lint.queries import banned_from
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, Missing, on_hosts

_SERVER = re.compile(r"(server|mysqld|mariadb|mariadbd|galera)(-[\d.]+)?")
_DIRECTORIES = ("/etc/my.cnf", "/etc/mysql/", "/etc/my.cnf.d/")


def settings(host: HostFacts) -> dict[str, tuple[str, Spot]]:
    """The server's options with their places, read from its files in the server's order. Dashes become underscores."""
    found: dict[str, tuple[str, Spot]] = {}
    paths = [path for path, file in host.files.items() if path.startswith(_DIRECTORIES) and file and file.text]
    for path in sorted(paths, key=lambda path: (path.count("/") > 2, path)):
        file = host.files[path]
        section = ""
        for number, raw in enumerate((file.text or "").splitlines() if file else (), start=1):
            line = raw.split("#")[0].strip()
            if match := re.fullmatch(r"\[(.+)\]", line):
                section = match[1].strip().lower()
            elif line and _SERVER.fullmatch(section):
                name, _, text = line.partition("=")
                name = name.strip().lower().replace("-", "_").removeprefix("loose_")
                found[name] = (text.strip().strip("\"'"), Spot(f"{host.name}:{path}", number, name))
    return found


def servers(evidence: Evidence) -> Iterator[tuple[HostFacts, dict[str, tuple[str, Spot]]]]:
    """The hosts on which a configured server may run, with its options."""
    pacemaker = evidence.pacemaker
    managed = {each.id for each in pacemaker.primitives.values() if _is_server(each)} if pacemaker else set()
    for host in evidence.hosts.values():
        never = managed and pacemaker and managed <= banned_from(pacemaker, host.name)
        if not never and (found := settings(host)):
            yield host, found


def _is_server(primitive: Primitive) -> bool:
    return daemon_of(primitive.agent) == "mysql"


def _runs_database(evidence: Evidence) -> bool:
    primitives = evidence.pacemaker.primitives.values() if evidence.pacemaker else ()
    return any(_is_server(each) for each in primitives)


@on_hosts("database-not-durable", ERROR)
def commits_are_on_disk(evidence: Evidence) -> Found:
    """The database writes a commit to disk before it acknowledges it.

    If `innodb_flush_log_at_trx_commit` is 0 or 2, a power failure loses up to a second of acknowledged commits. Without
    the doublewrite buffer it can destroy a whole page. Replication doesn't help if all nodes lose power at once.

    Fix: Set `innodb_flush_log_at_trx_commit = 1` and `innodb_doublewrite = ON`. Delete `innodb_flush_method` if it is
    `nosync` or `littlesync`.
    """
    is_configured = False
    for _, found in servers(evidence):
        is_configured = True
        for name, wrong in (
            ("innodb_flush_log_at_trx_commit", ("0", "2")),
            ("innodb_doublewrite", ("0", "off")),
            ("innodb_flush_method", ("nosync", "littlesync")),
        ):
            text, where = found.get(name, ("", Spot("")))
            if text.lower() in wrong:
                yield Hit(where, f"`{name}` is {text}")
    if not is_configured and _runs_database(evidence):
        yield Missing("the database server's configuration")


@on_hosts("binlog-not-synced", WARNING)
def the_binary_log_is_synced(evidence: Evidence) -> Found:
    """The database syncs its binary log with every commit.

    After a crash, an unsynced log lacks transactions that are in the tables. Replicas that read the log then have
    different data.

    Fix: Set `sync_binlog = 1`, or delete `log_bin` if no replica reads the log.
    """
    for host, found in servers(evidence):
        if "log_bin" in found and found.get("sync_binlog", ("0", Spot("")))[0] != "1":
            yield Hit(found["log_bin"][1], f"{host.name} writes a binary log without `sync_binlog = 1`")


@on_hosts("database-bind", ERROR)
def the_database_listens_for_its_clients(evidence: Evidence) -> Found:
    """The database listens on the floating address or on all addresses.

    With loopback or a node's own address the daemon runs and its monitor succeeds. After a failover, however, clients
    can't reach it.

    Fix: Set `bind-address` to the floating address, or to `0.0.0.0` with a firewall.
    """
    pacemaker = evidence.pacemaker
    addresses = {str(address) for _, address in floating(pacemaker)} if pacemaker else set()
    for host, found in servers(evidence):
        text, where = found.get("bind_address", ("", Spot("")))
        own = {each.partition("/")[0] for each in host.networks or ()}
        wildcard = text in ("", "*", "0.0.0.0", "::")  # noqa: S104
        galera = found.get("wsrep_on", ("", where))[0].lower() in ("on", "1")
        if not wildcard and text not in addresses and addresses and not (galera and text in own):
            yield Hit(
                where, f"the database on {host.name} listens on {text}, but clients use {', '.join(sorted(addresses))}"
            )


@on_hosts("database-config-differs", ERROR)
def both_servers_are_configured_alike(evidence: Evidence) -> Found:
    """The database has the same settings on every node that may run it.

    Another log size, page size, data folder or SQL mode takes effect only after a failover. The database may then fail
    to start.

    Fix: Copy the configuration from the active node.
    """
    own = {"server_id", "wsrep_node_address", "wsrep_node_name", "bind_address", "report_host"}
    # The provider's options contain the node's address, and a node is no donor for itself.
    own |= {"wsrep_provider_options", "wsrep_sst_donor"}
    seen: list[tuple[HostFacts, dict[str, str]]] = []
    for host, found in servers(evidence):
        plain = {name: text for name, (text, _) in found.items() if name not in own}
        if "log_bin" in plain and plain.get("wsrep_on", "").lower() in ("on", "1"):
            plain["log_bin"] = ""  # each server has its own logs
        if seen and plain != seen[0][1]:
            names = sorted(name for name in {*plain, *seen[0][1]} if plain.get(name) != seen[0][1].get(name))
            yield Hit(
                spot(host, names[0]),
                f"settings differ between {seen[0][0].name} and {host.name}: {', '.join(names[:5])}",
            )
        seen.append((host, plain))
