"""A Galera cluster in containers: their limits, a restore, and recoveries after the loss of all servers."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from quorate.drill.faults import overlap
from quorate.lab import DropSpec, Lab
from quorate.services import front
from quorate.services.blocks import node_programs
from quorate.services.database import mariadb

from . import transfers
from .conftest import Site, await_that, make_ready
from .test_galera import assert_deleted_data_comes_back, evictions

NODES = ("ctl1", "ctl2", "ctl3")
WORST = ("power-loss", "--on", "all", "--during", "schema-change", "--one-out")
FORBIDDEN = {"CAP_SYS_MODULE": 16, "CAP_SYS_RAWIO": 17, "CAP_SYS_TIME": 25}


def test_a_container_can_t_change_this_machine(galera: Site) -> None:
    bounding = int(galera.on("ctl1", "grep", "CapBnd", "/proc/self/status").split()[1], 16)
    assert not [name for name, bit in FORBIDDEN.items() if bounding >> bit & 1]
    settings = ("/proc/sys/vm/swappiness", "/proc/sys/kernel/panic", "/proc/sysrq-trigger", "/sys/power", "/sys/kernel")
    writable = ("-maxdepth", "0", "-writable", "-printf", "writable")
    assert "writable" not in galera.on("ctl1", "find", *settings, *writable, check=False)
    assert "writable" in galera.on("ctl1", "find", "/proc/sys/net/ipv4/ip_forward", *writable)
    assert "default" not in galera.on("ctl1", "ip", "route")
    assert "needs nodes with kernels" in galera.quorate("drill", "panic", "--on", "ctl1", status=1).stderr


def test_a_dropped_table_is_restored_on_all_servers(galera: Site) -> None:
    assert_deleted_data_comes_back(galera)


@pytest.mark.long
def test_two_servers_get_their_data_at_once(galera: Site) -> None:
    galera.await_ready()
    transfers.assert_two_servers_get_their_data_at_once(galera, NODES)


@pytest.mark.long
def test_a_stalled_transfer_is_repeated(galera: Site) -> None:
    galera.await_ready()
    transfers.assert_a_stalled_transfer_is_repeated(galera, NODES)
    make_ready(galera)


def test_an_isolated_node_gives_up_the_address_and_it_moves_without_fencing(galera: Site) -> None:
    def owners() -> list[str]:
        return [each for each in NODES if " secondary " in galera.on(each, "ip", "-4", "address")]

    galera.await_ready()
    (old,), machines = owners(), Lab(galera.state / "lab")
    pairs = [pair for each in NODES if each != old for pair in ((old, each), (each, old))]
    machines.break_bmc(old, "dead")
    try:
        machines.drop(
            [DropSpec(network=net, sender=a, receiver=b) for net in ("management", "storage") for a, b in pairs]
        )
        await_that(lambda: {*owners()} - {old}, "the new owner")
        (new,) = owners()
        log = ("journalctl", "--quiet", "--output=short-unix", "--lines=1", "--grep")
        taken = galera.on(new, *log, "Result of start operation for database-address")
        assert float(galera.on(old, *log, "gave up").split()[0]) < float(taken.split()[0]) - 0.1
    finally:
        machines.repair_bmc(old)
        galera.on(next(each for each in NODES if each != old), "stonith_admin", "--reboot", old, check=False)
        machines.drop(())
    make_ready(galera)


@pytest.mark.long
def test_the_address_waits_while_a_node_without_corosync_still_has_it(galera: Site) -> None:
    make_ready(galera)
    (owner,) = (each for each in NODES if " secondary " in galera.on(each, "ip", "-4", "address"))
    report = galera.json("drill", "corosync-kill", "--on", owner)
    assert (report["result"], len(report["audit"]["holders"]["database-address"])) == ("kept", 2)


@pytest.mark.long
def test_a_killed_server_is_evicted_before_its_time_out(galera: Site) -> None:
    galera.await_ready()
    galera.on("ctl1", "pkill", "-KILL", "mariadbd")
    for node in NODES[1:]:
        await_that(lambda node=node: "time-out was 1.8 s" in evictions(galera, node), "the short time-out", 30)
    make_ready(galera)
    assert "evs.suspect_timeout = PT3S" in galera.sql("ctl2", "SELECT @@wsrep_provider_options")


def continue_without_the_newest_node(site: Site, database: str) -> None:
    """Row 1 is on all nodes. Row 2 is only on ctl3, which stays without power. Row 3 is on the others."""
    site.await_ready(but="A failed action")
    site.sql("ctl1", f"CREATE DATABASE {database}; CREATE TABLE {database}.t (id INT PRIMARY KEY) SELECT 1 AS id")
    assert "nothing to decide" in site.quorate("recover", "database", status=1).stderr
    for node in NODES[:2]:
        site.on(node, "crm_standby", "--node", node, "--update", "on")
        site.on(node, "crm_resource", "--wait")
    site.sql("ctl3", f"INSERT INTO {database}.t VALUES (2)")
    site.quorate("lab", "fail", "ctl3")
    for node in NODES[:2]:
        site.on(node, "crm_standby", "--node", node, "--delete")
    await_that(lambda: missing(site).count("waits for ctl3, where") == 2, "`status` names the node")
    assert "--from ctl2" in site.quorate("recover", "database").stdout, "it has stopped after ctl1"
    assert "ctl3 is off" in site.quorate("recover", "database", "--from", "ctl3", "--yes", status=1).stderr
    shown = site.quorate("recover", "database", "--from", "ctl2", "--yes").stdout
    assert "ctl3: is off, and may have newer data. Changes that ctl2 lacks are lost" in shown
    site.sql("ctl2", f"INSERT INTO {database}.t VALUES (3)")


def missing(site: Site) -> str:
    return "\n".join(site.json("status", status=None)["missing"])


def test_the_data_of_a_node_that_was_left_out_is_set_aside(galera: Site) -> None:
    continue_without_the_newest_node(galera, "lost")
    galera.quorate("lab", "heal")
    status = galera.await_ready(but="A failed action")
    assert [galera.sql(node, "SELECT id FROM lost.t").split() for node in NODES] == [["1", "3"]] * 3
    [copy] = status["set_aside"]
    assert f"ctl3 had data that the database may lack. It is set aside in {copy['folder']}" in str(status["warnings"])
    options = ("--no-defaults", "--user=mysql", "--skip-networking", "--socket=/run/mysqld/aside.sock")
    galera.on("ctl3", "systemd-run", "--unit=aside", "mariadbd", *options, f"--datadir={copy['folder']}")
    query = ("mariadb", options[-1], "--batch", "--execute=SELECT id FROM lost.t")
    await_that(lambda: galera.on("ctl3", *query, check=False).split() == ["id", "1", "2"], "the rows of the copy")
    galera.on("ctl3", "systemctl", "stop", "aside")
    galera.quorate("clean", "--yes")
    assert galera.json("status", status=None)["set_aside"] == []


@pytest.mark.long
def test_an_operator_chooses_between_two_histories(galera: Site) -> None:
    continue_without_the_newest_node(galera, "twice")
    galera.quorate("lab", "fail", "ctl1", "ctl2")
    galera.quorate("lab", "heal")
    await_that(lambda: missing(galera).count("data of different clusters") == 3, "`status` names the reason")
    choices = galera.quorate("recover", "database").stdout
    assert choices.count("quorate recover database --from") == 2
    galera.quorate("recover", "database", "--from", "ctl3", "--yes")
    status = galera.await_ready(but="A failed action")
    assert [galera.sql(node, "SELECT id FROM twice.t").split() for node in NODES] == [["1", "2"]] * 3
    assert "ctl2" in {each["node"] for each in status["set_aside"]}


def test_a_drill_cuts_the_power_of_all_in_a_schema_change_with_a_node_out(galera: Site) -> None:
    make_ready(galera)
    report = galera.json("drill", *WORST)
    assert (report["fault"], report["lost"]) == ("power-loss+schema-change+one-out", 0)
    assert "quorate_drill" not in galera.sql("ctl1", "SHOW DATABASES")


@pytest.mark.long
@pytest.mark.parametrize("work", overlap.WORK)
def test_the_writer_loses_its_power_during_work(galera: Site, work: str) -> None:
    make_ready(galera)
    assert galera.json("drill", "power-loss", "--on", "active:database", "--during", work)["lost"] == 0
    for node in NODES:  # HAProxy has ended the sessions of the clients that were connecting to the writer
        sessions = ("sh", "-c", 'echo show sess | socat - "$0"', front.SOCKET)
        await_that(lambda node=node, words=sessions: " fe=database " not in galera.on(node, *words), "no session", 30)


@pytest.mark.long
def test_a_drill_finds_a_server_that_takes_an_erased_position_for_an_old_one(galera: Site) -> None:
    make_ready(galera)
    [start] = (file.path for file in node_programs.package() if file.path.endswith("galera/start.py"))
    right, wrong = 'return recovered() | {"interrupted": True}', 'return {"cluster": "", "change": NEVER_STARTED}'
    for node in NODES:
        galera.on(node, "sed", "--in-place", f"s/{right}/{wrong}/", start)
    try:
        assert galera.json("drill", *WORST, status=1)["lost"] > 0
    finally:
        galera.quorate("apply")


@pytest.mark.long
def test_apply_starts_a_server_whose_settings_it_has_repaired(galera: Site) -> None:
    make_ready(galera)
    galera.on("ctl3", "sed", "--in-place", "1i [mariadbd]\\ninnodb-flush-method = damaged", mariadb.SETTINGS)
    galera.on("ctl3", "systemctl", "stop", mariadb.UNIT)
    await_that(lambda: "start_0 on ctl3" in galera.quorate("status", status=None).stdout, "the failed start", 60)
    assert "couldn't start on ctl3; trying once more" in galera.quorate("apply").stderr
    galera.await_ready()


@pytest.mark.long
@pytest.mark.parametrize("ends", [("TERM", "TERM"), ("TERM", "KILL")], ids=str)
def test_a_server_without_a_majority_does_not_block_the_others(galera: Site, ends: tuple[str, str]) -> None:
    make_ready(galera)
    galera.sql("ctl1", "CREATE OR REPLACE DATABASE apart; CREATE TABLE apart.t (id INT PRIMARY KEY) SELECT 1 AS id")
    rules = "add table inet apart; add chain inet apart in { type filter hook input priority -9; };"
    rules += "add rule inet apart in tcp dport 4567 drop; add rule inet apart in tcp sport 4567 drop"
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda node: galera.on(node, "nft", rules), NODES))
    try:
        await_that(lambda: missing(galera).count("has lost the majority") == 3, "three partitions")
        for node, end in zip(NODES[1:], ends, strict=True):
            galera.on(node, "pkill", f"-{end}", "mariadbd")
        await_that(lambda: "ctl2 waits for" in missing(galera), "a start that can't join")
    finally:
        for node in NODES:
            galera.on(node, "nft", "delete table inet apart")
    make_ready(galera)
    assert [galera.sql(node, "SELECT id FROM apart.t") for node in NODES] == ["1"] * 3
