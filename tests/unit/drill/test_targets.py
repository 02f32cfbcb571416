"""The target of a drill: from `--on` to nodes, or to a helpful message."""

import asyncio
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from tests.unit.converge.test_compute_nodes import DESIGN as CLOUD

from quorate.cluster.model import Cluster
from quorate.design import Design, work_out
from quorate.drill.faults import FAULTS, KILL, POWER_LOSS, Tools, targets
from quorate.drill.judgement.replicas import movable
from quorate.drill.run.programs import of_cloud
from quorate.drill.tools.processes import UnitProcesses
from quorate.errors import InputError, Refused
from quorate.live.state import State
from quorate.site import Site


@pytest.fixture
def design(cluster: Cluster) -> Design:
    return work_out(cluster)


def state(active: str | None) -> State:
    return State(
        nodes={},
        quorate=True,
        dc="ctl3",
        resources=(),
        replicas={},
        links={},
        fencing={},
        failed_actions=(),
        active={"database": active},
    )


@pytest.mark.parametrize(
    ("text", "active", "nodes"),
    [
        ("active:database", "ctl1", ["ctl1"]),
        ("active:database", "ctl2", ["ctl2"]),
        ("standby:database", "ctl1", ["ctl2"]),
        ("standby:database", "ctl2", ["ctl1"]),
        ("ctl3", "ctl1", ["ctl3"]),
        ("ctl3,ctl1", "ctl1", ["ctl3", "ctl1"]),
        ("all", "ctl1", ["ctl1", "ctl2", "ctl3"]),
        ("ctl2:database", "ctl1", ["ctl2"]),
    ],
)
def test_targets_by_role_and_by_name(design: Design, text: str, active: str, nodes: list[str]) -> None:
    target = targets.resolve(targets.parse(text, design), design, state(active))
    assert list(target.nodes) == nodes
    assert target.units == (("mariadb.service",) if ":" in text else ())
    assert target.resources == (("database-mariadb",) if ":" in text else ())


def test_a_unit_on_a_node(design: Design) -> None:
    target = targets.resolve(targets.parse("ctl3:corosync.service", design), design, state("ctl1"))
    assert (target.nodes, target.units, target.resources) == (("ctl3",), ("corosync.service",), ())


def test_a_node_that_cannot_run_the_service_is_refused(design: Design) -> None:
    target = targets.resolve(targets.parse("ctl3:database", design), design, state("ctl1"))
    with pytest.raises(Refused, match="no processes of its own on ctl3"):
        KILL.check(target, Tools())


def test_a_service_fault_needs_a_service_as_its_target(design: Design) -> None:
    with pytest.raises(InputError, match="kill needs a service on a node"):
        KILL.check_aim(targets.parse("ctl3", design))
    POWER_LOSS.check_aim(targets.parse("ctl3", design))


@pytest.mark.parametrize(
    ("text", "helps"),
    [
        ("active:databse", "Did you mean `active:database`?"),
        ("activ:database", "Did you mean `active:database`?"),
        ("active:", "Choose one of: `database`"),
        ("ctl", "Did you mean `ctl"),
        ("database", "Did you mean `active:database`?"),
        ("ctl1,ctl", "Did you mean `ctl1,ctl"),
        ("", "Choose one of: `ctl1`, `ctl2`, `ctl3`, `active:database`, `standby:database`, `all`"),
    ],
)
def test_invalid_targets_get_a_suggestion(design: Design, text: str, helps: str) -> None:
    with pytest.raises(InputError) as error:
        targets.parse(text, design)
    assert helps in error.value.todo
    assert error.value.exit_status == 2


def test_an_inactive_service_is_refused(design: Design) -> None:
    with pytest.raises(Refused):
        targets.resolve(targets.parse("active:database", design), design, state(None))


def test_programs_of_compute_nodes_are_targets() -> None:
    target = targets.resolve(targets.parse("cmp2:libvirtd.service", CLOUD), CLOUD, state("ctl1"))
    assert (target.nodes, target.units, target.resources) == (("cmp2",), ("libvirtd.service",), ())


ON_CEPH = Site.open(Path(__file__).parents[3] / "examples/cloud-ceph.yaml").design


def on_ceph(text, volume_service=("ctl2",)):
    """ctl1 has the API address."""
    now = SimpleNamespace(active=dict.fromkeys(ON_CEPH.services, "ctl1"), started=lambda _: volume_service)
    return targets.resolve(targets.parse(text, ON_CEPH), ON_CEPH, now)


@pytest.mark.parametrize("place", ["active", "ctl1", "ctl3"])
def test_a_service_s_single_programs_are_hit_only_where_they_run(place):
    assert on_ceph(f"{place}:block-storage").units == ("cinder-api.service", "cinder-scheduler.service")
    assert len(on_ceph("ctl2:block-storage").units) == 4


@pytest.mark.parametrize("unit", ["cinder-volume.service", "cinder-backup.service"])
def test_a_series_finds_single_programs(unit):
    series = of_cloud(SimpleNamespace(design=ON_CEPH, server=SimpleNamespace(host="cmp1")))
    assert [on_ceph(text).nodes for text in series if unit in text] == [("ctl2",)]
    assert not movable(ON_CEPH, unit), "`--repeat` leaves it where it is"
    with pytest.raises(Refused, match="active on no node"):
        on_ceph(f"active:{unit}", ())


@pytest.mark.parametrize("fault", ["kill", "freeze", "kill-loop", "freeze-awhile"])
@pytest.mark.parametrize(("unit", "whom"), [("libvirtd.service", "main"), ("nova-compute.service", "all")])
def test_a_fault_of_libvirt_spares_the_servers(fault, unit, whom):
    calls = AsyncMock()
    tools = Tools(processes=UnitProcesses(calls), commands=calls)
    asyncio.run(FAULTS[fault].inject(tools, on_ceph(f"cmp1:{unit}")))
    [harmful] = (text for text in map(str, calls.mock_calls) if "SIGKILL" in text or "SIGSTOP" in text)
    assert f"--kill-whom={whom}" in harmful
