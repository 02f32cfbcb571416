"""Orchestration: Heat's API and engine on every node.

Heat creates users of its own, so that the servers of a stack can report to it. They are in the domain `DOMAIN` of
Identity, apart from all others. Heat manages them with an account that has no rights elsewhere.

Without Heat's CloudFormation API, servers report to its own API.
"""

import json

from quorate.cluster.model import Cluster, Orchestration
from quorate.services import openstack
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.own_settings import Default
from quorate.services.declaration import Declaration, manage
from quorate.services.openstack import Program, Service, Settings, pipelines
from quorate.services.parts import Account, File, Part, Secret

SOURCES = "/etc/heat/quorate-sources.json"
"""For `quorate.node.patches.corrections.template_sources`."""
NAME = "orchestration"
PORT = 8004
CONFIG = "/etc/heat/heat.conf"
API, ENGINE = "/usr/lib/quorate/stack_api.py", "/usr/lib/quorate/heat-engine"
DOMAIN = "heat"
ADMINISTRATOR = Account(
    "heat_domain_admin",
    "identity-orchestration-domain",
    ("admin",),
    domain=DOMAIN,
    user_roles=("heat_stack_user",),
)


def blueprint(orchestration: Orchestration, cluster: Cluster) -> Part:
    """Heat's programs on the nodes of `on`."""
    migrate = ("heat-manage", "db_sync")
    release = cluster.release_of(NAME)
    revisions = f"{release.library}/heat/db/migrations/versions"
    service = Service(
        name=NAME,
        project="heat",
        config=CONFIG,
        settings=settings(cluster),
        programs=(
            Program("api", "heat-api.service", "heat-api", wsgi=API, port=PORT),
            Program(
                "engine",
                "heat-engine.service",
                "heat-engine",
                command=(ENGINE,),
                small_host=openstack.single_process(orchestration, CONFIG, "DEFAULT", "num_engine_workers"),
            ),
        ),
        files=(
            File(SOURCES, (sources(orchestration, cluster),)),
            launcher(API, "patches/launchers/stack_api", restarts=("heat-api.service",)),
            launcher(ENGINE, "patches/launchers/stack_engine", ("heat-engine.service", "heat-api.service"), release),
        ),
        messaging=True,
        schemas=(openstack.schema(NAME, "heat", orchestration.on, migrate, "heat", revisions),),
        endpoints=(openstack.endpoint("orchestration", "heat", "Orchestration", PORT, cluster, "/v1/%(project_id)s"),),
        accounts=(openstack.account(NAME, "heat"), ADMINISTRATOR),
    )
    return openstack.blueprint(service, orchestration.on, cluster)


def sources(orchestration: Orchestration, cluster: Cluster) -> str:
    """Where users' URLs may lead. A site's own addresses can be public ones."""
    bmcs = [host.bmc for host in cluster.all_hosts.values() if host.bmc]
    devices = [each.address for bmc in bmcs for each in (bmc, *bmc.outlets.values())]
    own = [
        *(each for network in cluster.networks.values() for each in (network.cidr, *network.subnets)),
        *(each for each in devices if not isinstance(each, str)),
        *(cluster.ceph.monitors if cluster.ceph else ()),
    ]
    names = sorted({each for each in devices if each and isinstance(each, str)})
    return json.dumps({"allowed": orchestration.template_sources, "own": own, "names": names}, default=str, indent=1)


def settings(cluster: Cluster) -> Settings:
    """The sections of heat.conf."""
    user = openstack.service_user(NAME, "heat", cluster)
    has_backups = cluster.services.block_storage and cluster.services.block_storage.backup
    paste = pipelines.option(NAME, "heat", cluster)
    return {
        "DEFAULT": {
            **openstack.LOGGING,
            "region_name_for_services": cluster.region,
            **openstack.with_public_endpoints(cluster, server_keystone_endpoint_type="public"),
            "stack_user_domain_name": DOMAIN,
            "stack_domain_admin": ADMINISTRATOR.name,
            "stack_domain_admin_password": (Secret(ADMINISTRATOR.secret),),
            # For passwords in the database, such as hidden parameters of stacks.
            "auth_encryption_key": (Secret("orchestration-key"),),
            # The engines of all nodes share the work on a stack. Otherwise, one of them would do all of it.
            "convergence_engine": "true",
            "num_engine_workers": Default("2"),
            "default_software_config_transport": Default("POLL_SERVER_HEAT"),
            "default_deployment_signal_transport": Default("HEAT_SIGNAL"),
        },
        "database": openstack.sql(NAME, "heat", cluster),
        "keystone_authtoken": openstack.authtoken(NAME, "heat", cluster),
        # By a trust, this account acts for a stack's owner in the project of the stack.
        "trustee": {option: value for option, value in user.items() if not option.startswith("project_")},
        "clients": {"ca_file": openstack.CA, **openstack.with_public_endpoints(cluster, endpoint_type="internalURL")},
        **({"clients_heat": {"endpoint_type": "publicURL"}} if cluster.has_public_endpoints else {}),  # for servers
        "clients_keystone": {"auth_uri": openstack.internal_url(5000, cluster)},
        # Heat then refuses a template that needs a backup of a volume. Otherwise, the stack's deletion would fail.
        **({} if has_backups else {"volumes": {"backups_enabled": Default("false")}}),
        **({"paste_deploy": paste} if paste else {}),
        **openstack.usual_sections("heat"),
    }


DECLARATION = Declaration(
    blueprint,
    cache_user="heat",
    lab_gibibytes=lambda _: 4,
    purge=(manage("heat", "purge_deleted", "{days}"),),
)
