import contextlib
import re
import time

import pytest
from bench.deploy import inventory, ready, table, trials, visit
from bench.deploy.configurations import CONFIGURATIONS, Prepared, Tool
from bench.deploy.trials import Trial
from bench.shared import labs, results
from ruamel.yaml import YAML

from quorate import live
from quorate.errors import QuorateError
from quorate.site import Site


def trial(set_up=40.0, configuration="quorate", round_=1, unchanged=1.5, **fields):
    return Trial(round_, configuration, "1.0", set_up=set_up, unchanged=unchanged, **{"command": 30.0, **fields})


def rows(report, configuration):
    found = [line for line in report.splitlines() if line.startswith(f"| `{configuration}`")]
    return [[cell.strip() for cell in line.strip("|").split("|")][2:] for line in found]


def test_saved_results_are_loaded_again(tmp_path):
    for each in (trial(), trial(90.0, "crmsh", unchanged=None)):
        results.save(tmp_path, each.name, each)
    assert trials.load(tmp_path) == [trial(90.0, "crmsh", unchanged=None), trial()]
    assert results.left(tmp_path, 1, "crmsh", [trials.SET_UP]) == []


def test_report_compares_medians():
    report = table.report(
        [
            trial(40.0),
            trial(50.0, round_=2),
            trial(30.0, round_=3),
            trial(100.0, "ansible", unchanged=9.0),
            trial(140.0, "ansible", round_=2, unchanged=12.0),
            trial(80.0, "crmsh", unchanged=None),
        ]
    )
    assert rows(report, "quorate") == [["3", "40.0", "30.0", "50.0", "-"], ["3", "1.5", "1.5", "1.5", "-"]]
    assert rows(report, "ansible") == [["2", "120.0", "100.0", "140.0", "3.0"], ["2", "10.5", "9.0", "12.0", "7.0"]]
    assert rows(report, "crmsh") == [["1", "80.0", "80.0", "80.0", "2.0"], ["0", "has no such run", "-", "-", "-"]]


def test_no_ratio_without_figures_of_quorate():
    assert rows(table.report([trial(90.0, "pyinfra")]), "pyinfra")[0][-1] == "-"


@pytest.mark.parametrize(
    ("tool", "output", "unchanged"),
    [
        ("quorate", "Ready. No changes were needed.\n", True),
        ("quorate", "Ready. Steps completed: 3.\n", False),
        ("ansible", "PLAY RECAP ***\nctl1 : ok=9   changed=0  failed=0\nctl2 : ok=8   changed=0  failed=0\n", True),
        ("ansible", "PLAY RECAP ***\nctl1 : ok=9   changed=0  failed=0\nctl2 : ok=8   changed=1  failed=0\n", False),
        ("pyinfra", "    Grand total                26      -         -       26          \n", True),
        ("pyinfra", "    Grand total                31      28        -       3           \n", False),
    ],
)
def test_a_run_that_has_changed_something_is_recognised(tool, output, unchanged):
    assert bool(CONFIGURATIONS[tool].unchanged.search(output)) is unchanged


@pytest.fixture
def site(tmp_path):
    site = Site.open(labs.cluster_file(tmp_path, "ansible", visit.EXAMPLE))
    site.make_secrets()
    return site


def test_inventory_of_ansible_has_the_values_of_the_cluster_file(site):
    found = YAML(typ="safe").load(inventory.for_ansible(site))
    assert list(found["cluster"]["hosts"]) == ["ctl1", "ctl2", "ctl3"]
    assert list(found["storage"]["hosts"]) == ["ctl1", "ctl2"]
    variables = found["all"]["vars"]
    assert variables["nodes"][2]["bmc"]["password"] == site.secrets.read("bmc-ctl3").decode()
    assert [node["has_volume"] for node in variables["nodes"]] == [True, True, False]
    assert variables["create_database"].startswith("mariadb-install-db --user=mysql ")


def test_image_has_the_packages_that_the_tools_check(site):
    assert {*inventory.PACKAGES, "python3-apt"} <= set(visit.specification(site).packages)


def state(**fields):
    names = ("ctl1", "ctl2", "ctl3")
    defaults = {
        "nodes": {
            name: live.NodeState(name, reachable=True, online=True, unclean=False, standby=False) for name in names
        },
        "quorate": True,
        "dc": "ctl1",
        "resources": (),
        "replicas": {
            "database": {
                "ctl1": live.Replica("Secondary", "UpToDate", "Connected"),
                "ctl2": live.Replica("Primary", "UpToDate", "Connected"),
            }
        },
        "links": {},
        "fencing": {name: f"fence-{name} on ctl1" for name in names},
        "failed_actions": (),
        "active": {},
    }
    return live.State(**{**defaults, **fields})


def test_a_cluster_is_ready_when_its_volume_is_promoted_and_all_nodes_can_be_fenced():
    assert ready.missing(state()) == []
    assert ready.primary(state()) == "ctl2"
    sides = {name: live.Replica("Secondary", "UpToDate", "Connected") for name in ("ctl1", "ctl2")}
    early = state(replicas={"database": sides}, fencing={"ctl1": "no device"})
    assert ready.missing(early) == ["ctl1 can't be fenced: no device", "DRBD is promoted on no node"]


@pytest.fixture
def outputs(monkeypatch):
    """What the runs of a tool print. It needs no lab."""
    outputs = ["changed", "nothing"]

    async def booted(*_):
        pass

    async def now(*_):
        return time.monotonic()

    monkeypatch.setattr(labs, "running", lambda *_, **__: contextlib.nullcontext())
    monkeypatch.setattr(visit, "_boot", booted)
    monkeypatch.setattr(visit, "_ready", now)
    prepared = Prepared("2.0", lambda log: log.write_text(outputs.pop(0)))
    monkeypatch.setitem(CONFIGURATIONS, "tool", Tool(lambda *_: prepared, re.compile("nothing")))
    return outputs


def test_a_visit_saves_both_times(tmp_path, outputs):
    visit.visit(tmp_path, 1, "tool", [trials.SET_UP])
    (found,) = trials.load(tmp_path)
    assert (found.name, found.version) == ("01-tool-set-up", "2.0")
    assert 0 <= found.command <= found.set_up
    assert found.unchanged is not None
    assert (tmp_path / "output/01-tool/unchanged.log").read_text() == "nothing"


def test_a_second_run_with_changes_is_no_result(tmp_path, outputs):
    outputs[1] = "changed again"
    with pytest.raises(QuorateError, match="changed something"):
        visit.visit(tmp_path, 1, "tool", [trials.SET_UP])
    assert trials.load(tmp_path) == []
