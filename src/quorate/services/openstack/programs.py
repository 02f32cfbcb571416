"""The programs of OpenStack services: their systemd units, and the configuration of uWSGI.

Pacemaker manages one unit per service and node, that of the first program. Each resource costs a probe, a start and
monitors on each node, so the others have none. systemd runs them beside the first one (`Upholds=`), and starts each
again as soon as it ends. The agent also ends those that hang.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field

from quorate.cluster.model import SINGLE_THREADED_PROCESSES, Cluster
from quorate.cluster.releases import DEFAULT, Release
from quorate.services.blocks import node_programs
from quorate.services.blocks.before_stop import leaving
from quorate.services.blocks.slow_nodes import request_limit
from quorate.services.openstack import database_plugin, oslo
from quorate.services.openstack.oslo import Own
from quorate.services.parts import Account, Endpoint, File, KeyRepository, Schema

Text = oslo.Text
Settings = oslo.Settings

UWSGI = "/etc/quorate/uwsgi/"
"""The folder with the configuration of each API server."""
START_TIMEOUT = 90
"""Seconds. Python loads about two thousand modules. That takes a second or two, and ten on a lab node. A start that
takes longer goes on beside the cluster's other actions (`quorate.node.agents.openstack_api`)."""
LONGEST_START = 900
"""Seconds until systemd ends a program that doesn't get ready. In the lab, Neutron took over four minutes beside the
first starts of all other services."""
STOP_TIMEOUT = 40
GRACE = 65
"""Seconds that a program without HTTP gets to finish its work when it stops. Its own limit is 60 (oslo.service,
`graceful_shutdown_timeout`). A volume or server whose creation is cut short would stay unfinished for ever."""
STOP_TIMEOUT_WITH_WORK = 120
"""Seconds for the stop of a resource with such a program. The agent kills the programs after two thirds of it."""
INTERVAL = 10
"""Seconds between two monitors of a program that is active on one node."""
INTERVAL_OF_SEVERAL = 20
"""The same for a program that is active on several nodes. Clients don't wait for its restart, as HAProxy sends their
requests to the others."""
PROCESSES = 2
"""Processes of an API with threads, on a small host. Larger hosts run more, so that the same number of requests can use
more cores. More requests would need more connections to the database."""
FOURTH_PROCESSOR = "/sys/devices/system/cpu/cpu3"
"""A small host doesn't have it."""
SHARED_MEMORY = "/usr/lib/quorate/shared_memory.py"
"""The path of `quorate.node.patches.savings.shared_memory`."""
HANG_TIMER = "/usr/lib/quorate/hang_timer.py"
"""The path of `quorate.node.patches.launchers.hang_timer`."""
THREADS = 16
"""Threads per process. A thread waits for SQL most of the time."""
RESERVED_THREADS = 2
"""Threads of each server that get no requests from HAProxy, so that a busy server still answers its monitors.

Otherwise a few slow clients would make a server look dead. HAProxy would then end its other requests, and Pacemaker
would restart it.
"""
MESSAGES = 32
"""Messages that a process without HTTP handles at a time. Each may need a connection to each of its databases."""
POOL = 2
"""Connections to a database that a process keeps open."""


@dataclass(frozen=True)
class Program:
    """One program of a service, with a systemd unit that replaces Debian's."""

    name: str
    """The second part of the resource's name, as in `identity-api`."""
    unit: str
    package: str
    wsgi: str = ""
    """The Python file or the module of a WSGI application, for programs that run in uWSGI."""
    command: tuple[str, ...] = ()
    """The command of any other program. It runs in the foreground, and systemd considers it ready once started."""
    port: int = 0
    """Its HTTP port, and also the front's port for it unless `front_port` is set. 0: no HTTP."""
    health: str = "/healthcheck"
    """The path of health checks. Its answer must not depend on another service."""
    alive: tuple[int, ...] = (200,)
    """The HTTP statuses that Pacemaker's monitor accepts."""
    healthy: tuple[int, ...] = (200,)
    """The HTTP statuses that HAProxy's check accepts. Only then does the server get requests."""
    threads: int = THREADS
    """Threads per process. Programs made for eventlet need 1, because their locks don't work between threads."""
    processes: int = SINGLE_THREADED_PROCESSES
    """Its processes, if each has one thread."""
    patience: int = 0
    """Seconds after which uWSGI replaces a process that still handles the same request. 0: the usual limit."""
    uwsgi: tuple[str, ...] = ()
    """More lines for uWSGI's configuration."""
    single: bool = False
    """Whether only one instance may run at a time, on any node."""
    privileged: bool = False
    """Whether it runs commands as root, through sudo and oslo.rootwrap."""
    environment: tuple[str, ...] = ()
    """Environment variables, each as `NAME=VALUE`."""
    small_host: tuple[str, ...] = ()
    """Further environment variables on a small host, for a program without HTTP."""
    front_port: int = 0
    """The front's port for clients, if it differs from `port`."""
    is_public: bool = True
    """See `Backend`."""
    beside: str = ""
    """The name of a program with `single` that it runs beside, instead of the service's first one."""


@dataclass(frozen=True)
class Service:
    """The description of an OpenStack service."""

    name: str
    """Its name in the cluster file, such as `identity`."""
    project: str
    """Its name in OpenStack, such as `keystone`; also that of its system user and group, folders and SQL account."""
    config: str
    """The path of its main configuration file."""
    settings: Settings
    """The content of `config`. Empty if that isn't an INI file; then it is one of `files`."""
    programs: tuple[Program, ...]
    """The first one is monitored by Pacemaker. systemd runs the others beside it, except those with `single`."""
    packages: tuple[str, ...] = ()
    """Packages in addition to those of its programs."""
    files: tuple[File, ...] = ()
    """Files in addition to its main configuration."""
    own: Own = field(default_factory=Own)
    """The rules for the site's own settings."""
    databases: tuple[str, ...] = ("database",)
    """The sections of its configuration with a database connection."""
    schemas: tuple[Schema, ...] = ()
    messaging: bool = False
    """Whether its programs use the message brokers."""
    keys: tuple[KeyRepository, ...] = ()
    endpoints: tuple[Endpoint, ...] = ()
    accounts: tuple[Account, ...] = ()
    active_resource: str = "front-address"
    volume: str | None = None
    needs_volume: bool = True
    """Whether its programs are of use only on the node with the volume."""
    volume_resources: tuple[str, ...] = field(default=())
    """The resources of its volume, which start before its programs."""
    needs_tables: bool = False
    """Whether its API fails to start without its tables. Programs without HTTP always do."""

    @property
    def workers(self) -> tuple[Program, ...]:
        """The programs without a resource. systemd runs each wherever its leader runs."""
        return tuple(program for program in self.programs[1:] if not program.single)

    def leader(self, worker: Program) -> Program:
        """The program with a resource that a worker runs beside."""
        return next((program for program in self.programs if program.name == worker.beside), self.programs[0])

    def workers_of(self, leader: Program) -> tuple[Program, ...]:
        """The workers beside a program."""
        return tuple(worker for worker in self.workers if self.leader(worker) is leader)


def certificate(service: Service) -> str:
    """The path of the certificate of a service's API servers, with its key."""
    return f"/etc/quorate/tls/{service.name}.pem"


def uwsgi(service: Service, program: Program, host: str, cluster: Cluster) -> str:
    """The configuration of uWSGI. Its processes share the loaded application, and hanging ones are replaced."""
    release = cluster.release_of(service.name)
    inside = (f"virtualenv = {release.environment}", f"py-sys-executable = {release.python}")
    more = "".join(f"{line}\n" for line in (*(inside if release.environment else ()), *program.uwsgi))
    pair = f"{certificate(service)},{certificate(service)}"
    return f"""\
[uwsgi]
# For Pacemaker's monitor, which sends no password or token.
http-socket = 127.0.0.1:{program.port}
https-socket = {cluster.internal_address(host)}:{program.port},{pair}
plugins = python3
import = {SHARED_MEMORY}
{"wsgi-file" if program.wsgi.startswith("/") else "module"} = {program.wsgi}
master = true
# The application is read once, before the processes are made of it: they share its memory, and systemd's `start`
# returns when it is there. Without it there is no service.
need-app = true
single-interpreter = true
enable-threads = true
threads = {program.threads}
processes = {PROCESSES * cluster.size if program.threads > 1 else program.processes}
thunder-lock = true
harakiri = {program.patience or request_limit(cluster)}
# For how long an upload or a download may stand still; the front's patience. uWSGI's own is 4 s.
socket-timeout = 60
# A connection with an unread body ends with a reset, which would discard a delayed answer.
tcp-nodelay = true
# Before a planned stop, HAProxy's checks get the status 404, and it sends no more requests. Only they lack this header.
route-if-not = empty:${{HTTP_X_FORWARDED_FOR}} last:
route-if = isfile:{leaving(f"{service.name}-{service.leader(program).name}")} break:404 Not Found
# At a stop it finishes the requests that it has begun, for `worker-reload-mercy` at most. HAProxy sends the others to
# another server.
hook-master-start = unix_signal:15 gracefully_kill_them_all
worker-reload-mercy = 5
no-orphans = true
vacuum = true
# Tokens and their catalogues are long.
buffer-size = 65535
listen = 128
# What was asked stands in HAProxy's log.
disable-logging = true
# HAProxy's checks end when they have the status. Without these lines, some leave a traceback in the journal.
ignore-sigpipe = true
ignore-write-errors = true
disable-write-exception = true
{more}"""


def unit(service: Service, program: Program, ini: str, release: Release = DEFAULT) -> str:
    """The unit of a program."""
    variables = "".join(
        f"Environment={variable}\n" for variable in (*release.variables, *_environment(service, program))
    )
    rights = "" if program.privileged else "NoNewPrivileges=yes\n"
    restart = "# Whether and where to start again is Pacemaker's decision."
    if program in service.workers:
        restart = f"# {service.leader(program).unit} starts it again (Upholds=)."
    return f"""\
[Unit]
Description=OpenStack {service.name} ({program.unit.removesuffix(".service")}), as Pacemaker says
# Without the defaults systemd doesn't stop it at shutdown on its own account: it would come before Pacemaker, which
# then takes an orderly stop for a failure.
DefaultDependencies=no
# How often it may be started is Pacemaker's to count.
StartLimitIntervalSec=0
{_relations(service, program)}
[Service]
Type={"notify" if program.wsgi else "exec"}
User={service.project}
Group={service.project}
UMask=0027
WorkingDirectory=/var/lib/{service.project}
RuntimeDirectory={service.project}
RuntimeDirectoryPreserve=yes
{variables}{_command(program, ini, release)}
{restart}
Restart=no
KillMode=mixed
TimeoutStartSec={LONGEST_START}
# Ends before the cluster's own patience does, in a kill: a stop that fails costs the node.
TimeoutStopSec={STOP_TIMEOUT // 4 if program.wsgi else GRACE}
SendSIGKILL=yes
LimitNOFILE=65535
# While the database is away, all programs log errors at once. They must leave processor time for its start.
Nice=10
# Without this, Python parses the source for each line of a traceback, to underline a part of it.
Environment=PYTHONNODEBUGRANGES=1
{rights}"""


def _command(program: Program, ini: str, release: Release) -> str:
    if program.wsgi:
        return f"ExecStart=/usr/bin/uwsgi-core --ini {ini}"
    command = " ".join(program.command)
    if program.command[0] == HANG_TIMER and release.environment:  # services of both releases share that file
        command = f"{release.python} {command}"
    if program.small_host:
        variables = " ".join(program.small_host)
        command = f"/bin/sh -c '[ -e {FOURTH_PROCESSOR} ] || export {variables}; exec {command}'"
    elif program.command[0] != HANG_TIMER:
        return f"ExecStart={command}"
    return f"""\
# The name of the first program would be in the journal.
SyslogIdentifier={program.unit.removesuffix(".service")}
ExecStart={command}"""


def _relations(service: Service, program: Program) -> str:
    """How systemd runs the programs of a service together (systemd.unit(5))."""
    if workers := service.workers_of(program):
        units = " ".join(worker.unit for worker in workers)
        why = "Pacemaker manages this unit alone. While it runs, systemd starts these, and again whenever one ends."
        return f"# {why}\nUpholds={units}\n"
    if program in service.workers:
        first = service.leader(program)
        return f"# It starts after this unit, and stops with it.\nAfter={first.unit}\nPartOf={first.unit}\n"
    return ""


def _environment(service: Service, program: Program) -> Iterator[str]:
    """Settings of this program alone. They override those in the configuration file (oslo.config)."""
    for section in service.databases:
        # The program gives up on a silent database while its own clients still wait. Migrations use the same
        # configuration file and may take longer. `connect_timeout` is for one of the plugin's attempts.
        patience = f"connect_timeout=1&read_timeout=10&write_timeout=10&{database_plugin.PARAMETER}"
        yield f"OS_{section.upper()}__CONNECTION_PARAMETERS={patience}"
    if service.databases:
        yield f"PYTHONPATH={node_programs.FOLDER}"
    if service.messaging:
        # The prefix of its reply queues. The default is the program's name, which is uWSGI for every API.
        yield f"OS_OSLO_MESSAGING_RABBIT__PROCESSNAME={program.unit.removesuffix('.service')}"
    if not program.wsgi:
        yield f"OS_DEFAULT__EXECUTOR_THREAD_POOL_SIZE={MESSAGES}"
        yield from (f"OS_{section.upper()}__MAX_OVERFLOW={MESSAGES - POOL}" for section in service.databases)
    yield from program.environment
