"""Every node loses its power while `apply` makes a control plane: it is run again, and carries on."""

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from .conftest import EXAMPLES, QUORATE, Site, await_that, lab

NODES = ("ctl1", "ctl2", "ctl3")
SQL = ("mariadb", "--batch", "--skip-column-names")
TABLES = "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'glance'"


@pytest.fixture
def booted(tmp_path: Path) -> Iterator[Site]:
    """Nodes with their packages, on which nothing has been applied."""
    yield from lab(tmp_path / "lab.yaml", EXAMPLES / "lab.yaml")


@pytest.mark.long
def test_a_power_cut_of_all_nodes_during_the_first_apply(booted: Site) -> None:
    with subprocess.Popen([QUORATE, "apply", "--file", booted.file]) as applying:
        await_that(lambda: _half_made(booted), "a migration and a broker's first start have begun", limit=600)
        cuts = [subprocess.Popen([QUORATE, "lab", "power", "off", node, "--file", booted.file]) for node in NODES]
        assert [cut.wait(60) for cut in cuts] == [0, 0, 0]
        assert applying.wait(120) == 1
    for node in NODES:
        booted.quorate("lab", "power", "on", node)
    await_that(lambda: _all_have_joined(booted), "all are members again", limit=400)
    booted.quorate("apply")
    booted.await_ready()
    assert booted.json("apply")["changed"] is False


def _half_made(site: Site) -> bool:
    """Whether Glance's tables are being made, and a broker has something on its disk."""
    made = [site.on(node, *SQL, f"--execute={TABLES}", check=False) for node in NODES[:2]]
    broker = site.on("ctl3", "find", "/var/lib/rabbitmq/mnesia", "-name", "meta.dets", check=False)
    return any(each.strip().isdecimal() and int(each) > 1 for each in made) and "meta.dets" in broker


def _all_have_joined(site: Site) -> bool:
    """A boot proves less: the first two nodes fence the third one if it is late."""
    shown = site.on("ctl1", "crm_mon", "--one-shot", check=False)
    return f"Online: [ {' '.join(NODES)} ]" in shown and "Pending Fencing" not in shown
