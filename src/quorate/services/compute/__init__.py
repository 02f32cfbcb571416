"""Compute: Nova's control plane on every node. `hypervisor` has the programs of compute nodes.

Nova's API database lists each cell with the URLs of its database and brokers. Cell 0 has the instances that couldn't be
scheduled, cell 1 all others. The URLs are templates, which Nova fills in from its configuration (its "Cells" guide,
"Templated URLs in cell mappings"). They contain no password, so a new password needs no change there.

hypervisor     the programs of compute nodes
console        consoles of servers: Nova's proxy, and TLS for QEMU's VNC
migration      moves of servers between compute nodes
shutdown       the servers of a compute node that shuts down
releases       what differs between the releases of OpenStack
after_restore  makes Placement agree with Nova
"""

from dataclasses import replace

from quorate.cluster.model import Cluster, Compute
from quorate.services import key_manager, openstack
from quorate.services.blocks import accepted_keys, sizes
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.own_settings import Default
from quorate.services.blocks.slow_nodes import request_limit
from quorate.services.compute import after_restore, console
from quorate.services.compute.releases import VARIANTS
from quorate.services.declaration import Declaration, manage
from quorate.services.messaging import rabbitmq
from quorate.services.messaging.accounts import HYPERVISOR
from quorate.services.openstack import Program, Service, Settings, pipelines, policies
from quorate.services.parts import Account, Cell, Part, Secret, join

NAME = "compute"
PORT, METADATA_PORT = 8774, 8775
CONFIG = "/etc/nova/nova.conf"
ENTRY = "/usr/lib/quorate/compute_api.py"
WORKERS = "/usr/lib/quorate/compute_workers.py"

OF_HYPERVISORS = Account(policies.USER, openstack.account_secret(HYPERVISOR), ("service", policies.ROLE))
"""The account of nova-compute."""

LONG_CALL = 300
"""Seconds for which the API waits for a compute node that is busy, but alive."""

NO_BROKERS = "none:///"
"""The broker URL that `map_cell0` sets for cell 0, which has no brokers."""


def blueprint(compute: Compute, cluster: Cluster) -> Part:
    """Nova's API, metadata API, conductor, scheduler and console proxy on the nodes of `on`."""
    first, second = cells(cluster)
    release = cluster.release_of(NAME)
    # Without `--local_cell`, `db sync` migrates cell 0, which it finds in the list of cells.
    api_sync, sync = ("nova-manage", "api_db", "sync"), ("nova-manage", "db", "sync")
    main, of_api = (f"{release.library}/nova/db/{each}/migrations/versions" for each in ("main", "api"))
    cell0 = openstack.schema(NAME, "nova_cell0", compute.on, sync, "nova", main)
    cell1 = openstack.schema(NAME, "nova", compute.on, (*sync, "--local_cell"), "nova", main)
    # Both list their versions at `/` without a login.
    apis = (
        replace(
            api := _api("api", "nova-api.service", "osapi_compute", PORT, cluster),
            processes=compute.processes_at(cluster.size),
            # Nova must give up before uWSGI kills it. Only then does it undo what it has begun, such as an attachment.
            patience=LONG_CALL + request_limit(cluster),
            environment=(*api.environment, f"OS_DEFAULT__LONG_RPC_TIMEOUT={LONG_CALL}"),
        ),
        replace(_api("metadata", "nova-api-metadata.service", "metadata", METADATA_PORT, cluster), is_public=False),
    )
    workers = Program(
        "conductor",
        "nova-conductor.service",  # with the scheduler, whose package would only add a unit that starts by itself
        "nova-conductor",
        command=(WORKERS,),
        small_host=tuple(
            variable
            for section in ("conductor", "scheduler")
            for variable in openstack.single_process(compute, CONFIG, section, "workers")
        ),
    )
    account = openstack.account(NAME, "nova", is_admin=True)
    of_keys = (key_manager.READER,) if key_manager.shares_keys(cluster) else ()
    service = Service(
        name=NAME,
        project="nova",
        config=CONFIG,
        settings=settings(cluster),
        programs=(*apis, workers, console.PROXY),
        files=(
            accepted_keys.file("compute-metadata", "nova"),
            launcher(ENTRY, "patches/launchers/compute_api", restarts=tuple(api.unit for api in apis)),
            launcher(WORKERS, "patches/launchers/compute_workers", (workers.unit, apis[0].unit), release),
        ),
        databases=("api_database", "database"),
        messaging=True,
        schemas=(
            openstack.schema(NAME, "nova_api", compute.on, api_sync, "nova", of_api),
            replace(cell0, cell=first),
            replace(cell1, cell=second),
        ),
        endpoints=(openstack.endpoint("compute", "nova", "Compute", PORT, cluster, "/v2.1"),),
        accounts=tuple(replace(each, roles=(*each.roles, *of_keys)) for each in (account, OF_HYPERVISORS)),
    )
    return join([openstack.blueprint(service, compute.on, cluster), console.proxies(service, compute.on, cluster)])


def _api(name: str, unit: str, module: str, port: int, cluster: Cluster) -> Program:
    """One of Nova's APIs, from its WSGI module."""
    # Nova's option for this file has no effect in uWSGI.
    paste = (f"OS_NOVA_CONFIG_FILES={each};{CONFIG}" for each in pipelines.option(NAME, "nova", cluster).values())
    environment = (f"QUORATE_NOVA_API=nova.wsgi.{module}", *paste)
    more = VARIANTS[cluster.release_of(NAME)].uwsgi
    return Program(name, unit, "nova-api", ENTRY, port=port, health="/", threads=1, uwsgi=more, environment=environment)


def cells(cluster: Cluster) -> tuple[Cell, Cell]:
    """Cell 0 and cell 1."""
    brokers = cluster.services.messaging
    assert brokers, "the checks of the cluster file require brokers for Nova"
    count = len(rabbitmq.brokers(brokers, cluster))
    # With several brokers, Nova numbers their variables.
    numbers = range(1, count + 1) if count > 1 else [""]
    at = ",".join(f"{{username{n}}}:{{password{n}}}@{{hostname{n}}}:{{port{n}}}" for n in numbers)
    return _cell("cell0", "nova_cell0", NO_BROKERS), _cell("cell1", "nova", f"{{scheme}}://{at}/{{path}}")


def _cell(name: str, schema: str, transport: str) -> Cell:
    database = f"{{scheme}}://{schema}:{{password}}@{{hostname}}:{{port}}/{schema}?{{query}}"
    nova, at = ("nova-manage", "cell_v2"), ("--database_connection", database)
    whole = ("--name", name, "--transport-url", transport, *at)
    make = (*nova, "map_cell0", *at) if transport == NO_BROKERS else (*nova, "create_cell", *whole)
    return Cell(name, "nova_api", database, transport, make, (*nova, "update_cell", *whole, "--cell_uuid"), CONFIG)


def settings(cluster: Cluster, *, hypervisor: str = "") -> Settings:
    """The sections of nova.conf on controllers, or with the account and release of a compute node."""
    variant = VARIANTS[cluster.release_on(hypervisor) if hypervisor else cluster.release_of(NAME)]
    owner, name = (HYPERVISOR, OF_HYPERVISORS.name) if hypervisor else (NAME, "nova")
    user = openstack.service_user(owner, name, cluster)
    return {
        "DEFAULT": {**openstack.LOGGING, "state_path": "/var/lib/nova", **variant.default},
        "api_database": openstack.sql(NAME, "nova_api", cluster),
        "database": openstack.sql(NAME, "nova", cluster),
        "keystone_authtoken": openstack.authtoken(NAME, "nova", cluster),
        "service_user": user | {"send_service_user_token": "true"},
        "placement": user | openstack.REPEATED,
        "glance": {"cafile": openstack.CA, "region_name": cluster.region, "num_retries": openstack.RETRY_FOR},
        "neutron": user
        | openstack.REPEATED
        | {
            "service_metadata_proxy": "true",
            # Neutron's metadata agents sign their requests with it. Without it, anyone could ask for any instance.
            "metadata_proxy_shared_secret": (Secret("compute-metadata"),),
        },
        "cinder": user
        | {"os_region_name": cluster.region}
        | openstack.with_public_endpoints(cluster, catalog_info="volumev3::internalURL"),
        "cache": openstack.cache(cluster),
        # On every node. The brokers distribute the work among all of them.
        "conductor": {"workers": Default(sizes.conductors(cluster))},
        "scheduler": {"workers": Default(sizes.schedulers(cluster)), "max_attempts": Default("10")},
        # Otherwise, all schedulers choose the same one of several equal hosts.
        "filter_scheduler": {"shuffle_best_same_weighed_hosts": Default("true")},
        **key_manager.client(cluster),
        **openstack.usual_sections("nova"),
        **variant.sections,
    }


OLD_ROWS = ("--all-cells", "--before={before}")
DECLARATION = Declaration(
    blueprint,
    cache_user="nova",
    probe="compute:Compute",
    lab_gibibytes=lambda _: 4,
    after_restore=after_restore.tasks,
    purge=(
        # Their other statuses mean that rows were archived, and that none was purged.
        manage("nova", "db", "archive_deleted_rows", *OLD_ROWS, "--until-complete", "--task-log", successes=(0, 1)),
        manage("nova", "db", "purge", *OLD_ROWS, successes=(0, 3)),
    ),
)
