"""Network: Neutron's server on every node, with OVN. `hypervisor` has the programs of compute nodes.

It has two programs: the API, and one that runs periodic checks and keeps OVN's databases equal to Neutron's. OVN needs
no agents that connect to Neutron, so there is no RPC server.

ovn            OVN's databases for Neutron
relay          restricted access to the southbound one, for compute nodes
chassis        Open vSwitch and OVN's controller, for compute nodes and gateways
after_restore  makes OVN and Nova agree with Neutron
releases       the options that differ between releases
"""

from collections.abc import Collection

from quorate.cluster.model import Cluster, NetworkService, ProviderNetwork, Use
from quorate.services import openstack
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.own_settings import Default
from quorate.services.declaration import Declaration
from quorate.services.network import after_restore, chassis, ovn, relay
from quorate.services.network.releases import VARIANTS as VARIANTS
from quorate.services.openstack import Program, Service, Settings, pipelines
from quorate.services.parts import Part, join

NAME = "network"
PORT = 9696
CONFIG = "/etc/neutron/neutron.conf"
ENTRY = "/usr/lib/quorate/network_api.py"
WORKERS = "/usr/lib/quorate/network_workers.py"
USUAL_MTU = 1500


def blueprint(network: NetworkService, cluster: Cluster) -> Part:
    """Neutron's programs on the nodes of `on`, and OVN's databases."""
    release = cluster.release_of(NAME)
    migrate = ("neutron-db-manage", "--config-file", CONFIG, "upgrade", "heads")
    revisions = f"{release.library}/neutron/db/migration/alembic_migrations/versions"
    api = Program(
        "api",
        "neutron-api.service",
        "neutron-api",
        ENTRY,
        port=PORT,
        threads=1,
        processes=network.processes_at(cluster.size),
        # OVN's driver finds the processes that belong together by the time of their start.
        uwsgi=("start-time = %t",),
        # By default it also reads Debian's ml2_conf.ini, which would override the settings of the plugin.
        environment=(f"OS_NEUTRON_CONFIG_FILES={CONFIG}",),
    )
    workers = Program(
        "periodic",
        "neutron-periodic-workers.service",
        "neutron-periodic-workers",
        command=(WORKERS, "--config-file", CONFIG),
    )
    service = Service(
        name=NAME,
        project="neutron",
        config=CONFIG,
        settings=settings(network, cluster),
        programs=(api, workers),
        packages=("neutron-common",),
        files=(
            launcher(ENTRY, "patches/launchers/network_api", restarts=(api.unit,)),
            launcher(WORKERS, "patches/launchers/network_workers", (workers.unit, api.unit), release),
        ),
        messaging=True,
        schemas=(openstack.schema(NAME, "neutron", network.on, migrate, "neutron", revisions),),
        endpoints=(openstack.endpoint("network", "neutron", "Network", PORT, cluster),),
        accounts=(openstack.account(NAME, "neutron", is_admin=True),),
    )
    gateways = chassis.on_controllers(cluster)
    databases = (ovn.blueprint(network, cluster), relay.blueprint(network, cluster))
    return join([*databases, gateways, openstack.blueprint(service, network.on, cluster)])


def settings(network: NetworkService, cluster: Cluster) -> Settings:
    """The sections of neutron.conf, including those of the plugin."""
    north, south = (ovn.connection(database, network, cluster) for database in ovn.DATABASES)
    provider = network.provider_networks.values()
    # No network gets more than `global_physnet_mtu`. With a larger one, the others need limits of their own.
    tunnels = cluster.carrier(Use.TUNNEL).mtu or USUAL_MTU
    largest = max([tunnels, *(each.mtu or USUAL_MTU for each in provider)])
    has_jumbo = largest > USUAL_MTU
    mtus = ",".join(f"{each.name}:{each.mtu or USUAL_MTU}" for each in provider if each.mtu or has_jumbo)
    tls = {"private_key": ovn.CERTIFICATE, "certificate": ovn.CERTIFICATE, "ca_cert": ovn.CA}
    user = openstack.service_user(NAME, "neutron", cluster)
    user |= openstack.with_public_endpoints(cluster, endpoint_type="internal")
    return {
        "DEFAULT": {
            **openstack.LOGGING,
            "state_path": "/var/lib/neutron",
            **pipelines.option(NAME, "neutron", cluster),
            "core_plugin": "ml2",
            "service_plugins": Default("ovn-router,qos,trunk,port_forwarding"),
            # OVN answers DHCP itself. By default, each new port causes a search for agents, and two warnings.
            "dhcp_agent_notification": Default("false"),
            # Neutron logs an error every few seconds if more processes have registered for OVN's events.
            "api_workers": str(network.processes_at(cluster.size)),
            **({"global_physnet_mtu": Default(str(largest))} if has_jumbo else {}),
        },
        "ml2": {
            "type_drivers": Default("local,flat,vlan,geneve"),
            "tenant_network_types": Default("geneve"),
            "mechanism_drivers": Default("ovn"),
            "extension_drivers": Default("port_security,qos"),
            **({"physical_network_mtus": Default(mtus)} if mtus else {}),
            **({"path_mtu": Default(tunnels)} if has_jumbo or tunnels < USUAL_MTU else {}),
        },
        **(_physical(provider) if provider else {}),
        **cluster.offerings.neutron_settings(),
        # OVN's own headers need 38 bytes.
        "ml2_type_geneve": {"vni_ranges": Default("1:65536"), "max_header_size": "38"},
        "ovn": {
            "ovn_nb_connection": north,
            "ovn_sb_connection": south,
            **{f"ovn_{side}_{name}": path for side in ("nb", "sb") for name, path in tls.items()},
            "ovn_metadata_enabled": "true",
            # No `mac_binding_age_threshold` before OVN 25.03.3: it interrupts floating IPs.
            **({"dns_servers": ",".join(map(str, network.resolvers))} if network.resolvers else {}),
            # Milliseconds, and seconds. After the loss of a server, clients would use it for another two minutes, and
            # wait up to three until they try the next one.
            "ovsdb_probe_interval": Default(ovn.probe_interval(network)),
            "ovsdb_retry_max_interval": "5",
        },
        "database": openstack.sql(NAME, "neutron", cluster),
        "keystone_authtoken": openstack.authtoken(NAME, "neutron", cluster),
        "nova": user,
        "placement": user,
        **openstack.usual_sections("neutron"),
    }


def _physical(networks: Collection[ProviderNetwork]) -> Settings:
    """Permits untagged networks and VLANs on provider networks."""
    ranges = [f"{each.name}:{first}:{last}" for each in networks for first, last in each.vlans]
    all_vlans = [each.name for each in networks if not each.vlans]
    return {
        "ml2_type_flat": {"flat_networks": Default(",".join(each.name for each in networks))},
        "ml2_type_vlan": {"network_vlan_ranges": Default(",".join([*all_vlans, *ranges]))},
    }


DECLARATION = Declaration(blueprint, cache_user="neutron", lab_gibibytes=lambda _: 4, after_restore=after_restore.tasks)
