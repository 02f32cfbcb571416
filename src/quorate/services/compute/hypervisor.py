"""Hypervisors: the programs of a compute node.

nova-compute starts servers through libvirt, with KVM or, on a host without it, with QEMU's emulation. OVN's controller
connects them to their networks (`chassis`). Neutron's agent passes their requests for metadata to Nova.

systemd runs these programs, and starts each again when it ends. That holds on a controller, too: servers keep running
without Pacemaker.
"""

from collections.abc import Iterator

from quorate.cluster.model import Cluster
from quorate.services import compute, key_manager, messaging, network, openstack
from quorate.services.block_storage import initiator
from quorate.services.blocks import ceph, external_stores, node_programs
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.own_settings import Default
from quorate.services.compute import console, migration, shutdown
from quorate.services.network import chassis, relay
from quorate.services.network.chassis import CONTROLLER, METADATA, SWITCH
from quorate.services.openstack import Service, Settings, own_files, privileges
from quorate.services.parts import File, Part, Secret, Unit, join

PACKAGES = (
    "nova-compute",  # with libvirt, QEMU, the firmware for UEFI, and swtpm
    "neutron-ovn-metadata-agent",
    "haproxy",  # the agent starts one for each network
    *migration.PACKAGES,
)
LIBVIRT = "libvirtd.service"
COMPUTE = "nova-compute.service"
PROGRAM = "/usr/lib/quorate/compute_node.py"
"""nova-compute, which waits for the controllers."""
UNITS = (
    *migration.UNITS,
    Unit(LIBVIRT, enabled=True, watched=True),
    Unit(console.RELOAD, enabled=True),
    Unit(COMPUTE, enabled=True, watched=True),
    Unit(METADATA, enabled=True, watched=True),
)
SERVER_UNITS = (COMPUTE, METADATA, console.RELOAD, migration.SSH, migration.TLS_SOCKET)
OWN_UNITS = (*SERVER_UNITS, CONTROLLER, "ovn-controller.service", chassis.SETTINGS)
"""The units that have no other use than the cluster's servers."""
CONTROLLER_CONFIG = "/etc/nova/compute/nova.conf"
"""That of nova-compute on a controller."""
CONTROLLER_MEMORY = 6 << 30
"""The default of `reserved_memory` on a controller, for each step of `Cluster.size`."""
METADATA_PROGRAM = "/usr/lib/quorate/neutron-ovn-metadata-agent"
METADATA_CONFIG = "/etc/neutron/neutron_ovn_metadata_agent.ini"
SHARED = (
    "service_user",
    "placement",
    "glance",
    "cinder",
    "oslo_concurrency",
    "oslo_messaging_notifications",
    "upgrade_levels",
)
"""Sections of nova.conf that are as on controllers, with another account. All others are for programs that use the
database, and nova-compute warns if it finds an address of one."""


def blueprint(cluster: Cluster) -> Part:
    """The programs on dedicated compute nodes."""
    hosts = tuple(cluster.dedicated_nodes)
    certificates = Part(files={host: relay.client_files(host, cluster) for host in hosts})
    return join([chassis.blueprint(hosts, cluster), certificates, _programs(hosts, cluster)])


def on_controllers(cluster: Cluster) -> Part:
    """What controllers with servers get when the cluster is ready. They are a chassis before (`ovn.chassis_of`)."""
    hosts = tuple(name for name in cluster.nodes if name in cluster.compute_nodes)
    return _programs(hosts, cluster) if hosts else Part()


def config(host: str, cluster: Cluster) -> str:
    """The path of nova-compute's configuration."""
    return CONTROLLER_CONFIG if host in cluster.nodes else compute.CONFIG


def _programs(hosts: tuple[str, ...], cluster: Cluster) -> Part:
    nova, moves = join(_nova(host, cluster) for host in hosts), migration.files(LIBVIRT, cluster)
    programs = Part(
        packages=dict.fromkeys(hosts, PACKAGES),
        files={host: _files(host, (*nova.files[host], *moves[host]), cluster) for host in hosts},
        units=dict.fromkeys(hosts, UNITS),
        problems=nova.problems,
    )
    return join([programs, *_clients(hosts, cluster)])


def _clients(hosts: tuple[str, ...], cluster: Cluster) -> Iterator[Part]:
    """The clients of the stores with volumes and with the disks of servers."""
    volumes = cluster.services.block_storage
    kind = volumes.store.kind if volumes and volumes.store else ""
    if initiator.is_needed(cluster):
        yield Part(
            packages=dict.fromkeys(hosts, (initiator.PACKAGE,)),
            files={host: initiator.files(host, cluster) for host in hosts},
            units=dict.fromkeys(hosts, initiator.UNITS),
        )
    if kind == "nfs":
        units = dict.fromkeys(hosts, external_stores.PORT_MAPPER)
        yield Part(packages=dict.fromkeys(hosts, external_stores.CLIENTS[kind]), units=units)
    has_disks = "servers" in cluster.ceph_uses
    if has_disks or kind in ("ceph", "rbd"):
        disks = ceph.files("servers", "nova", (COMPUTE,), cluster) if has_disks else ()
        yield Part(
            packages=dict.fromkeys(hosts, (*ceph.PACKAGES, ceph.QEMU_PACKAGE)),
            files=dict.fromkeys(hosts, (*disks, *ceph.libvirt_files(LIBVIRT, cluster))),
        )


def _files(host: str, own: tuple[File, ...], cluster: Cluster) -> tuple[File, ...]:
    # systemd gives this folder in /run to the agent's user, root. Neutron's server couldn't write to it any more.
    folder = "neutron-metadata" if host in cluster.nodes else "neutron"
    release = cluster.release_on(host)
    variables = "".join(f"Environment={each}\n" for each in release.variables)
    nova = COMPUTE_UNIT.format(config=config(host, cluster), variables=variables)
    agent = METADATA_UNIT.format(folder=folder, variables=variables)
    return (
        *console.qemu_files(LIBVIRT),
        *shutdown.FILES,
        *own,
        messaging.FAILOVER,
        *dict.fromkeys((*privileges.files(release, "nova"), *privileges.files(release, "neutron"))),
        launcher(PROGRAM, "patches/launchers/compute_node", (COMPUTE,), release),
        File(
            f"/etc/systemd/system/{COMPUTE}",
            (nova + (WITH_RECOVERY if cluster.evacuation else ""),),
            restarts=(COMPUTE,),
        ),
        launcher(METADATA_PROGRAM, "patches/launchers/metadata_agent", (METADATA,), release),
        File(METADATA_CONFIG, openstack.config(metadata_settings(host, cluster, folder)), 0o600, (METADATA,)),
        File(f"/etc/systemd/system/{METADATA}", (agent,), restarts=(METADATA,)),
    )


def _nova(host: str, cluster: Cluster) -> Part:
    """nova.conf, and the site's own files for Nova. The controllers' blueprint reports the service's problems."""
    assert cluster.services.compute, "the checks of the cluster file require it for compute nodes"
    service = Service(compute.NAME, "nova", config(host, cluster), settings(host, cluster), programs=(), messaging=True)
    main, more, problems = openstack.configuration(service, (COMPUTE,), cluster, host)
    taken = {file.path for file in (*main, *more)}
    own, _ = own_files.files(compute.NAME, cluster.services.compute, "nova", (COMPUTE,), taken)
    name, listed = ("hypervisor", more) if host in cluster.nodes else (compute.NAME, (*more, *own))
    listing = own_files.listing(name, listed, (COMPUTE,))
    return Part(files={host: (listing, *main, *more, *own)}, problems=problems)


def settings(host: str, cluster: Cluster) -> Settings:
    """The sections of nova.conf."""
    shared, node = compute.settings(cluster, hypervisor=host), cluster.compute_nodes[host]
    reserved = Default(CONTROLLER_MEMORY * cluster.size >> 20) if host in cluster.nodes else ""
    if node.reserved_memory is not None:
        reserved = str(node.reserved_memory >> 20)
    return {
        "DEFAULT": {
            **shared["DEFAULT"],
            "compute_driver": Default("libvirt.LibvirtDriver"),
            "my_ip": str(cluster.internal_address(host)),
            "resume_guests_state_on_host_boot": Default("true"),
            **({"reserved_host_memory_mb": reserved} if reserved else {}),
        },
        # The same account, without the secret of the metadata agents.
        "neutron": shared["placement"],
        "libvirt": migration.settings(host, cluster)
        | _processor(node.cpu_model)
        | _devices(cluster)
        | _nfs(cluster)
        | (ceph.of_libvirt(cluster) if "servers" in cluster.ceph_uses else {}),
        **key_manager.client(cluster),
        "workarounds": _workarounds(node.cpu_model, cluster),
        "vnc": console.settings(host, cluster),
        **{section: shared[section] for section in SHARED if section in shared},
    }


def _devices(cluster: Cluster) -> dict[str, str]:
    # Each volume and port of a q35 server takes one. By default, a running server has one spare.
    ports: dict[str, str] = {"num_pcie_ports": Default("24")}
    # Nova keeps the key of each TPM in Barbican.
    return ports | ({"swtpm_enabled": Default("true")} if cluster.services.key_manager else {})


def _workarounds(model: str | None, cluster: Cluster) -> dict[str, str]:
    wanted = {
        # The folder of a server that has left would block its live migration to this node (`server_folders`).
        "ensure_libvirt_rbd_instance_dir_cleanup": True,
        # With KVM, Nova's comparison can refuse an identical host (Launchpad 2039803). libvirt has its own, but that
        # needs a model.
        "skip_cpu_compare_on_dest": model != "host-passthrough",
        "reserve_disk_resource_for_image_cache": "servers" not in cluster.ceph_uses,
    }
    return {name: Default("true") for name, is_wanted in wanted.items() if is_wanted}


def _nfs(cluster: Cluster) -> dict[str, str]:
    store = cluster.services.block_storage and cluster.services.block_storage.store
    return {"nfs_mount_options": Default(external_stores.mount_options(store))} if store and store.kind == "nfs" else {}


def _processor(model: str | None) -> dict[str, str]:
    if model in ("host-model", "host-passthrough"):
        return {"cpu_mode": str(model), "cpu_models": ""}
    return {"cpu_mode": "custom", "cpu_models": model} if model else {}


def metadata_settings(host: str, cluster: Cluster, folder: str = "neutron") -> Settings:
    """The configuration of the metadata agent."""
    assert cluster.services.network, "the checks of the cluster file require it for compute nodes"
    databases = {
        **network.settings(cluster.services.network, cluster)["ovn"],
        "ovn_sb_connection": relay.connection(host, cluster.services.network, cluster),
    }
    return {
        "DEFAULT": {
            **openstack.LOGGING,
            "state_path": "/var/lib/neutron",
            "nova_metadata_protocol": "https",
            "nova_metadata_host": str(cluster.front.ip),
            "auth_ca_cert": openstack.CA,
            "metadata_proxy_shared_secret": (Secret("compute-metadata"),),
            **network.VARIANTS[cluster.release_on(host)].metadata_agent,
        },
        "ovs": {"ovsdb_connection": "unix:/run/openvswitch/db.sock"},
        "ovn": {name: value for name, value in databases.items() if not name.startswith(("ovn_nb_", "dns_", "mac_"))},
        "oslo_concurrency": {"lock_path": f"/run/{folder}"},
    }


COMPUTE_UNIT = f"""\
[Unit]
Description=OpenStack compute (nova-compute)
Wants=network-online.target {LIBVIRT} {shutdown.UNIT}
After=network-online.target {LIBVIRT} {SWITCH} {shutdown.UNIT}
StartLimitIntervalSec=0

[Service]
Type=exec
User=nova
Group=nova
SupplementaryGroups=libvirt
WorkingDirectory=/var/lib/nova
RuntimeDirectory=nova
RuntimeDirectoryPreserve=yes
# The prefix of its reply queues.
Environment=OS_OSLO_MESSAGING_RABBIT__PROCESSNAME=nova-compute
Environment=PYTHONPATH={node_programs.FOLDER}
{{variables}}# Nova's default is KVM.
ExecStart=/bin/sh -c '[ -e /dev/kvm ] || export OS_LIBVIRT__VIRT_TYPE=qemu; \\
    exec {PROGRAM} --config-file {{config}}'
Restart=always
RestartSec=5
KillMode=mixed
# A server whose creation is cut short would stay unfinished.
TimeoutStopSec=65
LimitNOFILE=65535

[Install]
WantedBy=multi-user.target
"""

WITH_RECOVERY = "\n[Service]\nEnvironment=QUORATE_EVACUATE=1\n"

METADATA_UNIT = f"""\
[Unit]
Description=OpenStack network (neutron-ovn-metadata-agent)
Wants=network-online.target
After=network-online.target {CONTROLLER}
StartLimitIntervalSec=0

[Service]
Type=exec
# It runs as root, because it makes network namespaces and interfaces.
WorkingDirectory=/var/lib/neutron
RuntimeDirectory={{folder}}
RuntimeDirectoryPreserve=yes
{{variables}}ExecStart={METADATA_PROGRAM} --config-file {METADATA_CONFIG}
Restart=always
RestartSec=5
# Its proxies continue while it restarts.
KillMode=process

[Install]
WantedBy=multi-user.target
"""
