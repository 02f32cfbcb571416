"""`quorate rotate` in the reference cloud. The second test removes a compute node for good."""

import subprocess
from pathlib import Path

import pytest

from quorate.drill.server.first import HOST
from quorate.lab import Lab, ceph
from quorate.lab.process import Process
from quorate.services.compute import migration
from quorate.services.network import ovn, relay

from .conftest import Site, await_that, make_ready
from .rotating import own_user, rotate_with_a_kill
from .silence import answering, pinged
from .test_accounts import program
from .test_ceph_cloud import first
from .test_certificates import LIBVIRT, listener, opened
from .test_changes import under_load
from .test_evacuation import Guest
from .test_stores import as_member
from .test_takeover import key_manager
from .test_total_loss import openstack
from .test_upgrade import assert_no_write_is_lost

pytestmark = [pytest.mark.long, pytest.mark.timeout(4500)]

FILES = {"nova": "/etc/nova/nova.conf", "ovn": ovn.CERTIFICATE, "libvirt": LIBVIRT}
FILES["ssh"] = f"{migration.FOLDER}/client_key"
ALL = {"identity", "broker", "ovn", "libvirt", "ssh"}


def copy_secrets(site: Site, folder: str = "/root/copies") -> None:
    """From cmp2 to cmp1, which the firewalls admit."""
    lab = Lab(site.state / "lab")
    for name, path in FILES.items():
        write = lab.namespace.argv(*lab.ssh_argv("cmp1", (f"install -D -m 600 /dev/stdin {folder}/{name}",)))
        subprocess.run(write, input=site.on("cmp2", "cat", path), text=True, check=True, timeout=120)


def opened_by_copies(site: Site, folder: str = "/root/copies") -> set[str]:
    found = site.on("cmp1", *program(site, "logins"), f"{folder}/nova").split()
    daemons = [("ovn", listener(site, f"ctl{number}", relay.PORT)) for number in (1, 2, 3)]
    for name, place in (*daemons, ("libvirt", listener(site, "cmp1", migration.TLS_PORT))):
        found += opened(site, "cmp1", [f"{folder}/{name}"], {name: place})[0]
    address, port = listener(site, "cmp1", migration.SSH_PORT)
    options = (f"-i{folder}/ssh", f"-p{port}", "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null")
    denied = "Permission denied" in site.on("cmp1", "ssh", *options, f"nova@{address}", "true", check=False)
    return {*found, *(() if denied else ("ssh",))}


def migrate(cloud: Site) -> None:
    before = first(cloud)[HOST]
    openstack(cloud, "server", "migrate", "--live-migration", "--wait", "first")
    assert first(cloud)[HOST] != before


def configure_gateways(site: Site) -> None:
    """The site's task between the stages, as in docs/object-store.md."""
    parent = Process(site.state / "lab" / ceph.FOLDER / "process").pid()
    (init,) = Path(f"/proc/{parent}/task/{parent}/children").read_text().split()

    def run(*command: str, text: str = "") -> str:
        return subprocess.check_output(["nsenter", "-a", "-t", init, *command], input=text, text=True, timeout=200)

    run("tee", "/etc/ssl/certs/ca-certificates.crt", text=(site.state / "tls/ca.pem").read_text())
    run("ceph", "config", "rm", "client.rgw", "rgw_keystone_admin_password")
    run("ceph", "config", "assimilate-conf", "-i", "-", text=(site.state / "object-store.conf").read_text())
    for unit in ("gateway0", "gateway1"):
        run("systemctl", "restart", unit)
        await_that(lambda: run("ss", "-Hltn").count(":7443 ") == 2, f"{unit} listens")


@pytest.mark.needs("chromium")
def test_everything_is_rotated_without_a_failed_request_despite_a_kill(reference: Site, tmp_path: Path) -> None:
    cloud, guest = reference, Guest(reference)
    secret = key_manager(cloud, "create_secret(payload='kept', payload_content_type='text/plain').secret_id")
    copy_secrets(cloud)
    assert opened_by_copies(cloud) == ALL
    with pinged(cloud, guest.address, 5), answering(cloud, guest.address, 10), under_load(cloud, *own_user(cloud)):
        cloud.quorate("rotate", "--all", "--yes", "--one-stage")
        configure_gateways(cloud)
        rotate_with_a_kill(cloud, r"Stage 2 .*ctl2: compute-api-clone restarted", "--one-stage")
        configure_gateways(cloud)
        assert "The rotation is complete" in cloud.quorate("rotate", "--yes").stdout
    assert not cloud.json("plan")
    assert not opened_by_copies(cloud)
    assert key_manager(cloud, f"get_secret({secret!r}).payload") == "kept"
    assert as_member(cloud, "objects")
    cloud.run("sso", str(cloud.file), str(tmp_path), "dashboard", "tokens")
    migrate(cloud)
    assert_no_write_is_lost(guest)


def test_the_secrets_of_a_removed_node_open_nothing(reference: Site) -> None:
    if first(cloud := reference)[HOST] == "cmp2":
        migrate(cloud)
    copy_secrets(cloud)
    assert opened_by_copies(cloud) == ALL
    cloud.file.write_text(cloud.file.read_text().replace("cmp1, cmp2", "cmp1"))
    removed = cloud.quorate("apply")
    assert "quorate rotate --node cmp2" in removed.stdout + removed.stderr
    with under_load(cloud):
        cloud.quorate("rotate", "--node", "cmp2", "--yes", timeout=2400)
    assert not opened_by_copies(cloud)
    assert "already replaced" in cloud.quorate("rotate", "--node", "cmp2").stdout
    make_ready(cloud)
