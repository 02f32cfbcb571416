"""What the keys of a compute node open in the reference cloud."""

import json
import subprocess
from pathlib import Path

from quorate.cluster.chassis import chassis_id
from quorate.drill.server.first import HOST
from quorate.lab.lab import Lab
from quorate.services.compute import console, migration
from quorate.services.database import mariadb
from quorate.services.network import ovn, relay

from .conftest import Site
from .test_ceph_cloud import first

LIBVIRT = "/etc/pki/libvirt/private/clientkey.pem"
KEYS = (ovn.CERTIFICATE, LIBVIRT, f"{migration.QEMU_FOLDER}/client-key.pem", f"{console.QEMU_FOLDER}/server-key.pem")


def opened(site: Site, node: str, keys, daemons) -> list[list[str]]:
    program = Path(__file__).with_name("handshakes.py").read_text()
    return json.loads(site.on(node, "python3", "-c", program, json.dumps([keys, daemons])))


def listener(site: Site, node: str, port: int) -> tuple[str, int]:
    return site.on(node, "ss", "-Hltn", f"sport = :{port}").split()[3].partition(":")[0], port


def test_qemus_keys_open_neither_libvirt_nor_a_console(reference: Site) -> None:
    server = first(reference)
    address, display = reference.on(server[HOST], "virsh", "vncdisplay", server["id"]).strip().split(":")
    screen = {"console": (address, 5900 + int(display))}
    daemons = screen | {"libvirt": listener(reference, server[HOST], migration.TLS_PORT)}
    assert opened(reference, server[HOST], KEYS, daemons) == [[], ["libvirt"], [], []]
    assert opened(reference, "ctl1", [mariadb.CERTIFICATE], screen) == [["console"]]


def test_no_key_of_a_compute_node_opens_galera_or_ovns_databases(reference: Site) -> None:
    """From a controller, so that the firewall has no part in it."""
    ports = {f"ovn {port}": port for port in (6641, 6642, 6643, 6644)}
    daemons = {"ovn relay": listener(reference, "ctl1", relay.PORT), "galera": listener(reference, "ctl1", 4567)}
    daemons |= {name: (daemons["ovn relay"][0], port) for name, port in ports.items()}
    folder = reference.on("ctl1", "mktemp", "-d", "-p", "/run").strip()
    copies = {f"{folder}/{number}": key for number, key in enumerate(KEYS)}
    lab = Lab(reference.state / "lab")
    try:
        for copy, key in copies.items():
            write = lab.namespace.argv(*lab.ssh_argv("ctl1", (f"cat > {copy}",)))
            subprocess.run(write, input=reference.on("cmp1", "cat", key), text=True, check=True, timeout=120)
        found = opened(reference, "ctl1", [*copies, None, ovn.CERTIFICATE, mariadb.CERTIFICATE], daemons)
    finally:
        reference.on("ctl1", "rm", "-r", folder)
    assert found == [["ovn relay"], [], [], [], [], ["ovn relay", *ports], ["galera"]]


def test_a_compute_node_changes_neither_flows_nor_another_chassis(reference: Site) -> None:
    address, port = listener(reference, "ctl1", relay.PORT)

    def error(table: str, *where: list[str]) -> str | None:
        """That of a write which changes nothing."""
        write = {"op": "mutate", "table": table, "where": where, "mutations": [["external_ids", "delete", "unused"]]}
        client = ("ovsdb-client", "--timeout=30", "--no-leader-only", *ovn.TLS.split(), "transact")
        answer = reference.on("cmp1", *client, f"ssl:{address}:{port}", json.dumps([ovn.SOUTHBOUND.name, write]))
        return json.loads(answer)[0].get("error")

    own, other = (["name", "==", chassis_id(name, "cloud")] for name in ("cmp1", "cmp2"))
    assert error("Chassis", own) is None
    assert error("Chassis", other) == error("Logical_Flow") == "permission error"
    for node in ("cmp1", "cmp2"):
        journal = reference.on(node, "journalctl", "-b", "-u", "neutron-ovn-metadata-agent")
        assert "RBAC rules" not in journal + reference.on(node, "cat", "/var/log/ovn/ovn-controller.log")


def test_new_certificates_of_its_console_do_not_stall_a_server(reference: Site) -> None:
    """QEMU's main thread also passes the server's packets."""
    server = first(reference)
    process = reference.on(server[HOST], "pgrep", "-f", f"[-]uuid {server['id']}").strip()

    def processor_seconds() -> float:
        return int(reference.on(server[HOST], "cat", f"/proc/{process}/task/{process}/stat").split()[13]) / 100

    before = processor_seconds()
    reference.on(server[HOST], "virsh", f"domdisplay-reload {server['id']};" * 5)
    assert processor_seconds() - before < 1
