"""The active node loses the clients' network, but stays a member of the cluster over the other ring."""

import itertools
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from .conftest import QUORATE, Site, await_that

LIMIT = 90.0
"""Seconds without an answered write. examples/database.yaml promises 30 for one failure, and 22 are expected (`quorate
check`). But here everything that moves is stopped first, which on a busy machine takes longest: beside a second lab 31
were seen."""

ADDRESS = "10.20.0.20"
"""The database's, by default."""

PACEMAKER_LOG = "/var/log/pacemaker/pacemaker.log"
LINKS_STATE = "/run/resource-agents/quorate-links-links"

CLIENT = """
import sys, threading, time
import pymysql

stop = threading.Event()
threading.Thread(target=lambda: (sys.stdin.read(), stop.set()), daemon=True).start()
limits = dict.fromkeys(("connect_timeout", "read_timeout", "write_timeout"), 1)
connection, number = None, 0
while not stop.wait(0.05):
    number += 1
    try:
        connection = connection or pymysql.connect(host=sys.argv[1], user="links", autocommit=True, **limits)
        connection.cursor().execute("INSERT INTO links.rows_ VALUES (%s)", (number,))
        print(number, time.monotonic(), flush=True)
    except (pymysql.Error, OSError):
        connection = None
"""
"""Writes rows one after the other, and prints each that was acknowledged, and when."""

TABLE = (
    "CREATE DATABASE links; CREATE TABLE links.rows_ (n INT PRIMARY KEY); "
    "CREATE USER links; GRANT INSERT ON links.* TO links"
)


@pytest.mark.long
def test_the_database_leaves_a_node_that_its_clients_can_not_reach(site: Site) -> None:
    status = site.await_ready()
    active = status["active"]["database"]
    boots = {node: site.boot(node) for node in status["nodes"]}
    assert all(boots.values())
    site.on(active, "mariadb", "--execute", TABLE)
    with writing(site) as acknowledged:
        site.quorate("lab", "link", "cut", active, "management")
        try:
            cut = time.monotonic()
            while (moved := site.json("status", status=None))["active"]["database"] in (active, None):
                assert time.monotonic() < cut + 180, moved["missing"]
            assert f"{active} has lost its link to management: no other node answers there." in moved["missing"]
            assert moved["bans"] == []
        finally:
            site.quorate("lab", "link", "heal", active, "management")
        healed = site.await_ready()
    serving = healed["active"]["database"]
    assert serving != active, "a link that comes back moves nothing"
    assert {node: site.boot(node) for node in boots} == boots, "nobody was fenced"
    kept = {int(word) for word in site.on(serving, "mariadb", "-N", "--execute", "SELECT n FROM links.rows_").split()}
    assert {number for number, _ in acknowledged} <= kept
    site.on(serving, "mariadb", "--execute", "DROP DATABASE links; DROP USER links")
    moments = [moment for _, moment in acknowledged]
    outage = max(later - earlier for earlier, later in itertools.pairwise(moments))
    print(f"{outage:.1f} s without an answered write")
    assert outage < LIMIT


@pytest.mark.long
def test_attributes_are_written_again_only_after_the_crash_of_a_controller(site: Site) -> None:
    """That writes all attributes at once, also those of dead links, whose delay would then be pointless.

    The other node is asked, because Pacemaker fences a node whose controller isn't back soon enough.
    """
    active, standby = site.pair()

    def times_written() -> str:
        return site.on(standby, "grep", "--count", "Updating all attributes$", PACEMAKER_LOG, check=False)

    def has_score() -> bool:
        query = f"//node_state[@uname='{standby}']//nvpair[@name='master-database-drbd']"
        return 'value="10000"' in site.on(active, "cibadmin", "--query", "--xpath", query, check=False)

    await_that(has_score, "the standby has its promotion score")
    before, boot = times_written(), site.boot(standby)
    site.on(standby, "touch", "--date=2 minutes ago", LINKS_STATE)
    await_that(lambda: not site.on(standby, "find", LINKS_STATE, "-mmin", "+1"), "a monitor that renews its old state")
    assert times_written() == before
    site.on(standby, "pkill", "--signal=KILL", "--full", "/usr/lib/pacemaker/pacemaker-control[d]")
    await_that(
        lambda: times_written() not in ("", before) or site.boot(standby) not in ("", boot),
        "a probe finds them missing",
    )
    await_that(has_score, "the score is in the CIB again")
    site.await_ready()


@contextmanager
def writing(site: Site) -> Iterator[list[tuple[int, float]]]:
    """A client at work; after the block the list has what was acknowledged."""
    argv = [str(QUORATE), "lab", "run", "--file", str(site.file), "--", sys.executable, "-c", CLIENT, ADDRESS]
    acknowledged: list[tuple[int, float]] = []
    process = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    assert process.stdout
    try:
        words = process.stdout.readline().split()
        acknowledged.append((int(words[0]), float(words[1])))
        yield acknowledged
    finally:
        said, _ = process.communicate(timeout=120)
        acknowledged += [(int(number), float(moment)) for number, moment in map(str.split, said.splitlines())]
