"""The change of a cloud's release: its refusals, its stages, and the command on a model of the controllers."""

import asyncio
import contextlib
import copy
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from quorate.cli.changing import upgrade as command
from quorate.cloud import applying
from quorate.cloud.releasing import checks, present, procedure
from quorate.cloud.releasing.stages import ROUTES
from quorate.cluster.loading import load
from quorate.converge import plan
from quorate.converge.compute_nodes import Result as OfComputeNodes
from quorate.design import work_out
from quorate.errors import InputError, QuorateError, Refused
from quorate.hosts import Result, inspection
from quorate.live import releases
from quorate.live.releases import Standing
from quorate.progress import Silent
from quorate.services.registry import SERVICES
from quorate.site import Site
from quorate.steps import marks
from quorate.steps.data.migrations import Migrate
from quorate.steps.pacemaker import together
from quorate.steps.step import Phase

from .api_services import secret
from .model_cloud import Cloud, Killed, file_steps

OLD, NEW = "2025.1", "2026.1"
ROUTE = ROUTES[NEW]
EXAMPLE = (Path(__file__).parents[3] / "examples/cloud-ceph.yaml").read_text()
TEXT = EXAMPLE.replace("services:\n", "services:\n  key-manager:\n  load-balancer:\n")
DESIGNS = {}


def design_of(cluster):
    key = (cluster.openstack, *sorted(cluster.service_releases.items()))
    return DESIGNS.get(key) or DESIGNS.setdefault(key, work_out(cluster))


@cache
def site(release):
    cluster = load(f"openstack: {release}\n{TEXT}".encode(), "cloud.yaml")
    return Site(Path("/nonexistent/cloud.yaml"), cluster, design_of(cluster))


@pytest.mark.parametrize(
    ("has", "upgrade", "wanted", "words", "is_possible"),
    [
        (OLD, (), NEW, "`quorate upgrade` changes the release", True),
        (NEW, (NEW,), NEW, "continues it", True),
        (NEW, (NEW,), OLD, "takes it back", True),
        (OLD, (NEW, True), OLD, "already that of 2026.1", False),
        (NEW, (), OLD, "already that of 2026.1", False),
        (OLD, (), "2027.1", "would skip 2026.1", False),
        (NEW, (NEW, True), "2027.1", "would skip 2026.1", False),
        ("2028.1", (), NEW, "doesn't know", False),
    ],
)
def test_another_release_is_named(monkeypatch, has, upgrade, wanted, words, is_possible):
    monkeypatch.setattr(releases, "RELEASES", (OLD, NEW, "2027.1"))
    standing = Standing({"ctl1": {"identity": has}}, *upgrade)
    assert words in standing.sentence(wanted)
    assert (standing.impossible(wanted) is None) == is_possible


def test_new_hosts_can_get_any_release():
    assert not any(Standing({"ctl1": {}}).refusal(each) for each in (OLD, NEW))


def test_the_marks_are_read_where_they_are_written():
    assert releases.MARKS == marks.FOLDER


def test_each_service_has_one_stage():
    staged = sorted(name for each in ROUTE.stages for name in each.services)
    assert staged == sorted(SERVICES.keys() - {"database", "messaging", "object-store"})


@pytest.mark.parametrize("stage", ROUTE.stages, ids=lambda stage: stage.services[0])
def test_a_stage_changes_only_its_own_services(stage):
    """A changed resource would restart on all hosts at once."""
    old, design = site(OLD).design, ROUTE.after(site(NEW), stage).design
    assert (design.resources, design.constraints) == (old.resources, old.constraints)
    files = design.hosts["ctl1"].files
    assert len({each.path for each in files}) == len({(each.path, each.content) for each in files})
    waiting = {unit for name, each in design.releases.items() if each.name == OLD for unit in old.services[name].units}
    assert not [each.path for each in {*files} ^ {*old.hosts["ctl1"].files} if waiting.intersection(each.restarts)]
    steps = ROUTE.steps(stage, design, plan.steps(design, secret))
    assert any(each.phase is Phase.MIGRATIONS for each in steps) != stage.is_reversible
    assert {each.schema.name for each in steps if isinstance(each, Migrate) and each.only_expands} <= {*ROUTE.expanded}


TABLE = """\
+--------------------------------+
| Upgrade Check Results          |
+--------------------------------+
| Check: First                   |
| Result: Success                |
| Details: None                  |
+--------------------------------+
| Check: Second one              |
| Result: {}                |
| Details: A long                |
|   explanation.                 |
+--------------------------------+
"""


@pytest.mark.parametrize(("result", "kind"), [("Warning", "warnings"), ("Failure", "blockers")])
def test_the_results_of_a_check(result, kind):
    found = checks.Findings()
    assert checks.judge("nova", Result(1, TABLE.format(result), "", 0), found) == "1 of 2 checks passed"
    assert found == checks.Findings(**{kind: ["nova: Second one: A long explanation."]})


def test_a_check_that_crashes_is_no_warning():
    checks.judge("nova", Result(1, "", "Traceback\nImportError: driver\n", 0), found := checks.Findings())
    assert found.blockers == ["`nova-status upgrade check` has failed with status 1: ImportError: driver"]


@pytest.fixture
def cloud(monkeypatch):
    cloud = Cloud(site(OLD).design)
    cloud.compute_nodes = AsyncMock(**{f"{each}.return_value": OfComputeNodes() for each in ("plan", "apply")})
    replaced = {
        "site.Site.open": site,
        "site.Site.hosts": cloud.connect,
        "site.Site.secret": staticmethod(secret),
        "cli.changing.upgrade.only_one": contextlib.nullcontext,
        "cli.backups.backup.make": lambda *_: cloud.ran.append(("backup",)),
        "backup.failures.missing_programs": AsyncMock(return_value=[]),
        "cloud.releasing.present.work_out": design_of,
        "cloud.releasing.checks.install": AsyncMock(),
        "cloud.health.look": AsyncMock(return_value=SimpleNamespace(missing=[])),
        "cloud.applying.ComputeNodes": lambda *_: cloud.compute_nodes,
        "cloud.applying._until_ready": lambda hosts, site, *_, **__: procedure.live.read(hosts, site.design),
        "cloud.applying._clocks": AsyncMock(return_value=[]),
        "cloud.applying.offerings": AsyncMock(**{"plan.return_value": Mock(steps=[], notices=[], failures=[])}),
        "converge.changed_lines.read": AsyncMock(return_value={}),
        "converge.plan.whole": lambda _, design, __: file_steps(design),
        "converge.obstacles.find": lambda *_: [],
        "converge.sizes.measure": AsyncMock(return_value=1),
        "steps.pacemaker.together.STEADY": 0,
        "steps.pacemaker.bans.CHECKED_WITHIN": 0,
        "cloud.releasing.procedure.save_if_outdated": Mock(),
        "site.holders.note": Mock(),
    }
    for name, value in replaced.items():
        monkeypatch.setattr(f"quorate.{name}", value)
    for module in (inspection, together):
        monkeypatch.setattr(module, "inspect_host", cloud.inspect)
    return cloud


def upgrade(release=NEW, **options):
    command.upgrade(yes=True, file=release, **options)


def test_a_dry_run_announces_the_outages_and_changes_no_service(cloud, capsys):
    before = copy.deepcopy((cloud.files, cloud.running))
    upgrade(dry_run=True)
    shown = " ".join(capsys.readouterr().out.split())
    assert "key-manager -- point of no return -- compute" in shown
    assert "identity rolling restart, no outage" in shown
    assert "block-storage stop, outage of about" in shown
    assert (cloud.files, cloud.running) == before
    assert {each[0] for each in cloud.ran} == {f"{name}-status" for name in checks.CONFIGURATIONS}


def test_a_dry_run_finds_that_the_backup_would_fail(cloud, monkeypatch):
    monkeypatch.setattr("quorate.backup.failures.missing_programs", AsyncMock(return_value=["age"]))
    with pytest.raises(QuorateError, match=r"ctl1: .*apt install age.*--no-backup"):
        upgrade(dry_run=True)
    upgrade(dry_run=True, no_backup=True)


def test_it_goes_back_until_the_point_of_no_return(cloud):
    upgrade(reversible=True)
    assert ("backup",) in cloud.ran
    assert (cloud.releases("cinder"), cloud.releases("nova")) == ({NEW}, {OLD})
    running = present.site(site(NEW)).design.releases
    assert (running["identity"].name, running["network"].name) == (NEW, OLD)
    for release in (OLD, NEW):
        with pytest.raises(Refused, match="unfinished"):
            asyncio.run(applying.bring_about(site(release), Silent()))
    with pytest.raises(InputError):
        upgrade(revert=True)
    upgrade(OLD)
    assert cloud.releases() == {OLD}
    assert not asyncio.run(applying.preview(site(OLD))).prospects
    upgrade()
    with pytest.raises(Refused, match="already that of"):
        upgrade(OLD)


def test_it_continues_after_each_kill(cloud):
    """The model asserts that each service runs at all times, and that no new API of Nova meets an old conductor."""
    kills = 0
    while procedure.Upgrade.due(site(NEW), Silent()):
        cloud.changes_left = 11
        try:
            upgrade()
        except* Killed:
            kills += 1
        assert kills < 100
    assert kills > 5
    assert cloud.releases() == {NEW}
    assert not cloud.bans
    assert ("nova-manage", "db", "online_data_migrations") in cloud.ran


@pytest.mark.parametrize("unit", ["glance-api.service", "cinder-scheduler.service"])
def test_a_program_that_fails_stops_it_on_the_first_host(cloud, unit):
    cloud.broken = unit
    with pytest.raises(QuorateError, match=f"ctl1: .*{unit}") as raised:
        upgrade()
    assert "To go back" in raised.value.means
    assert cloud.running["ctl2", unit][0] == OLD
    upgrade(OLD)
    assert cloud.releases() == {OLD}
    assert ("ctl1", unit) in cloud.running


def test_the_last_metadata_api_stays_until_the_others_run(cloud):
    cloud.broken = "nova-api-metadata.service"
    with pytest.raises(QuorateError, match=cloud.broken):
        upgrade()
    assert cloud.releases(cloud.broken) == {OLD}


def test_the_last_server_that_haproxy_reaches_is_not_restarted(cloud):
    cloud.unreachable = "glance-api.service"
    for _ in range(2):
        with pytest.raises(QuorateError, match=r"ctl3: .*image-api .*HAProxy"):
            upgrade()
        assert cloud.running["ctl3", cloud.unreachable][0] == OLD
    upgrade(OLD)
    assert cloud.releases() == {OLD}


@pytest.mark.parametrize("state", ["stopped", "without a socket"])
def test_nothing_is_restarted_while_haproxy_runs_but_does_not_answer(cloud, state):
    cloud.haproxy = "overloaded"
    with pytest.raises(QuorateError, match="no HAProxy answers"):
        upgrade()
    assert cloud.releases() == {OLD}
    cloud.haproxy = state
    upgrade()
    assert cloud.releases() == {NEW}


def test_data_is_not_migrated_while_a_compute_node_is_old(cloud):
    cloud.compute_nodes.apply.return_value = OfComputeNodes(failures={"cmp2": Refused("it is off")})
    with pytest.raises(QuorateError, match="cmp2"):
        upgrade()
    assert not [each for each in cloud.ran if "online_data_migrations" in each]
    assert procedure.Upgrade.due(site(NEW), Silent()).standing.is_final
