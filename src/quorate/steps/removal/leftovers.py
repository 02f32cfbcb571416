"""What services leave behind on a host when they leave the cluster file: passwords, keys, configuration and accounts.

`apply` keeps no record of earlier runs, so the hosts themselves show what was Quorate's: a file is if only Quorate uses
its name, or if its content says so. All others stay. The accounts are those in the configuration files. So these files
are removed last, and an interrupted run continues.

Data stays: databases, volumes and a broker's messages. So do programs and disabled systemd units, which contain no
secrets and start nothing.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from quorate import node
from quorate.design import canary, evacuation, health, membership, monitoring, purge, unattended
from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Host, Hosts
from quorate.hosts.facts import Request
from quorate.hosts.idle import wait_until_idle
from quorate.node.inspection import disks as inspect_disks
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Say
from quorate.services.blocks import accepted_keys, fingerprints
from quorate.services.compute import hypervisor
from quorate.services.identity import ADMIN_SECRET, CREDENTIALS, TOKENS, openid
from quorate.services.messaging import rabbitmq
from quorate.services.network import ovn, relay
from quorate.services.openstack import memcached, own_files
from quorate.steps.data import databases, identity
from quorate.steps.host.files import DRBD_FOLDER, OWN_FILES
from quorate.steps.host.units import WITHOUT_SYSV
from quorate.steps.removal import aside
from quorate.steps.step import ClusterStep, Phase, View

DAEMONS = {each.SETTINGS: each.UNIT for each in (canary, evacuation, health, membership, monitoring, openid, purge)}
"""Quorate's own units, by the file with their settings."""
DAEMONS |= {relay.SETTINGS: relay.UNIT, ovn.TRUSTED: ovn.RECONNECT}
PLACES = frozenset(
    {
        *(
            f"/etc/quorate/{folder}/*"
            for folder in ("backup", "bmc", "canary", "evacuation", "files", "health", "messaging", "tls", "uwsgi")
        ),
        f"{accepted_keys.FOLDER}*",
        f"{fingerprints.FOLDER}*",
        f"{openid.FOLDER}/*",
        "/etc/quorate/firewall.*",
        *DAEMONS,
        unattended.APT,
        unattended.NEEDRESTART,
        "/etc/quorate/haproxy.cfg",
        "/etc/quorate/image-paste.ini",
        "/etc/sudoers.d/quorate-*-20??-?",
        "/etc/systemd/system/*.d/quorate.conf",
        "/etc/mysql/mariadb.conf.d/*-quorate*.cnf",
        "/etc/rabbitmq/conf.d/quorate-*.conf",
        "/etc/openstack-dashboard/local_settings.py",
        "/etc/*/*.conf",
        "/etc/*/quorate.d/*.yaml",
        hypervisor.METADATA_CONFIG,
        hypervisor.CONTROLLER_CONFIG,
        f"{DRBD_FOLDER}*.res",
    }
)
"""Where Quorate writes files with secrets or settings. `/etc/quorate` may also have an operator's cluster file."""
WITH = {
    "/etc/keystone/keystone.conf": (TOKENS, CREDENTIALS),
    rabbitmq.ACCOUNT: (
        rabbitmq.COOKIE,
        "/etc/rabbitmq/rabbitmq.conf",
        "/etc/rabbitmq/rabbitmq-env.conf",
        "/etc/rabbitmq/erl_inetrc",
    ),
}
"""Files and folders that don't show whose they are. They belong to the file before them."""
NOT_CONFIGURED = {"nova_api": "nova_cell0"}
"""The account of Nova's cell 0 is in no file. It belongs to the account before it."""
STARTED = (memcached.UNIT, "epmd.socket", "epmd.service", ovn.CENTRAL)
"""Units that systemd starts for a service. Pacemaker stops all others."""
IDLE_TIMEOUT = 300.0


def left(host: str, wanted: Iterable[str], view: View) -> list[str]:
    """Quorate's files on a host that the design doesn't have."""
    return sorted(view[host].own.keys() - set(wanted))


@dataclass(frozen=True)
class RemoveAccounts(ClusterStep):
    """Removes a service's accounts in the database and in Identity, after the service has left all hosts.

    Its databases are set aside. A domain with users that it has created is disabled.
    """

    wanted: Mapping[str, frozenset[str]]
    """The paths of all files in the design, by host."""
    sql: frozenset[str]
    """The accounts in the design."""
    users: frozenset[str]
    """The same for Identity."""
    domains: frozenset[str]
    """The domains in the design for users that services create."""
    servers: tuple[str, ...]
    """The hosts on which the SQL server may run; empty without one."""
    identities: tuple[str, ...]
    """The hosts with Identity; empty without it."""
    admin: bytes = field(repr=False)
    phase: ClassVar[Phase] = Phase.ACCOUNTS
    title: ClassVar[str] = "remove accounts of services that aren't in the cluster file"

    def requests(self) -> Mapping[str, Request]:
        """Quorate's files, with the accounts in them."""
        return dict.fromkeys(self.wanted, Request(own=PLACES))

    def _accounts(self, view: View) -> tuple[list[str], list[str], list[str]]:
        """The accounts to remove, in the database and in Identity, and the domains to disable."""
        found = [view[host].own[path] for host, paths in self.wanted.items() for path in left(host, paths, view)]
        sql = {name for each in found for name in each.sql} - self.sql if self.servers else set()
        sql |= {also for name, also in NOT_CONFIGURED.items() if name in sql}
        users = {name for each in found for name in each.identity} - self.users if self.identities else set()
        domains = {name for each in found for name in each.domains} - self.domains if self.identities else set()
        return sorted(sql), sorted(users), sorted(domains)

    def differs(self, view: View) -> str | None:
        """The accounts and domains in files that are left."""
        sql, users, domains = self._accounts(view)
        places = {"the database": sql, "Identity": [*users, *(f"the domain {name}" for name in domains)]}
        return "; ".join(f"in {place}: {', '.join(names)}" for place, names in places.items() if names) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Removes them. Those that an interrupted run has removed are no error."""
        sql, users, domains = self._accounts(view)
        if sql:
            server = await databases.wait_for_server(hosts, self.servers, say)
            await server.run(*CLIENT, input="".join(f"DROP USER IF EXISTS '{name}'@'%';\n" for name in sql))
            await aside.set_aside(server, sql)
        if users or domains:
            request = {
                "patience": identity.TOKEN_TIMEOUT,
                "password": self.admin.decode(),
                "services": [],
                "accounts": [],
                "removed": users,
                "disabled": domains,
            }
            host = await hosts.host(self.identities[0])
            answer = await host.python(node.program("tasks/catalogue"), request, timeout=identity.REGISTER_TIMEOUT)
            if "error" in answer:
                raise HostError(answer["error"], where="Identity", todo="`quorate status` shows whether Identity runs.")


@dataclass(frozen=True)
class RemoveFiles:
    """Removes a service's files from a host that doesn't run it any more."""

    host: str
    wanted: frozenset[str]
    """The paths of all files in the design."""
    phase: ClassVar[Phase] = Phase.LEFTOVERS
    title: ClassVar[str] = "remove passwords, keys and settings of services that left this host"

    def requests(self) -> Mapping[str, Request]:
        """Quorate's files."""
        return {self.host: Request(own=PLACES)}

    def differs(self, view: View) -> str | None:
        """The paths."""
        return ", ".join(left(self.host, self.wanted, view)) or None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Waits until Pacemaker has stopped the services, which need their files for that."""
        host = await hosts.host(self.host)
        await wait_until_idle(host, IDLE_TIMEOUT)
        await remove(host, left(self.host, self.wanted, view), say)


async def remove(host: Host, paths: Iterable[str], say: Say) -> None:
    """Removes files with all that belongs to them, and stops the units that systemd has started for them."""
    paths = [path for path in paths if not await _is_in_use(host, path, say)]
    units = [unit for unit in STARTED if f"/etc/systemd/system/{unit}.d/quorate.conf" in paths]
    units += [unit for settings, unit in DAEMONS.items() if settings in paths]
    if units:
        await host.run("systemctl", "disable", "--now", "--quiet", "--", *units, under=WITHOUT_SYSV, timeout=120)
    for listed in [path for path in paths if path.startswith(own_files.LISTS)]:
        await host.python(OWN_FILES, {"list": listed, "paths": []})
    if companions := [each for path in paths for each in WITH.get(path, ())]:
        await host.run("rm", "-rf", "--", *companions)
    if paths:
        await host.run("rm", "-f", "--", *paths)
        await host.run("systemctl", "daemon-reload")


async def _is_in_use(host: Host, path: str, say: Say) -> bool:
    """Whether DRBD still runs with this file, as in maintenance mode. Without it, Pacemaker couldn't stop DRBD."""
    if not path.startswith(DRBD_FOLDER):
        return False
    minor = (await host.run("sed", "-n", r"s/.* minor \([0-9]*\);/\1/p", path)).stdout.strip()
    active = minor in inspect_disks.drbd((await host.run("cat", "/proc/drbd", check=False)).stdout)["devices"]
    if active:
        say(f"{host.name}: DRBD still uses {path}. The next `quorate apply` removes it")
    return active


def steps(design: Design, secret: Callable[[str], bytes]) -> tuple[RemoveAccounts | RemoveFiles, ...]:
    """The steps for all hosts."""
    wanted = {name: frozenset(file.path for file in design.all_hosts[name].files) for name in design.hosts}
    servers, identities = (
        design.services[name].hosts if name in design.services else () for name in ("database", "identity")
    )
    accounts = RemoveAccounts(
        wanted,
        frozenset(schema.name for schema in design.schemas),
        frozenset(account.name for account in design.accounts),
        frozenset(account.domain for account in design.accounts),
        servers,
        identities,
        secret(ADMIN_SECRET) if identities else b"",
    )
    return (accounts, *(RemoveFiles(host, paths) for host, paths in wanted.items()))
