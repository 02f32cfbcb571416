"""Fills in the values that a cluster file leaves out, and records the origin of every value."""

import itertools
from collections.abc import Iterable
from datetime import date, timedelta
from ipaddress import IPv4Address, IPv4Interface, IPv4Network
from typing import TypeVar

from quorate.cluster.canary import work_out_canary
from quorate.cluster.ceph import work_out_ceph
from quorate.cluster.evacuation import SERVERS, objective, work_out_evacuation
from quorate.cluster.facility import Waiver
from quorate.cluster.filling.facility_defaults import work_out_facility
from quorate.cluster.filling.host_defaults import (
    FIRST_COMPUTE_NODE,
    host_number,
    networks_of_controller,
    with_servers,
    work_out_compute_node,
    work_out_need,
    work_out_node,
    work_out_settings,
)
from quorate.cluster.filling.provider_networks import work_out_network
from quorate.cluster.filling.worked import Worked
from quorate.cluster.findings import Path
from quorate.cluster.keys.schema import (
    ENGINES,
    WrittenApi,
    WrittenBackup,
    WrittenBlockStorage,
    WrittenCluster,
    WrittenCompute,
    WrittenDatabase,
    WrittenIdentity,
    WrittenImage,
    WrittenMessaging,
    WrittenNetwork,
    WrittenNetworkService,
    WrittenObjective,
    WrittenOrchestration,
)
from quorate.cluster.keys.schema_facility import WrittenWaiver
from quorate.cluster.limits import Limits
from quorate.cluster.model import (
    CEPH,
    LARGEST_SIZE,
    SINGLE_THREADED_PROCESSES,
    Api,
    Backup,
    BlockStorage,
    Cluster,
    Compute,
    Database,
    Identity,
    Image,
    Messaging,
    Network,
    Objective,
    Orchestration,
    Services,
    SingleThreadedApi,
    Store,
    Use,
)
from quorate.cluster.object_store import work_out_object_store
from quorate.cluster.offerings.filling import work_out_offerings
from quorate.cluster.openid import work_out_openid

T = TypeVar("T")

NETWORKS = {
    "management": (IPv4Network("10.20.0.0/24"), frozenset({Use.SSH, Use.RING, Use.API})),
    "storage": (IPv4Network("10.22.0.0/24"), frozenset({Use.RING, Use.REPLICATION})),
}
TOKEN = timedelta(seconds=1)
MEMBER_TIMEOUT = timedelta(seconds=3)
SHORTEST_DISK_TIMEOUT = timedelta(seconds=8)
"""Longer than a healthy disk stalls under load, and than a multipath failover."""
LONGEST_DISK_TIMEOUT = timedelta(seconds=60)
"""The time that the kernel gives a SCSI disk to flush its cache, twice that for other commands."""
DISK_FAILOVER = timedelta(seconds=22)
"""From the end of this time-out until the service is active on the other node, with a margin."""
DATABASE_VIP = 20
FRONT_VIP = 21
MESSAGING_VIP = 22
VOLUMES_VIP = 23
"""Host numbers of the virtual IP addresses."""
FIRST_VOLUMES = 2 << 30
"""Bytes. Cinder's smallest volume has 1 GiB."""
BROKERS = 3
"""Two of three brokers confirm each message. More brokers would make publishing slower, not safer."""
BACKUP_TO = "Write the folder for backups: `backup: {to: /srv/backup}`."
ONLY_ONE = "the only supported value"
HAS_CEPH = "the file has the section `ceph`"
ENOUGH = "enough for a new cluster"

_NOWHERE = IPv4Network("0.0.0.0/32")
_NO_ONE = IPv4Interface("0.0.0.0/32")


def work_out(written: WrittenCluster) -> tuple[Cluster, Worked]:
    """The complete cluster.

    Problems are in `Worked`. If there are any, the cluster has placeholders and is only good for further checks.
    """
    worked = Worked()
    name = worked.need(("cluster",), written.cluster, "cluster", "Write `cluster: NAME` at the top.")
    todo = "Write the controllers' host names: `nodes: [ctl1, ctl2, ctl3]`."
    nodes = worked.need(("nodes",), written.nodes, {}, todo)
    apis, hypervisors = written.services.apis(), tuple(written.compute_nodes)
    networks = _networks(worked, written.networks, with_front=bool(apis))
    services = Services.model_validate(
        {
            "database": _database(worked, written.services.database, list(nodes), networks, written.token),
            "messaging": _messaging(worked, written.services.messaging, list(nodes), networks),
            "object-store": work_out_object_store(worked, written.services.object_store),
            **{
                name: _api(worked, name, body, list(nodes), hypervisors, networks, has_ceph=written.ceph is not None)
                for name, body in apis.items()
            },
        }
    )
    objectives = _objectives(worked, written.objectives, list(services.declared()))
    of_servers = {}
    if evacuation := services.compute and services.compute.evacuation:
        of_servers[SERVERS] = objective(worked, written.objectives.get(SERVERS, WrittenObjective()), evacuation)
    lab_bmcs = bool(evacuation) and not any(each.bmc.kind for each in nodes.values())
    virtual = {("networks", each.name): each.vip for each in networks.values()}
    virtual |= {("services", name): getattr(each, "vip", None) for name, each in services.declared().items()}
    taken = {vip.ip for path, vip in virtual.items() if vip and isinstance(worked.origins.get((*path, "vip")), str)}
    controllers = {}
    for index, (host, node) in enumerate(nodes.items()):
        linked = networks if host in hypervisors else networks_of_controller(host, node, networks, services)
        controllers[host] = work_out_node(worked, index, host, node, linked, taken)
    numbers = itertools.count(FIRST_COMPUTE_NODE)
    cluster = Cluster(
        name=name,
        nodes=controllers,
        networks=networks,
        **worked.given((), written, "openstack", "region", "ssh_user", "metrics_port", "purge_after", "firewall"),
        limits=Limits(**worked.given(("limits",), written.limits, *written.limits.keys())),
        token=worked.choose(("token",), written.token, TOKEN, "longer than a busy node stalls"),
        disk_timeout=_disk_timeout(worked, written.disk_timeout, objectives.values()),
        services=services,
        objectives=objectives | of_servers,
        facility=work_out_facility(worked.origins, written.facility),
        ceph=work_out_ceph(worked, written.ceph),
        canary=work_out_canary(worked, written.canary),
        offerings=work_out_offerings(worked, written.offerings, services),
        waivers=_waivers(worked, written.waivers),
        compute_nodes={
            name: with_servers(worked, controllers[name], node)
            if name in controllers
            else work_out_compute_node(worked, next(numbers), name, node, networks, lab_bmcs=lab_bmcs)
            for name, node in written.compute_nodes.items()
        },
    )
    return cluster, worked


def _disk_timeout(worked: Worked, written: timedelta | None, objectives: Iterable[Objective]) -> timedelta:
    """As long as the objectives permit, because a disk that only stalls is no reason to fence its node."""
    permitted = min((each.downtime for each in objectives), default=LONGEST_DISK_TIMEOUT) - DISK_FAILOVER
    usual = timedelta(seconds=min(max(permitted, SHORTEST_DISK_TIMEOUT), LONGEST_DISK_TIMEOUT) // timedelta(seconds=1))
    return worked.choose(("disk_timeout",), written, usual, "as long as the shortest objective permits, 8 s to 60 s")


def on_network(address: IPv4Address, networks: Iterable[Network]) -> IPv4Interface:
    """The address with the prefix length of the network that contains it, or 32 if none does."""
    prefix = next((network.cidr.prefixlen for network in networks if address in network.cidr), 32)
    return IPv4Interface(f"{address}/{prefix}")


def _networks(worked: Worked, written: dict[str, WrittenNetwork] | None, *, with_front: bool) -> dict[str, Network]:
    networks: dict[str, Network] = {}
    for name, body in ({name: WrittenNetwork() for name in NETWORKS} if written is None else written).items():
        path = ("networks", name)
        if name in NETWORKS:
            cidr, uses = NETWORKS[name]
            why = f"for a network called `{name}`"
            cidr = worked.choose((*path, "cidr"), body.cidr, cidr, why)
            uses = worked.choose((*path, "uses"), body.uses, uses, why)
        else:
            cidr = worked.need((*path, "cidr"), body.cidr, _NOWHERE, "For example `cidr: 10.20.0.0/24`.")
            todo = f"Write its uses, one or more of `[{', '.join(Use)}]`."
            uses = worked.need((*path, "uses"), body.uses, frozenset(), todo)
        vip = None
        if body.vip:
            worked.origins[(*path, "vip")] = (*path, "vip")
            vip = body.vip
        elif with_front and Use.API in uses and not any(Use.API in network.uses for network in networks.values()):
            why = f"host number {FRONT_VIP} on {name}, the first network for api"
            vip = worked.choose((*path, "vip"), None, host_number(cidr, FRONT_VIP), why)
        interface = IPv4Interface(f"{vip}/{cidr.prefixlen}") if vip else None
        link = worked.choose((*path, "link"), body.link, "ethernet", "the usual type")
        gateway = work_out_need(worked, (*path, "gateway"), body.gateway)
        given = worked.given(path, body, "public_vip", "fqdn", "mtu", "subnets")
        given |= {"public_vip": IPv4Interface((body.public_vip, cidr.prefixlen))} if body.public_vip else {}
        networks[name] = Network(name=name, cidr=cidr, uses=uses, vip=interface, link=link, gateway=gateway, **given)
    return networks


def _waivers(worked: Worked, written: Iterable[WrittenWaiver]) -> tuple[Waiver, ...]:
    waivers = []
    for index, body in enumerate(written):
        path = ("waivers", index)
        finding = worked.need((*path, "finding"), body.finding, "", "Write the finding's code from `quorate check`.")
        where = worked.need((*path, "where"), body.where, (), "Write the part or parts that the finding names.")
        because = worked.need((*path, "because"), body.because, "", "Write why you accept the finding.")
        until = worked.need((*path, "until"), body.until, date.min, "Write the last day of the waiver.")
        waivers.append(Waiver(finding=finding, where=where, because=because, until=until))
    if waivers:
        worked.origins[("waivers",)] = ("waivers",)
    return tuple(waivers)


def _database(
    worked: Worked,
    written: WrittenDatabase | None,
    nodes: list[str],
    networks: dict[str, Network],
    token: timedelta | None,
) -> Database | None:
    if written is None:
        return None
    path = ("services", "database")
    replicated_by = worked.choose((*path, "replicated_by"), written.replicated_by, "drbd", "needs two copies only")
    count, why = (3, "the first three nodes") if replicated_by == "galera" else (2, "the first two nodes")
    arbitrator = None
    if replicated_by == "galera" and written.arbitrator:
        arbitrator = worked.choose((*path, "arbitrator"), written.arbitrator, "", "")
        count, why, nodes = 2, "the first two other nodes", [each for each in nodes if each != arbitrator]
    on = worked.choose((*path, "on"), written.on, tuple(nodes[:count]), why)
    if written.on is None and len(on) < count:
        worked.unknown.add((*path, "on"))
    return Database(
        arbitrator=arbitrator,
        member_timeout=_member_timeout(worked, written.member_timeout, token) if replicated_by == "galera" else None,
        engine=worked.choose((*path, "engine"), written.engine, "mariadb", ONLY_ONE),
        replicated_by=replicated_by,
        on=on,
        size=worked.choose((*path, "size"), written.size, 1 << 30, ENOUGH),
        vip=_vip(worked, path, written.vip, DATABASE_VIP, networks),
        port=worked.choose((*path, "port"), written.port, 3306, "MySQL's own port"),
        backup=_backup(written.backup, worked, (*path, "backup")) if written.backup else None,
        settings=work_out_settings(worked, (*path, "settings"), written.settings),
    )


def _member_timeout(worked: Worked, written: timedelta | None, token: timedelta | None) -> timedelta:
    """Galera's time-out. It follows only a written `token`."""
    default, why = MEMBER_TIMEOUT, "longer than TCP stalls when it loses packets"
    if token:
        default, why = timedelta(seconds=min(5, max(1, round(token.total_seconds())))), "`token`, within 1 to 5 s"
    return worked.choose(("services", "database", "member_timeout"), written, default, why)


def _backup(written: WrittenBackup, worked: Worked, path: Path) -> Backup:
    return Backup(
        to=worked.need((*path, "to"), written.to, "/", BACKUP_TO),
        endpoint=written.endpoint,
        region=written.region,
        every=written.every,
        keep=written.keep,
    )


def _vip(
    worked: Worked,
    service: Path,
    written: IPv4Address | None,
    number: int,
    networks: dict[str, Network],
    use: Use = Use.SSH,
) -> IPv4Interface:
    """The virtual IP address of a service, by default on the first network for this use."""
    first = next((network for network in networks.values() if use in network.uses), None)
    if first is None and written is None:
        worked.unknown.add((*service, "vip"))
    why = f"host number {number} on {first.name}, the first network for {use}" if first else ""
    vip = worked.choose((*service, "vip"), written, host_number(first.cidr, number) if first else _NO_ONE.ip, why)
    return on_network(vip, networks.values())


def _messaging(
    worked: Worked, written: WrittenMessaging | None, nodes: list[str], networks: dict[str, Network]
) -> Messaging | None:
    if written is None:
        return None
    path = ("services", "messaging")
    engine = worked.choose((*path, "engine"), written.engine, "rabbitmq", ONLY_ONE)
    replicated_by = worked.choose((*path, "replicated_by"), written.replicated_by, "quorum", "needs no shared volume")
    port = worked.choose((*path, "port"), written.port, 5671, "AMQP's own port with TLS")
    settings = work_out_settings(worked, (*path, "settings"), written.settings)
    given = worked.given(path, written, "clients")
    if replicated_by == "quorum":
        why = "the first three nodes; a majority stores every message"
        on = worked.choose((*path, "on"), written.on, tuple(nodes[:BROKERS]), why)
        return Messaging(engine=engine, replicated_by=replicated_by, on=on, port=port, settings=settings, **given)
    return Messaging(
        engine=engine,
        replicated_by=replicated_by,
        on=worked.choose((*path, "on"), written.on, tuple(nodes[:2]), "the first two nodes"),
        size=worked.choose((*path, "size"), written.size, 1 << 30, ENOUGH),
        vip=_vip(worked, path, written.vip, MESSAGING_VIP, networks),
        port=port,
        settings=settings,
        **given,
    )


def _api(
    worked: Worked,
    name: str,
    written: WrittenApi,
    nodes: list[str],
    hypervisors: tuple[str, ...],
    networks: dict[str, Network],
    *,
    has_ceph: bool,
) -> Api:
    path = ("services", name)
    engine = worked.choose((*path, "engine"), written.engine, ENGINES[name], ONLY_ONE)
    settings = work_out_settings(worked, (*path, "settings"), written.settings)
    worked.given(path, written, "files")
    store = _store(worked, path, written, has_ceph=has_ceph)
    is_replicated = store is not None and store.kind == "drbd"
    count, why = (2, "the first two nodes") if is_replicated else (len(nodes), "every node")
    on = worked.choose((*path, "on"), written.on, tuple(nodes[:count]), why)
    api = Api(engine=engine, on=on, settings=settings, files=written.files)
    if isinstance(written, WrittenIdentity):
        return Identity(**dict(api), openid=work_out_openid(worked, written.openid))
    if isinstance(written, WrittenOrchestration):
        api = Orchestration(**dict(api), **worked.given(path, written, "template_sources"))
    if isinstance(written, WrittenImage):
        assert store, "images have a store by default"
        size = worked.choose((*path, "size"), written.size, 1 << 30, ENOUGH) if is_replicated else None
        return Image(**dict(api), store=store, size=size)
    if isinstance(written, WrittenBlockStorage):
        worked.given(path, written, "backup")
        if not is_replicated:
            return BlockStorage(**dict(api), store=store, backup=written.backup)
        size = worked.choose((*path, "size"), written.size, FIRST_VOLUMES, "enough for a first volume of 1 GiB")
        use = Use.STORAGE if any(Use.STORAGE in each.uses for each in networks.values()) else Use.SSH
        vip = _vip(worked, path, written.vip, VOLUMES_VIP, networks, use)
        return BlockStorage(**dict(api), store=store, size=size, vip=vip, backup=written.backup)
    if isinstance(written, WrittenCompute | WrittenNetworkService):
        why = "six requests at a time on each node"
        processes = worked.choose((*path, "processes"), written.processes, SINGLE_THREADED_PROCESSES, why)
        most, why = (processes, "as `processes`") if written.processes else (processes * LARGEST_SIZE, "on large nodes")
        most = worked.choose((*path, "max_processes"), written.max_processes, most, why)
        api = SingleThreadedApi(**dict(api), processes=processes, max_processes=most)
        if isinstance(written, WrittenNetworkService):
            return work_out_network(worked, written, api, hypervisors)
        disks, why = (CEPH, HAS_CEPH) if has_ceph else ("local", "needs no external storage")
        disks = worked.choose((*path, "disks"), written.disks, disks, why)
        evacuation = work_out_evacuation(worked, written, len(hypervisors))
        return Compute(**dict(api), disks=disks, evacuation=evacuation, **worked.given(path, written, "move_encrypted"))
    return api


def _store(worked: Worked, service: Path, written: WrittenApi, *, has_ceph: bool) -> Store | None:
    """The store of images or volumes. Without Ceph, volumes have none by default: the site may have back ends."""
    path = (*service, "store")
    if has_ceph and isinstance(written, WrittenImage | WrittenBlockStorage):
        return worked.choose(path, written.store, Store(kind=CEPH), HAS_CEPH)
    if isinstance(written, WrittenImage):
        return worked.choose(path, written.store, Store(kind="drbd"), "needs no external storage")
    return worked.given(service, written, "store").get("store") if isinstance(written, WrittenBlockStorage) else None


def _objectives(worked: Worked, written: dict[str, WrittenObjective], services: list[str]) -> dict[str, Objective]:
    """One objective for each service: its own, or else that under `default`, or else the built-in one."""
    objectives = {}
    for service in services:
        own, general = written.get(service, WrittenObjective()), written.get("default", WrittenObjective())
        path = ("objectives", service)
        objectives[service] = Objective(
            downtime=_objective(worked, (*path, "downtime"), own.downtime, general.downtime, timedelta(seconds=30)),
            lost_writes=_objective(worked, (*path, "lost_writes"), own.lost_writes, general.lost_writes, 0),
            per_year=own.per_year or general.per_year,
        )
        if written_for := [name for name, body in ((service, own), ("default", general)) if body.per_year]:
            worked.origins[(*path, "per_year")] = ("objectives", written_for[0], "per_year")
    return objectives


def _objective(worked: Worked, path: Path, own: T | None, general: T | None, default: T) -> T:
    if own is None and general is not None:
        worked.origins[path] = ("objectives", "default", path[-1])
        return general
    return worked.choose(path, own, default, "the same for every service")
