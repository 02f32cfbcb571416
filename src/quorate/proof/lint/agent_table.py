"""What common resource agents need, from the metadata and sources of resource-agents, Pacemaker and booth.

A resource provides things, such as `mount /srv` or `dlm`, and needs things of others. A need only counts if some
resource provides the thing, since the host may provide it, too.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import PurePosixPath

from quorate.proof.evidence.kinds import daemon_of, unit_of
from quorate.proof.evidence.pacemaker import Pacemaker, Primitive, is_true, value

Parameters = Callable[[str], str]
"""Gives the value of a parameter; empty if it isn't set."""
Need = Sequence[str]
"""Names of things, the most specific first. The first one with a provider counts."""

ADDRESS, DLM, NFS = "address", "dlm", "nfs"
LOCK_MANAGERS = frozenset({DLM, "lvmlockd", "clvmd"})
_JOURNALLED = ("ext3", "ext4", "ext4dev", "reiserfs", "reiser4", "xfs", "jfs")
_LOCAL = ("ext2", "btrfs", "vfat", "ntfs", "f2fs")


@dataclass(frozen=True)
class Agent:
    """The requirements of one resource."""

    provides: Sequence[str] = ()
    after: Sequence[Need] = ()
    """These run on the same node, and start before it."""
    beside: Sequence[Need] = ()
    """These run on the same node, in any order."""
    waits_for: Sequence[Need] = ()
    """Like `beside`, but it serves only after these have started. In a clone, it idles on the other nodes."""
    single: str = ""
    """Why it can't be cloned."""
    before_address: bool = False
    """Whether clients get errors if they reach the node before it runs."""
    freezes: bool = False
    """Whether it needs `no-quorum-policy=freeze`."""
    serves: bool = False
    """Whether clients usually reach it through an address."""
    needs_majority: bool = False
    """Whether it refuses clients unless most of its promoted instances are left."""
    grants_tickets: bool = False
    only_promotable: bool = False
    one_primary: bool = False
    notified: bool = False
    """Whether its promotable clone needs `notify=true`."""


def _storage(path: str) -> list[str]:
    """What may hold a file or a block device."""
    return [
        *_devices(path),
        *(f"mount {each}" for each in (PurePosixPath(path), *PurePosixPath(path).parents) if each.name),
    ]


def _devices(path: str) -> Iterator[str]:
    yield f"device {path}"
    if path.startswith("/dev/drbd/by-res/"):
        yield f"drbd {path.split('/')[4]}"
    elif re.fullmatch(r"/dev/drbd\d+", path):
        yield "drbd"
    elif match := re.fullmatch(r"/dev/mapper/((?:[^-]|--)+)-(.+)", path) or re.fullmatch(r"/dev/([^/]+)/([^/]+)", path):
        group, volume = (each.replace("--", "-") for each in match.groups())
        yield from (f"lvm {group}/{volume}", f"lvm {group}/")


def _filesystem(get: Parameters) -> Agent:
    kind, folder = get("fstype").lower(), PurePosixPath(get("directory"))
    is_local = kind in _JOURNALLED or (kind in _LOCAL and "ro" not in get("options").split(","))
    locks = [DLM] if kind in ("gfs2", "ocfs2") and "lock_nolock" not in get("options") else []
    return Agent(
        [f"mount {folder}"],
        after=[_storage(get("device")), _storage(str(folder.parent)), locks],
        freezes=bool(locks) and kind == "gfs2",  # OCFS2 can have a lock manager of its own
        single=f"{kind} isn't a cluster file system" if is_local and not is_true(get("force_clones")) else "",
    )


def _volume_group(get: Parameters) -> Agent:
    is_shared = get("vg_access_mode") in ("lvmlockd", "clvmd") and get("activation_mode") == "shared"
    return Agent(
        [f"lvm {get('vgname')}/{get('lvname')}"],
        after=[[get("vg_access_mode")]],
        single="" if is_shared else _EXCLUSIVE,
    )


def _address(get: Parameters) -> Agent:
    is_shared = get("nic") == "lo" or any(map(get, ("clusterip_hash", "unique_clone_address", "lvs_support")))
    return Agent([ADDRESS], single="" if is_shared else "its nodes would all answer for one address")


def _export(get: Parameters) -> Agent:
    """With the option `mountpoint`, a folder is only served while it is mounted (exports(5)). It must exist, though."""
    folders = [PurePosixPath(each) for each in get("directory").split()]
    options = [each.strip().partition("=") for each in get("options").split(",")]
    points = [path for name, _, path in options if name in ("mountpoint", "mp")]
    late = [each for each in folders if any(PurePosixPath(path or each) == each for path in points)]
    return Agent(
        after=[_storage(str(each.parent if each in late else each)) for each in folders],
        beside=[[NFS]],
        waits_for=[[f"mount {each}"] for each in late],
        before_address=True,
    )


def _database(*folders: str, only_promotable: bool = False) -> Agent:
    needs = [[thing for each in folders for thing in _storage(each)]]
    return Agent(after=needs, serves=True, only_promotable=only_promotable, one_primary=True, notified=True)


def _postgresql(get: Parameters) -> Agent:
    folders = [get("pgdata")] if get("pgdata") else ["/var/lib/pgsql/data", "/var/lib/postgresql"]
    return _database(*folders, only_promotable=get("rep_mode") in ("sync", "async"))


_EXCLUSIVE = "it activates its volumes exclusively"
_TABLE: dict[str, Callable[[Parameters], Agent]] = {
    "IPaddr IPaddr2 IPv6addr address": _address,
    "Filesystem filesystem": _filesystem,
    "drbd": lambda get: Agent(["drbd", f"drbd {get('drbd_resource')}"]),
    "Raid1": lambda get: Agent(
        [f"device {get('raiddev')}"], single="" if is_true(get("force_clones")) else "a RAID array is for one node"
    ),
    "mdraid": lambda get: Agent([f"device {get('md_dev')}"]),
    "LVM": lambda get: Agent([f"lvm {get('volgrpname')}/"], single=_EXCLUSIVE if is_true(get("exclusive")) else ""),
    "LVM-activate": _volume_group,
    "exportfs": _export,
    "nfsnotify": lambda _: Agent(after=[[NFS], [ADDRESS]]),
    "iSCSITarget": lambda get: Agent([f"target {get('iqn')}"]),
    "iSCSILogicalUnit": lambda get: Agent(
        after=[[f"target {get('target_iqn')}"], _storage(get("path"))], before_address=True
    ),
    "booth-site": lambda _: Agent(after=[[ADDRESS]], single="a site has one booth daemon", grants_tickets=True),
    "pgsqlms ovndb-servers": lambda _: _database(only_promotable=True),
    "galera": lambda _: Agent(only_promotable=True, needs_majority=True),
    "galera-server": lambda _: Agent(),
    "SAPHana SAPHanaController": lambda _: Agent(only_promotable=True, one_primary=True),
}
"""By the type of an OCF agent, whatever its provider."""
_BY_TYPE = {name: entry for names, entry in _TABLE.items() for name in names.split()}
_BY_DAEMON: dict[str, Callable[[Parameters], Agent]] = {
    **dict.fromkeys(("apache", "haproxy", "nginx"), lambda _: Agent(serves=True)),
    DLM: lambda _: Agent([DLM], freezes=True),
    "lvmlockd": lambda _: Agent(["lvmlockd"], after=[[DLM]]),
    "clvmd": lambda _: Agent(["clvmd"], after=[[DLM]]),
    NFS: lambda get: Agent(
        [NFS],
        after=[_storage(get("nfs_shared_infodir") or "/var/lib/nfs")],
        single="it has `nfs_shared_infodir`" if get("nfs_shared_infodir") else "",
    ),
    "mysql": lambda get: _database(get("datadir") or "/var/lib/mysql"),
    "postgresql": _postgresql,
    "redis": lambda _: _database(),
}
"""For the other agents of a daemon, of any class. Without a parameter, its data is in the default folder."""


def agent_of(primitive: Primitive) -> Agent:
    """The requirements of a resource. Unknown agents have none."""
    unit = unit_of(primitive.agent)
    if unit.endswith(".mount"):  # its name is the escaped path, systemd.unit(5)
        folder = "/" + unit.removesuffix(".mount").replace("-", "/").replace("\\x2d", "-")
        return _filesystem(lambda name: folder if name == "directory" else "")
    own = _BY_TYPE.get(primitive.agent.rpartition(":")[2]) if primitive.agent.startswith("ocf:") else None
    entry = own or _BY_DAEMON.get(daemon_of(primitive.agent))
    agent = entry(lambda name: value(primitive.parameters, name) or "") if entry else Agent()
    return replace(agent, after=()) if "@" in unit else agent  # an instance of a template has its own folders


def lock_users(pacemaker: Pacemaker) -> list[str]:
    """The file systems that use DLM."""
    agents = {id_: agent_of(each) for id_, each in pacemaker.primitives.items()}
    has_dlm = any(DLM in each.provides for each in agents.values())
    mounts = {id_: each for id_, each in agents.items() if LOCK_MANAGERS.isdisjoint(each.provides)}
    return [id_ for id_, each in mounts.items() if [DLM] in each.after and (has_dlm or each.freezes)]
