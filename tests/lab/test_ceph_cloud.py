"""The reference cloud in containers, after `quorate demo`: its first server moves between the compute nodes."""

import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from quorate.credentials.secrets import Secrets, new_ceph_key
from quorate.drill.probes.block_storage import BLOCKS
from quorate.drill.server.first import HOST

from .conftest import EXAMPLES, Site, await_that, lab
from .test_5_total_loss import openstack
from .test_8_cloud import _get, _written

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]


@pytest.fixture(scope="module")
def cloud(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """$QUORATE_TEST_CEPH names the file of one that is up, and has its first server."""
    if there := os.environ.get("QUORATE_TEST_CEPH"):
        yield Site(Path(there))
        return
    for site in lab(tmp_path_factory.mktemp("ceph") / "cloud.yaml", EXAMPLES / "cloud-ceph.yaml"):
        site.quorate("demo", timeout=3000)
        yield site


def first(cloud: Site) -> dict:
    return json.loads(openstack(cloud, "server", "show", "-f", "json", "first"))


def test_a_second_apply_changes_nothing(cloud: Site) -> None:
    assert not cloud.json("apply")["changed"]


def test_a_server_loses_no_write_in_a_live_migration(cloud: Site) -> None:
    server = first(cloud)
    address = server["addresses"]["first"][-1]
    before = _written(cloud, address)
    openstack(cloud, "server", "migrate", "--live-migration", "--wait", "first")
    assert first(cloud)[HOST] != server[HOST]
    await_that(lambda: _written(cloud, address) > before, "the server writes again")
    status = json.loads(_get(cloud, address))
    assert status["failed"] == 0
    assert {*map(int, _get(cloud, f"{address}{BLOCKS}").split())} >= {*range(before, status["written"] + 1)}


def test_a_server_moves_in_a_cold_migration(cloud: Site) -> None:
    host = first(cloud)[HOST]
    openstack(cloud, "server", "migrate", "--wait", "first")
    openstack(cloud, "server", "migration", "confirm", "first")
    await_that(lambda: first(cloud)["status"] == "ACTIVE", "the confirmation")
    assert first(cloud)[HOST] != host


def test_a_volume_in_use_is_backed_up(cloud: Site) -> None:
    backup = openstack(cloud, "volume", "backup", "create", "--force", "-f", "value", "-c", "id", "first")
    status = ("volume", "backup", "show", "-f", "value", "-c", "status", backup)
    await_that(lambda: openstack(cloud, *status) != "creating", "the end of the backup")
    assert openstack(cloud, *status) == "available"


def test_a_wrong_key_and_a_missing_pool_are_named_before_any_change(cloud: Site) -> None:
    secrets, text = Secrets(cloud.state / "secrets"), cloud.file.read_text()
    key = secrets.read("ceph-glance")
    try:
        secrets.replace("ceph-glance", new_ceph_key())
        cloud.file.write_text(text.replace("\nceph:\n", "\nceph:\n  pools: {backups: missing}\n"))
        error = cloud.quorate("apply", status=1).stderr
    finally:
        secrets.replace("ceph-glance", key)
        cloud.file.write_text(text)
    assert "Ceph rejects the key of client.glance" in error
    assert "Ceph has no pool missing" in error
    assert not cloud.json("plan")


def test_nova_notices_a_killed_qemu(cloud: Site) -> None:
    cloud.on(first(cloud)[HOST], "pkill", "-KILL", "qemu-system")
    await_that(lambda: first(cloud)["status"] == "SHUTOFF", "the state SHUTOFF", 60)
    openstack(cloud, "server", "start", "first")
