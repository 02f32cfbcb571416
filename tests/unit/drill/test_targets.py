"""The target of a drill: from `--on` to nodes, or to a helpful message."""

import pytest
from tests.unit.converge.test_compute_nodes import DESIGN as CLOUD

from quorate.cluster.model import Cluster
from quorate.design import Design, work_out
from quorate.drill.faults import KILL, POWER_LOSS, Tools, targets
from quorate.errors import InputError, Refused
from quorate.live.state import State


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
