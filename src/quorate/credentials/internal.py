"""The certificates for connections between the cluster's own programs.

They have a CA of their own. The one for clients may be the operator's, without its key on this machine, and its
certificates are on many clients. Only the nodes use the internal ones, so `apply` creates and renews them.

In `FILE.quorate/tls-internal/`, and on the hosts under /etc/quorate/tls:

    ca.pem, ca.key  the CA, and its key, which is only on this machine
    SERVICE.pem     the certificate and key of a service, the same on all its hosts
    ssh-host, ssh-client
                    the keys of Nova's SSH server and client, the same on all compute nodes

Galera, OVN and QEMU accept every certificate of a CA that they trust. So a compute node has none of that CA. Each of
its purposes has a CA in a subfolder, which can be replaced without a restart of any API:

    chassis/ID.pem                  for OVN's southbound database (`quorate.services.network.relay`)
    libvirt/hypervisor-NODE.pem     for live migrations, between libvirts (`quorate.services.compute.migration`)
    qemu/hypervisor-NODE.pem        the same between QEMUs
    console/server.pem              for the consoles of servers (`quorate.services.compute.console`)
"""

from collections.abc import Callable
from datetime import datetime
from pathlib import Path

from cryptography.hazmat.primitives import serialization

from quorate.cluster.chassis import chassis_id
from quorate.cluster.model import Api, Cluster, Use
from quorate.credentials.authority import Authority
from quorate.credentials.certificates import Names, read
from quorate.credentials.consoles import SERVER, ConsoleAuthority
from quorate.credentials.secrets import new_ssh_key, write_new

PREFIX = "internal-"
"""The prefix of these certificates among the secrets of a design."""
SSH = f"{PREFIX}ssh-"
"""The prefix of the keys for SSH."""
FOLDER = "tls-internal"
"""The folder, in the state folder."""


def authority(state: Path, cluster: Cluster, now: datetime) -> Authority:
    """The certificates in a state folder. `now` needs a time zone."""
    return Authority(state / FOLDER, certificates_of(cluster), now, "internal CA")


def authorities(state: Path, cluster: Cluster, now: datetime) -> dict[str, Authority]:
    """All CAs that the cluster needs, by the prefix of their secrets. A secret belongs to the longest prefix."""
    hypervisors = {
        f"hypervisor-{name}": Names((cluster.address_for(Use.MIGRATION, name),)) for name in cluster.compute_nodes
    }
    chassis = {chassis_id(name, cluster.name): Names((), ("chassis",)) for name in cluster.dedicated_nodes}
    consoles = {SERVER: Names((), ("console",), for_clients=False)} if hypervisors else {}
    purposes = (
        ("chassis", Authority, chassis),
        ("libvirt", Authority, hypervisors),
        ("qemu", Authority, hypervisors),
        ("console", ConsoleAuthority, consoles),
    )
    return {PREFIX: authority(state, cluster, now)} | {
        f"{PREFIX}{purpose}-": kind(state / FOLDER / purpose, wanted, now, f"{purpose} CA")
        for purpose, kind, wanted in purposes
        if wanted
    }


def ssh_key(authority: Authority, name: str, version: Callable[[Path], Path] = Path) -> bytes:
    """A private key, or with `.pub` its public key. A missing one is created. Raises InputError, Refused."""
    path = authority.folder / name.removeprefix(PREFIX).removesuffix(".pub")
    if not path.exists():
        write_new(path, new_ssh_key())
    private = read(version(path), private=True)
    if not name.endswith(".pub"):
        return private
    public = serialization.load_ssh_private_key(private, None).public_key()
    return public.public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH)


def certificates_of(cluster: Cluster) -> dict[str, Names]:
    """The certificate of each service: the database's is valid for its address, those of API servers for its name."""
    services = cluster.services
    wanted = {name: Names((), (name,)) for name, body in services.declared().items() if isinstance(body, Api)}
    return wanted | ({"database": Names((services.database.vip.ip,))} if services.database else {})
