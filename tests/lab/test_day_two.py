"""Routine work and monitoring, while a client writes."""

import json
import re
import shutil
from pathlib import Path

import httpx
import pytest

from quorate.operations.upgrading import RETURNING
from quorate.steps import marks

from .conftest import GALERA, Site, await_that, lab, make_ready, running
from .prometheus import alerts, prometheus
from .writing import create_table, rows, writing


@pytest.fixture(scope="module")
def drbd(tmp_path_factory):
    example = tmp_path_factory.mktemp("office") / "example.yaml"
    example.write_text(GALERA.replace("galera", f"drbd\n    backup: {{to: {example.parent}/backups}}"))
    for site in lab(example.with_name("office.yaml"), example, "--boot-delay=5"):
        site.quorate("apply")
        yield site


@pytest.fixture(scope="module", params=[pytest.param("drbd", marks=pytest.mark.long), "galera"])
def replication(request):
    return request.param


@pytest.fixture
def office(request, replication):
    return request.getfixturevalue(replication)


def active(site):
    return site.json("status", status=None)["active"]["database"]


def test_maintain_move_and_restart_lose_nothing(office):
    first = active(office)
    create_table(office, first)
    with writing(office) as written:
        assert "database  switch-over" in office.quorate("maintain", first, "--yes").stdout
        second = active(office)
        assert second not in (first, None)
        assert f"{first} is in standby" in office.quorate("maintain", second, "--yes", status=1).stderr
        assert "database  none" in office.quorate("maintain", first, "--yes").stdout
        office.quorate("maintain", first, "--end")
        office.quorate("move", "database", "--yes")
        third = active(office)
        assert third not in (second, None)
        process = office.on(third, "pidof", "mariadbd")
        office.quorate("restart", "database", "--yes")
        assert office.on(third, "pidof", "mariadbd", check=False) != process
    assert set() < set(written["acknowledged"]) <= rows(office, office.await_ready()["active"]["database"])


def test_a_plan_has_the_lines_and_the_outage(office):
    office.quorate("plan", "--detailed-exitcode")
    text = office.file.read_text()
    office.file.write_text(text.replace("  database:\n", "  database:\n    vip: 10.20.0.77\n"))
    try:
        steps = office.json("plan", "--detailed-exitcode", status=3)
        assert any(re.match(r"\+ .*10.20.0.77", line) for step in steps for line in step["lines"])
        assert any(each["effect"] == "stop" for step in steps for each in step["effects"])
        assert "database: outage of" in office.quorate("apply", "--max-outage=1s", status=1).stderr
        assert office.json("plan") == steps
    finally:
        office.file.write_text(text)
    office.quorate("plan", "--detailed-exitcode")


def test_prometheus_and_the_page_show_a_lost_node(office, tmp_path):
    with (
        prometheus(office, tmp_path) as query,
        running("serve", "--port=0", "--file", office.file) as serving,
        httpx.Client(base_url=serving.stdout.readline().split()[1], trust_env=False) as browser,
    ):
        await_that(lambda: query("quorate:survives_failure == 1"), "a healthy cluster")
        assert alerts(query, ".*") == []
        for panel in json.loads((tmp_path / "dashboard.json").read_text())["panels"]:
            text = panel["targets"][0]["expr"].replace("$cluster", "office")
            if not re.search("backup|haproxy|store|canary", text):
                assert query(text), text
        await_that(lambda: re.search("Healthy.*database:", browser.get("/").text, re.S), "a prediction")
        office.quorate("lab", "fail", "ctl3")
        await_that(lambda: alerts(query, "firing") == [("QuorateNodeLost", "ctl3")], "one alert")
        await_that(
            lambda: re.search("(Degraded|Outage|Unknown).*lost contact with ctl3", browser.get("/").text, re.S),
            "the event",
        )
    office.quorate("lab", "heal")
    make_ready(office)


def offer(site, node, *packages):
    site.on(node, "python3", "-c", Path(__file__).with_name("repack.py").read_text(), *packages)


def upgrade_until(site, node, condition, *options):
    """Kills the command when a shell command succeeds on a node with new packages."""
    runs = ("sh", "-c", f"test -e /usr/share/dbus.updated && {condition} && echo NOW")
    with running("upgrade", "--yes", *options, "--file", site.file) as killed:
        await_that(lambda: killed.poll() or "NOW" in site.on(node, *runs, check=False), condition, 1200)
        assert killed.poll() is None
        killed.kill()


@pytest.mark.long
def test_an_upgrade_stops_at_a_failing_package_and_continues(office):
    make_ready(office)
    offer(office, "ctl1")
    for node in ("ctl2", "ctl3"):
        offer(office, node, "pacemaker", "mariadb-server")
    boots = {node: office.boot(node) for node in ("ctl2", "ctl3")}
    office.on("ctl1", "mv", "/usr/bin/age", "/root")
    assert "ctl1: the backup needs age." in office.quorate("upgrade", "--dry-run", status=1).stderr
    office.on("ctl1", "mv", "/root/age", "/usr/bin")
    office.on("ctl2", "touch", "/etc/refuse-pacemaker")
    assert "ctl2: the installation has failed" in office.quorate("upgrade", "--yes", status=1).stderr
    assert office.json("backup", "list")
    units = ("pacemaker", "mariadb")
    assert "active" not in office.on("ctl2", "systemctl", "is-active", *units, check=False).split()
    office.on("ctl3", "test", "!", "-e", "/usr/share/pacemaker.updated")
    office.on("ctl2", "rm", "/etc/refuse-pacemaker")
    offer(office, "ctl3", "dbus")
    upgrade_until(office, "ctl3", f"test -e {marks.FOLDER}/{RETURNING}", "--no-backup")
    resumed = office.quorate("upgrade", "--yes", "--no-backup")
    assert "Upgraded: ctl3." in resumed.stdout
    assert "installing" not in resumed.stderr
    assert [node for node, boot in boots.items() if office.boot(node) != boot] == ["ctl3"]
    assert "No host has updates" in office.quorate("upgrade").stdout


def test_a_second_operator_is_refused(galera, tmp_path):
    other = tmp_path / galera.file.name
    shutil.copy(galera.file, other)
    other.with_suffix(".quorate").mkdir()
    for name in ("lab", "ssh_config"):
        (other.with_suffix(".quorate") / name).symlink_to(galera.state / name)
    with running("restart", "database", "--file", galera.file) as asking:
        assert "Effects" in asking.stdout.readline()
        refusal = Site(other).quorate("clean", status=1).stderr
        assert re.search(rf"locked by `quorate restart` of .* \(process {asking.pid},", refusal)
    Site(other).quorate("clean")


def test_logs_follow_a_request_across_hosts(galera):
    for node in ("ctl2", "ctl1", "ctl3"):
        galera.on(node, "logger", "--tag=api", "[req-1.a] \x1b[2J")
    await_that(lambda: len(galera.json("logs", "--request=req-1.a")) == 3, "three lines")
    assert re.findall(r"(\w+) api: .* \\x1b", galera.quorate("logs", "--request=req-1.a").stdout) == [
        "ctl2",
        "ctl1",
        "ctl3",
    ]
    assert galera.json("logs", "--request=req-1..") == []
    sources = {each["source"] for each in galera.json("logs", "cluster", "--since=1h")}
    assert sources & {"pacemaker-controld", "api"} == {"pacemaker-controld"}
