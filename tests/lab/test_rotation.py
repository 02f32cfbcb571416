"""`quorate rotate` in the reference cloud. The second test removes a compute node for good."""

import subprocess

import pytest

from quorate.drill.server.first import HOST
from quorate.lab import Lab
from quorate.services.compute import migration
from quorate.services.network import ovn, relay

from .conftest import Site, make_ready
from .rotating import own_user, rotate_with_a_kill
from .silence import answering, pinged
from .test_accounts import program
from .test_ceph_cloud import first
from .test_certificates import LIBVIRT, listener, opened
from .test_changes import under_load
from .test_evacuation import Guest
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
    found = site.on("cmp1", *program("logins"), f"{folder}/nova").split()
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


def test_everything_is_rotated_without_a_failed_request_despite_a_kill(reference: Site) -> None:
    cloud, guest = reference, Guest(reference)
    secret = key_manager(cloud, "create_secret(payload='kept', payload_content_type='text/plain').secret_id")
    copy_secrets(cloud)
    assert opened_by_copies(cloud) == ALL
    with pinged(cloud, guest.address, 5), answering(cloud, guest.address, 10), under_load(cloud, *own_user(cloud)):
        rotate_with_a_kill(cloud, r"Stage 2 .*ctl2: compute-api-clone restarted")
    assert not opened_by_copies(cloud)
    assert key_manager(cloud, f"get_secret({secret!r}).payload") == "kept"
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
