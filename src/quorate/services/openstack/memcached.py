"""Memcached: a cache for tokens on each node, without replication.

The loss of a cache loses no data. Clients (oslo.cache) spread their keys over all caches and do without those that are
down. So Pacemaker doesn't manage memcached: systemd starts it at boot, and again after it exits or hangs.

Memcached has no accounts. Its clients load most values with `pickle`, so a forged value could run any code in them. The
firewall therefore admits only the system users of the services.
"""

from collections.abc import Iterator

from quorate.cluster.model import Cluster
from quorate.services.parts import File, Listener, Part, Reach, Unit

UNIT = "memcached.service"
PORT = 11211
MEBIBYTES = 64
CONNECTIONS = 8192
"""Each thread of each API process on each node may keep one open."""


def blueprint(cluster: Cluster, hosts: tuple[str, ...], users: tuple[str, ...]) -> Part:
    """A cache on each of these hosts, for these system users."""
    return Part(
        packages=dict.fromkeys(hosts, ("memcached",)),
        files={
            host: (File(f"/etc/systemd/system/{UNIT}.d/quorate.conf", (_drop_in(host, cluster),), restarts=(UNIT,)),)
            for host in hosts
        },
        units=dict.fromkeys(hosts, (Unit(UNIT, enabled=True, watched=True),)),
        listeners={host: tuple(_listeners(host, cluster, users)) for host in hosts},
    )


def _listeners(host: str, cluster: Cluster, users: tuple[str, ...]) -> Iterator[Listener]:
    for address, reach in {str(cluster.internal_address(host)): Reach.CLUSTER, "127.0.0.1": Reach.HOST}.items():
        yield Listener(PORT, address, "memcached", reach, user="memcache", is_trusted=True, local_clients=users)


def servers(cluster: Cluster, hosts: tuple[str, ...]) -> tuple[str, ...]:
    """The caches as `address:port`. The order decides which cache has a key, so all clients need the same one."""
    return tuple(f"{cluster.internal_address(host)}:{PORT}" for host in hosts)


def _drop_in(host: str, cluster: Cluster) -> str:
    # The arguments are here and not in Debian's memcached.conf, which needs a Perl script at each start.
    return f"""\
[Unit]
# It listens on an address of the node, which must be there.
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
ExecStart=
ExecStart=/usr/bin/memcached -u memcache -P /run/memcached/memcached.pid \\
    -l 127.0.0.1,{cluster.internal_address(host)} -p {PORT} -U 0 -m {MEBIBYTES} -c {CONNECTIONS} -t 2
Restart=always
RestartSec=1
LimitNOFILE={2 * CONNECTIONS}
"""
