"""Backups know their release of OpenStack. Older data is migrated, and newer data is refused."""

import asyncio
import json

import pytest
from tests.unit.backup.conftest import scratch_of
from tests.unit.backup.test_replay import next_second

from quorate.backup import logs, making, releases, replay
from quorate.backup.scratch import Comparison, Versions
from quorate.backup.selection import Selection
from quorate.errors import HostError, Refused
from quorate.node.backups import migration
from quorate.node.backups.releases import CREATE, NAME
from quorate.progress import Silent
from quorate.reconcile import older_release
from quorate.reconcile.records import Sql
from quorate.site import Site
from quorate.steps.data import table_releases

OLD, NEW = "2025.1", "2026.1"
BOTH = Selection(("keystone", "glance"))
UPGRADE = f"{CREATE}; REPLACE {NAME} VALUES ('keystone', '{NEW}'), ('glance', '{OLD}')"


def site_of(folder, release):
    services = "{database: , identity: , placement: }"
    (file := folder / "c.yaml").write_text(f"cluster: c\nopenstack: {release}\nnodes: [a, b, c]\nservices: {services}")
    return Site.open(file)


def test_each_backup_and_each_moment_has_its_release(sshd, server, target, key):
    async def work():
        async with scratch_of(sshd, server) as scratch:
            first = await making.make(scratch.host, scratch.live, target, "lab", key, print)
            before = next_second()
            await asyncio.to_thread(server.ask, UPGRADE)
            after = next_second()
            second = await making.make(scratch.host, scratch.live, target, "lab", key, print)
            assert (first.openstack, second.openstack) == ([OLD], [OLD, NEW])
            assert "releases" not in str(json.loads(await target.read(f"{first.path}/backup.json")))
            servers = [await logs.running(scratch.host, scratch.live)]
            for moment, expected in ((before, {"keystone": (OLD, NEW)}), (after, {})):
                await replay.restore(scratch, target, first, key, Silent(), servers, moment)
                assert releases.older(await scratch.compare(), BOTH) == expected

    asyncio.run(work())


def test_only_migrated_data_replaces_that_in_use(sshd, server, target, key):
    async def migrate():
        await asyncio.to_thread(server.ask, "CREATE TABLE keystone_restoring.added (id INT)")

    async def fail():
        await migrate()
        raise HostError("interrupted")

    async def work():
        async with scratch_of(sshd, server) as scratch:
            await scratch.fill(target, await making.make(scratch.host, scratch.live, target, "lab", key, print), key)
            await asyncio.to_thread(
                server.ask, "DELETE FROM keystone.password; UPDATE nova.services SET version = 72 WHERE host = 'new'"
            )
            with pytest.raises(HostError):
                await scratch.exchange(["keystone"], "20270101_000000", None, {"keystone": fail})
            assert await asyncio.to_thread(server.ask, "SELECT * FROM keystone.password") == []
            await older_release.keep_versions(Sql(scratch.host, scratch.live), Sql(scratch.host, scratch.socket))
            await scratch.exchange(["keystone", "nova"], "20270101_000001", None, {"keystone": migrate})

    server.ask(
        "CREATE DATABASE nova; CREATE TABLE nova.services (host TEXT, `binary` TEXT, version INT, deleted INT);"
        "INSERT nova.services VALUES ('new', 'nova-compute', 68, 0), ('old', 'nova-compute', 68, 0)"
    )
    asyncio.run(work())
    assert server.ask("SELECT * FROM keystone.password; SELECT COUNT(*) FROM keystone.added") == ["1", "0"]
    assert server.ask("SELECT version FROM nova.services ORDER BY host") == ["72", "68"]


@pytest.mark.parametrize(
    ("then", "now"), [(NEW, {}), (NEW, {"keystone": OLD, "glance": NEW}), ("2099.1", {"keystone": NEW})]
)
def test_newer_data_is_refused(then, now):
    found = Comparison({}, {}, {}, then=Versions({"keystone": then}), now=Versions(now))
    with pytest.raises(Refused, match=f"keystone is of OpenStack {then} in the backup"):
        releases.older(found, BOTH)
    assert "keystone" not in releases.older(found, Selection(("glance",)))


def test_the_database_of_an_absent_service_may_have_the_release_of_the_others():
    found = Comparison({}, {}, {}, then=Versions({"keystone": NEW, "glance": NEW}), now=Versions({"keystone": NEW}))
    assert releases.older(found, BOTH) == {}


@pytest.mark.parametrize("written", [OLD, NEW])
def test_the_tables_in_use_decide_and_not_the_cluster_file(tmp_path, written):
    live = {"keystone": NEW, "placement": OLD}
    design = releases.as_in_use(site_of(tmp_path, written), Versions(live)).design
    assert [each.wanted for each in table_releases.steps(design.schemas, ())] == [live]
    assert older_release.resources(design, releases.services_of(design, live)) == ["placement-api-clone"]


def test_a_cloud_of_the_first_release_needs_no_record(tmp_path):
    assert not [*table_releases.steps(site_of(tmp_path, OLD).design.schemas, ())]


def test_a_migration_connects_to_the_copy_of_its_own_database(tmp_path):
    url = "mysql+pymysql://nova:secret@192.0.2.1:3306/{}?charset=utf8&ssl_ca=/etc/ca.pem".format
    text = f"[api_database]\nconnection = {url('nova_api')}\n\n[database]\na = b\nconnection = {url('nova')}\n"
    (tmp_path / "nova.conf").write_text(text)
    assert migration.variables(tmp_path, "nova", "copy") == {"OS_DATABASE__CONNECTION": url("copy")}
    with pytest.raises(SystemExit, match="has a connection to the database other"):
        migration.main(tmp_path, "other", "copy", "false")
