"""The scheduler's recovery plan, and its steps in the journals.

`power-loss.graph.xml` is the answer of Pacemaker 3.0.0 to the loss of ctl1 in the lab, where the database is active.
`power-loss.tsv` has the journals of such a loss, from before there was a `database-backing-disk`.
"""

import asyncio
import dataclasses
import io
import os
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from lxml import etree
from tests.programs import need

from quorate import live
from quorate.cluster import loading
from quorate.cluster.model import Cluster
from quorate.design import work_out
from quorate.drill import report
from quorate.drill.audit.journals import Entry
from quorate.drill.faults import FREEZE, KILL, POWER_LOSS, Fault
from quorate.drill.faults.configuration import BROKEN_CONFIGURATION
from quorate.drill.faults.duplicate_address import STRANGER
from quorate.drill.faults.targets import Target
from quorate.drill.prediction import recovery
from quorate.drill.prediction.recovery import ObservedRecovery, RecoveryPlan, Takes
from quorate.drill.report import building, page
from quorate.errors import HostError
from quorate.proof.evidence import designed, read
from quorate.proof.scheduler import Scheduler
from quorate.proof.scheduler.steps import RecoveryStep, recovery_steps
from quorate.proof.services import of_design
from quorate.terminal.styled import Screen

from .test_phases import CUT, JOURNALS
from .test_verdict import GOOD

GRAPH = Path(__file__).with_name("power-loss.graph.xml")
OTHERS = "start database-backing-disk on ctl2"
"""A resource that didn't exist at the time of that recovery."""


@pytest.fixture(scope="session")
def steps() -> tuple[RecoveryStep, ...]:
    return recovery_steps(etree.parse(GRAPH).getroot())


@pytest.fixture
def entries() -> list[Entry]:
    """The journals of the remaining nodes."""
    lines = (line.split("\t") for line in JOURNALS.read_text().splitlines())
    found = [Entry(node, float(time), source, message) for time, node, source, message in lines]
    return [entry for entry in found if entry.node != "ctl1" and entry.time < CUT + 30]


Follow = Callable[..., ObservedRecovery]


@pytest.fixture
def follow(steps: tuple[RecoveryStep, ...], entries: list[Entry]) -> Follow:
    def follow(change: Callable[[Entry], Entry] = lambda entry: entry, downtime: float = 12.0) -> ObservedRecovery:
        known = tuple(step for step in steps if str(step) != OTHERS)
        places = {place: known.index(step) for place, step in enumerate(steps) if step in known}
        kept = [
            RecoveryStep(s.what, s.resource, s.node, tuple(places[at] for at in s.after if at in places)) for s in known
        ]
        predicted = RecoveryPlan(tuple(kept), {"database": Takes(11.05, 282.0)})
        changed = sorted(map(change, entries), key=lambda entry: entry.time)
        return recovery.follow(predicted, changed, CUT, {"database": downtime})

    return follow


def test_steps_and_their_dependencies(steps: tuple[RecoveryStep, ...]) -> None:
    """Fencing comes first. Fence devices, monitors and pseudo actions are no steps."""
    assert {str(step): {str(steps[place]) for place in step.after} for step in steps} == {
        "fence ctl1": set(),
        "promote database-drbd on ctl2": {"fence ctl1"},
        "start database-filesystem on ctl2": {"fence ctl1", "promote database-drbd on ctl2"},
        "start database-backing-disk on ctl2": {"fence ctl1", "promote database-drbd on ctl2"},
        "start database-address on ctl2": {"fence ctl1"},
        "start database-mariadb on ctl2": {
            *("fence ctl1", "start database-filesystem on ctl2", "start database-address on ctl2")
        },
    }
    assert all(before < place for place, step in enumerate(steps) for before in step.after)


def test_a_real_recovery_matches_its_plan(follow: Follow) -> None:
    followed = follow()
    assert followed.differences == []
    seen = {f"{step.what} {step.resource}": at for step, at in zip(followed.steps, followed.seconds, strict=True)}
    assert seen == {
        "fence ": pytest.approx(8.12, abs=0.01),
        "start database-address": pytest.approx(9.31, abs=0.01),
        "promote database-drbd": pytest.approx(11.26, abs=0.01),
        "start database-filesystem": pytest.approx(13.44, abs=0.01),
        "start database-mariadb": pytest.approx(16.36, abs=0.01),
    }


def test_a_missing_step_and_one_on_another_node_are_differences(
    steps: tuple[RecoveryStep, ...], entries: list[Entry], follow: Follow
) -> None:
    assert recovery.follow(RecoveryPlan(steps), entries, CUT, {}).differences == [
        f"predicted, but not observed: {OTHERS}"
    ]

    def on_another_node(entry: Entry) -> Entry:
        return Entry(
            entry.node, entry.time, entry.source, entry.message.replace("database-mariadb on ctl2", "X on ctl3")
        )

    assert follow(on_another_node).differences == ["predicted, but not observed: start database-mariadb on ctl2"]


def test_a_failed_step_was_not_seen(follow: Follow) -> None:
    def failing(entry: Entry) -> Entry:
        return Entry(
            entry.node, entry.time, entry.source, entry.message.replace("mariadb on ctl2: OK", "mariadb on ctl2: 1")
        )

    assert follow(failing).differences == ["predicted, but not observed: start database-mariadb on ctl2"]


def test_another_order_is_a_difference(follow: Follow) -> None:
    def earlier(entry: Entry) -> Entry:
        seconds = 4.0 if "promote operation for database-drbd" in entry.message else 0.0
        return Entry(entry.node, entry.time - seconds, entry.source, entry.message)

    assert follow(earlier).differences == [
        "promote database-drbd on ctl2 came before fence ctl1, but depends on it in the prediction"
    ]


def test_a_longer_outage_than_all_time_outs_allow_is_a_difference(follow: Follow) -> None:
    assert follow(downtime=300.0).differences == [
        "database was down for at least 300.0 s; at most 282.0 s were predicted"
    ]


def test_order_between_services_is_advisory(cluster: Cluster) -> None:
    steps = (
        RecoveryStep("fence", "", "ctl1"),
        RecoveryStep("start", "database-filesystem", "ctl2", (0,)),
        RecoveryStep("start", "database-mariadb", "ctl2", (0, 1)),
        RecoveryStep("start", "another", "ctl2", (0, 2)),
    )
    assert [step.after for step in recovery.without_advisory_orders(steps, work_out(cluster))] == [
        (),
        (0,),
        (0, 1),
        (0,),
    ]


def test_a_difference_breaks_the_drill_and_every_report_has_it() -> None:
    predicted = (RecoveryStep("fence", "", "ctl1"), RecoveryStep("promote", "database-drbd", "ctl2", (0,)))
    followed = ObservedRecovery(predicted, {"database": Takes(11.05, 282.0)}, (3.44, None), {"database": 12.0})
    verdict = dataclasses.replace(GOOD, course=followed)
    assert verdict.broken == ["predicted, but not observed: promote database-drbd on ctl2"]
    document = building.build(verdict, {}, None)
    assert document.course
    assert (document.course.steps[1].after, document.course.seconds) == ([0], [3.44, None])
    assert document.course.differences == verdict.broken
    seen = io.StringIO()
    report.show(verdict, Screen(file=seen, width=200), verbose=True)
    for text in (seen.getvalue(), " ".join(page.html([document]).split())):
        assert "fence ctl1 (3.4 s), promote database-drbd on ctl2 (not seen)" in text


def test_operations_that_a_fault_makes_fail(cluster: Cluster) -> None:
    design = work_out(cluster)
    target = Target(("ctl2",), "database", ("mariadb.service",), resources=("database-mariadb",))
    assert list(recovery.failed_operations(design, target, KILL.failed_operation)) == [
        "database-mariadb_monitor_5000@ctl2=7"
    ]
    assert list(recovery.failed_operations(design, target, FREEZE.failed_operation)) == [
        "database-mariadb_monitor_5000@ctl2=1"
    ]
    assert list(recovery.failed_operations(design, target, BROKEN_CONFIGURATION.failed_operation)) == [
        "database-mariadb_start_0@ctl2=1"
    ]
    assert list(recovery.failed_operations(design, target, POWER_LOSS.failed_operation)) == []
    assert list(recovery.failed_operations(design, Target(("ctl2",), None, ()), KILL.failed_operation)) == []


def test_pacemaker_may_never_notice_a_server_that_systemd_restarts(cluster: Cluster) -> None:
    killed: Any = SimpleNamespace(fault=KILL, design=work_out(cluster))
    frozen: Any = SimpleNamespace(fault=FREEZE, design=work_out(cluster))
    mariadb = Target(("ctl2",), "database", ("mariadb.service",), resources=("database-mariadb",))
    assert recovery.may_be_unnoticed(killed, mariadb)
    assert not recovery.may_be_unnoticed(frozen, mariadb)
    front = Target(("ctl2",), "front", ("haproxy.service",), resources=("front-balancer",))
    assert not recovery.may_be_unnoticed(killed, front)


def test_predicted_downtime_is_the_time_budget_of_check(cluster: Cluster) -> None:
    found = {
        failure: recovery.time_budgets(cluster, work_out(cluster), failure)["database"]
        for failure in ("node", "process")
    }
    assert 9 < found["node"].expected < 13
    assert found["process"].expected < found["node"].expected < found["node"].longest


def test_a_load_balancer_alone_gives_no_time_budget() -> None:
    """A request that a frozen server has waits for longer: 4 s were seen with Keystone, where 2.5 are expected."""
    file = Path(__file__).parents[3] / "examples/lab.yaml"
    openstack = loading.read(file.read_bytes(), str(file)).cluster
    alone = {"database", "image"}  # no other server could take over
    assert set(recovery.time_budgets(openstack, work_out(openstack), "process")) == alone
    assert set(recovery.time_budgets(openstack, work_out(openstack), "node")) == {"database", "identity", "image"}


class Node:
    """This machine as a node of a cluster that is a file."""

    name = "here"

    def __init__(self, cib: Path, temporary: Path) -> None:
        self.environment = {"PATH": os.environ["PATH"], "CIB_file": str(cib), "TMPDIR": str(temporary)}

    async def run(self, *argv: str, **_: object) -> Any:
        process = await asyncio.create_subprocess_exec(*argv, stdout=asyncio.subprocess.PIPE, env=self.environment)
        out, _ = await process.communicate()
        if process.returncode:
            raise HostError(f"it ended with {process.returncode}", where=self.name)
        return SimpleNamespace(stdout=out.decode())


def predict_recovery(cib: Path, folder: Path, lost: Sequence[str] = (), failed: Sequence[str] = ()) -> list[str]:
    (folder / "temporary").mkdir()
    node: Any = Node(cib, folder / "temporary")
    try:
        return [str(step) for step in asyncio.run(live.predict_recovery(node, lost=lost, failed=failed))]
    finally:
        assert list((folder / "temporary").iterdir()) == [], "nothing is left on the node"


@pytest.fixture
def cib(cluster: Cluster) -> Iterator[Path]:
    """The cluster's own, while nothing has failed; ctl2 is active."""
    design = work_out(cluster)
    evidence = read(designed.documents(design, cluster))
    assert evidence.pacemaker
    need("crm_simulate")
    with Scheduler(evidence, of_design(design, evidence.pacemaker)) as scheduler:
        yield scheduler._start().document


def test_the_scheduler_predicts_the_loss_of_a_node(cib: Path, tmp_path: Path) -> None:
    steps = predict_recovery(cib, tmp_path, lost=["ctl2"])
    assert steps[0] == "fence ctl2"
    assert "promote database-drbd on ctl1" in steps


def test_the_scheduler_predicts_a_restart(cib: Path, tmp_path: Path) -> None:
    steps = predict_recovery(cib, tmp_path, failed=["database-mariadb_monitor_5000@ctl2=7"])
    assert steps == ["stop database-mariadb on ctl2", "start database-mariadb on ctl2"]


def plan(cib: Path, folder: Path, fault: Fault, cluster: Cluster) -> RecoveryPlan | None:
    """The plan for a fault of the database on ctl2."""

    class Hosts:
        async def host(self, _name: str) -> Node:
            return Node(cib, folder)

    drill: Any = SimpleNamespace(fault=fault, cluster=cluster, design=work_out(cluster), hosts=Hosts())
    state: Any = SimpleNamespace(dc="ctl1")
    target = Target(("ctl2",), "database", ("mariadb.service",), ("database-mariadb",))
    return asyncio.run(recovery.predict(drill, target, None, state))


def test_a_killed_service_is_restarted_within_its_time_budget(cib: Path, tmp_path: Path, cluster: Cluster) -> None:
    found = plan(cib, tmp_path, KILL, cluster)
    assert found
    assert found.steps == (), "by systemd, probably before Pacemaker notices"
    assert found.takes == {"database": recovery.time_budgets(cluster, work_out(cluster), "process")["database"]}


def test_a_service_that_can_not_restart_moves(cib: Path, tmp_path: Path, cluster: Cluster) -> None:
    """Or there is no plan: crm_simulate 2.1 starts it again on the same node, which no cluster does."""
    found = plan(cib, tmp_path, BROKEN_CONFIGURATION, cluster)
    assert found is None or (str(found.steps[-1]), found.takes) == ("start database-mariadb on ctl1", {})


def test_a_fault_that_the_scheduler_can_not_simulate_has_no_plan(cib: Path, tmp_path: Path, cluster: Cluster) -> None:
    assert plan(cib, tmp_path, STRANGER, cluster) is None


def test_a_failed_simulation_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(HostError, match="it ended with"):
        predict_recovery(tmp_path / "nowhere", tmp_path)
