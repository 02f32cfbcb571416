"""The verdict of `quorate status` for a cloud. Its Pacemaker is ready, and the hosts are replaced."""

import json
from dataclasses import replace
from unittest import mock

import pytest
from tests.unit.node.health.reports import SITE, conditions, healthy, result
from typer.testing import CliRunner

from quorate import live
from quorate.cli.main import commands
from quorate.cloud import health
from quorate.design import evacuation, monitoring
from quorate.hosts.facts import HostState, SqlState
from quorate.live.state import Broker, NodeState
from quorate.node.health.conditions import FILE

NAMES, NODES = tuple(SITE.design.hosts), ("cmp1", "cmp2")
STATE = replace(
    live.interpret({}, SITE.design),
    nodes={name: NodeState(name, True, True, False, False) for name in NAMES},
    quorate=True,
    active=dict.fromkeys(SITE.design.services, "ctl1"),
    brokers=dict.fromkeys(NAMES, NAMES),
    broker_states=dict.fromkeys(NAMES, Broker(True, True)),
)


@pytest.fixture
def shown(tmp_path, monkeypatch):
    """Gives the verdict, the text and the JSON."""
    monkeypatch.setattr(live, "unmet", lambda *_: [])
    (file := tmp_path / "cloud.yaml").write_bytes(SITE.path.read_bytes())
    app = commands("status")

    def show(reports=None, age=1, up=NODES, **survey):
        cinder = frozenset(monitoring.cinder_programs(SITE.cluster))
        sql = SqlState(hypervisors={each: each in up for each in NODES}, mapped=frozenset(NODES), cinder=cinder)
        servers = {"running": 1, "unprotected": {}, "fencing": {}, "up": survey.pop("was_up", up)} | survey
        files = {FILE: (age, [*map(vars, conditions(reports or healthy()))])}
        files[evacuation.REPORT] = 0, {"problems": [], "servers": servers, "age": 42}
        found = health.judge(SITE, STATE, {"ctl1": HostState("ctl1", sql=sql, reports=files)})
        monkeypatch.setattr(health, "look", mock.AsyncMock(return_value=found))
        text, data = (
            CliRunner().invoke(app, ["status", "--file", str(file), "--output", each]) for each in ("text", "json")
        )
        answer = json.loads(data.stdout)
        assert text.exit_code == data.exit_code == (answer["verdict"] != "healthy") == ("Healthy" not in text.stdout)
        return answer["verdict"], text.stdout, answer

    return show


def test_compute_nodes_that_are_not_up_in_nova_are_missing(shown):
    reports = healthy()
    del reports["cmp2"]
    assert shown(reports)[0] == "unknown"
    verdict, _, answer = shown(reports, up=["cmp1"])
    assert (verdict, answer["missing"]) == ("degraded", ["compute node cmp2 is down in Nova"])
    assert answer["compute_nodes"] == {"cmp1": "up", "cmp2": "down"}


def test_a_frozen_ceph_is_an_outage_in_one_line(shown):
    reports = healthy()
    for each in reports.values():
        each["checks"] |= {name: result(None, "lost") for name in each["checks"] if name.startswith("store")}
    verdict, _, answer = shown(reports)
    assert (verdict, [each[:20] for each in answer["missing"]]) == ("outage", ["Ceph doesn't answer."])


def test_a_dead_uplink_is_named(shown):
    reports = healthy()
    reports["ctl3"]["uplinks"]["public"]["carrier"] = False
    verdict, text, _ = shown(reports)
    assert verdict == "degraded" and "ctl3 has lost its link to public: ext0 has no carrier" in text


def test_a_standby_for_a_full_disk_has_no_advice_to_end_it(shown, monkeypatch):
    monkeypatch.setattr(live, "unmet", lambda *_: [f"{each} is in standby; run --end" for each in ("ctl1", "ctl2")])
    reports = healthy()
    reports["ctl2"]["checks"]["root"], reports["ctl2"]["standby"] = result(None, "error", detail="/ is full"), True
    planned, full = shown(reports)[2]["missing"]
    assert planned.startswith("ctl1") and full.startswith("On ctl2, / is full. The node is in standby until")


def test_old_results_are_not_healthy(shown):
    assert [shown(age=age)[0] for age in (1, 60)] == ["healthy", "unknown"]


def test_a_survey_has_its_age_and_does_not_contradict_nova(shown):
    assert "(no room). Counted 42 s ago." in shown(unprotected={"a": "no room"})[1]
    assert "no other node is up" not in shown(unprotected={"a": "no other node is up"}, was_up=["cmp1"])[1]
