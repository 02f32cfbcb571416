"""Consoles of servers: Nova's noVNC proxy on the controllers, and QEMU's VNC servers on the compute nodes.

    browser ── HAProxy ── proxy ── QEMU

Each of the three connections has TLS. The proxy checks the token in the console's URL. Tokens are in the database, so
the same URL works with another proxy after a failure. QEMU accepts only clients with a certificate of the internal CA.
No compute node has one, and QEMU's own opens no console (`quorate.credentials.consoles`).
"""

from quorate.cluster.model import Cluster
from quorate.services import openstack
from quorate.services.blocks.own_settings import Default
from quorate.services.compute.migration import DH_GROUP
from quorate.services.openstack.programs import HANG_TIMER, Program, Service, certificate
from quorate.services.parts import Backend, File, Listener, Part, Reach, Secret

PORT = 6080
PROXY_CA = "/etc/quorate/tls/console-ca.pem"
"""The proxy reads it for each connection."""
TRUSTED = (Secret("internal-ca"), Secret("internal-console-ca"))
"""Both sides have the same. The consoles of earlier releases present a certificate of the internal CA."""
QEMU_FOLDER = "/etc/pki/libvirt-vnc"
"""libvirt's default, which its AppArmor profile permits. The names of the files are QEMU's."""
QEMU = f"""\
# Written by Quorate from the cluster file. The other settings are libvirt's defaults.
vnc_tls = 1
vnc_tls_x509_verify = 1
vnc_tls_x509_cert_dir = "{QEMU_FOLDER}"
"""
RELOAD = "quorate-consoles.service"
RELOAD_UNIT = """\
[Unit]
Description=Lets running servers read the certificates of their consoles again
After={libvirt}

[Service]
Type=oneshot
RemainAfterExit=yes
# It fails for a server that hangs, has just stopped, or has no console with TLS. That must not stop `apply`.
ExecStart=-/usr/bin/timeout 90 sh -c 'virsh list --name | xargs -r -t -n 1 -P 8 timeout 20 virsh -q domdisplay-reload'

[Install]
WantedBy=multi-user.target
"""

PROXY = Program(
    "console",
    "nova-novncproxy.service",
    "novnc",  # Debian's nova-consoleproxy would add the units of two other proxies
    command=(HANG_TIMER, "nova.cmd.novncproxy", "nova-novncproxy"),
)


def proxies(nova: Service, on: tuple[str, ...], cluster: Cluster) -> Part:
    """What `PROXY` needs besides its unit: its own settings, and its backend."""
    addresses = {host: str(cluster.internal_address(host)) for host in on}
    path, restarts = f"/etc/systemd/system/{PROXY.unit}.d/quorate.conf", (PROXY.unit, nova.programs[0].unit)
    servers = {host: f"{address}:{PORT}" for host, address in addresses.items()}
    trusted = File(PROXY_CA, TRUSTED if cluster.compute_nodes else TRUSTED[:1])
    process = "python3" if cluster.release_of(nova.name).environment else "hang_timer.py"
    return Part(
        files={host: (trusted, File(path, (_drop_in(nova, addresses[host]),), restarts=restarts)) for host in on},
        listeners={
            host: (Listener(PORT, address, process, Reach.CLUSTER, user=nova.project, is_trusted=True),)
            for host, address in addresses.items()
        },
        backends=(Backend(f"{nova.name}-{PROXY.name}", PORT, servers, nova.name, check="", console_of=nova.name),),
    )


def _drop_in(nova: Service, address: str) -> str:
    return f"""\
[Service]
Environment=OS_VNC__NOVNCPROXY_HOST={address} OS_VNC__NOVNCPROXY_PORT={PORT}
Environment=OS_DEFAULT__SSL_ONLY=true OS_DEFAULT__CERT={certificate(nova)}
Environment=OS_VNC__AUTH_SCHEMES=vencrypt OS_VNC__VENCRYPT_CA_CERTS={PROXY_CA}
Environment=OS_VNC__VENCRYPT_CLIENT_CERT={certificate(nova)} OS_VNC__VENCRYPT_CLIENT_KEY={certificate(nova)}
# At the level INFO it logs each URL with its token.
Environment=OS_DEFAULT__DEFAULT_LOG_LEVELS=nova.console.websocketproxy=WARN,amqp=WARN,sqlalchemy=WARN
# It prints a character for each packet.
StandardOutput=null
StandardError=journal
"""


def settings(host: str, cluster: Cluster) -> dict[str, str]:
    """The section `[vnc]` of a compute node."""
    address = str(cluster.internal_address(host))
    return {
        "server_listen": address,
        "server_proxyclient_address": address,
        "novncproxy_base_url": Default(f"{openstack.public_url(PORT, cluster)}/vnc_lite.html"),
    }


def qemu_files(libvirt: str) -> tuple[File, ...]:
    """The files of a compute node. `libvirt` is the unit."""
    pair = (Secret("internal-console-server"),)
    return (
        File(f"{QEMU_FOLDER}/dh-params.pem", (DH_GROUP,)),
        File(f"{QEMU_FOLDER}/ca-crl.pem", (Secret("internal-console-revoked"),), restarts=(RELOAD,)),
        File(f"{QEMU_FOLDER}/ca-cert.pem", TRUSTED, restarts=(RELOAD,)),
        *(
            File(f"{QEMU_FOLDER}/server-{part}.pem", pair, 0o640, (RELOAD,), group="libvirt-qemu")
            for part in ("cert", "key")
        ),
        File(f"/etc/systemd/system/{RELOAD}", (RELOAD_UNIT.format(libvirt=libvirt),)),
        File("/etc/libvirt/qemu.conf", (QEMU,), 0o600, (libvirt,)),
    )
