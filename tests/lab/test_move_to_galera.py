"""The database moves from its volume into a Galera cluster while a client writes, despite interrupted runs."""

import signal
import subprocess

import pytest

from .conftest import QUORATE, Site, await_that, lab
from .writing import create_table, rows, writing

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
        create_table(site, active)
        site.file.write_text(whole.replace(both, after))
        assert "clients of the database are cut off once" in site.quorate("plan").stdout

        with writing(site) as written:
            _interrupt(site, signal.SIGINT)
            _await_rows(site, active)
            _interrupt(site, signal.SIGKILL)
            site.quorate("apply")

        assert site.json("apply")["changed"] is False
        assert site.sql(active, "SHOW STATUS LIKE 'wsrep_cluster_size'").split()[1] == "3"
        for node in servers:
            assert rows(site, node) >= set(written["acknowledged"]), node
            assert site.sql(node, "SELECT @@wsrep_on, @@innodb_lock_wait_timeout").split() == ["1", "21"]
        aside = "volume database on ctl1, 1.0 GiB\nvolume database on ctl2, 1.0 GiB\n"
        assert site.quorate("clean", "--yes").stdout == aside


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
    before = int(site.sql(node, count))
    await_that(lambda: int(site.sql(node, count)) > before, "clients write again")
