"""Barbican in the reference cloud, which has had a controller's power cut in `quorate demo`."""

import subprocess
from pathlib import Path

import pytest
from lxml import etree

from quorate.drill.server.first import HOST
from quorate.services.key_manager import KEY

from .conftest import QUORATE, Site, await_that
from .test_ceph_cloud import first
from .test_total_loss import openstack

LUKS = ("provider=luks", "cipher=aes-xts-plain64", "key-size=256", "control-location=front-end")


def await_status(site: Site, volume: str, wanted: str) -> None:
    await_that(lambda: openstack(site, "volume", "show", "-f", "value", "-c", "status", volume) == wanted, wanted)


def create(site: Site) -> str:
    if "encrypted" not in openstack(site, "volume", "type", "list"):
        openstack(site, "volume", "type", "create", *(f"--encryption-{each}" for each in LUKS), "encrypted")
    volume = openstack(site, "volume", "create", "--type=encrypted", "--size=1", "-f", "value", "-c", "id", "private")
    await_status(site, volume, "available")
    return volume


def assert_attaches(site: Site, volume: str) -> None:
    """QEMU opens a volume with LUKS only if its key is right."""
    server = first(site)
    openstack(site, "server", "add", "volume", "first", volume)
    await_status(site, volume, "in-use")
    domain = etree.fromstring(site.on(server[HOST], "virsh", "dumpxml", server["id"]))
    assert domain.xpath("//disk[serial=$volume]//encryption/@format", volume=volume) == ["luks"]
    openstack(site, "server", "remove", "volume", "first", volume)
    await_status(site, volume, "available")
    openstack(site, "volume", "delete", volume)


def test_an_encrypted_volume_is_attached(reference: Site) -> None:
    assert_attaches(reference, create(reference))


@pytest.mark.long
def test_a_lost_key_is_not_replaced_and_comes_back_from_a_backup(reference: Site, tmp_path: Path) -> None:
    file = reference.state / "secrets" / KEY
    key, backups = file.read_bytes(), tmp_path / "backups"
    reference.quorate("backup", "--to", str(backups))
    try:
        file.unlink()
        reference.quorate("init")
        assert f"{KEY} differs from the key in use" in reference.quorate("apply", status=1).stderr
    finally:
        file.write_bytes(key)
    extract = ["backup", "extract", "--from", backups, "--key", file.with_name("backup-key"), "--to", tmp_path]
    subprocess.run([QUORATE, *extract], check=True)
    assert (tmp_path / reference.state.name / "secrets" / KEY).read_bytes() == key
    assert not reference.json("plan")


@pytest.mark.long
def test_old_and_new_keys_work_while_a_controller_is_off(reference: Site) -> None:
    earlier, writer = create(reference), reference.await_ready()["active"]["database"]
    other = min({"ctl1", "ctl2", "ctl3"} - {writer})
    reference.on(other, "crm_attribute", "--name=stonith-action", "--update=off")
    try:
        reference.quorate("lab", "power", "off", writer)
        await_that(lambda: f"OFFLINE: [ {writer} ]" in reference.on(other, "crm_mon", "--one-shot"), "the fencing")
        reference.on(other, "crm_resource", "--wait")
        assert_attaches(reference, earlier)
        assert_attaches(reference, create(reference))
        assert not reference.boot(writer)
    finally:
        reference.on(other, "crm_attribute", "--name=stonith-action", "--update=reboot")
        reference.quorate("lab", "power", "on", writer)
    reference.await_ready()
