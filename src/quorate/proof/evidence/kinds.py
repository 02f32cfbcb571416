"""The resource agents for the same kind of resource: those of other clusters, and Quorate's own.

A daemon can run under an OCF agent of any provider, or as a unit or init script, whose name depends on the
distribution. `daemon_of` gives one name for all of them.
"""

import re

ADDRESSES = ("ocf:heartbeat:IPaddr2", "ocf:heartbeat:IPaddr", "ocf:heartbeat:IPv6addr", "ocf:quorate:address")
FILESYSTEMS = ("ocf:heartbeat:Filesystem", "ocf:quorate:filesystem")
DRBD = ("ocf:linbit:drbd", "ocf:quorate:drbd")
WATCHES = (
    "ocf:quorate:links",
    "ocf:heartbeat:ethmonitor",
    "ocf:pacemaker:ifspeed",
    *(PINGS := ("ocf:pacemaker:ping", "ocf:pacemaker:pingd", "ocf:heartbeat:pingd")),
)
"""Agents that aren't part of a service: they report the state of links to Pacemaker."""

_DAEMONS = {
    "apache": ("apache2 httpd", ""),
    "clvmd": ("lvm2-clvmd", "clvm"),
    "dlm": ("dlm", "controld"),
    "drbd": ("drbd", ""),
    "haproxy": ("haproxy", ""),
    "lvmlockd": ("lvmlockd lvm2-lvmlockd", ""),
    "mysql": ("mariadb mysql mysqld", "galera galera-server"),
    "nfs": ("nfs-server", "nfsserver nfs-kernel-server"),
    "nginx": ("nginx", ""),
    "postgresql": ("postgresql", "pgsql pgsqlms"),
    "rabbitmq": ("rabbitmq-server", "rabbitmq-cluster rabbitmq-server-ha"),
    "redis": ("redis redis-server", ""),
}
"""By daemon: its usual units, and the names of its other agents and init scripts."""
_BY_NAME = {name: daemon for daemon, names in _DAEMONS.items() for name in " ".join((daemon, *names)).split()}
UNITS = {daemon: tuple(f"{name}.service" for name in units.split()) for daemon, (units, _) in _DAEMONS.items()}
"""By daemon: the systemd units that start it."""


def unit_of(agent: str) -> str:
    """The systemd unit that an agent starts by name. Empty for other classes, such as `ocf`."""
    kind, _, name = agent.partition(":")
    if kind not in ("systemd", "service", "lsb", "upstart"):
        return ""
    return name if name.endswith((".service", ".socket", ".mount", ".timer", ".path", ".target")) else f"{name}.service"


def daemon_of(agent: str) -> str:
    """The daemon that an agent runs: `mysql` for `ocf:heartbeat:galera` and `systemd:mariadb@a`. Empty if unknown."""
    name = unit_of(agent).removesuffix(".service") or agent.rpartition(":")[2]
    return _BY_NAME.get(re.sub(r"@.*|-[\d.]+$", "", name), "")
