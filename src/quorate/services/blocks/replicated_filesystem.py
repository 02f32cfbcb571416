"""A replicated file system for a stateful service.

A volume is a logical volume on each of two hosts, DRBD over both, and a file system on top. Pacemaker promotes one side
and mounts the file system there. Three settings together prevent the loss of an acknowledged write:

- protocol C: a write is acknowledged once it is on both disks;
- `fencing resource-and-stonith`: a primary that loses its peer freezes until `fence-peer` has ensured, with a majority
  of the cluster, that the peer can't be promoted (`quorate.node.agents.fence_peer` explains why this is safe);
- `after-sb-* disconnect`: after a split brain DRBD discards no data by itself.

DRBD detaches a disk that fails. A disk that hangs returns neither data nor errors, and DRBD keeps it. So the agent
`ocf:quorate:backing-disk` watches the primary's disk, and its failure fences the node: a process that waits for a disk
can't be killed. A monitor that reads from the disk isn't an alternative: it would take a busy node for a broken disk,
or need a long time-out.
"""

from ipaddress import IPv4Interface

from quorate.cluster.model import BlockStorage, Cluster, Database, Image, Messaging, Use
from quorate.services.blocks.agents import python_agent, shell_agent
from quorate.services.blocks.floating_address import floating_address
from quorate.services.blocks.links import avoid_dead_link, network_of
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.only_on import only_on
from quorate.services.blocks.slow_nodes import stretched
from quorate.services.parts import (
    Clone,
    Colocation,
    Constraint,
    File,
    Listener,
    Operation,
    Order,
    Part,
    Primitive,
    Reach,
    Secret,
    Unit,
    Volume,
    join,
    operations,
)

DRBD, MOUNT = "ocf:quorate:drbd", "ocf:quorate:filesystem"
PROMOTED = "Promoted"
PROMOTE_TIMEOUT = 90
"""Seconds that Pacemaker allows for a promotion, including the fence-peer handler."""
FENCE_DEADLINE = 60
"""Seconds after which the handler gives up. Pacemaker waits longer, so that the reason reaches the journal."""

OnVolume = Database | Messaging | Image | BlockStorage
FIRST_PORT = 7788
HANDLER = "/usr/lib/quorate/fence-peer"


def numbered(number: int, name: str, service: OnVolume, mountpoint: str, owner: str, cluster: Cluster) -> Volume:
    """A service's volume. Its number gives its device and port, and is the same in all clusters."""
    assert service.size, "the defaults set a size for a service on DRBD"
    first, second = service.on
    return Volume(
        name=name,
        hosts=(first, second),
        device=f"/dev/drbd{number}",
        backing={host: cluster.nodes[host].data for host in service.on},
        size=service.size,
        minor=number,
        port=FIRST_PORT + number,
        mountpoint=mountpoint,
        filesystem="ext4",
        owner=f"{owner}:{owner}",
    )


def clone_id(volume: str) -> str:
    """The id of the promotable clone that runs a volume's DRBD on both hosts."""
    return f"{volume}-volume"


def filesystem_id(volume: str) -> str:
    """The id of the mount on the primary."""
    return f"{volume}-filesystem"


def backing_disk_id(volume: str) -> str:
    """The id of the monitor for the primary's own disk."""
    return f"{volume}-backing-disk"


def with_primary(resource: str, volume: str) -> Colocation:
    """Keeps a resource on the volume's primary."""
    return Colocation(f"{resource}-with-primary", resource, clone_id(volume), with_role=PROMOTED)


def replicated_filesystem(volume: Volume, cluster: Cluster, mount: Primitive | None = None) -> Part:
    """A volume's packages and files on its hosts, and its cluster resources.

    `mount` is the resource `filesystem_id` if it has to do more than to mount the file system.
    """
    return Part(
        packages=dict.fromkeys(volume.hosts, ("drbd-utils", "lvm2", "e2fsprogs")),
        files=dict.fromkeys(
            volume.hosts,
            (
                # Before the resource file, which may use new actions of the handler.
                launcher(HANDLER, "agents/fence_peer"),
                File(f"/etc/drbd.d/{volume.name}.res", drbd_resource(volume, cluster), mode=0o600),
                File("/etc/modules-load.d/quorate-drbd.conf", ("drbd\n",)),
                python_agent("backing_disk.py"),
                shell_agent("backing-disk"),
                shell_agent("drbd"),
                shell_agent("filesystem"),
            ),
        ),
        units=dict.fromkeys(volume.hosts, (Unit("drbd.service", enabled=False),)),
        listeners={
            host: (Listener(volume.port, _address(host, cluster), process="", reach=Reach.CLUSTER),)
            for host in volume.hosts
        },
        volumes=(volume,),
        resources=(_clone(volume), mount or _filesystem(volume), _backing_disk(volume, cluster)),
        constraints=(
            *only_on(clone_id(volume.name), volume.hosts, cluster),
            *_on_primary(filesystem_id(volume.name), volume, cluster),
            *_on_primary(backing_disk_id(volume.name), volume, cluster),
        ),
    )


def single_server(server: Primitive, volume: Volume, address: str, vip: IPv4Interface, cluster: Cluster) -> Part:
    """A volume, and on its primary a server with a floating address. `address` is the id of that resource."""
    constraints = (
        with_primary(address, volume.name),
        *avoid_dead_link(clone_id(volume.name), network_of(vip, cluster), cluster, role=PROMOTED),
        *only_on(server.id, volume.hosts, cluster),
        with_primary(server.id, volume.name),
        Order(f"{server.id}-after-filesystem", first=filesystem_id(volume.name), then=server.id),
        Order(f"{server.id}-after-address", first=address, then=server.id, symmetrical=False),
    )
    own = Part(resources=(server,), constraints=constraints)
    return join([replicated_filesystem(volume, cluster), floating_address(address, vip, volume.hosts, cluster), own])


def _on_primary(resource: str, volume: Volume, cluster: Cluster) -> tuple[Constraint, ...]:
    """Constraints of a resource that starts on the primary, after the promotion."""
    promoted = Order(f"{resource}-after-promotion", first=clone_id(volume.name), first_action="promote", then=resource)
    return (*only_on(resource, volume.hosts, cluster), with_primary(resource, volume.name), promoted)


def _clone(volume: Volume) -> Clone:
    return Clone(
        clone_id(volume.name),
        Primitive(
            f"{volume.name}-drbd",
            DRBD,
            parameters={
                "drbd_resource": volume.name,
                # DRBD calls the `unfence-peer` handler after a resync. If that failed, the monitor of a primary in sync
                # calls it again.
                "unfence_if_all_uptodate": "true",
                "ignore_missing_notifications": "true",
            },
            operations=(
                Operation("start", timeout=60),
                Operation("promote", timeout=PROMOTE_TIMEOUT),
                Operation("demote", timeout=60),
                Operation("stop", timeout=60),
                # Pacemaker identifies an operation by name and interval, so two monitors need different intervals.
                # A monitor takes a second. The time-out is long, because a busy node hasn't lost its disk.
                Operation("monitor", timeout=60, interval=20, role=PROMOTED),
                Operation("monitor", timeout=60, interval=30, role="Unpromoted"),
            ),
        ),
        meta={
            "promotable": "true",
            "promoted-max": "1",
            "promoted-node-max": "1",
            "clone-max": "2",
            "clone-node-max": "1",
            # With notifications a takeover runs the agent six more times in a row before it mounts the file system. The
            # agent's start and monitors do the same work.
            "notify": "false",
            # A start on one side doesn't delay or restart resources on the other.
            "interleave": "true",
        },
    )


def _filesystem(volume: Volume) -> Primitive:
    return Primitive(
        filesystem_id(volume.name),
        MOUNT,
        parameters={
            "device": volume.device,
            "directory": volume.mountpoint,
            "fstype": volume.filesystem,
            "options": volume.mount_options,
        },
        operations=operations(start=60, stop=60, monitor=60, every=20),
    )


def _backing_disk(volume: Volume, cluster: Cluster) -> Primitive:
    limit, short = int(cluster.disk_timeout.total_seconds()), stretched(20, cluster)
    return Primitive(
        backing_disk_id(volume.name),
        "ocf:quorate:backing-disk",
        parameters={"minor": str(volume.minor), "patience": str(limit)},
        # The agent decides whether the disk hangs. A slow monitor on a busy node is no reason to fence it.
        # Its interval adds to `patience`, which is long on slow nodes.
        operations=operations(start=short, stop=short, monitor=60, every=stretched(5, cluster, 10), on_fail="fence"),
    )


def _address(host: str, cluster: Cluster) -> str:
    """The address on which a host's DRBD listens for its peer."""
    return str(cluster.nodes[host].address_on(cluster.networks_for(Use.REPLICATION)[0].name))


def drbd_resource(volume: Volume, cluster: Cluster) -> tuple[str | Secret, ...]:
    """The resource file of DRBD 8.4; see drbd.conf(5) of that version, also for the units of times.

    DRBD notices a dead peer within 2 s, by the next write (`timeout`) or on an idle connection (`ping-int`,
    `ping-timeout`). That is before the cluster promotes the other side. A peer that answers pings but completes no
    write is dropped after 10 s (`ko-count` times `timeout`). DRBD reconnects after `connect-int`. Until then the
    fence-peer handler marks the peer as outdated, and the primary continues. `timeout` must be below `ping-int` and
    `connect-int`.

    DRBD detaches a disk that fails, and uses the peer's over the network (`on-io-error detach`). With `pass_on` the
    file system and the service would get the error. The agent then lowers the promotion score to 10, and the side with
    a disk has 10000. So that side becomes primary within one monitor interval.
    """
    sides = "".join(
        f"""
    on {host} {{
        address ipv4 {_address(host, cluster)}:{volume.port};
    }}"""
        for host in volume.hosts
    )
    return (
        f"""resource {volume.name} {{
    device    {volume.device} minor {volume.minor};
    disk      {volume.logical_volume};
    meta-disk internal;

    net {{
        protocol       C;
        cram-hmac-alg  sha256;
        shared-secret  \"""",
        Secret(f"drbd-{volume.name}"),
        f"""\";
        verify-alg     crc32c;
        # Room for a resync or a comparison to run ahead: with the default of 2048 both take twice as long.
        max-buffers    8000;
        max-epoch-size 8000;
        timeout        9;
        ping-timeout   10;
        ping-int       1;
        # A peer that is dropped because nothing long gets through connects again at once, and hangs again: what it
        # takes to be told that it is out of date has to fit in between.
        connect-int    3;
        ko-count       11;
        after-sb-0pri  disconnect;
        after-sb-1pri  disconnect;
        after-sb-2pri  disconnect;
        rr-conflict    disconnect;
    }}
    disk {{
        fencing        resource-and-stonith;
        on-io-error    detach;
        # A fixed rate: the adaptive controller starts at a few MB/s and leaves a disk out of date for minutes.
        c-plan-ahead   0;
        resync-rate    300M;
        # What a volume in use leaves to a resync, with or without that controller: the default is 250 KiB/s, which is
        # half a day for 10 GiB. A gigabit link still has room for the writes.
        c-min-rate     40M;
    }}
    handlers {{
        fence-peer     "{HANDLER} fence {FENCE_DEADLINE}";
        unfence-peer   "{HANDLER} unfence {FENCE_DEADLINE}";
        # Nothing else protects against the promotion of a peer that completes a resync as the connection breaks.
        before-resync-source "{HANDLER} resync";
    }}
{sides}
}}
""",
    )
