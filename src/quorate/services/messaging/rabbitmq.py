"""The configuration of a RabbitMQ broker, with its name, paths and ports.

A broker is one RabbitMQ server. `quorate.services.messaging` decides where brokers run and what is replicated.
"""

import posixpath

from quorate.cluster.model import Cluster, Messaging
from quorate.services.blocks.agents import UNIT_SECTION, python_agent
from quorate.services.blocks.node_programs import launcher
from quorate.services.messaging import accounts, rabbitmq_settings
from quorate.services.parts import File, Secret

UNIT = "rabbitmq-server.service"

DATA = "/var/lib/rabbitmq/mnesia"
"""All of a broker's data, with Khepri too. With `drbd` the volume is mounted here. This is a subfolder of the home of
the user rabbitmq, so the cookie in that home is on both hosts all the time."""
MARK = f"{DATA}/cluster"
"""The file with the name of the cluster that the broker's data belongs to. Written before the first start."""
BEGINS = f"{DATA}/.begins"
"""Exists only on the host whose broker creates the cluster, until that is done."""
FIRST_START = f"{DATA}/.first-start"
"""Exists until a broker without data has created or joined the cluster."""
PEERS = f"{DATA}/.peers.config"
"""The peers of a broker's first start. RabbitMQ reads this file, if it exists, after its other configuration."""
COOKIE = "/var/lib/rabbitmq/.erlang.cookie"
CERTIFICATE = "/etc/quorate/tls/messaging.pem"
AUTHORITY = "/etc/quorate/tls/ca.pem"
USER, SECRET = "openstack", "messaging-openstack"
"""The account for a site's own clients and for drills, and the name of its password."""
ACCOUNT = "/etc/rabbitmq/conf.d/quorate-account.conf"

AMQP_PORT, EPMD_PORT, DISTRIBUTION_PORT = 5672, 4369, 25672
LOOPBACK = "127.0.0.1"
SINGLE_HOST = "messaging"
"""The host part in a single broker's name, on every host."""

STOP_TIMEOUT = 60

CATCH_UP = 4096
"""Entries of a quorum queue that a replica gets at a time when it catches up; the default is 16.

The leader of a queue can lose power with entries that no other replica has. After its return it gets the entries since
the last one that it knows as applied, which it writes down every 5 s. RabbitMQ before 4.0.8 may apply its own entries
if the first batch has none of the entries that replace them. In a test with 4.0.5 and the default, such a replica
accepted no more messages; with this value, which is also the limit for entries on their way, it had the same messages
as the others.
"""

FEATURE_FLAGS = (
    "classic_mirrored_queue_version",
    "classic_queue_type_delivery_support",
    "direct_exchange_routing_v2",
    "feature_flags_v2",
    "implicit_default_bindings",
    "khepri_db",
    "listener_records_in_ets",
    "maintenance_mode_status",
    "message_containers",
    "message_containers_deaths_v2",
    "quorum_queue",
    "quorum_queue_non_voters",
    "rabbit_exchange_type_local_random",
    "rabbitmq_4.0.0",
    "restart_streams",
    "stream_filtering",
    "stream_queue",
    "stream_sac_coordinator_unblock_group",
    "stream_single_active_consumer",
    "stream_update_config_command",
    "tracking_records_in_ets",
    "user_limits",
    "virtual_host_metadata",
)
"""The feature flags of a broker without data: all flags of 4.0.5 (`rabbitmqctl list_feature_flags`), and Khepri, which
is off by default. A release that requires more flags needs a longer list. A joining broker adopts the flags of the
others."""
FIND_PEER = "/usr/lib/quorate/find-peer"
SEED = "/etc/quorate/messaging"
"""The folder with that list, in RabbitMQ's own format. The agent copies it into a broker's data.

The path is the agent's default and not a parameter in the CIB: a new parameter would restart all brokers of a cluster
at once. RABBITMQ_FEATURE_FLAGS isn't an alternative. With it a broker starts with Mnesia and migrates to Khepri at
once. In one test a member that had lost its data failed in this migration (`incompatible_feature_flags`, after a
time-out).
"""


def is_single(messaging: Messaging) -> bool:
    """Whether there is a single broker on a replicated volume."""
    return messaging.replicated_by == "drbd"


def brokers(messaging: Messaging, cluster: Cluster) -> tuple[tuple[str, int], ...]:
    """The addresses and ports for clients: those of every broker, or the floating one of a single broker."""
    if messaging.vip:
        return ((str(messaging.vip.ip), messaging.port),)
    return tuple((str(cluster.internal_address(host)), messaging.port) for host in messaging.on)


def data_owner(mark: str | None, features: str | None) -> str | None:
    """The cluster that a broker's data belongs to, from the contents of `MARK` and `features_path`.

    Returns:
        The cluster's name; "a cluster that Quorate didn't make" for data without a mark; None without data.
    """
    if mark is not None:
        return mark.strip()
    return "a cluster that Quorate didn't make" if features is not None else None


def folder(host: str) -> str:
    """The queues and metadata of a cluster's broker. Without this folder, it looks for a cluster to join."""
    return f"{DATA}/rabbit@{host}"


def features_path(messaging: Messaging, host: str) -> str:
    """The file that every broker writes first at its first start. If it exists, the broker has data."""
    return f"{DATA}/{node_name(messaging, host)}-feature_flags"


def node_name(messaging: Messaging, host: str) -> str:
    """A broker's name in Erlang. Its data is stored under this name."""
    return f"rabbit@{SINGLE_HOST if is_single(messaging) else host}"


def files(host: str, messaging: Messaging, cluster: Cluster) -> tuple[File, ...]:
    """All files of a host with a broker, including the agent."""
    single = is_single(messaging)
    own, _ = rabbitmq_settings.read(messaging.settings)
    return (
        rabbitmq_settings.file(configuration(host, messaging, cluster), own, UNIT),
        # A broker reads it only at its first start, so a change needs no restart.
        File(ACCOUNT, first_users(cluster), mode=0o640, group="rabbitmq"),
        File("/etc/rabbitmq/rabbitmq-env.conf", (environment(host, messaging, cluster),), restarts=(UNIT,)),
        # For a broker without its own list.
        File(f"{SEED}/{posixpath.basename(features_path(messaging, host))}", (feature_flags(),)),
        File("/etc/rabbitmq/erl_inetrc", (host_table(messaging, cluster),), restarts=(UNIT,)),
        File(
            COOKIE,
            (Secret("messaging-cookie"),),
            mode=0o400,
            owner="rabbitmq",
            group="rabbitmq",
            restarts=(UNIT,),
        ),
        File(AUTHORITY, (Secret("tls-ca"),)),
        File(CERTIFICATE, (Secret(f"tls-{host}"),), mode=0o640, group="rabbitmq", restarts=(UNIT,)),
        File(
            f"/etc/systemd/system/{UNIT}.d/quorate.conf",
            (DROP_IN, "" if single else _find_peer_first(host, messaging, cluster)),
        ),
        *([] if single else [launcher(FIND_PEER, "units/find_peer")]),
        File(
            "/etc/systemd/system/epmd.socket.d/quorate.conf",
            (_port_mapper(distribution(host, messaging, cluster)),),
            restarts=("epmd.socket",),
        ),
        python_agent("rabbitmq"),
    )


def distribution(host: str, messaging: Messaging, cluster: Cluster) -> str:
    """The address on which a broker listens for its peers."""
    return LOOPBACK if is_single(messaging) else str(cluster.internal_address(host))


def first_users(cluster: Cluster) -> tuple[str | Secret, ...]:
    """The accounts that the first broker creates instead of `guest`, when it creates the cluster."""
    first = (f"default_user = {USER}\ndefault_pass = ", Secret(SECRET), "\ndefault_user_tags.administrator = false\n")
    return (*first, *(piece for each in accounts.of(cluster).values() for piece in each.seed()))


def configuration(host: str, messaging: Messaging, cluster: Cluster) -> str:
    """rabbitmq.conf (rabbitmq.com, "Configuration"). Missing settings have RabbitMQ's defaults."""
    address = str(messaging.vip.ip if messaging.vip else cluster.internal_address(host))
    members = "" if is_single(messaging) else _members(messaging)
    return f"""\
cluster_name = {cluster.name}

# Clients come by TLS; without it only the cluster's own monitor does, and it doesn't log in.
listeners.ssl.1 = {address}:{messaging.port}
listeners.tcp.1 = {LOOPBACK}:{AMQP_PORT}
ssl_options.cacertfile = {AUTHORITY}
ssl_options.certfile = {CERTIFICATE}
ssl_options.keyfile = {CERTIFICATE}
ssl_options.verify = verify_none
ssl_options.fail_if_no_peer_cert = false
ssl_options.versions.1 = tlsv1.3
ssl_options.versions.2 = tlsv1.2
auth_mechanisms.1 = PLAIN
auth_mechanisms.2 = AMQPLAIN
anonymous_login_user = none
# Seconds; a client may ask for less. A broker finds a client that is off, and frees what it held.
heartbeat = 20

# Whatever a client asks for is replicated, unless it names another type.
default_queue_type = quorum

# A node is not RabbitMQ's alone. Above this share of its memory publishers are held back.
vm_memory_high_watermark.relative = 0.2
disk_free_limit.absolute = 200MB
# A log of 512 MiB, the default, is kept in memory as well, and read again at every start.
raft.wal_max_size_bytes = 64000000
# Milliseconds between two looks at peers; the default is 5000. A queue whose leader falls silent has a new one after a
# few of them.
raft.adaptive_failure_detector.poll_interval = 1000

# The journal has it all, but not a line for each visit of the monitor.
log.console = true
log.console.level = info
log.console.use_colors = off
log.file = false
log.connection.level = error
{members}"""


def _members(messaging: Messaging) -> str:
    nodes = "".join(
        f"cluster_formation.classic_config.nodes.{number} = {node_name(messaging, host)}\n"
        for number, host in enumerate(messaging.on, 1)
    )
    return f"""
cluster_partition_handling = pause_minority
cluster_formation.peer_discovery_backend = classic_config
{nodes}# For days: a broker that gave up looking would begin a cluster of its own.
cluster_formation.discovery_retry_limit = 1000000
cluster_formation.discovery_retry_interval = 500

# A queue that was declared while there were fewer brokers gets its third replica, some ten seconds after one joined.
quorum_queue.continuous_membership_reconciliation.enabled = true
quorum_queue.continuous_membership_reconciliation.target_group_size = 3
"""


def environment(host: str, messaging: Messaging, cluster: Cluster) -> str:
    """rabbitmq-env.conf, a shell script that the server and every `rabbitmqctl` run."""
    peer = distribution(host, messaging, cluster)
    catch_up = "" if is_single(messaging) else f" -rabbit quorum_max_append_entries_rpc_batch_size {CATCH_UP}"
    with_domain = "\nUSE_LONGNAME=true" if "." in node_name(messaging, host) else ""
    return f"""\
NODENAME={node_name(messaging, host)}{with_domain}
MNESIA_BASE={DATA}
# Names of brokers are no names of hosts: they stand in a file of their own (inet_res, "inetrc").
export ERL_INETRC=/etc/rabbitmq/erl_inetrc
# For the server, for its helpers at the first start, and for rabbitmqctl: none listens for Erlang anywhere else.
export ERL_AFLAGS="-kernel inet_dist_use_interface {_erlang(peer)}"
DIST_PORT={DISTRIBUTION_PORT}
# Where a port mapper listens that RabbitMQ starts itself, because there is none.
ERL_EPMD_ADDRESS={peer}
# Seconds until a peer that is off counts as lost, a quarter more or less; the default is 60.
SERVER_ADDITIONAL_ERL_ARGS="-kernel net_ticktime 15{catch_up}"
"""


def feature_flags() -> str:
    """The list of feature flags, as an Erlang term (rabbit_feature_flags.erl)."""
    return "[{}].\n".format(",\n ".join(f"'{each}'" for each in FEATURE_FLAGS))


def host_table(messaging: Messaging, cluster: Cluster) -> str:
    """Erlang's own host table. With it brokers find each other without /etc/hosts and without a name server."""
    known = {SINGLE_HOST: LOOPBACK} if is_single(messaging) else {}
    known = known or {host: distribution(host, messaging, cluster) for host in messaging.on}
    hosts = "".join(f'{{host, {_erlang(address)}, ["{name}"]}}.\n' for name, address in known.items())
    return f"{hosts}{{lookup, [file, native]}}.\n"


def _erlang(address: str) -> str:
    """An address in Erlang's notation."""
    return f"{{{address.replace('.', ',')}}}"


def _port_mapper(peer: str) -> str:
    addresses = dict.fromkeys((LOOPBACK, peer))
    listens = "".join(f"ListenStream={address}:{EPMD_PORT}\n" for address in addresses)
    return f"""\
[Socket]
# Debian's listens on every address.
ListenStream=
{listens}# The address may come later than the socket.
FreeBind=yes
"""


DROP_IN = f"""\
{UNIT_SECTION}
[Service]
# Whether and where to start again is Pacemaker's decision.
Restart=no
# A broker that waits for its peers isn't started yet, and gives up by itself after five minutes.
TimeoutStartSec=600
# SIGTERM is an orderly stop, too, without the seconds that rabbitmqctl takes to start.
ExecStop=
# Ends before the cluster's own patience does, in a kill: the logs recover from one; a stop that fails costs the node.
TimeoutStopSec={STOP_TIMEOUT // 2}
SendSIGKILL=yes
StandardOutput=journal
StandardError=journal
"""


def _find_peer_first(host: str, messaging: Messaging, cluster: Cluster) -> str:
    """The unit's settings for the first start of a broker in a cluster."""
    places = zip(messaging.on, brokers(messaging, cluster), strict=True)
    others = (f"{node_name(messaging, name)}={address}:{port}" for name, (address, port) in places if name != host)
    return f"""\
# One broker begins the cluster; any other that has no data waits for one that it can join.
Environment=RABBITMQ_ADVANCED_CONFIG_FILE={PEERS}
ExecStartPre={FIND_PEER} {DATA} {node_name(messaging, host)} {" ".join(others)}
"""
