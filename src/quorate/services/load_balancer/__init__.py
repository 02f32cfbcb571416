"""Load balancers: Octavia's API on every node, with the OVN provider.

A load balancer is a set of flows on every chassis, so its traffic needs neither Octavia nor a virtual machine. The API
writes to OVN itself, and reports the result to the driver agent on the same host. Neither uses the brokers.
"""

from collections.abc import Iterator

from quorate.cluster.model import Api, Cluster
from quorate.services import network, openstack
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.own_settings import Default
from quorate.services.declaration import Command, Declaration, Restored, Task
from quorate.services.network import ovn
from quorate.services.network.after_restore import PORTS
from quorate.services.openstack import Program, Service, Settings
from quorate.services.parts import File, Part, Secret

NAME = "load-balancer"
PORT = 9876
ENTRY, AGENT, SYNC = (f"/usr/lib/quorate/balancer_{name}.py" for name in ("api", "agent", "sync"))
CERTIFICATE = "/etc/quorate/tls/load-balancer-ovn.pem"
SYNCHRONISE = Task(
    "Synchronise the load balancers", (Command((SYNC,), ("runuser", "--user", "octavia", "--")),), is_last=True
)


def blueprint(balancer: Api, cluster: Cluster) -> Part:
    """Octavia on the nodes of `on`."""
    release = cluster.release_of(NAME)
    migrate = ("octavia-db-manage", "upgrade", "head")
    revisions = f"{release.library}/octavia/db/migration/alembic_migrations/versions"
    api = Program("api", "octavia-api.service", "octavia-api", ENTRY, port=PORT, health="/")
    agent = Program("agent", "octavia-driver-agent.service", "octavia-driver-agent", command=(AGENT,))
    service = Service(
        name=NAME,
        project="octavia",
        config="/etc/octavia/octavia.conf",
        settings=settings(cluster),
        programs=(api, agent),
        packages=("python3-ovn-octavia-provider",),
        files=(
            launcher(ENTRY, "patches/launchers/balancer_api", restarts=(api.unit,)),
            launcher(AGENT, "patches/launchers/balancer_agent", (agent.unit, api.unit), release),
            launcher(SYNC, "patches/launchers/balancer_sync", release=release),
            File(CERTIFICATE, (Secret(ovn.SECRET),), 0o640, (api.unit,), group="octavia"),
        ),
        schemas=(openstack.schema(NAME, "octavia", balancer.on, migrate, "octavia", revisions),),
        endpoints=(openstack.endpoint(NAME, "octavia", "Load balancer", PORT, cluster),),
        accounts=(openstack.account(NAME, "octavia", is_admin=True),),  # it creates ports in the users' projects
    )
    return openstack.blueprint(service, balancer.on, cluster)


def settings(cluster: Cluster) -> Settings:
    """The sections of octavia.conf."""
    assert cluster.services.network, "the checks of the cluster file require it"
    user = openstack.service_user(NAME, "octavia", cluster) | {"valid_interfaces": "internal"}
    databases = network.settings(cluster.services.network, cluster)["ovn"]
    return {
        "DEFAULT": openstack.LOGGING,
        "api_settings": {
            "enabled_provider_drivers": Default("ovn:OVN"),
            "default_provider_driver": Default("ovn"),
        },
        "driver_agent": {"enabled_provider_agents": Default("ovn")},
        "ovn": {
            name: CERTIFICATE if value == ovn.CERTIFICATE else value
            for name, value in databases.items()
            if name.startswith(("ovn_nb_", "ovn_sb_", "ovsdb_"))
        },
        "database": openstack.sql(NAME, "octavia", cluster),
        "keystone_authtoken": openstack.authtoken(NAME, "octavia", cluster),
        "service_auth": user,
        # If Neutron is down at its start, the provider never finds the version.
        "neutron": user | {"endpoint_override": openstack.internal_url(network.PORT, cluster) + "/v2.0"},
        "oslo_middleware": openstack.BEHIND_FRONT,
        "oslo_messaging_notifications": {"driver": "noop"},
    }


def after_restore(restored: Restored) -> Iterator[Task]:
    """A network that Neutron has created again in OVN has lost its load balancers, too."""
    if ("octavia", "load_balancer") in restored.tables or PORTS in restored.tables:
        yield SYNCHRONISE


DECLARATION = Declaration(blueprint, cache_user="octavia", lab_gibibytes=lambda _: 5, after_restore=after_restore)
