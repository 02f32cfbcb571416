"""The engine for all OpenStack services: turns the description of a `Service` into its part of the design.

Each program of a service is a systemd unit. Pacemaker starts the first one on every node of `on`, as a clone, and
systemd the others beside it (`quorate.services.openstack.programs`). APIs are WSGI applications in uWSGI, behind the
front. They keep no state. After the failure of a node clients wait until HAProxy notices it, and also for the database
if that was on the same node.

- A service doesn't fail because its database does. Requests wait for the database
  (`quorate.node.patches.database_plugin`). Orders between services are advisory, so no service restarts because another
  one did. The agent `ocf:quorate:openstack-api` tolerates late answers while the database is down.
- The units replace Debian's. Those call shell scripts of the init system, and start a database and a broker on the same
  host.
- Passwords are in files that only root and the service's group can read, never on a command line.

programs          their programs: systemd units, and uWSGI's configuration
oslo              their configuration files, with the site's own settings
oslo_needs        what stays in lists, and which own settings harm the cloud
oslo_options      the names of all options, to find misspelt ones
own_files         the site's own files for OpenStack services
pipelines         the file with an API's request pipeline
policies          policy rules for the accounts that compute nodes know
privileges        commands as root, for the services in a virtual environment
database_plugin   lets OpenStack's services wait for the database
memcached         the token cache of the API services
volume_placement  where the replicated volume of an OpenStack service becomes active
"""

import posixpath
import re
from dataclasses import replace
from itertools import takewhile

from quorate.cluster.findings import Problem
from quorate.cluster.model import Api, Cluster, Database
from quorate.services import messaging
from quorate.services.blocks.agents import python_agent
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.only_on import only_on
from quorate.services.blocks.own_settings import Default
from quorate.services.blocks.slow_nodes import interval, stretched, timeout
from quorate.services.database.mariadb import started_first
from quorate.services.front import INTERNAL_CA, drain
from quorate.services.messaging.accounts import HYPERVISOR
from quorate.services.openstack import database_plugin, memcached, own_files, policies, privileges
from quorate.services.openstack.oslo import Ini, merged
from quorate.services.openstack.programs import (
    HANG_TIMER,
    INTERVAL,
    INTERVAL_OF_SEVERAL,
    POOL,
    PROCESSES,
    RESERVED_THREADS,
    SHARED_MEMORY,
    START_TIMEOUT,
    STOP_TIMEOUT,
    STOP_TIMEOUT_WITH_WORK,
    THREADS,
    UWSGI,
    Program,
    Service,
    Settings,
    Text,
    certificate,
    unit,
    uwsgi,
)
from quorate.services.parts import (
    Account,
    Backend,
    Clone,
    Constraint,
    Endpoint,
    File,
    Listener,
    Part,
    Primitive,
    Reach,
    Schema,
    Secret,
    ServiceDesign,
    Unit,
    Verifying,
    advisory,
    join,
    operations,
)

__all__ = ["INTERVAL", "Program", "Service", "Settings", "Text"]

SQL_EXTENSIONS = "python3-sqlalchemy-ext"
"""SQLAlchemy's parts in C. Without them it uses slower ones in Python."""
CA = "/etc/quorate/tls/ca.pem"
"""The CA of the front and the brokers."""


def blueprint(service: Service, on: tuple[str, ...], cluster: Cluster) -> Part:
    """The whole service on its nodes."""
    units = tuple(program.unit for program in service.programs)
    declared = cluster.services.declared()[service.name]
    assert isinstance(declared, Api), "only API services are described by a `Service`"
    release = cluster.release_of(service.name)
    service = policies.added(service, declared, release)
    main, more, problems = configuration(service, units, cluster) if service.settings else ((), (), ())
    taken = {file.path for file in (*main, *more, *service.files)}
    own, own_problems = own_files.files(service.name, declared, service.project, units, taken)
    own = (*more, *own)
    key = (File(certificate(service), (Secret(f"internal-{service.name}"),), 0o640, units, group=service.project),)
    managed = [program for program in service.programs if program not in service.workers]
    clones = tuple(f"{service.name}-{program.name}-clone" for program in managed)
    needs_tables = service.needs_tables or any(not program.wsgi for program in service.programs)
    design = ServiceDesign(
        name=service.name,
        address=cluster.front.ip,
        port=service.programs[0].front_port or service.programs[0].port,
        hosts=on,
        resources=(*service.volume_resources, *clones),
        active_resource=service.active_resource,
        volume=service.volume,
        needs_volume=service.needs_volume,
        units=units,
    )
    shared = Part(
        packages=dict.fromkeys(on, service.packages),
        files=dict.fromkeys(on, (own_files.listing(service.name, own, units), *main, *service.files, *own, *key)),
        problems=(*problems, *own_problems),
        schemas=tuple(
            replace(schema, clones=clones, comes_first=needs_tables, release=release) for schema in service.schemas
        ),
        keys=tuple(replace(each, release=release) for each in service.keys),
        endpoints=service.endpoints,
        accounts=service.accounts,
        services=(design,),
    )
    return join([shared, *(_program(service, program, on, cluster) for program in service.programs)])


def configuration(
    service: Service, units: tuple[str, ...], cluster: Cluster, host: str = ""
) -> tuple[tuple[File, ...], tuple[File, ...], tuple[Problem, ...]]:
    """Its main INI file; those with nothing but the site's own settings; and the problems of own settings.

    For a compute node, `host`, its own settings come last, and the problems are only theirs.
    """
    transport = messaging.transport(HYPERVISOR if host else service.name, cluster) if service.messaging else ()
    folder, main = posixpath.split(service.config)
    brokers = "".join(piece for piece in transport if isinstance(piece, str))
    options = re.findall(r"^(\w+) = ", brokers, re.MULTILINE)
    release = cluster.release_on(host) if host else cluster.release_of(service.name)
    ini = Ini(service.name, service.project, main, service.settings, options, service.own, release)
    own, problems = ini.read(cluster.services.declared()[service.name].settings)
    if host:
        of_host, problems = ini.read(cluster.compute_nodes[host].settings, ("compute-nodes", host))
        own |= {name: merged(own.get(name, {}), each) for name, each in of_host.items()}
    inside = {} if service.own.path else own.get(main, {})
    places = {name: f"{folder}/{name}" for name in own if name != main}
    places |= {main: service.own.path} if main in own and service.own.path else {}
    more = tuple(ini.file(path, config(own[name]), units, own[name]) for name, path in places.items())
    text = config(merged(service.settings, inside), transport)
    return (ini.file(service.config, text, units, inside),), more, problems


def _program(service: Service, program: Program, on: tuple[str, ...], cluster: Cluster) -> Part:
    resource = f"{service.name}-{program.name}"
    ini = f"{UWSGI}{resource}.ini"
    release = cluster.release_of(service.name)
    is_worker = program in service.workers
    # A worker restarts with its leader.
    first = service.leader(program).unit if is_worker else ""
    restarts = (program.unit, first) if first else (program.unit,)
    files = (
        File(f"/etc/systemd/system/{program.unit}", (unit(service, program, ini, release),), restarts=restarts),
        python_agent("openstack-api"),
        *database_plugin.FILES,
        *((messaging.FAILOVER,) if service.messaging else ()),
        *((launcher(HANG_TIMER, "patches/launchers/hang_timer"),) if is_worker else ()),
        *(privileges.files(release, service.project) if program.privileged else ()),
        File(CA, (Secret("tls-ca"),)),
    )
    shared = launcher(SHARED_MEMORY, "patches/savings/shared_memory")
    own = {
        host: (
            File(ini, (uwsgi(service, program, host, cluster),), restarts=restarts),
            shared,
            *(() if is_worker else drain(resource, host, program.port, cluster, moves=_moves(service))),
        )
        for host in on
        if program.wsgi
    }
    packages = (
        program.package,
        *(("uwsgi-core", "uwsgi-plugin-python3") if program.wsgi else ()),
        *((SQL_EXTENSIONS,) if service.databases else ()),
    )
    return Part(
        packages=dict.fromkeys(on, packages),
        files={host: (*files, *own.get(host, ())) for host in on},
        units=dict.fromkeys(on, (Unit(program.unit, enabled=False, beside=first),)),
        resources=() if is_worker else (_clone(resource, service, program, cluster),),
        constraints=()
        if is_worker
        else (*only_on(f"{resource}-clone", on, cluster), *_orders(service, f"{resource}-clone", cluster)),
        listeners={host: _listeners(service, program, host, cluster) for host in on},
        backends=(_backend(service, program, on, cluster),) if program.port else (),
    )


def _clone(resource: str, service: Service, program: Program, cluster: Cluster) -> Clone:
    url = f"http://127.0.0.1:{program.port}{program.health}" if program.port else ""
    parameters = {"unit": program.unit, "url": url, "statuses": " ".join(map(str, program.alive))}
    workers = service.workers_of(program)
    if workers:
        parameters["workers"] = " ".join(worker.unit for worker in workers)
    works = any(not each.wsgi for each in (program, *workers))
    is_alone = program.single or _moves(service)
    stop = timeout(STOP_TIMEOUT_WITH_WORK if works else STOP_TIMEOUT, cluster)
    # HAProxy notices a failure earlier. The monitor is for the restart.
    every = interval(INTERVAL, cluster) if is_alone else stretched(INTERVAL_OF_SEVERAL, cluster)
    database = _database(cluster)
    return Clone(
        f"{resource}-clone",
        Primitive(
            resource,
            "ocf:quorate:openstack-api",
            parameters=parameters | {"stands_on": f"{database.vip.ip}:{database.port}"},
            operations=operations(start=START_TIMEOUT, stop=stop, monitor=timeout(60, cluster), every=every),
        ),
        meta={"interleave": "true"} | ({"clone-max": "1"} if program.single else {}),
    )


def _moves(service: Service) -> bool:
    """Whether its programs are active on one node, that with the volume."""
    return bool(service.volume and service.needs_volume)


def _database(cluster: Cluster) -> Database:
    assert cluster.services.database, "the checks of the cluster file require a database for every API"
    return cluster.services.database


LAYERS = (
    ("messaging", "messaging-broker"),
    ("identity", "identity-api-clone"),
    ("image", "image-api-clone"),
    ("compute", "compute-api-clone"),
    ("network", "network-api-clone"),
)
"""The start order after the database: service and resource. All other services start after these.

The brokers start slowest, so a service that doesn't use them doesn't wait for them, nor for those that use them. The
largest services start one after another: together, they would only delay each other.
"""
USE_BROKERS = ("messaging", "compute", "network")


def _orders(service: Service, resource: str, cluster: Cluster) -> tuple[Constraint, ...]:
    """Advisory orders. They apply only if both resources start together, not when one of them moves, fails or stops.

    Otherwise, when a node shuts down, its database would stop after all APIs. The clients of the whole cluster would
    wait for that.
    """
    declared = cluster.services.declared()
    brokers = cluster.services.messaging
    firsts = [
        f"{first}-clone" if layer == "messaging" and brokers and brokers.replicated_by == "quorum" else first
        for layer, first in takewhile(lambda layer: layer[0] != service.name, LAYERS)
        if layer in declared and (layer not in USE_BROKERS or service.messaging)
    ]
    return tuple(advisory(first, resource) for first in (*started_first(cluster), *firsts))


def _listeners(service: Service, program: Program, host: str, cluster: Cluster) -> tuple[Listener, ...]:
    if not program.port:
        return ()
    addresses = {str(cluster.internal_address(host)): Reach.CLUSTER, "127.0.0.1": Reach.HOST}
    return tuple(
        Listener(program.port, address, "uwsgi-core", reach, user=service.project, is_trusted=True)
        for address, reach in addresses.items()
    )


def _backend(service: Service, program: Program, on: tuple[str, ...], cluster: Cluster) -> Backend:
    threads = PROCESSES * program.threads if program.threads > 1 else program.processes
    return Backend(
        name=service.name if program is service.programs[0] else f"{service.name}-{program.name}",
        port=program.front_port or program.port,
        servers={host: f"{cluster.internal_address(host)}:{program.port}" for host in on},
        certificate=service.name,
        check=program.health,
        healthy=program.healthy,
        max_requests=threads - RESERVED_THREADS,
        moves=_moves(service),
        is_public=program.is_public,
    )


def single_process(declared: Api, config: str, section: str, option: str) -> tuple[str, ...]:
    """For `Program.small_host`: lets a program without HTTP run in one process, unless the site has set their number.

    Each process takes memory and time to start, and a small host has no processor for a second one.
    """
    own = declared.settings.get(posixpath.basename(config), {}).get(section, {})
    return () if option in own else (f"OS_{section.upper()}__{option.upper()}=1",)


def config(settings: Settings, transport: Text = ()) -> Text:
    """The settings as the text of an INI file, with `transport` after the options of `[DEFAULT]`."""
    pieces: list[str | Secret] = ["# Written by Quorate from the cluster file.\n"]
    for section, options in settings.items():
        pieces.append(f"\n[{section}]\n")
        for name, value in options.items():
            pieces += [f"{name} = ", *((value,) if isinstance(value, str) else value), "\n"]
        if section == "DEFAULT":
            pieces += transport
    return tuple(pieces)


LOGGING = {"use_stderr": "true", "use_journal": "false"}
"""For `[DEFAULT]`: systemd writes stderr to the journal."""

CACHE_SECONDS = "60"
"""Seconds for which a cached value is valid."""

BEHIND_FRONT = {"enable_proxy_headers_parsing": "true"}
"""For `[oslo_middleware]`: links in answers use the address and TLS of the client's request."""


def usual_sections(project: str) -> Settings:
    """The last sections of most services. No program reads notifications, and they would fill a quorum queue."""
    return {
        "oslo_middleware": BEHIND_FRONT,
        "oslo_concurrency": {"lock_path": f"/run/{project}"},
        "oslo_messaging_notifications": {"driver": "noop"},
    }


def sql(service: str, name: str, cluster: Cluster) -> dict[str, str | Text]:
    """For `[database]`: settings for a database that moves between nodes.

    oslo.db tests a connection before each use. A new one takes longer than most requests, so it is kept for two
    minutes. That is also the longest time in which a client stays with a former writer of Galera.

    `max_retries` is only for the first connection of a process. With the default, ten attempts, a program would be
    busy for minutes. The plugin repeats attempts for all connections (`quorate.node.patches.database_plugin`).
    """
    database = _database(cluster)
    where = f"@{database.vip.ip}:{database.port}/{name}?charset=utf8"
    return {
        "connection": (
            f"mysql+pymysql://{name}:",
            Secret(f"sql-{service}"),
            where,
            Verifying(f"&ssl_ca={INTERNAL_CA}"),
        ),
        "connection_recycle_time": "120",
        "max_pool_size": Default(POOL),
        "max_overflow": Default("8"),
        "pool_timeout": Default("5"),
        "max_retries": "0",
        "db_max_retries": "3",
        "db_retry_interval": "1",
    }


def schema(
    service: str, name: str, on: tuple[str, ...], migrate: tuple[str, ...], user: str, *revisions: str
) -> Schema:
    """A database of the service. All its databases have the same password."""
    return Schema(name, f"sql-{service}", on, migrate, user, revisions)


def cache(cluster: Cluster) -> dict[str, str | Text]:
    """For `[cache]` (oslo.cache): the memcached servers of all nodes. Each of them may be down.

    `memcache_pool` (python-memcached) is the only back end that treats a dead server as a missing value, and remembers
    this for all threads. dogpile's pymemcache raises an exception.

    `memcache_pool_flush_on_reconnect` must be off. Otherwise the client sends a flush when it reconnects, and nothing
    handles a missing answer to that. A frozen server whose kernel still accepts connections would then cost an
    unanswered request (502 from HAProxy) every half minute per connection. The client would also take the late answer
    for the answer to another request.

    So a server that returns isn't emptied, and may have missed a revocation. Its values are valid for `CACHE_SECONDS`.
    """
    return {
        "enabled": "true",
        "backend": "oslo_cache.memcache_pool",
        "expiration_time": CACHE_SECONDS,
        "memcache_servers": ",".join(memcached.servers(cluster, tuple(cluster.nodes))),
        "memcache_socket_timeout": "0.25",
        "memcache_dead_retry": "30",
        "memcache_pool_maxsize": Default(THREADS),
        "memcache_pool_flush_on_reconnect": "false",
    }


def account(service: str, name: str, *, is_admin: bool = False) -> Account:
    """The service's own user in Identity.

    With the role `service` it can validate tokens (Keystone's policy `validate_token`) and use Placement. Nova, Neutron
    and Cinder also need `admin`, by the policies of 2025.1. Nova accepts events about ports and volumes from no other
    role (`os-server-external-events`). Cinder has no rules for `service`, and Nova detaches volumes of instances with
    its own account when no user's request is the cause.
    """
    return Account(name, account_secret(service), ("service", "admin") if is_admin else ("service",))


def account_secret(service: str) -> str:
    """The name of its password."""
    return f"identity-{service}"


def public_url(port: int, cluster: Cluster) -> str:
    """The URL of a service for users."""
    return f"https://{cluster.public_host}:{port}"


def internal_url(port: int, cluster: Cluster) -> str:
    """The URL of a service for other services."""
    return f"https://{cluster.internal_name or cluster.front.ip}:{port}"


def base_of_links(port: int, cluster: Cluster) -> str:
    """The URL for links in a service's answers. Empty, if it has two: the service then uses that of the request."""
    return "" if cluster.has_public_endpoints else public_url(port, cluster)


def endpoint(kind: str, name: str, description: str, port: int, cluster: Cluster, path: str = "") -> Endpoint:
    """The entry of a service in the catalogue."""
    return Endpoint(kind, name, description, public_url(port, cluster) + path, internal_url(port, cluster) + path)


def with_public_endpoints(cluster: Cluster, **options: str) -> dict[str, str]:
    """Options that matter only if users have their own URLs. Services may neither reach these nor trust their CA."""
    return options if cluster.has_public_endpoints else {}


RETRY_FOR = "30"
"""Seconds for which a service repeats requests to another one that has no active server at the moment.

HAProxy then answers with the status 503 and has passed the request to no server, so nothing is done twice.
"""
REPEATED = {"status_code_retries": RETRY_FOR, "status_code_retry_delay": "1"}
"""The options for that (keystoneauth)."""


def service_user(service: str, account: str, cluster: Cluster) -> dict[str, str | Text]:
    """The options with which a service logs in to Identity (keystoneauth)."""
    return {
        "auth_type": "password",
        "auth_url": f"{internal_url(5000, cluster)}/v3",
        "cafile": CA,
        "region_name": cluster.region,
        "project_domain_name": "Default",
        "user_domain_name": "Default",
        "project_name": "service",
        "username": account,
        "password": (Secret(account_secret(service)),),
    }


def authtoken(service: str, account: str, cluster: Cluster) -> dict[str, str | Text]:
    """For `[keystone_authtoken]`: how a service validates its clients' tokens."""
    return service_user(service, account, cluster) | {
        # Its type in the catalogue. Without it, application credentials with access rules get the status 401.
        "service_type": Default(service),
        "www_authenticate_uri": internal_url(5000, cluster),
        # Only this node's cache. Otherwise a failover would wait for a dead one, and then validate its tokens again.
        "memcached_servers": f"127.0.0.1:{memcached.PORT}",
        # The key keeps others from reading or forging the results in memcached. Each service has its own key. It is
        # the account's password, so that the state folders of older clusters have it.
        "memcache_security_strategy": "ENCRYPT",
        "memcache_secret_key": (Secret(account_secret(service)),),
        "memcache_pool_dead_retry": "30",
        "memcache_pool_socket_timeout": "1",
        "service_token_roles": "service",
        "service_token_roles_required": "true",
        # Also limits the wait for the answer. Identity needs a second of processor time to check a service's password,
        # and 5 s weren't enough on a busy lab node. Three attempts still take less time than the client waits.
        # On slow nodes, each repeated attempt would only add to the load of Identity.
        "http_connect_timeout": str(stretched(10, cluster)),
        "http_request_max_retries": "2",
    }
