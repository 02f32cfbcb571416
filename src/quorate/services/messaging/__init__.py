"""RabbitMQ 4: one cluster of three or more brokers, or one broker on a replicated file system.

`quorum`, the default, runs a broker on each host of `messaging.on`. A broker confirms a message once a majority of the
queue's replicas has it on disk. Clients know all brokers, so no address moves.

- Metadata (users, exchanges, queues) is in Khepri, which uses Raft. RabbitMQ 4.0's default is still Mnesia. After a
  power cut of all nodes, two of three brokers with Khepri run after seconds. Two with Mnesia wait for the third,
  because each must assume that the third one wrote last: 45 s in a test with 4.0.5, and up to five minutes according to
  the documentation ("Restarting with Mnesia-based clusters" in RabbitMQ's clustering guide). Khepri is supported since
  4.0 and can be upgraded (rabbitmq.com, "Khepri FAQ").
- A minority can't confirm anything, because of Raft. `pause_minority` has the same effect with Mnesia, and none with
  Khepri ("How Khepri approaches failure recovery"). On a node without Corosync's quorum Pacemaker stops everything, or
  the node is fenced.
- One broker creates the cluster. `apply` marks it, once, when no broker has data. Every other broker without data waits
  until one runs, and joins it (`quorate.node.units.find_peer`). A broker that lost its data, for example with its disk,
  joins again as the same member.
- After a restart a broker knows its replica of a queue only if Ra's directory on disk lists it. That is written half a
  second to a second after the queue's declaration (`auto_save` in ra_directory.erl). If a majority of the brokers loses
  power before, the queue may come back empty or without a leader (rabbitmq-server issue 15725).
- Debian 13 has RabbitMQ 4.0.5. Two of its faults concern this configuration. Replicas of a quorum queue can differ
  after a power failure of the leader's node; `rabbitmq.CATCH_UP` makes that unlikely, and `check` reports the version.
  And a broker may fail at its start because of exclusive queues; the agent then starts it again.
- Only an operator removes a broker for good, with `rabbitmqctl forget_cluster_node rabbit@HOST` on a remaining one. A
  program can't distinguish it from a member that is down.

`drbd` runs one broker. Its name is always `rabbit@messaging`, so it finds its data on both hosts. Erlang's distribution
listens on the loopback address only.

accounts           the users of OpenStack's services, and their permissions
rabbitmq           configuration files, names and ports of a broker
rabbitmq_settings  own settings of RabbitMQ
"""

from collections.abc import Mapping
from ipaddress import IPv4Address

from quorate.cluster.model import Cluster, Messaging
from quorate.services.blocks import node_programs
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.only_on import one_on_each
from quorate.services.blocks.replicated_filesystem import clone_id, filesystem_id, numbered, single_server
from quorate.services.blocks.slow_nodes import interval, timeout
from quorate.services.database import mariadb
from quorate.services.declaration import Declaration
from quorate.services.messaging import accounts, rabbitmq, rabbitmq_settings
from quorate.services.parts import (
    Listener,
    Order,
    Part,
    Primitive,
    Reach,
    Secret,
    ServiceDesign,
    Unit,
    advisory,
    join,
    operations,
)

NAME = "messaging"
BROKER = f"{NAME}-broker"
BROKERS = f"{BROKER}-clone"
ADDRESS = f"{NAME}-address"
START_TIMEOUT = 180
"""Seconds. In the lab a broker's first start took 35 to 120 s, in parallel with all other services."""
START_WAIT = 120
"""Seconds after which the agent's start returns, even if the broker still waits for its peers.

That isn't a failure of the broker. Its monitor reports it as degraded until it answers, and Pacemaker records this.
During a start Pacemaker begins nothing else, not even a takeover, so a shorter time would help other services. But then
every start would leave such a record.
"""
VOLUME_MINOR = 1


def blueprint(messaging: Messaging, cluster: Cluster) -> Part:
    """The whole service, as a cluster or as a single broker (`messaging.replicated_by`)."""
    brokers = _single(messaging, cluster) if rabbitmq.is_single(messaging) else _clustered(messaging, cluster)
    return join([_hosts(messaging, cluster), brokers, Part(services=(_service_design(messaging, cluster),))])


def peers(services: Mapping[str, ServiceDesign]) -> dict[str, str]:
    """By host, the address and port on which its broker listens for the others of its cluster."""
    service = services.get(NAME)
    if service is None or service.volume:
        return {}
    places = zip(service.hosts, service.addresses, strict=True)
    return {host: f"{address}:{rabbitmq.DISTRIBUTION_PORT}" for host, address in places}


def transport(service: str, cluster: Cluster) -> tuple[str | Secret, ...]:
    """The options with which a service connects to the brokers, for the end of `[DEFAULT]` (oslo.messaging).

    The URL lists every broker. oslo.messaging shuffles the list, and tries the next broker when it loses one.
    """
    messaging = cluster.services.messaging
    assert messaging, "the checks of the cluster file require messaging for this service"
    account = accounts.of(cluster)[service]
    login = (f"{account.prefix}-", accounts.Suffix(account.secret), ":", Secret(account.secret))
    url: list[str | Secret] = ["transport_url = rabbit://"]
    for number, (address, port) in enumerate(rabbitmq.brokers(messaging, cluster)):
        url += ["," if number else "", *login, f"@{address}:{port}"]
    return (*url, f"/\n{TRANSPORT}")


FAILOVER = launcher(f"{node_programs.FOLDER}/sitecustomize.py", "patches/launchers/libraries")
"""For all clients of the brokers, with its folder in PYTHONPATH. They load it at their next start."""

TRANSPORT = f"""
[oslo_messaging_rabbit]
ssl = true
ssl_ca_file = {rabbitmq.AUTHORITY}
ssl_enforce_hostname_verification = true
# Every queue is replicated, replies and fan-outs too: a broker that is lost takes nothing with it.
rabbit_quorum_queue = true
rabbit_transient_quorum_queue = true
# Not as streams: if a stream is lost during an overload, its consumers repeat the same error for ever.
rabbit_stream_fanout = false
# Names that a service uses again after its restart: without this each restart leaves replicated queues behind. They
# are made of `processname`, which each unit sets for itself.
use_queue_manager = true
# Seconds until a broker that is off is noticed on a silent connection.
heartbeat_timeout_threshold = 15
heartbeat_rate = 3
# A lost broker is left for the next at once; only a round without success waits, and never for long.
rabbit_retry_interval = 1
rabbit_retry_backoff = 1
rabbit_interval_max = 3
kombu_reconnect_delay = 0.5
kombu_reconnect_splay = 0.5
"""


def _clustered(messaging: Messaging, cluster: Cluster) -> Part:
    """A broker on every host. All start at once, because each waits for the others."""
    brokers = one_on_each(BROKERS, _broker(cluster), messaging.on, cluster)
    return join([brokers, Part(constraints=_after_database(BROKERS, cluster))])


def _single(messaging: Messaging, cluster: Cluster) -> Part:
    """A broker on the volume's primary, with a floating address."""
    assert messaging.vip is not None, "the defaults set an address for a single broker"
    data = numbered(VOLUME_MINOR, NAME, messaging, rabbitmq.DATA, "rabbitmq", cluster)
    orders = (*mariadb.promote_after_database(NAME, cluster), *_after_database(BROKER, cluster))
    return join([single_server(_broker(cluster), data, ADDRESS, messaging.vip, cluster), Part(constraints=orders)])


def _after_database(resource: str, cluster: Cluster) -> tuple[Order, ...]:
    """Advisory orders: brokers start after DRBD and the database.

    A broker takes half a minute to start, and Pacemaker first finishes the actions that it has begun. When all nodes
    start, the database can be promoted as soon as DRBD runs. A broker that started earlier would delay that.

    The orders don't apply to stops: a database that leaves a node must not wait for the broker to stop there.
    """
    return tuple(advisory(first, resource) for first in mariadb.started_first(cluster))


def _broker(cluster: Cluster) -> Primitive:
    return Primitive(
        BROKER,
        "ocf:quorate:rabbitmq",
        parameters={"unit": rabbitmq.UNIT, "cluster": cluster.name, "patience": str(START_WAIT)},
        operations=operations(
            start=START_TIMEOUT,
            stop=timeout(rabbitmq.STOP_TIMEOUT, cluster),
            monitor=timeout(40, cluster),
            every=interval(5, cluster),
        ),
    )


def _hosts(messaging: Messaging, cluster: Cluster) -> Part:
    """What every host with a broker needs, with either kind of replication."""
    units = (
        Unit(rabbitmq.UNIT, enabled=False),
        # The socket unit has the port mapper's addresses. The service is enabled as well: to disable it would also
        # disable the socket (`Also=` in its [Install] section), and RabbitMQ's unit needs that.
        Unit("epmd.socket", enabled=True),
        Unit("epmd.service", enabled=True),
    )
    return Part(
        packages=dict.fromkeys(messaging.on, ("rabbitmq-server",)),
        files={host: rabbitmq.files(host, messaging, cluster) for host in messaging.on},
        problems=rabbitmq_settings.read(messaging.settings)[1],
        units=dict.fromkeys(messaging.on, units),
        listeners={host: _listeners(host, messaging, cluster) for host in messaging.on},
    )


def _listeners(host: str, messaging: Messaging, cluster: Cluster) -> tuple[Listener, ...]:
    client = str(messaging.vip.ip if messaging.vip else cluster.internal_address(host))
    peer = rabbitmq.distribution(host, messaging, cluster)
    reach = Reach.HOST if peer == rabbitmq.LOOPBACK else Reach.CLUSTER
    # A single broker runs on the node with its address. On the other host only the port mapper listens.
    follows = client if messaging.vip else ""
    user, mappers = "rabbitmq", {peer: reach, rabbitmq.LOOPBACK: Reach.HOST}
    clients = Reach.CLOUD if cluster.has_strict_firewall else Reach.CLIENTS
    return (
        Listener(messaging.port, client, "beam.smp", clients, user=user),
        Listener(rabbitmq.AMQP_PORT, rabbitmq.LOOPBACK, "beam.smp", Reach.HOST, follows=follows, user=user),
        Listener(rabbitmq.DISTRIBUTION_PORT, peer, "beam.smp", reach, follows=follows, user=user),
        *(Listener(rabbitmq.EPMD_PORT, address, "epmd", each, user="epmd") for address, each in mappers.items()),
    )


def _service_design(messaging: Messaging, cluster: Cluster) -> ServiceDesign:
    # Clients know all brokers of a cluster. `quorate status` shows the first one's address.
    resources: tuple[str, ...] = (BROKERS,)
    address = cluster.internal_address(messaging.on[0])
    if messaging.vip:
        resources, address = (clone_id(NAME), filesystem_id(NAME), ADDRESS, BROKER), messaging.vip.ip
    return ServiceDesign(
        name=NAME,
        address=address,
        port=messaging.port,
        hosts=messaging.on,
        resources=resources,
        active_resource=BROKER,
        volume=NAME if rabbitmq.is_single(messaging) else None,
        units=(rabbitmq.UNIT,),
        addresses=tuple(IPv4Address(host) for host, _ in rabbitmq.brokers(messaging, cluster)),
    )


DECLARATION = Declaration(blueprint, probe="messaging:Messaging")
