"""A database as a Galera cluster. Each drill fails if an acknowledged write is missing."""

import time
from datetime import UTC, datetime

import pytest

from quorate.cluster.loading import load
from quorate.services.database import galera_eviction

from .conftest import EXAMPLES, Site, assert_quick_without_changes, lab
from .test_backup import await_copy, permit
from .writing import create_table, rows, writing

NODES = ("ctl1", "ctl2", "ctl3")
CONTAINERS = ("--nodes", "containers")


@pytest.mark.long
@pytest.mark.timeout(3600)
def test_clients_get_another_server_without_a_start_of_mariadb(tmp_path_factory: pytest.TempPathFactory) -> None:
    for site in lab(tmp_path_factory.mktemp("galera") / "galera.yaml", EXAMPLES / "galera.yaml"):
        site.quorate("apply")
        site.quorate("status")
        assert_quick_without_changes(site)
        assert_deleted_data_comes_back(site)
        for fault, seconds in (("power-loss", 1.5), ("kill", 0.6)):
            before = site.json("status")["active"]["database"]
            site.json("drill", fault, "--on", "active:database")
            after = site.json("status")["active"]["database"]
            assert after not in (before, None), "it doesn't move back"
            assert f"time-out was {seconds} s" in evictions(site, after)
        site.json("drill", "power-loss", "--on", "all")


@pytest.mark.long
@pytest.mark.timeout(3600)
def test_another_host_continues_the_schedule_and_any_second_comes_back(
    tmp_path_factory: pytest.TempPathFactory,
) -> None:
    """The cluster gets the schedule while it runs. The first node has the backups."""
    folder, plain = tmp_path_factory.mktemp("schedule"), (EXAMPLES / "galera.yaml").read_text()
    vault = str(next(iter(load(plain.encode(), "").nodes["ctl1"].links.values())).address.ip)
    schedule = f", backup: {{to: 'ssh://root@{vault}/srv/backup', every: 15min, keep: 1d}}"
    example = folder / "example.yaml"
    example.write_text(plain.replace("replicated_by: galera", f"replicated_by: galera{schedule}"))
    for site in lab(folder / "galera.yaml", example, *CONTAINERS):  # the image has the packages for the schedule
        scheduled = site.file.read_text()
        site.file.write_text(scheduled.replace(schedule, ""))
        site.quorate("apply")
        site.file.write_text(scheduled)
        site.quorate("init")
        permit(site, "ctl1", vault)
        site.quorate("apply")
        writer = site.await_ready()["active"]["database"]
        maker = next(node for node in ("ctl3", "ctl2") if node != writer)
        site.sql(writer, "CREATE DATABASE precious; CREATE TABLE precious.things (id INT PRIMARY KEY)")
        await_copy(site, maker, 0)
        site.sql(writer, "INSERT INTO precious.things VALUES (1), (2)")
        await_copy(site, maker, time.time())

        site.quorate("lab", "power", "off", maker)
        site.sql(writer, "INSERT INTO precious.things VALUES (3)")
        await_copy(site, next(node for node in reversed(NODES) if node not in (maker, writer)), time.time())
        until = int(site.sql(writer, "SELECT SLEEP(1.1); SELECT UNIX_TIMESTAMP()").split()[-1])
        site.sql(writer, "SELECT SLEEP(1.1); DROP TABLE precious.things")
        site.quorate("restore", "--yes", "--at", datetime.fromtimestamp(until, UTC).strftime("%Y-%m-%dT%H:%M:%SZ"))
        assert site.sql(writer, "SELECT COUNT(*) FROM precious.things") == "3"
        site.quorate("lab", "power", "on", maker)
        site.await_ready()
        await_copy(site, maker, time.time())


@pytest.mark.long
@pytest.mark.timeout(3600)
def test_one_server_continues_with_the_vote_of_an_arbitrator(tmp_path_factory: pytest.TempPathFactory) -> None:
    folder = tmp_path_factory.mktemp("arbitrator")
    example = folder / "example.yaml"
    example.write_text((EXAMPLES / "galera.yaml").read_text().replace("galera}", "galera, arbitrator: ctl3}"))
    for site in lab(folder / "galera.yaml", example, *CONTAINERS):
        site.quorate("apply")
        assert "ctl3 arbitrator" in site.quorate("status").stdout
        assert_quick_without_changes(site)
        for target in ("active:database", "ctl3", "all"):
            site.quorate("drill", "power-loss", "--on", target, "--rate", "20")


@pytest.mark.long
@pytest.mark.timeout(3600)
def test_the_token_changes_while_a_client_writes(tmp_path_factory: pytest.TempPathFactory) -> None:
    """The servers restart one at a time, so their time-outs differ for a while."""
    for site in lab(tmp_path_factory.mktemp("token") / "galera.yaml", EXAMPLES / "galera.yaml", *CONTAINERS):
        site.quorate("apply")
        create_table(site, "ctl1")
        plain, boots = site.file.read_text(), [site.boot(node) for node in NODES]
        with writing(site) as written:
            for seconds in (5, 1):
                site.file.write_text(f"token: {seconds}s\n{plain}")
                site.quorate("apply")
                for node in NODES:
                    assert f"evs.suspect_timeout = PT{seconds}S" in site.sql(node, "SELECT @@wsrep_provider_options")
        assert written["longest"] < 5
        assert all(rows(site, node) >= set(written["acknowledged"]) for node in NODES)
        assert [site.boot(node) for node in NODES] == boots, "no node was fenced"


def evictions(site: Site, node: str) -> str:
    return site.on(node, "journalctl", "--unit", galera_eviction.UNIT)


def assert_deleted_data_comes_back(site: Site) -> None:
    writer = site.json("status")["active"]["database"]
    other = next(node for node in NODES if node != writer)
    site.sql(writer, "CREATE DATABASE precious; CREATE TABLE precious.things (id INT PRIMARY KEY)")
    site.sql(writer, "INSERT INTO precious.things VALUES (1), (2)")
    assert f"Back up the database of {writer}" not in site.quorate("backup").stderr, "another server has the same data"
    site.quorate("backup", "verify")
    site.sql(writer, "DROP TABLE precious.things")
    site.quorate("restore", "--yes")
    assert site.sql(other, "SELECT COUNT(*) FROM precious.things") == "2", "on all servers"
    site.quorate("backup", "clean", "--yes")
