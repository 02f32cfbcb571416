"""The replacement of agents under running resources, with Pacemaker's scheduler."""

import dataclasses
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from lxml import etree
from tests.programs import need
from tests.unit.design.test_cib import run, save, transition
from tests.unit.design.test_placement import before_the_start, moves, set_
from tests.unit.design.test_successors import DESIGN, FILE, former

from quorate.design.successors import with_successors
from quorate.steps.pacemaker.agents import MAINTENANCE, ExchangeAgents, in_maintenance
from quorate.steps.pacemaker.cluster import Configure
from quorate.steps.step import View

from .settled import settled

SOON = timedelta(minutes=5)


@pytest.fixture(scope="module")
def started(tmp_path_factory: pytest.TempPathFactory) -> etree._Element:
    """The CIB of a running cluster that an earlier release has configured."""
    need("crm_simulate")
    folder = tmp_path_factory.mktemp("started")
    document = former(before_the_start(FILE))
    set_(document, "master-database-drbd", {"ctl1": "10000", "ctl2": "10000"})
    save(document, folder)
    while moves(transition(folder)):
        pass
    return etree.parse(folder / "cib.xml").getroot()


def restarted(document: etree._Element, folder: Path) -> bool:
    """Whether Pacemaker's scheduler would restart the address."""
    save(document, folder)
    assert run("crm_verify", "--xml-file", folder / "cib.xml").returncode == 0
    found = moves(transition(folder))
    assert not found or any("database-address stop" in each for each in found)
    return bool(found)


def test_pacemaker_restarts_nothing_during_the_maintenance(started: etree._Element, tmp_path: Path) -> None:
    new, now = with_successors(started, DESIGN), datetime.now(UTC)
    assert restarted(new, tmp_path), "this is why the maintenance mode is necessary"
    assert not restarted(in_maintenance(new, now + SOON), tmp_path)
    assert restarted(in_maintenance(new, now - SOON), tmp_path), "it ends by itself"


def test_the_maintenance_starts_even_if_tools_have_ended_an_earlier_one(
    started: etree._Element, tmp_path: Path
) -> None:
    new = with_successors(started, DESIGN)
    (options,) = new.iterfind("configuration/crm_config/cluster_property_set")
    etree.SubElement(options, "nvpair", {"id": "by-hand", "name": "maintenance-mode", "value": "false"})
    new = in_maintenance(new, datetime.now(UTC) - SOON)  # interrupted
    assert not restarted(in_maintenance(new, datetime.now(UTC) + SOON), tmp_path)


def view(document: etree._Element) -> View:
    """Hosts that match the design, but for Pacemaker's configuration."""
    text = etree.tostring(document, encoding="unicode")
    return {
        name: dataclasses.replace(
            state, outputs={**state.outputs, "cib": dataclasses.replace(state.outputs["cib"], stdout=text)}
        )
        for name, state in settled().items()
    }


def test_the_plan_says_what_happens(started: etree._Element) -> None:
    step = ExchangeAgents(DESIGN)
    why = step.differs(view(started))
    assert why == (
        "database-volume, database-filesystem, database-address: they keep running; Pacemaker reacts to no failure for "
        "some seconds"
    )
    assert Configure(DESIGN).differs(view(started)) is None


def test_an_interrupted_replacement_is_completed(started: etree._Element) -> None:
    new = with_successors(started, DESIGN)
    assert ExchangeAgents(DESIGN).differs(view(new)) is None
    interrupted = in_maintenance(new, datetime.now(UTC))
    assert "was interrupted" in str(ExchangeAgents(DESIGN).differs(view(interrupted)))
    assert interrupted.find(f".//*[@id='{MAINTENANCE}']") is not None
