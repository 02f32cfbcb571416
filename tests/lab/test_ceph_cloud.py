"""The reference cloud in containers, after `quorate demo`: its first server, its Ceph, and Tempest."""

import contextlib
import itertools
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from lxml import etree

from quorate.cluster.loading import load
from quorate.credentials.secrets import Secrets, new_ceph_key
from quorate.design import purge
from quorate.drill.probes.block_storage import BLOCKS
from quorate.drill.server.first import HOST
from quorate.services.blocks import ceph, node_programs
from quorate.verify.configuration import PREFIX

from .conftest import Site, await_that
from .test_kernel_cloud import _get, _last_block, _written
from .test_total_loss import openstack


@contextlib.contextmanager
def changed(site: Site, old: str, new: str) -> Iterator[None]:
    text = site.file.read_text()
    assert old in text
    try:
        site.file.write_text(text.replace(old, new))
        yield
    finally:
        site.file.write_text(text)


def first(reference: Site) -> dict:
    return json.loads(openstack(reference, "server", "show", "-f", "json", "first"))


def test_no_migration_has_interrupted_a_state_transfer(reference: Site) -> None:
    for node in ("ctl1", "ctl2", "ctl3"):
        assert "Unexpected DDL" not in reference.on(node, "journalctl", "--identifier=-innobackupex-backup")


def test_a_server_loses_no_write_in_a_live_migration(reference: Site) -> None:
    server = first(reference)
    address = server["addresses"]["first"][-1]
    before = _last_block(reference, address)
    openstack(reference, "server", "migrate", "--live-migration", "--wait", "first")
    assert first(reference)[HOST] != server[HOST]
    await_that(lambda: _written(reference, address) > before, "the server writes again")
    status = json.loads(_get(reference, address))
    assert status["failed"] == 0
    assert {*map(int, _get(reference, f"{address}{BLOCKS}").split())} >= {*range(before, status["written"] + 1)}


@pytest.mark.long
def test_a_server_moves_in_a_cold_migration(reference: Site) -> None:
    host = first(reference)[HOST]
    openstack(reference, "server", "migrate", "--wait", "first")
    openstack(reference, "server", "migration", "confirm", "first")
    await_that(lambda: first(reference)["status"] == "ACTIVE", "the confirmation")
    assert first(reference)[HOST] != host


@pytest.mark.long
def test_a_volume_in_use_is_backed_up(reference: Site) -> None:
    backup = openstack(reference, "volume", "backup", "create", "--force", "-f", "value", "-c", "id", "first")
    status = ("volume", "backup", "show", "-f", "value", "-c", "status", backup)
    await_that(lambda: openstack(reference, *status) != "creating", "the end of the backup")
    assert openstack(reference, *status) == "available"


def test_a_wrong_key_and_a_missing_pool_are_named_before_any_change(reference: Site) -> None:
    secrets, text = Secrets(reference.state / "secrets"), reference.file.read_text()
    key = secrets.read("ceph-glance")
    try:
        secrets.replace("ceph-glance", new_ceph_key())
        reference.file.write_text(text.replace("\nceph:\n", "\nceph:\n  pools: {backups: missing}\n"))
        error = reference.quorate("apply", status=1).stderr
    finally:
        secrets.replace("ceph-glance", key)
        reference.file.write_text(text)
    assert "Ceph rejects the key of client.glance" in error
    assert "Ceph has no pool missing" in error
    assert not reference.json("plan")


@pytest.mark.long
def test_unreachable_monitors_are_named_before_any_change(reference: Site) -> None:
    with changed(reference, "10.22.0.201, 10.22.0.202, 10.22.0.203", "10.22.0.209"):
        assert "10.22.0.209" in reference.quorate("apply", status=1).stderr
    assert not reference.json("plan")


@pytest.mark.long
def test_a_store_with_data_stays(reference: Site) -> None:
    with changed(reference, "  image:\n", "  image: {store: {swift: {swift_store_container: images}}}\n"):
        assert "the store would change from Ceph, but it has images" in reference.quorate("apply", status=1).stderr
    assert not reference.json("plan")


def test_the_disk_of_a_server_is_a_clone_of_its_image(reference: Site) -> None:
    server = first(reference)
    rbd = ("rbd", "--conf", ceph.configuration("servers"), "--id", "cinder", "--format", "json")
    pool = load(reference.file.read_bytes(), str(reference.file)).ceph.pools["servers"]
    disk = json.loads(reference.on(server[HOST], *rbd, "info", f"{pool}/{server['id']}_disk"))
    assert disk["parent"]["image"] in str(server["image"])


def test_a_broken_tls_connection_leaves_the_others_alone(reference: Site) -> None:
    program = Path(__file__).with_name("broken_tls.py").read_text()
    python = (*node_programs.as_user("root", reference.release), "python3", "-W", "ignore", "-c", program)
    assert reference.on("ctl1", *python, "/etc/quorate/tls/dashboard.pem").strip() == "TimeoutError"


def test_glance_has_its_standard_metadata_definitions(reference: Site) -> None:
    assert "OS::Compute::Libvirt" in openstack(reference, "image", "metadef", "namespace", "list")


def test_tempest_passes_and_leaves_nothing(reference: Site, tmp_path: Path) -> None:
    only = r"test_tokens\.TokensV3Test\.test_create_token|test_get_flavor\[|test_create_update_delete_port\["
    junit = tmp_path / "junit.xml"
    found = reference.json("verify", "--only", only, "--junit", str(junit))
    assert found["passed"] >= 3
    assert len(etree.parse(junit).findall(".//testcase")) == len(found["tests"])
    for kind in ("project", "image", "flavor"):
        assert PREFIX not in openstack(reference, kind, "list")
    password = Secrets(reference.state / "secrets").read("identity-admin")
    files = [each for each in (reference.state / "verify").rglob("*") if each.is_file()]
    assert files
    assert not [each for each in files if password in each.read_bytes()]


@pytest.mark.long
@pytest.mark.parametrize(
    "test",
    [
        "ImagesOneServerTestJSON.test_create_delete_image",
        "ServerActionsTestOtherB.test_shelve_unshelve_server",
        "ServerActionsTestJSON.test_resize_server_confirm",
        "ServerActionsTestOtherA.test_rebuild_server_in_stop_state",
        "LiveMigrationTest.test_volume_backed_live_migration",
        "ImageDependencyTests.test_nova_image_snapshot_dependency",
    ],
)
def test_servers_are_copied_and_moved(reference: Site, test: str) -> None:
    assert reference.json("verify", "--only", rf"\.{test}\[")["passed"] == 1


@pytest.mark.long
def test_only_an_empty_compute_node_gets_its_lost_identity_back(reference: Site) -> None:
    used, file = first(reference)[HOST], "/var/lib/nova/compute_id"
    (empty,) = {"cmp1", "cmp2"} - {used}
    identity = reference.on(empty, "cat", file)
    for node in (used, empty):
        reference.on(node, "mv", file, "/root/compute_id")
        reference.on(node, "systemctl", "restart", "nova-compute")
    try:
        await_that(lambda: reference.on(empty, "cat", file, check=False) == identity, "the old identity")
        log = ("journalctl", "--unit=nova-compute", "--since=-5min")
        await_that(lambda: "Evacuate or delete its servers" in reference.on(used, *log), "the refusal")
        assert "No such file" in reference.on(used, "cat", file, check=False)
    finally:
        reference.on(used, "mv", "/root/compute_id", file)
    reference.await_ready()


@pytest.mark.long
def test_routine_work_on_a_cloud(reference: Site) -> None:
    for node in ("cmp1", "cmp2"):
        reference.on(node, "sh", "-c", "echo 'debug = true' >> /etc/nova/nova.conf")
    planned = reference.quorate("plan").stdout
    assert "- debug = true" in planned
    assert re.search("nova-compute.service +rolling restart", planned)
    assert [each["host"] for each in reference.json("apply")["steps"]] == ["cmp1", "cmp1", "cmp2", "cmp2"]
    before = reference.json("status")["active"]["identity"]
    assert re.search("placement +switch-over", reference.quorate("move", "identity", "--yes").stdout)
    assert reference.json("status")["active"]["identity"] != before
    assert re.search("placement +rolling restart", reference.quorate("restart", "placement", "--yes").stdout)
    lines = reference.json("logs", "compute", "--request", "to spawn the instance")
    request = re.search(r"req-[-0-9a-f]{36}", lines[-1]["message"])[0]
    assert {each["host"][:3] for each in reference.json("logs", "--request", request)} == {"ctl", "cmp"}


@pytest.mark.long
def test_old_deleted_rows_are_purged(reference: Site) -> None:
    node, ages = next(iter(reference.json("status", status=None)["nodes"])), {"old": 31, "recent": 29}
    tables = {
        "nova.instances": ("uuid", ""),
        "cinder.volumes": ("id", ", volume_type_id = (SELECT MIN(id) FROM cinder.volume_types), use_quota = 0"),
        "glance.image_tags": ("value", ", image_id = (SELECT MIN(id) FROM glance.images)"),
    }
    for (table, (key, more)), (name, days) in itertools.product(tables.items(), ages.items()):
        values = f"{key} = '{name}', deleted = 1, deleted_at = NOW() - INTERVAL {days} DAY, created_at = deleted_at"
        reference.sql(node, f"REPLACE {table} SET {values}{more}")
    with changed(reference, "services:\n", "purge_after: 30d\nservices:\n"):
        reference.quorate("apply")
        assert "02:00" in reference.on(node, "systemctl", "list-timers", "quorate-purge.timer")
        reference.on(node, "sh", "-c", "chmod -x $0; ! systemctl start quorate-purge && chmod +x $0", purge.PROGRAM)
        assert f"quorate-purge.service on {node} has failed" in reference.quorate("status", status=None).stdout
        for _ in ("with old rows", "without"):
            reference.on(node, "systemctl", "start", "quorate-purge")
    for table, (key, _) in tables.items():
        assert reference.sql(node, f"SELECT {key} FROM {table} WHERE {key} IN ('old', 'recent')") == "recent"
    assert not reference.sql(node, "SELECT uuid FROM nova.shadow_instances")
    reference.quorate("apply")
    assert "purge" not in reference.on(node, "systemctl", "list-timers")
