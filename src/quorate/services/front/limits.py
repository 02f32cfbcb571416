"""HAProxy's rules that keep one client from taking an API.

Requests of the cloud's own hosts have no limits, and neither have those at the internal one of two addresses. All
others together can't use the last connections of a frontend, or the last threads of a backend.

A service reads a body in one of its few threads. So HAProxy collects the body first, as far as it fits into a buffer of
16 kB. A longer one is *streamed*: it must declare its size, has a deadline, and gets a smaller share of the threads
(`node/units/admit_requests.lua`). The deadline precedes that of uWSGI, which would kill the process with all its other
requests. Uploads have any size and duration, because their services refuse anonymous ones unread.

Each HAProxy counts by itself, and begins again after a reload or a move of the address.
"""

import json
from http import HTTPStatus
from ipaddress import IPv4Network, collapse_addresses

from quorate.cluster import units
from quorate.cluster.model import Cluster
from quorate.services.blocks.slow_nodes import request_limit
from quorate.services.parts import Backend

ADMIT = "/usr/lib/quorate/admit_requests.lua"
OWN_CONNECTIONS = 500
"""Of each frontend, in addition to those that clients may have."""
REFUSALS = 50
"""Connections beyond a limit that get an answer. Further ones are closed before TLS."""
BUFFER_TIMEOUT = 20
"""Seconds for a body, or for its first buffer."""
STREAMED = 12 << 10
"""Bytes of a request. A full buffer has more, whatever its headers are."""
SMALLEST_UPLOAD = 64 << 10
"""Bytes, as in `quorate.node.patches.dashboard_uploads`."""
LENGTH = "req.hdr(content-length) -m int"
"""`req.hdr_val` has only 32 bits."""
SOURCES_PER_LINE = 32
"""HAProxy accepts 64 words."""

LOGINS = {
    "identity": ("tokens|/password|/OS-OAUTH|%", 401),
    "dashboard": ("^(?!/api/).*(/auth/|%)", 200),  # the form again
}
"""By frontend: the paths that test credentials, and the status of a failure. An escaped path could be any."""
UPLOADS = {
    "image": r"^/+v2[.0-9]*/images/[^/]+/(file|stage)/?$",
    "dashboard": "^/(api/glance/images/$|api/swift/containers/[^/]+/object/|(project|admin)/images/create)",
}
"""By frontend: the paths for bodies of any size."""


def of_frontend(backend: Backend, cluster: Cluster) -> str:
    """The first rules of a frontend. Consoles and the site's gateways have no threads to protect."""
    rules = f"    maxconn {cluster.limits.connections + OWN_CONNECTIONS}\n"
    if backend.is_public:
        rules += _own(cluster) + _connections(cluster) + _logins(backend.name, cluster)
        rules += _bodies(backend.name, cluster) if backend.max_requests else ""
    return rules


def of_backend(backend: Backend, frontend: str, cluster: Cluster) -> str:
    """The first rules of a backend."""
    if not backend.is_public or not backend.max_requests:
        return ""
    # Longer than a failover. Requests that wait for a few paths must not take all connections of the frontend.
    wait, deadline = 10 if backend.paths else request_limit(cluster) * 3 // 4, request_limit(cluster) - 5
    busy = "Too many requests to this service are in progress."
    late = _error(408, f"The request was not sent and answered within {deadline} s.")
    return f"""\
    acl limited sc0_tracked
    http-request lua.admit {backend.max_requests} {wait} {cluster.limits.connections_per_source} if limited
    {_deny(429, busy)} if limited !{{ var(txn.own) -m found }}
    http-request track-sc1 var(txn.own) table {frontend} if limited
    http-request track-sc2 var(txn.all) table {frontend} if limited
    # No time-out ends a body that keeps trickling.
    tcp-response inspect-delay {deadline}s
    tcp-response content accept if !{{ var(txn.streamed) -m found }} || {{ var(txn.upload) -m found }}
    tcp-response content accept if {{ status gt 0 }}
    tcp-response content lua.overdue {deadline} {late} if WAIT_END
"""


def _own(cluster: Cluster) -> str:
    store = cluster.services.object_store
    addresses = (
        *(link.address.ip for host in cluster.all_hosts.values() for link in host.links.values()),
        *(each.ip for each in (cluster.front, cluster.public_front) if each),  # a node's source for its own address
        *(each.address for each in (store.gateways if store else ())),  # they ask Identity for all their users
    )
    sources = [*map(str, collapse_addresses([*map(IPv4Network, map(int, addresses)), *cluster.limits.exempt]))]
    tests = [f"src {' '.join(sources[at : at + SOURCES_PER_LINE])}" for at in range(0, len(sources), SOURCES_PER_LINE)]
    tests += [f"dst {cluster.front.ip}"] if cluster.public_front else []
    return "".join(f"    acl own {each}\n" for each in tests)


def _connections(cluster: Cluster) -> str:
    total, each = cluster.limits.connections, cluster.limits.connections_per_source
    return f"""\
    stick-table type string len 64 size 100k expire 2m store conn_cur,gpc0_rate(1m),gpc1_rate(1m)
    tcp-request connection accept if own
    tcp-request connection track-sc0 src
    tcp-request connection reject if {{ sc0_conn_cur gt {each + REFUSALS} }} || {{ fe_conn gt {total + REFUSALS} }}
    acl limited sc0_tracked
    {_deny(429, f"Your address has more than {each} connections to this service.")} if {{ sc0_conn_cur gt {each} }}
    {_deny(429, "This service has too many connections.")} if limited {{ fe_conn gt {total} }}
    http-error status 408 content-type application/json string {_error(408, "The request was sent too slowly.")}
"""


def _logins(frontend: str, cluster: Cluster) -> str:
    """Refused logins don't count, so a client that keeps trying prolongs nothing."""
    if frontend not in LOGINS:
        return ""
    paths, status = LOGINS[frontend]
    most, failed = cluster.limits.logins_per_minute, cluster.limits.failed_logins_per_minute
    return f"""\
    http-request set-var(txn.login) bool(1) if limited !METH_GET {{ path_reg '{paths}' }}
    acl login var(txn.login) -m found
    {_deny(429, f"Your address had {most} logins within a minute.")} if login {{ sc0_gpc0_rate ge {most} }}
    {_deny(429, f"Your address had {failed} failed logins within a minute.")} if login {{ sc0_gpc1_rate ge {failed} }}
    http-request sc-inc-gpc0(0) if login
    http-response sc-inc-gpc1(0) if login {{ status {status} }}
"""


def _bodies(frontend: str, cluster: Cluster) -> str:
    size, uploads = cluster.limits.body_size, ""
    if frontend in UPLOADS:
        tests = f"{{ path_reg '{UPLOADS[frontend]}' }} !{{ {LENGTH} le {SMALLEST_UPLOAD} }}"
        uploads = f"    http-request set-var(txn.upload) bool(1) if {tests}\n"
    large = _deny(413, f"The body is larger than {units.write_size(size)}.")
    unknown = _deny(413, f"A request of more than {STREAMED >> 10} KiB needs the header Content-Length.")
    return f"""\
{uploads}    acl upload var(txn.upload) -m found
    {large} if limited !upload {{ {LENGTH} gt {size} }}
    http-request wait-for-body time {BUFFER_TIMEOUT}s if limited !upload
    http-request wait-for-body time {request_limit(cluster)}s if limited upload
    http-request set-var(req.size) method,length
    http-request set-var(req.size) url,length,add(req.size)
    http-request set-var(req.size) req.hdrs,length,add(req.size)
    http-request set-var(txn.streamed) bool(1) if limited {{ req.body_len,add(req.size) gt {STREAMED} }}
    {unknown} if {{ var(txn.streamed) -m found }} !upload !METH_GET !{{ req.hdr(content-length) -m found }}
"""


def _deny(status: int, message: str) -> str:
    again = " hdr Retry-After 5" if status == HTTPStatus.TOO_MANY_REQUESTS else ""
    return f"http-request deny status {status} content-type application/json string {_error(status, message)}{again}"


def _error(status: int, message: str) -> str:
    """A quoted body in Identity's format, whose message OpenStack's clients show."""
    return f"'{json.dumps({'error': {'code': status, 'message': message}})}'"
