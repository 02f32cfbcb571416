"""OpenStack's services: keys, connection strings and image stores."""

import ipaddress
import re
from collections.abc import Iterator

from quorate.proof.evidence import Evidence, HostFacts, Spot
from quorate.proof.evidence.corosync import is_address
from quorate.proof.evidence.kinds import FILESYSTEMS
from quorate.proof.evidence.pacemaker import value
from quorate.proof.lint.addresses import floating
from quorate.proof.lint.hosts import same_everywhere
from quorate.proof.lint.queries import banned_from
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, Missing, on_hosts

FERNET = "/etc/keystone/fernet-keys/"
CREDENTIAL = "/etc/keystone/credential-keys/"
KEYSTONE = "/etc/keystone/keystone.conf"
GLANCE = "/etc/glance/glance-api.conf"
MOUNTS = "/proc/mounts"
_FOLDERS = ("keystone", "glance", "placement", "nova", "neutron", "cinder", "heat", "horizon")
_SHARED = re.compile(r"nfs4?|ceph|fuse\.|glusterfs|cifs|ocfs2|gfs2|lustre")
_URL = re.compile(r"^\s*(?P<key>connection|transport_url|slave_connection)\s*=\s*(?P<url>\S+)", re.MULTILINE)


def option(text: str, section: str, name: str) -> str | None:
    """The value of an option in an oslo.config file. None if it isn't set."""
    inside, found = "DEFAULT", None
    for raw in text.splitlines():
        line = raw.strip()
        if line.startswith("["):
            inside = line.strip("[]")
        elif inside == section and re.match(rf"{re.escape(name)}\s*=", line):
            found = line.partition("=")[2].strip()
    return found


def configurations(evidence: Evidence) -> Iterator[tuple[HostFacts, str, str]]:
    """The configuration files of all services: host, path and text."""
    for host in evidence.hosts.values():
        for path, file in host.files.items():
            if (
                file
                and file.text
                and path.endswith(".conf")
                and path.split("/")[2:3]
                and path.split("/")[2] in _FOLDERS
            ):
                yield host, path, file.text


def _hosts_with(evidence: Evidence, path: str) -> list[str]:
    return [host.name for host in evidence.hosts.values() if host.files.get(path) is not None]


@on_hosts("fernet-keys-differ", ERROR)
def tokens_are_valid_on_all_nodes(evidence: Evidence) -> Found:
    """All Identity nodes have the same Fernet keys.

    If the keys differ, a node rejects the tokens that another one has issued. With two nodes behind a load balancer,
    every second request fails.

    Fix: Rotate the keys on one node, and copy them to the others before the next rotation.
    """
    yield from same_everywhere(evidence, FERNET, _hosts_with(evidence, KEYSTONE))


@on_hosts("credential-keys-differ", ERROR)
def credentials_are_readable_on_all_nodes(evidence: Evidence) -> Found:
    """All Identity nodes have the same credential keys.

    If the keys differ, a node can't decrypt the credentials that another one has encrypted. EC2 and TOTP credentials
    then fail.

    Fix: Copy the credential keys from one node to the others, together with the Fernet keys.
    """
    yield from same_everywhere(evidence, CREDENTIAL, _hosts_with(evidence, KEYSTONE))


@on_hosts("too-few-active-keys", ERROR)
def old_tokens_stay_valid(evidence: Evidence) -> Found:
    """Identity keeps each Fernet key until all its tokens have expired.

    `max_active_keys` must be at least the lifetime of a token divided by the time between rotations, plus two. With
    fewer than three keys, a rotation invalidates tokens at once.

    Fix: Set `max_active_keys = 3` or more in the section `[fernet_tokens]`.
    """
    for host, path, text in configurations(evidence):
        most = option(text, "fernet_tokens", "max_active_keys") if path == KEYSTONE else None
        if most and most.isdigit() and int(most) < 3:
            yield Hit(Spot(host.name, 0, path), f"`max_active_keys` is {most} on {host.name}")


@on_hosts("connection-one-node", ERROR)
def services_find_each_other_after_a_failure(evidence: Evidence) -> Found:
    """Services connect to a floating address or to all nodes, never to a single node or localhost.

    If a connection string has the address of one node, the loss of that node stops the service everywhere.

    Fix: Use the floating address for the database, and list all brokers in `transport_url`.
    """
    pacemaker = evidence.pacemaker
    moved = {str(address) for _, address in floating(pacemaker)} if pacemaker else set()
    nodes: dict[str, str] = {name: name for name in evidence.nodes}
    for member in evidence.corosync.members if evidence.corosync else ():
        nodes |= dict.fromkeys(member.addresses.values(), member.name)
    for host in evidence.hosts.values():
        nodes |= {each.partition("/")[0]: host.name for each in host.networks or ()}
    single = len(evidence.nodes) < 2
    for host, path, text in configurations(evidence):
        for match in _URL.finditer(text):
            to = hosts_of(match["url"])
            if len(to) == 1 and not single and to[0] not in moved and (to[0] in nodes or _loopback(to[0])):
                owner = nodes.get(to[0], host.name)
                yield Hit(Spot(host.name, 0, path), f"`{match['key']}` in {path} is {to[0]}, which is only on {owner}")


@on_hosts("connection-by-name", WARNING)
def services_need_no_resolver(evidence: Evidence) -> Found:
    """Connection strings have IP addresses.

    Every new connection to a host name needs the name server. After a failure all services reconnect, and each time-out
    of the name server delays them.

    Fix: Write the IP address, or add the name to /etc/hosts.
    """
    for host, path, text in configurations(evidence):
        known = set((file.text or "").split()) if (file := host.files.get("/etc/hosts")) else set()
        for match in _URL.finditer(text):
            for name in hosts_of(match["url"]):
                if not is_address(name) and name != "localhost" and name not in known:
                    yield Hit(Spot(host.name, 0, path), f"`{match['key']}` in {path} has the host name `{name[:60]}`")


@on_hosts("images-on-one-node", ERROR)
def images_are_reachable_from_every_node(evidence: Evidence) -> Found:
    """All nodes of the image service can read every image.

    On a node's local disk, an image exists only where it was uploaded. The other nodes report it as missing.

    Fix: Use a store on RBD, Swift, S3 or NFS, or a replicated file system with the service on the active node.
    """
    nodes = [name for name in _hosts_with(evidence, GLANCE) if not _never_runs_images(evidence, name)]
    for name in nodes if len(nodes) > 1 else ():
        host = evidence.hosts[name]
        file, mounts = host.files[GLANCE], host.files.get(MOUNTS)
        folder = _image_folder((file.text or "") if file else "")
        if folder is None or _is_mounted_by_pacemaker(evidence, folder):
            continue
        if mounts is None or mounts.text is None:
            yield Missing(f"what is mounted at {folder} on {name}")
            continue
        under = [line.split() for line in mounts.text.splitlines() if len(line.split()) > 2]
        best = max((each for each in under if _is_inside(folder, each[1])), key=lambda each: len(each[1]), default=None)
        if best is None or not _SHARED.match(best[2]):
            yield Hit(Spot(name, 0, GLANCE), f"{name} stores images in {folder}, on its local disk")


def _never_runs_images(evidence: Evidence, node: str) -> bool:
    """Whether Pacemaker manages the image service and never runs it on this node."""
    pacemaker = evidence.pacemaker
    primitives = pacemaker.primitives.values() if pacemaker else ()
    image_resources = {
        each.id for each in primitives if "glance" in f"{each.agent} {value(each.parameters, 'unit') or ''}".lower()
    }
    return bool(image_resources and pacemaker and image_resources <= banned_from(pacemaker, node))


def _image_folder(text: str) -> str | None:
    """The folder in which the image service stores files. None for another kind of store."""
    backends = option(text, "DEFAULT", "enabled_backends")
    if backends is None:
        kind = option(text, "glance_store", "default_store") or "file"
        section = "glance_store" if kind in ("file", "filesystem") else None
    else:
        kinds = dict(each.strip().partition(":")[::2] for each in backends.split(","))
        section = next((name for name, kind in kinds.items() if kind == "file"), None)
    return section and (option(text, section, "filesystem_store_datadir") or "/var/lib/glance/images")


def _is_mounted_by_pacemaker(evidence: Evidence, folder: str) -> bool:
    primitives = evidence.pacemaker.primitives.values() if evidence.pacemaker else ()
    mounted = [each.parameters.get("directory") for each in primitives if each.agent in FILESYSTEMS]
    return any(_is_inside(folder, each.value) for each in mounted if each)


def _is_inside(path: str, folder: str) -> bool:
    return f"{path.rstrip('/')}/".startswith(f"{folder.rstrip('/')}/")


def hosts_of(url: str) -> list[str]:
    """The hosts of a connection URL. Several are separated by commas."""
    rest = re.split(r"[/?]", url.partition("://")[2], maxsplit=1)[0]
    found = [each.rpartition("@")[2] for each in rest.split(",")]
    return [re.sub(r":\d+$", "", each).strip("[]") for each in found if each]


def _loopback(text: str) -> bool:
    return text == "localhost" or (is_address(text) and ipaddress.ip_address(text).is_loopback)
