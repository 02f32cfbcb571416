"""Moves of servers between compute nodes.

    live migration          libvirt ── libvirt, and QEMU ── QEMU for memory and local disks; both with TLS
    cold migration, resize  Nova copies local disks with scp

libvirt gives full control of a host to every client that it accepts. So it accepts only the certificates of the compute
nodes in the cluster file, which only root can read. A guest that breaks into QEMU can read QEMU's, so those have
another CA.

Nova has an SSH server of its own, which runs as the user `nova`. So the site's SSH server, its rules and its host keys
don't matter, and Nova's key opens no other account.
"""

import uuid

from quorate.cluster.model import Cluster, Use
from quorate.services.blocks.own_settings import Default
from quorate.services.parts import File, Secret, Unit

PACKAGES = ("openssh-server",)  # with the client
TLS_PORT, SSH_PORT = 16514, 8022
TLS_SOCKET, SSH = "libvirtd-tls.socket", "quorate-migration.service"
UNITS = (Unit(TLS_SOCKET, enabled=True), Unit(SSH, enabled=True))
FOLDER = "/etc/quorate/migration"
QEMU_FOLDER = "/etc/pki/qemu"
"""libvirt's default, which its AppArmor profile permits. The names of the files are QEMU's."""
DH_GROUP = """\
-----BEGIN DH PARAMETERS-----
MIIBCAKCAQEA//////////+t+FRYortKmq/cViAnPTzx2LnFg84tNpWp4TZBFGQz
+8yTnc4kmz75fS/jY2MMddj2gbICrsRhetPfHtXV/WVhJDP1H18GbtCFY2VVPe0a
87VXE15/V8k1mE8McODmi3fipona8+/och3xWKE2rec1MKzKT0g6eXq8CrGCsyT7
YdEIqUuyyOP7uWrat2DX9GgdT0Kj3jlN9K5W7edjcrsZCwenyO4KbXCeAvzhzffi
7MA0BM0oNC9hkXL+nOmFg/+OTxIy7vKBg8P+OxtMb61zO7X8vC7CIAXFjvGDfRaD
ssbzSibBsu/6iGtCOGEoXJf//////////wIBAg==
-----END DH PARAMETERS-----
"""
"""ffdhe2048 of RFC 7919. Without a group, QEMU stalls its server for seconds to create one, whenever it reads keys."""
HEAD = "# Written by Quorate from the cluster file."


def settings(host: str, cluster: Cluster) -> dict[str, str]:
    """The options of Nova's `[libvirt]`. Names of hosts needn't resolve."""
    address = _address(host, cluster)
    return {
        "live_migration_scheme": Default("tls"),
        "live_migration_with_native_tls": Default("true"),
        "live_migration_inbound_addr": Default(address),
        **({"migration_inbound_addr": address} if cluster.networks_for(Use.MIGRATION) else {}),
        # Slows a server down that changes its memory faster than the network can copy it.
        "live_migration_permit_auto_converge": Default("true"),
    }


def files(libvirt: str, cluster: Cluster) -> dict[str, tuple[File, ...]]:
    """The files by compute node. `libvirt` is the unit. All share one copy of each list of hosts."""
    hosts = cluster.compute_nodes
    allowed = "".join(f'    "O=Quorate,CN=hypervisor-{name}",\n' for name in hosts)
    addresses = ",".join(_address(name, cluster) for name in hosts)
    return {host: (*_tls(host, libvirt, allowed, cluster), *_ssh(host, addresses, cluster)) for host in hosts}


def _address(host: str, cluster: Cluster) -> str:
    return str(cluster.address_for(Use.MIGRATION, host))


def _tls(host: str, libvirt: str, allowed: str, cluster: Cluster) -> tuple[File, ...]:
    pair, of_qemu = ((Secret(f"internal-{program}-hypervisor-{host}"),) for program in ("libvirt", "qemu"))
    restarts = (libvirt,)
    daemon = f"""\
{HEAD} The other settings are libvirt's defaults.
# The default comes from the firmware. No server can move between two hosts that have the same.
host_uuid = "{uuid.uuid5(uuid.NAMESPACE_DNS, f"libvirt.{host}.{cluster.name}")}"
# nova-compute has one connection. With the default of 5 calls at a time, slow ones delay its keepalive messages.
max_client_requests = 20
max_workers = 50
tls_allowed_dn_list = [
"""
    socket = f"[Socket]\nListenStream=\nListenStream={_address(host, cluster)}:{TLS_PORT}\nFreeBind=yes\n"
    sides = ("server", "client")
    return (
        File("/etc/libvirt/libvirtd.conf", (daemon, allowed, "]\n"), restarts=restarts),
        File(f"/etc/systemd/system/{TLS_SOCKET}.d/quorate.conf", (socket,), restarts=(TLS_SOCKET,)),
        File("/etc/pki/CA/cacert.pem", (Secret("internal-libvirt-ca"),), restarts=restarts),
        # Nova's own process connects only to the local libvirt, which is the client of the other host.
        *(File(f"/etc/pki/libvirt/{side}cert.pem", pair, 0o600, restarts) for side in sides),
        *(File(f"/etc/pki/libvirt/private/{side}key.pem", pair, 0o600, restarts) for side in sides),
        # QEMU reads these for each migration.
        File(f"{QEMU_FOLDER}/ca-cert.pem", (Secret("internal-qemu-ca"),)),
        File(f"{QEMU_FOLDER}/dh-params.pem", (DH_GROUP,)),
        *(
            File(f"{QEMU_FOLDER}/{side}-{part}.pem", of_qemu, 0o640, group="libvirt-qemu")
            for side in sides
            for part in ("cert", "key")
        ),
    )


def _ssh(host: str, addresses: str, cluster: Cluster) -> tuple[File, ...]:
    server = f"""\
{HEAD}
ListenAddress {_address(host, cluster)}:{SSH_PORT}
HostKey {FOLDER}/host_key
AuthorizedKeysFile {FOLDER}/authorized_keys
AuthenticationMethods publickey
AllowUsers nova
UsePAM no
PidFile none
Subsystem sftp internal-sftp
"""
    client = f"""
    Port {SSH_PORT}
    IdentityFile {FOLDER}/client_key
    IdentitiesOnly yes
    HostKeyAlias migration
    GlobalKnownHostsFile {FOLDER}/known_hosts
    StrictHostKeyChecking yes
"""
    return (
        File(f"{FOLDER}/sshd_config", (server,), restarts=(SSH,)),
        File(f"{FOLDER}/host_key", (Secret("internal-ssh-host"),), 0o640, (SSH,), group="nova"),
        File(f"{FOLDER}/client_key", (Secret("internal-ssh-client"),), 0o640, group="nova"),
        File(f"{FOLDER}/authorized_keys", _accepted("client", 'restrict,from="', addresses, '" ')),
        File(f"{FOLDER}/known_hosts", _accepted("host", "migration ")),
        File(
            "/etc/ssh/ssh_config.d/quorate-migration.conf", (f"{HEAD}\nMatch localuser nova host ", addresses, client)
        ),
        File(f"/etc/systemd/system/{SSH}", (SSH_UNIT,), restarts=(SSH,)),
    )


def _accepted(side: str, *start: str) -> tuple[str | Secret, ...]:
    """A line for each of the two public keys of a rotation."""
    name = f"internal-ssh-{side}.pub"
    return (*start, Secret(name), "\n", *start, Secret(f"other-{name}"), "\n")


SSH_UNIT = f"""\
[Unit]
Description=SSH server for the disks of servers that Nova moves to this host
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=exec
User=nova
Group=nova
ExecStart=/usr/sbin/sshd -D -e -f {FOLDER}/sshd_config
Restart=always
RestartSec=5
# A copy continues while it restarts.
KillMode=process
NoNewPrivileges=yes

[Install]
WantedBy=multi-user.target
"""
