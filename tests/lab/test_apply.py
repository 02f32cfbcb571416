"""`apply` from three hosts with Debian and sshd to a ready cluster, and its obstacles."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from .conftest import QUORATE, Site, assert_quick_without_changes

FOLDERS = ("/etc", "/usr/lib/quorate", "/var/lib/pacemaker")


def test_a_host_without_anything_becomes_ready(site: Site) -> None:
    status = site.await_ready()
    assert status["quorate"] is True
    disks = {replica["disk"] for replicas in status["replicas"].values() for replica in replicas.values()}
    assert disks == {"UpToDate"}
    assert status["active"]["database"] in ("ctl1", "ctl2")


def test_a_second_run_changes_nothing_and_is_quick(site: Site) -> None:
    before = {node: site.on(node, "cibadmin", "--query") for node in ("ctl1",)}
    assert_quick_without_changes(site)
    assert {node: _configuration(site.on(node, "cibadmin", "--query")) for node in before} == {
        node: _configuration(cib) for node, cib in before.items()
    }


def test_no_secret_where_others_could_read_it(site: Site) -> None:
    secrets = [
        (site.state / "secrets" / name).read_bytes().strip()
        for name in ("bmc-ctl1", "bmc-ctl2", "bmc-ctl3", "drbd-database")
    ]
    for file in (site.state / "secrets").iterdir():
        assert file.stat().st_mode & 0o077 == 0, file
    for node in ("ctl1", "ctl2", "ctl3"):
        seen = site.on(node, "cibadmin", "--query")
        seen += site.on(node, "journalctl", "--no-pager", "--boot")
        # Every argument of every process, while fencing devices are being asked.
        seen += site.on(node, "sh", "-c", "for i in 1 2 3 4 5; do ps -eo args; sleep 0.2; done")
        seen += site.on(node, "find", *FOLDERS, "-type", "f", "-perm", "-o=r", "-exec", "cat", "{}", "+")
        for secret in secrets:
            assert secret.decode() not in seen, f"a secret can be read on {node}"


def test_apply_puts_back_what_was_changed_by_hand(site: Site) -> None:
    site.on("ctl2", "sh", "-c", "echo broken > /etc/mysql/mariadb.conf.d/90-quorate.cnf")
    site.on("ctl1", "crm_attribute", "--name", "stonith-enabled", "--update", "false")
    changed = json.dumps(site.json("apply")["steps"])
    assert "90-quorate.cnf" in changed
    assert "innodb" in site.on("ctl2", "cat", "/etc/mysql/mariadb.conf.d/90-quorate.cnf")
    assert "true" in site.on("ctl1", "crm_attribute", "--name", "stonith-enabled", "--query")
    assert site.json("apply")["changed"] is False


def test_a_device_with_data_on_it_is_never_touched(site: Site, tmp_path: Path) -> None:
    """ctl3 holds no data yet, so a second cluster file can ask for its device.

    tests/unit/node/test_inspect.py has the kinds of data.
    """
    device = "/dev/disk/by-partlabel/quorate-data"
    other = tmp_path / "moved.yaml"
    other.write_text(site.file.read_text().replace("database:", "database: {on: [ctl1, ctl3]} #"))
    other.with_suffix(".quorate").symlink_to(site.state)
    site.on("ctl3", "dd", "if=/dev/urandom", f"of={device}", "bs=1M", "count=1", "conv=fsync")
    # A file system, LVM and DRBD each begin with one of the two ends.
    ends = "for at in 0 $(($(blockdev --getsz $0) / 2048 - 8)); do dd if=$0 bs=1M skip=$at count=9 status=none; done"
    before = site.on("ctl3", *(checksum := ("sh", "-c", f"{ends} | cksum", device)))
    assert int(before.split()[1]) > 16 << 20
    refused = Site(other).quorate("apply", status=1)
    assert "ctl3" in refused.stderr
    assert device in refused.stderr
    assert site.on("ctl3", *checksum) == before
    assert site.json("apply")["changed"] is False, "the refused apply has changed something"


POLL = """
import socket, sys, time
answered, longest, changes = time.time(), 0.0, []
while time.time() < answered + 60 and len(changes) < 2:
    for port in (3307, 3306):
        address = "10.20.0.50" if port == 3307 else "10.20.0.20"
        try:
            with socket.create_connection((address, port), 0.3) as connection:
                connection.settimeout(1)
                if connection.recv(16):
                    longest, answered = max(longest, time.time() - answered), time.time()
                    changes += [port] * (changes[-1:] != [port])
        except OSError:
            pass
    time.sleep(0.05)
print(longest, *changes)
"""
"""Connects to the database at both addresses until it has moved; prints the longest outage and the ports in order."""


@pytest.mark.long
def test_a_new_address_of_the_database_costs_one_announced_restart(site: Site) -> None:
    before = site.file.read_text()
    site.file.write_text(re.sub(r"(?m)^  database:.*", "  database: {vip: 10.20.0.50, port: 3307}", before))
    try:
        assert "database doesn't listen at 10.20.0.50:3307" in str(site.json("status", status=1)["missing"])
        assert "unreachable for the time of one restart" in site.quorate("plan").stdout
        client = [QUORATE, "lab", "run", "--file", site.file, "--", sys.executable, "-c", POLL]
        with subprocess.Popen(client, stdout=subprocess.PIPE, text=True) as polling:
            applied = site.quorate("apply")
            longest, *ports = polling.communicate()[0].split()
        assert "unreachable for the time of one restart" in applied.stdout + applied.stderr
        assert ports == ["3306", "3307"]
        assert float(longest) < 60, "a restart takes some 5 s on an idle machine"
        site.await_ready()
    finally:
        site.file.write_text(before)
        site.quorate("apply")


@pytest.mark.long
def test_during_standby_apply_ends_and_status_names_one_cause(site: Site) -> None:
    _, other = site.pair()
    site.on("ctl3", "crm_standby", "--node", other, "--update", "on")
    try:
        applied = site.json("apply", status=1)
        assert applied["ready"] is False
        [cause] = applied["maintenance"]
        assert f"{other} is in standby" in cause
        assert site.json("status", status=1)["missing"] == [cause]
        site.quorate(*cause.rpartition(": quorate ")[2].split())
        site.await_ready()
    finally:
        site.on("ctl3", "crm_standby", "--node", other, "--delete")


@pytest.mark.long
def test_a_host_that_is_off_is_named(site: Site) -> None:
    site.on("ctl3", "systemctl", "stop", "pacemaker", "corosync")  # else it is fenced, and so switched on again
    site.quorate("lab", "power", "off", "ctl3")
    unreachable = site.quorate("apply", status=1)
    assert "ctl3" in unreachable.stderr
    assert site.json("status", status=1)["nodes"]["ctl3"]["reachable"] is False
    site.quorate("lab", "up")
    site.quorate("apply")


def _configuration(cib: str) -> str:
    return cib[cib.index("<configuration>") : cib.index("</configuration>")]
