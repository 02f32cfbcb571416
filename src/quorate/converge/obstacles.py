"""Checks the hosts for problems that an operator must solve. They run before anything is changed."""

from collections.abc import Iterator, Sequence

from quorate.cluster.model import Cluster, Host, Image
from quorate.design.model import Design
from quorate.hosts import pacemaker
from quorate.hosts.facts import HostState, Request
from quorate.operations import moving, to_galera
from quorate.services import image
from quorate.services.blocks.replicated_filesystem import filesystem_id
from quorate.services.messaging import rabbitmq
from quorate.steps import marks
from quorate.steps.data import databases, keys, migrations
from quorate.steps.data.databases import SetVariables
from quorate.steps.data.keys import WriteKeys
from quorate.steps.data.migrations import Migrate
from quorate.steps.host import files, interfaces, units, users
from quorate.steps.host.users import CreateUser
from quorate.steps.obstacle import Obstacle
from quorate.steps.step import Step, View
from quorate.steps.storage import volume_stores, volumes

RELEASE = "13"
"""The Debian release of all hosts.

A cluster can't mix releases, even for an upgrade: each has another OpenStack release, and the newer one would migrate
tables that the older one still uses. Keystone's documentation warns of inconsistent data then, and Glance's supports no
such upgrade.
"""
SPACE = 1536 * 1024**2
"""Free space in bytes for the installation of all packages, including their downloads."""
SPACE_INSTALLED = 64 * 1024**2


def links(cluster: Cluster, host: Host) -> Request:
    """The addresses that a host should have, its interfaces to provider networks, and its paths to stores."""
    addresses = frozenset(str(link.address.ip) for link in host.links.values())
    return (
        Request(addresses=addresses)
        | interfaces.request(cluster, host.name)
        | volume_stores.request(cluster, host.name)
    )


def requests(cluster: Cluster) -> dict[str, Request]:
    """The facts that these checks need in addition to those of the steps, by host."""
    requests = {name: links(cluster, node) for name, node in cluster.nodes.items()}
    if broker := cluster.services.messaging:
        for host in broker.on:
            features = rabbitmq.features_path(broker, host)
            requests[host] |= Request(texts=frozenset({rabbitmq.MARK}), files=frozenset({features}))
    if cluster.services.database:
        for host in cluster.nodes:
            requests[host] |= to_galera.REQUEST
    if store := _mounted_store(cluster):
        for host in store.on:
            requests[host] |= Request(mountpoints=frozenset({image.MOUNT})) | pacemaker.STATUS
    return requests


def find(cluster: Cluster, design: Design, view: View, all_steps: Sequence[Step] = ()) -> list[Obstacle]:
    """All obstacles on all hosts. Pure."""
    return [
        *(obstacle for state in view.values() for obstacle in _host(design, state)),
        *(obstacle for state in view.values() for obstacle in interfaces.obstacles(cluster, state)),
        *(obstacle for state in view.values() for obstacle in _strangers(design, state)),
        *(obstacle for state in view.values() for obstacle in volume_stores.obstacles(cluster, state, all_steps)),
        *volumes.obstacles(cluster.name, design.volumes, view),
        *moving.obstacles(design.volumes, view),
        *users.obstacles([step for step in all_steps if isinstance(step, CreateUser)], view),
        *to_galera.obstacles(cluster, view),
        *_foreign_brokers(cluster, view),
        *_unmounted_store(cluster, view),
        *files.obstacles(all_steps, view),
        *keys.obstacles((step for step in all_steps if isinstance(step, WriteKeys)), view),
        *migrations.obstacles((step for step in all_steps if isinstance(step, Migrate)), view),
        *(each for step in all_steps if isinstance(step, SetVariables) for each in databases.obstacles(step, view)),
    ]


def of_host(cluster: Cluster, design: Design, state: HostState) -> list[Obstacle]:
    """The obstacles that any host can have, controller or compute node. Pure."""
    return [*_host(design, state), *interfaces.obstacles(cluster, state)]


def of_system(state: HostState, needed: int) -> Iterator[Obstacle]:
    """Those that need no design: release, name, addresses, and less than `needed` bytes of free space. Pure."""
    release = state.release
    if release.id != "debian" or release.version != RELEASE:
        yield Obstacle(
            state.host,
            f"it runs {release.name or 'an unknown system'}, but all hosts of a cluster need Debian {RELEASE}",
            f"Reinstall this host with Debian {RELEASE}. Its volumes may stay: `apply` recognises them.",
        )
    if not state.python:
        return
    if state.hostname != state.host:
        yield Obstacle(
            state.host,
            f"its host name is {state.hostname!r}, but it must be the name in the cluster file",
            f"Run `hostnamectl set-hostname {state.host}` on this host, or rename it in the cluster file.",
        )
    for address, there in state.addresses.items():
        if not there:
            yield Obstacle(
                state.host,
                f"it doesn't have the address {address}",
                "Configure the address on this host, or correct it in the cluster file.",
            )
    for path, free in state.free.items():
        if free < needed:
            yield Obstacle(
                state.host,
                f"too little space on {path}: {free // 1024**2} MiB are free, {needed // 1024**2} MiB are needed",
                "Free some space (apt-get clean, journalctl --vacuum-size=100M), or enlarge the file system.",
            )


def _host(design: Design, state: HostState) -> Iterator[Obstacle]:
    wanted = design.all_hosts[state.host]
    yield from of_system(state, SPACE_INSTALLED if state.packages.keys() >= set(wanted.packages) else SPACE)
    if not state.python:
        return
    sockets = {unit.name.removesuffix(".socket") for unit in wanted.units if unit.enabled}
    for unit in wanted.units:
        if unit.name.removesuffix(".service") in sockets:
            continue  # systemd starts it for the first connection
        if units.runs_without_pacemaker(unit, state) and marks.new_unit(unit.name) not in state.pending:
            yield Obstacle(
                state.host,
                f"{unit.name} runs outside of Pacemaker, which must manage it",
                f"If no client uses it, run on this host: systemctl disable --now {unit.name}",
            )


def _strangers(design: Design, state: HostState) -> Iterator[Obstacle]:
    """Programs of other users at the port of a service. They would get the passwords of its clients."""
    found = {service: user for (service, _), user in state.logins.items() if isinstance(user, str)}
    for service, user in found.items():
        port = design.services[service].port
        yield Obstacle(
            state.host,
            f"a program of the user {user} listens at port {port}, where {service} should. It got no password from "
            "this command",
            f"`ss -ltnp 'sport = :{port}'` on this host shows the program. Find out why it is there, and stop it.",
        )


def _foreign_brokers(cluster: Cluster, view: View) -> Iterator[Obstacle]:
    """Data of a RabbitMQ broker from another cluster. The broker would join that cluster, or none."""
    broker = cluster.services.messaging
    for host in broker.on if broker else ():
        assert broker
        state = view[host]
        features = state.files.get(rabbitmq.features_path(broker, host))
        owner = rabbitmq.data_owner(state.texts.get(rabbitmq.MARK), "" if features else None)
        if owner is not None and owner != cluster.name:
            yield Obstacle(
                host,
                f"RabbitMQ has data of {owner if ' ' in owner else f'the cluster {owner!r}'}, not of {cluster.name!r}",
                f"If nothing in it is needed, stop rabbitmq-server on this host and move {rabbitmq.DATA} away.",
            )


def _mounted_store(cluster: Cluster) -> Image | None:
    store = cluster.services.image
    return store if store and image.TYPES[store.store.kind] == "file" else None


def _unmounted_store(cluster: Cluster, view: View) -> Iterator[Obstacle]:
    """A file system for images that Pacemaker failed to mount.

    That is an export that a host hasn't mounted, or a volume that no host has mounted. Without an attempt it isn't a
    problem.
    """
    store, mount = _mounted_store(cluster), filesystem_id(image.NAME)
    if store is None:
        return
    mounted = [host for host in store.on if view[host].mounted.get(image.MOUNT)]
    status = pacemaker.best_status(view)
    failed = {each.node for each in status.failures if each.operation.startswith(f"{mount}_start")} if status else set()
    for host in store.on:
        if host in mounted or host not in failed:
            continue
        if store.store.kind == "nfs":
            what, at = store.store.options["export"], "Check that the NFS server runs and exports it to "
            yield _unmounted(host, what, f"{at}{host}", f"{mount}-clone")
        elif not mounted:
            todo = f"`journalctl -u pacemaker` and `dmesg` on {host} show the reason"
            yield _unmounted(host, f"the volume {image.NAME}", todo, mount)


def _unmounted(host: str, what: str, todo: str, resource: str) -> Obstacle:
    todo = f"{todo}. Then run on any node: crm_resource --cleanup --resource {resource}"
    return Obstacle(host, f"the image store, {what}, isn't mounted on {image.MOUNT}", todo)
