"""The front: one address for all API services, and HAProxy on every node.

HAProxy terminates TLS and forwards requests to healthy servers. Requests contain passwords and tokens, so HAProxy's own
connections to the servers have TLS, too, with verified certificates. `quorate.services.front.plain_servers` has the
exception for servers of an earlier release that are still to be restarted.

Every HAProxy listens on the address, even on nodes without it (`transparent`). So a takeover moves the address and
starts no program. If HAProxy rejects a configuration, this shows on all nodes at once, not in the next takeover.

Users may have an address or a name of their own, with another certificate. That address prefers the node with the
internal one, so that one failure of three moves them, not two. It moves alone if only its network fails.

The effect of a failed server on clients:

    connection refused   none: the request goes to another server. That is safe, because nothing was sent yet.
    planned stop         none: it gets no new requests, and the running ones end first (`node/agents/drain.sh`)
    host is down         a delay of `timeout connect` at most, then the request goes to another server
    server hangs         new requests go to another server after `timeout connect`. Those that it has begun hang until
                         two checks have timed out, and fail after 13 s at most (`node/units/end_requests.lua`). HAProxy
                         doesn't repeat them, because it can't know whether they were executed. The client decides.
    all threads are busy a delay of `timeout queue` at most. That is usual while services wait for the database.
    active server moves  a delay until it is active on another node (`node/units/hold_requests.lua`). For planned work,
                         running requests end first (`node/agents/drain.sh`). After a failure, those fail that arrive
                         before HAProxy has noticed it.

For planned work on the node with the address, its connections end before it moves (`node/agents/drain_address.py`).

On slow nodes (`slow_nodes`) checks are less frequent and wait longer. They would keep an idle node busy, and cut off
the requests of a busy one.

The algorithm is `leastconn`. Requests take from milliseconds (a token) to minutes (an image). A hanging server collects
connections, so it gets fewer new ones even before its checks fail. There is no stickiness, because every server can
answer every request. The exception is `Backend.assets`.

limits         what one client may take
plain_servers  API servers that HAProxy still reaches without TLS
"""

import re
from collections.abc import Iterator, Mapping
from ipaddress import IPv4Interface

from quorate import node
from quorate.cluster.model import Cluster, Use
from quorate.services.blocks.agents import UNIT_SECTION, python_agent, restart_once
from quorate.services.blocks.before_stop import before_stop
from quorate.services.blocks.floating_address import floating_address
from quorate.services.blocks.links import avoid_dead_link, network_of
from quorate.services.blocks.slow_nodes import interval, request_limit, stretched, timeout
from quorate.services.front import limits
from quorate.services.parts import (
    Backend,
    Clone,
    Colocation,
    Constraint,
    File,
    Listener,
    Order,
    Part,
    Primitive,
    Reach,
    Secret,
    Unit,
    join,
    operations,
)

NAME = "front"
ADDRESS = f"{NAME}-address"
PUBLIC_ADDRESS = "public-address"
BALANCER = f"{NAME}-balancer"
BALANCERS = f"{BALANCER}-clone"
UNIT = "haproxy.service"

CONFIGURATION = "/etc/quorate/haproxy.cfg"
"""Not Debian's path: that is a conffile, and a package upgrade would ask what to do with our changes."""
VALIDATOR = ("haproxy", "-c", "-f", CONFIGURATION)
CERTIFICATE = "/etc/quorate/tls/front.pem"
PUBLIC_CERTIFICATE = "/etc/quorate/tls/public_api.pem"
INTERNAL_CA = "/etc/quorate/tls/internal-ca.pem"
"""The CA of MariaDB and the API servers."""
HOLD = "/usr/lib/quorate/hold_requests.lua"
END = "/usr/lib/quorate/end_requests.lua"
SOCKET = "/run/haproxy/quorate.sock"
"""For commands of root to the running HAProxy."""
STATISTICS_PORT = 8404
HEALTH = "/healthz"

START_TIMEOUT, STOP_TIMEOUT = 30, 30
"""Seconds. HAProxy takes well under one for each."""


def blueprint(
    cluster: Cluster, backends: tuple[Backend, ...], balancing: Mapping[str, tuple[str, ...]] | None = None
) -> Part:
    """HAProxy on all nodes with these backends and sections (`Part.balancing`), and the address of the backends."""
    hosts, balancing = tuple(cluster.nodes), balancing or {}
    installed = Part(
        packages=dict.fromkeys(hosts, ("haproxy",)),
        files={host: _files(host, cluster, backends, balancing.get(host, ())) for host in hosts},
        units=dict.fromkeys(hosts, (Unit(UNIT, enabled=False, restarts_itself=True),)),
        listeners={host: _listeners(host, cluster, backends) for host in hosts},
    )
    return join([_balancers(cluster), *(_addresses(cluster) if backends else ()), installed])


def _addresses(cluster: Cluster) -> Iterator[Part]:
    for resource, address in ((ADDRESS, cluster.front), (PUBLIC_ADDRESS, cluster.public_front)):
        if address:
            yield balanced_address(resource, address, cluster, drains=True)
            yield _drain_address(resource, address, cluster)
    if cluster.public_front:  # less than the stickiness: no address moves only for this
        yield Part(constraints=(Colocation(f"{PUBLIC_ADDRESS}-with-{ADDRESS}", PUBLIC_ADDRESS, ADDRESS, score="100"),))


def _drain_address(resource: str, address: IPv4Interface, cluster: Cluster) -> Part:
    """Lets requests end before planned work moves the address."""
    nodes = ",".join(str(link.address.ip) for each in cluster.nodes.values() for link in each.links.values())
    files = before_stop(resource, "drain_address", SOCKET, str(address.ip), nodes)
    return Part(files=dict.fromkeys(cluster.nodes, files))


def balanced_address(resource: str, address: IPv4Interface, cluster: Cluster, *, drains: bool = False) -> Part:
    """An address on which every HAProxy listens. It needs fencing only where no ARP probe can find its last owner."""
    fenced = network_of(address, cluster).link != "ethernet"
    constraints = (
        Colocation(f"{resource}-with-balancer", resource, BALANCERS),
        # Advisory, for the start and stop of a node. With a mandatory order a restart of the balancer would also
        # restart the address.
        Order(f"{resource}-after-balancer", first=BALANCERS, then=resource, kind="Optional"),
        *_avoid_dead_links(resource, address, cluster),
    )
    own = floating_address(resource, address, cluster.nodes, cluster, drains=drains, fenced=fenced)
    return join([own, Part(constraints=constraints)])


def _avoid_dead_links(resource: str, address: IPv4Interface, cluster: Cluster) -> tuple[Constraint, ...]:
    """Covers the clients' network, and the one between balancers and servers."""
    networks = {each.name: each for each in (network_of(address, cluster), cluster.networks_for(Use.SSH)[0])}
    return tuple(rule for each in networks.values() for rule in avoid_dead_link(resource, each, cluster))


def _balancers(cluster: Cluster) -> Part:
    balancer = Primitive(
        BALANCER,
        "ocf:quorate:openstack-api",
        # `answer_timeout` is short, because this answer depends on no other service.
        parameters={"unit": UNIT, "url": f"http://127.0.0.1:{STATISTICS_PORT}{HEALTH}", "answer_timeout": "5"},
        operations=operations(
            start=START_TIMEOUT,
            stop=timeout(STOP_TIMEOUT, cluster),
            monitor=stretched(15, cluster),
            every=interval(5, cluster),
        ),
    )
    return Part(resources=(Clone(BALANCERS, balancer, meta={"interleave": "true"}),))


def _files(host: str, cluster: Cluster, backends: tuple[Backend, ...], sections: tuple[str, ...]) -> tuple[File, ...]:
    for_http = (
        File(CERTIFICATE, (Secret("tls-front"),), mode=0o600, restarts=(UNIT,)),
        File(INTERNAL_CA, (Secret("internal-ca"),), restarts=(UNIT,)),
        File(limits.ADMIT, (node.source("units/admit_requests.lua"),), restarts=(UNIT,)),
        File(END, (node.source("units/end_requests.lua"),), restarts=(UNIT,)),
    )
    public = File(PUBLIC_CERTIFICATE, (Secret("tls-public_api"),), mode=0o600, restarts=(UNIT,))
    return (
        *(for_http if backends else ()),
        *((public,) if cluster.has_public_endpoints else ()),
        *((File(HOLD, (node.source("units/hold_requests.lua"),), restarts=(UNIT,)),) if _any_moves(backends) else ()),
        File(CONFIGURATION, (configuration(host, cluster, backends, sections),), restarts=(UNIT,)),
        File(f"/etc/systemd/system/{UNIT}.d/quorate.conf", (DROP_IN,)),
        python_agent("openstack-api"),
    )


def _any_moves(backends: tuple[Backend, ...]) -> bool:
    return any(backend.moves for backend in backends)


def _listeners(host: str, cluster: Cluster, backends: tuple[Backend, ...]) -> tuple[Listener, ...]:
    internal = str(cluster.internal_address(host))
    return (
        *(
            Listener(each.port, address, "haproxy", Reach.CLIENTS if each.is_public else Reach.CLOUD, user="haproxy")
            for each in backends
            if not each.paths
            for address in _certificates(each, cluster)
        ),
        Listener(STATISTICS_PORT, internal, "haproxy", Reach.NETWORK, user="haproxy"),
        Listener(STATISTICS_PORT, "127.0.0.1", "haproxy", Reach.HOST, user="haproxy"),
    )


def _certificates(backend: Backend, cluster: Cluster) -> dict[str, tuple[str, ...]]:
    """By each address of a service. HAProxy chooses by the name that a client asks for, or else takes the first."""
    internal = str(cluster.front.ip)
    if not backend.is_public or not cluster.has_public_endpoints:
        return {internal: (CERTIFICATE,)}
    if cluster.public_front:
        return {internal: (CERTIFICATE,), str(cluster.public_front.ip): (PUBLIC_CERTIFICATE,)}
    return {internal: (CERTIFICATE, PUBLIC_CERTIFICATE)}


def configuration(host: str, cluster: Cluster, backends: tuple[Backend, ...], sections: tuple[str, ...] = ()) -> str:
    """The configuration for HAProxy 2.6 to 3.x (configuration.txt of 3.0). One frontend and backend per service.

    `sections` come last. Each has a `maxconn` of its own.
    """
    services = "".join(_frontend(each, backends, cluster) + _backend(each, backends, cluster) for each in backends)
    services += "".join((OTHER_PROTOCOLS, *sections)) if sections else ""
    most = sum(map(int, re.findall(r"^ +maxconn (\d+)$", services, re.MULTILINE))) + RESERVED_CONNECTIONS
    scripts = f"    setenv QUORATE_CONNECT {_connect_timeout(cluster)}\n    lua-load {END}\n" if backends else ""
    scripts += f"    lua-load {limits.ADMIT}\n" if backends else ""
    # Not per thread: in HAProxy 2.6, all actions of a request must share one state.
    scripts += f"    lua-load {HOLD}\n" if _any_moves(backends) else ""
    return f"{_general(most)}{scripts}{_defaults(cluster)}{_statistics(host, cluster)}{services}"


OTHER_PROTOCOLS = "\n# Other protocols than HTTP.\n"
"""The line before the additional sections."""
RESERVED_CONNECTIONS = 100
"""Connections reserved for monitors and statistics, so that slow clients can't block them."""


def _general(most: int) -> str:
    return f"""\
global
    log /dev/log local0 info
    chroot /var/lib/haproxy
    user haproxy
    group haproxy
    stats socket {SOCKET} mode 600 level admin
    maxconn {most}
    tune.ssl.cachesize 2000
    # Each stream of HTTP/2 has its own buffers.
    tune.h2.max-concurrent-streams 32
    # After a reload the old process carries what it has begun to its end; as long as Image lets a transfer take.
    hard-stop-after 6h
    # Checks of different servers don't fall on the same moment.
    spread-checks 5
    ssl-default-bind-options ssl-min-ver TLSv1.2 no-tls-tickets
    ssl-default-server-options ssl-min-ver TLSv1.2
    # With forward secrecy and authenticated encryption only. (TLS 1.3's ciphers are all of that kind.)
    ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20
    ssl-default-server-ciphers ECDHE+AESGCM:ECDHE+CHACHA20
"""


def _connect_timeout(cluster: Cluster) -> int:
    return stretched(2, cluster, 5)


def _defaults(cluster: Cluster) -> str:
    limit, often = request_limit(cluster), _connect_timeout(cluster)
    return f"""
defaults
    mode http
    log global
    # A line for each request, with its status and its server. uWSGI writes none.
    option httplog
    option dontlognull
    option log-health-checks

    # Includes the beginning of TLS, for which a busy server needs a moment. A lost packet is repeated after 1 s.
    timeout connect {often}s
    timeout client {limit}s
    timeout server {limit}s
    timeout http-request 10s
    # A request fails if it is sent just as its idle connection ends. Many clients pause for whole seconds.
    timeout http-keep-alive 10700ms
    # A service's threads may all be waiting for the database.
    timeout queue {limit // 2}s
    timeout check {stretched(2, cluster, 10)}s

    balance leastconn
    # Connections to the servers aren't kept: one that waits for its next request would hold up one of a service's few
    # workers, and a request over one that the server has just lost could be neither answered nor repeated.
    option http-server-close
    # Only what didn't even reach a server is tried again, and on another one each time.
    retries 3
    retry-on conn-failure
    option redispatch 1

    # A server is left when two checks in a row have failed; a connection that failed brings the next check forward.
    # A check costs a server as much as a request, and every node checks every server. So there are few while nothing
    # fails.
    default-server check inter {check_interval(cluster)}s fastinter 500ms downinter {often}s fall 2 rise 2 \
observe layer4 error-limit 1 on-error fastinter
"""


def _statistics(host: str, cluster: Cluster) -> str:
    # Without `stats admin` the page is read-only. It has no password, so only users of this host get it.
    return f"""
frontend statistics
    option dontlog-normal
    bind 127.0.0.1:{STATISTICS_PORT}
    bind {cluster.internal_address(host)}:{STATISTICS_PORT}
    http-request return status 200 content-type text/plain string "ok\\n" if {{ path {HEALTH} }}
    http-request use-service prometheus-exporter if {{ path /metrics }}
    http-request deny unless {{ dst 127.0.0.1 }}
    stats enable
    stats uri /
    stats refresh 10s
    stats hide-version
"""


API_FRONTEND = """\
    # Set before the address moves.
    http-after-response set-header Connection close if { var(proc.leaving) -m bool }
"""
CONSOLE_FRONTEND = """\
    # Its URLs contain tokens.
    http-request set-log-level silent
"""
GATEWAY_FRONTEND = f"""\
{API_FRONTEND}\
    # Without the query, in which temporary URLs have their signatures.
    log-format "%ci:%cp [%tr] %ft %b/%s %TR/%Tw/%Tc/%Tr/%Ta %ST %B %tsc %HM %HPO"
    # Browsers share cookies between ports. So a user's page must run no script under the name of the dashboard.
    http-request del-header Cookie
    http-response set-header Content-Security-Policy "sandbox allow-downloads"
"""
CONSOLE_BACKEND = """\
    timeout tunnel 1h
    # The server starts a process for each connection.
    timeout connect 5s
    # HAProxy requires these two as in the backend whose checks it follows.
    option httpchk
    http-check disable-on-404
"""


def check_interval(cluster: Cluster, *, moves: bool = False) -> int:
    """Seconds between two checks of a healthy server. With `moves`, it is active on one node at a time."""
    return stretched(2, cluster, 5) if moves else stretched(4, cluster, 20)


def drain(resource: str, host: str, port: int, cluster: Cluster, *, moves: bool) -> tuple[File, ...]:
    """The files with which a planned stop of a resource waits for the requests to a server."""
    notice = check_interval(cluster, moves=moves) + 1
    return before_stop(resource, "drain.sh", f"{cluster.internal_address(host)}:{port}", str(notice))


def _tls(backend: Backend) -> str:
    authority = INTERNAL_CA if backend.site_authority is None else backend.site_authority
    name = f" verifyhost {backend.certificate}" if backend.certificate else ""
    return f" ssl verify required ca-file {authority}{name}" if authority else ""


def _backend(backend: Backend, backends: tuple[Backend, ...], cluster: Cluster) -> str:
    frontend = next(each.name for each in backends if each.port == backend.port and not each.paths)
    limit = f" maxconn {backend.max_requests}" if backend.max_requests else ""
    interval = f" inter {check_interval(cluster, moves=True)}s" if backend.moves else ""
    hold = f"    http-request lua.hold {request_limit(cluster) * 3 // 4} if {{ nbsrv eq 0 }}\n" if backend.moves else ""
    track = f" no-check observe none track {backend.console_of}/{{}}" if backend.console_of else ""
    servers = "".join(
        f"    server {host} {address}{track.format(host)}{interval}{limit}{_tls(backend)}\n"
        for host, address in backend.servers.items()
    )
    # Requests that wait for a few paths must not take all connections of the frontend.
    queue = "    timeout queue 10s\n" if backend.paths else ""
    return f"""
backend {backend.name}
{limits.of_backend(backend, frontend, cluster)}\
{hold}{queue}{CONSOLE_BACKEND if backend.console_of else _check(backend, cluster)}{servers}\
{_assets(backend) if backend.assets else ""}"""


def _assets(backend: Backend) -> str:
    return f"""\
    # Static files come from the server that has sent the client's last page. The table is the frontend's.
    stick store-request src,concat(/page) table {backend.name} if {{ req.hdr(accept) -m str text/html }}
    stick match src,concat(/page) table {backend.name} if {{ path_beg {backend.assets} }}
"""


def _unless_from_dashboard(backend: Backend, cluster: Cluster) -> str:
    """Horizon tells Identity the address of the browser, for the audit trail."""
    if backend.name != "identity" or not (dashboard := cluster.services.dashboard):
        return ""
    links = (link.address for name in dashboard.on for link in cluster.nodes[name].links.values())
    sources = (str(each.ip) for each in (cluster.front, *links) if cluster.front.ip in each.network)
    return f" unless {{ src {' '.join(sources)} }}"


def _frontend(backend: Backend, backends: tuple[Backend, ...], cluster: Cluster) -> str:
    if backend.paths:
        return ""
    rules = API_FRONTEND if backend.site_authority is None else GATEWAY_FRONTEND
    routes = "".join(
        f"    use_backend {each.name} if {{ path {' '.join(each.paths)} }}\n"
        for each in backends
        if each.paths and each.port == backend.port
    )
    binds = "\n".join(
        f"    bind {address}:{backend.port} ssl crt {' crt '.join(files)} alpn h2,http/1.1 transparent"
        for address, files in _certificates(backend, cluster).items()
    )
    return f"""
frontend {backend.name}
{binds}
{limits.of_frontend(backend, cluster)}\
    # What a service is told about its client comes from here, and not from the client.
    http-request del-header Forwarded{_unless_from_dashboard(backend, cluster)}
    # WSGI doesn't tell `_` from `-`.
    http-request del-header '^x.forwarded.(for|host|prefix|proto)$' -m reg
    http-request set-header X-Forwarded-Proto https
    option forwardfor
{CONSOLE_FRONTEND if backend.console_of else rules}{routes}    default_backend {backend.name}
"""


def _check(backend: Backend, cluster: Cluster) -> str:
    statuses = ",".join(map(str, backend.healthy))
    return f"""\
    http-check disable-on-404
    # Asked as by a client: some services answer 400 to a host that they don't know.
    option httpchk
    http-check send meth GET uri {backend.check} ver HTTP/1.1 hdr Host {cluster.front.ip}:{backend.port} \
hdr X-Forwarded-Proto https
    http-check expect status {statuses}
"""


DROP_IN = f"""\
{UNIT_SECTION}
[Service]
EnvironmentFile=
Environment=CONFIG={CONFIGURATION}
TimeoutStartSec={START_TIMEOUT - 10}
# A balancer that is stopped (SIGSTOP) ends by a kill, before the cluster's own patience does.
TimeoutStopSec=5
SendSIGKILL=yes
# If the worker is killed, the main process ends with an exit status.
{restart_once("on-failure")}"""
