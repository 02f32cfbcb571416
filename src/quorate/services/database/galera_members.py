"""What all members of a Galera cluster have in common, and its arbitrator: a member with a vote and without data.

The arbitrator receives all changes, so its node needs the same network as the servers. systemd runs it, and Pacemaker
doesn't: it has no other node to move to, and its vote is also of use while its node is in standby.
"""

from collections.abc import Iterable

from quorate.cluster.model import Cluster, Database
from quorate.services.blocks.node_programs import launcher
from quorate.services.parts import File, Listener, Part, Reach, Secret, Unit

REPLICATION_PORT = 4567
ARBITRATOR_PORT = 4569
"""Not that of servers: the arbitrator and a server run on the same node for a moment when one replaces the other."""
UNIT = "quorate-galera-arbitrator.service"
FOLDER = "/usr/lib/quorate/arbitrator"
CERTIFICATE = "/etc/quorate/tls/arbitrator.pem"


def servers(database: Database, cluster: Cluster) -> str:
    """The address of the cluster. The servers learn that of the arbitrator when it connects."""
    return f"gcomm://{','.join(str(cluster.internal_address(each)) for each in database.on)}"


def patience(database: Database) -> int:
    """Seconds without an answer after which a member is lost, unless there is evidence (`galera_eviction`)."""
    assert database.member_timeout
    return round(database.member_timeout.total_seconds())


def options(place: str, certificate: str, seconds: int) -> str:
    """Galera's settings for a member that listens at `ADDRESS:PORT`, and waits so many seconds for another one.

    By default the others notice a lost member after 5 s (`evs.suspect_timeout`), and execute no commit until then.
    `evs.keepalive_period` may be a third of that at most, or the member doesn't start. They agree on the new members
    only when one of them repeats its proposal, by default after another second (`evs.join_retrans_period`).
    """
    chosen = {
        **dict.fromkeys(("socket.ssl_cert", "socket.ssl_key", "socket.ssl_ca"), certificate),
        "gmcast.listen_addr": f"ssl://{place}",
        "gmcast.peer_timeout": f"PT{seconds}S",
        "evs.suspect_timeout": f"PT{seconds}S",
        "evs.keepalive_period": "PT0.3S",
        "evs.inactive_check_period": "PT0.1S",
        "evs.join_retrans_period": "PT0.1S",
    }
    return ";".join(f"{name}={value}" for name, value in chosen.items())


def arbitrator(database: Database, cluster: Cluster, states: Iterable[str]) -> Part:
    """The arbitrator, if there is one. `states` are the places at which the servers tell their state."""
    host = database.arbitrator
    if host is None:
        return Part()
    address = str(cluster.internal_address(host))
    place = f"{address}:{ARBITRATOR_PORT}"
    garbd = command(host, cluster.name, servers(database, cluster), place, "%d/certificate", patience(database))
    files = (
        launcher(f"{FOLDER}/galera-arbitrator", "galera/arbitrator", restarts=(UNIT,)),
        File(CERTIFICATE, (Secret("internal-database"), Secret("internal-ca")), 0o600, restarts=(UNIT,)),
        File(f"/etc/systemd/system/{UNIT}", (_unit(" ".join((*states, "--", *garbd))),), restarts=(UNIT,)),
    )
    return Part(
        packages={host: ("galera-arbitrator-4",)},
        files={host: files},
        units={host: (Unit("garb.service", enabled=False), Unit(UNIT, enabled=True))},
        listeners={host: (Listener(ARBITRATOR_PORT, address, "garbd", Reach.CLUSTER),)},
    )


def command(host: str, cluster: str, members: str, place: str, certificate: str, seconds: int) -> tuple[str, ...]:
    """The command of garbd.

    It saves no members (`pc.recovery`): after a restart it doesn't know which changes it has confirmed.
    """
    address = place.partition(":")[0]
    shared = options(place, certificate, seconds)
    own = f"{shared};socket.ssl=yes;socket.ssl_cipher=;pc.recovery=no;base_host={address}"
    return ("/usr/bin/garbd", f"--name={host}", f"--group={cluster}", f"--address={members}", f"--options={own}")


def _unit(arguments: str) -> str:
    return f"""\
[Unit]
Description=The third vote of the database's Galera cluster
After=network-online.target
Wants=network-online.target
StartLimitIntervalSec=0

[Service]
DynamicUser=yes
LoadCredential=certificate:{CERTIFICATE}
ExecStart={FOLDER}/galera-arbitrator {arguments}
Restart=always
RestartSec=1
TimeoutStopSec=10

[Install]
WantedBy=multi-user.target
"""
