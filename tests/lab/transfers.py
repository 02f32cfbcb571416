"""Galera's state transfers under conditions that an ordinary start meets only by chance."""

import contextlib
from collections.abc import Iterator, Sequence

from quorate.node.galera.state import STALLED_AFTER
from quorate.services.database.galera import DATA, INCREMENT_PORT

from .conftest import Site, await_that

START = ("systemctl", "start", "--no-block", "mariadb")


def status(site: Site, node: str, name: str) -> str:
    return site.on(node, "mariadb", "-Ne", f"SHOW STATUS LIKE 'wsrep_{name}'", check=False).partition("\t")[2].strip()


@contextlib.contextmanager
def stopped(site: Site, *nodes: str) -> Iterator[None]:
    """Pacemaker starts none of these servers in this time."""
    site.on(nodes[0], "crm_attribute", "--name=maintenance-mode", "--update=true")
    try:
        for node in nodes:
            site.on(node, "systemctl", "stop", "mariadb")
        yield
    finally:
        site.on(nodes[0], "crm_attribute", "--name=maintenance-mode", "--delete")


def assert_two_servers_get_their_data_at_once(site: Site, nodes: Sequence[str]) -> None:
    first, second, third = nodes
    with stopped(site, second, third):
        for node in (second, third):
            site.on(node, "find", DATA, "-mindepth", "1", "-delete")
        site.on(second, *START)
        await_that(lambda: "Donor" in status(site, first, "local_state_comment"), "the first transfer")
        site.on(third, *START)
        await_that(lambda: status(site, third, "local_state_comment"), "the end of both copies")
        await_that(lambda: status(site, third, "local_state_comment") == "Synced", "the third server", 20)


def assert_a_stalled_transfer_is_repeated(site: Site, nodes: Sequence[str]) -> None:
    first, _, third = nodes
    rule = f"type filter hook input priority -10; tcp dport {INCREMENT_PORT} quota over 50 kbytes drop;"
    with stopped(site, third):
        site.sql(first, "CREATE OR REPLACE DATABASE s; CREATE TABLE s.t (id INT PRIMARY KEY)")
        site.sql(first, "INSERT INTO s.t SELECT seq FROM s.seq_1_to_100000")
        site.on(third, "nft", f"table inet stall {{ chain input {{ {rule} }}; }}")
        try:
            site.on(third, *START)
            log = ("journalctl", "--unit=quorate-galera-state")
            await_that(lambda: "makes no progress" in site.on(third, *log), "the server's end", STALLED_AFTER + 40)
        finally:
            site.on(third, "nft", "delete table inet stall")
    site.await_ready(but="A failed action")
    assert site.sql(third, "SELECT COUNT(*) FROM s.t") == "100000"
