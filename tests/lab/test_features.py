"""Features of the reference cloud that OpenStack's defaults leave off."""

import contextlib
import subprocess
from pathlib import Path

import pytest

from quorate.drill.server.first import HOST
from quorate.services.compute import console, migration
from quorate.services.image import imports

from .conftest import Site, await_that
from .test_ceph_cloud import first
from .test_ceph_cloud_programs import METADATA


@contextlib.contextmanager
def in_use(site: Site, feature: str):
    """The words that a feature prints, while its objects exist."""
    command = site.python(Path(__file__).with_name("features.py"), feature)
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        yield process.stdout.readline().split()
    assert process.returncode == 0


def test_a_member_uses_access_rules_and_imports_qcow2(reference: Site) -> None:
    reference.run("features", "access_rules", "conversion")


@pytest.mark.long
def test_a_member_uses_qos_trunks_and_port_forwarding(reference: Site) -> None:
    def ovn(*words: str) -> str:
        return reference.on("ctl1", "ovn-nbctl", "--no-leader-only", "--bare", *words)

    with in_use(reference, "networks") as (parent, child, outer, inner):
        await_that(lambda: f"{outer}:2222={inner}:22" in ovn("list", "Load_Balancer"), "the forwarding")
        assert parent in ovn("find", "QoS", "bandwidth:rate=7777")
        assert child in ovn("find", "Logical_Switch_Port", f"parent_name={parent}", "tag=77")


@pytest.mark.long
def test_failed_and_deleted_imports_leave_no_file(reference: Site) -> None:
    reference.run("features", "bad_images")
    await_that(lambda: not any(reference.on(f"ctl{n}", "ls", imports.FOLDER) for n in (1, 2, 3)), "empty folders")


@pytest.mark.long
def test_a_q35_server_gets_volumes_and_binary_user_data_and_its_tpm_keeps_it_on_its_node(reference: Site) -> None:
    with in_use(reference, "q35") as (server, host, *port):
        user_data = METADATA.replace("meta_data.json", "user_data").replace("decode()", "hex()")
        assert bytes.fromhex(reference.on(host, "python3", "-c", user_data, *port)) == bytes(range(256))
        assert "<tpm " in reference.on(host, "virsh", "dumpxml", server)
        refusal = reference.quorate("maintain", host, "--yes", status=1)
        assert "has a TPM" in refusal.stdout + refusal.stderr


PRESENTED = """
import socket, ssl, sys
with socket.create_connection((sys.argv[1], 5900 + int(sys.argv[2]))) as plain:
    for length, answer in ((12, b"RFB 003.008\\n"), (2, b"\\x13"), (2, b"\\0\\2"), (6, b"\\0\\0\\1\\4"), (1, b"")):
        plain.recv(length, socket.MSG_WAITALL)
        plain.sendall(answer)
    print(ssl.DER_cert_to_PEM_cert(ssl._create_unverified_context().wrap_socket(plain).getpeercert(True)).strip())
"""
"""Prints the certificate of a VNC server with VeNCrypt."""


@pytest.mark.long
def test_a_running_server_gets_the_renewed_certificate_of_its_console(reference: Site) -> None:
    server = first(reference)
    host, folder, qemu = server[HOST], console.QEMU_FOLDER, migration.QEMU_FOLDER
    display = reference.on(host, "virsh", "vncdisplay", server["id"]).strip().split(":")

    def presented_after(change: str) -> str:
        reference.on(host, "sh", "-ec", f"cd {folder}; {change}; systemctl restart {console.RELOAD}")
        return reference.on(host, "python3", "-c", PRESENTED, *display)

    try:
        other = presented_after(f"mkdir old; mv *.pem old; cp -p {qemu}/server-* {qemu}/ca-cert.pem .")
    finally:
        own = presented_after("mv old/* .; rmdir old")
    assert other != own == reference.on(host, "openssl", "x509", "-in", f"{folder}/server-cert.pem")
