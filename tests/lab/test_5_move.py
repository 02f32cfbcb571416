"""The database moves from its volume into a Galera cluster while a client writes, despite interrupted runs."""

import json
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from .conftest import QUORATE, Site, await_that, lab

ROWS = Path(__file__).with_name("numbered_rows.py")
NODES = ("ctl1", "ctl2", "ctl3")
CLUSTER = """\
cluster: move
nodes: [ctl1, ctl2, ctl3]
services:
"""
DATABASE = "  database: {{replicated_by: {}, settings: {{innodb_lock_wait_timeout: 21}}}}\n"
WITH_DRBD = "  messaging: {replicated_by: drbd}\n"
CUT_OFF = "Clients are cut off from here"


@pytest.mark.long
@pytest.mark.timeout(3600)
@pytest.mark.parametrize(
    ("galera", "servers"), [("galera", NODES), ("galera, arbitrator: ctl3", NODES[:2])], ids=["servers", "arbitrator"]
)
def test_no_acknowledged_row_is_lost(
    tmp_path_factory: pytest.TempPathFactory, galera: str, servers: tuple[str, ...]
) -> None:
    before, after = DATABASE.format("drbd"), DATABASE.format(galera)
    both = after + WITH_DRBD
    example = tmp_path_factory.mktemp("move") / "example.yaml"
    example.write_text(CLUSTER + both)
    for site in lab(example.with_name("move.yaml"), example):  # the image has the packages for both
        whole = site.file.read_text()
        site.file.write_text(whole.replace(both, before))
        site.quorate("init")
        site.quorate("apply")
        active = site.json("status")["active"]["database"]
        _sql(site, active, "CREATE DATABASE office; CREATE TABLE office.numbers (n INT PRIMARY KEY)")
        _sql(site, active, "CREATE USER clerk IDENTIFIED BY 'numbered' REQUIRE SSL; GRANT ALL ON office.* TO clerk")
        site.file.write_text(whole.replace(both, after))
        assert "clients of the database are cut off once" in site.quorate("plan").stdout

        with writing(site) as written:
            _interrupt(site, signal.SIGINT)
            _await_rows(site, active)
            _interrupt(site, signal.SIGKILL)
            site.quorate("apply")
        print(f"{len(written['acknowledged'])} rows, the longest gap {written['longest']:.1f} s")

        assert site.json("apply")["changed"] is False
        assert _sql(site, active, "SHOW STATUS LIKE 'wsrep_cluster_size'").split()[1] == "3"
        for node in servers:
            found = set(map(int, _sql(site, node, "SELECT n FROM office.numbers").split()))
            assert found >= set(written["acknowledged"]), node
            assert _sql(site, node, "SELECT @@wsrep_on, @@innodb_lock_wait_timeout").split() == ["1", "21"]
        aside = "volume database on ctl1, 1.0 GiB\nvolume database on ctl2, 1.0 GiB\n"
        assert site.quorate("clean", "--yes").stdout == aside


@contextmanager
def writing(site: Site) -> Iterator[dict[str, Any]]:
    """A client writes. Afterwards the result is there."""
    found: dict[str, Any] = {}
    client = [sys.executable, ROWS, "10.20.0.20", "3306", site.state / "tls-internal" / "ca.pem"]
    argv = [QUORATE, "lab", "run", "--file", site.file, "--", *client]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield found
        finally:
            found |= json.loads(process.communicate()[0])


def _interrupt(site: Site, by: signal.Signals) -> None:
    """Ends `apply` while the clients are cut off."""
    argv = ["env", "--default-signal=INT", QUORATE, "apply", "--file", site.file]  # a background job ignores it
    with subprocess.Popen(argv, stderr=subprocess.PIPE, text=True) as applying:
        assert applying.stderr
        for line in applying.stderr:
            print(line, end="")
            if CUT_OFF in line:
                applying.send_signal(by)
    assert applying.returncode != 0


def _await_rows(site: Site, node: str) -> None:
    """The old database continues."""
    count = "SELECT COUNT(*) FROM office.numbers"
    before = int(_sql(site, node, count))
    await_that(lambda: int(_sql(site, node, count)) > before, "clients write again")


def _sql(site: Site, node: str, statements: str) -> str:
    return site.on(node, "mariadb", "--skip-column-names", "--batch", "--execute", statements).strip()
