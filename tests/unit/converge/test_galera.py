"""Changes of a Galera cluster, and of the way in which the database is replicated."""

import asyncio
import dataclasses
from collections.abc import Mapping

import pytest

from quorate.cluster.loading import load
from quorate.converge import obstacles
from quorate.design import work_out
from quorate.hosts.facts import CommandOutput, FileState, GaleraState, HostState, Request, SqlState, UnitState
from quorate.hosts.waiting import Patience
from quorate.services.database import galera
from quorate.services.database import mariadb as database
from quorate.steps.data.databases import SetVariables
from quorate.steps.pacemaker import managed, restarts
from quorate.steps.pacemaker.managed import Managed
from quorate.steps.pacemaker.restarts import RestartManaged

from .settled import CLUSTER, DESIGN, MONITOR, Recorder, settled

TEXT = b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: galera}}\n"
GALERA = load(TEXT, "lab.yaml")
GALERA_DESIGN = work_out(GALERA)


def test_a_database_is_not_replaced_by_an_empty_one() -> None:
    assert obstacles.find(CLUSTER, DESIGN, settled()) == []
    position = {galera.POSITION: FileState("", 0o600, "mysql", "mysql")}
    state = settled()["ctl3"]
    in_cluster = settled() | {"ctl3": dataclasses.replace(state, files={**state.files, **position})}
    [found] = obstacles.find(CLUSTER, DESIGN, in_cluster)
    assert "in a Galera cluster" in found.what
    assert galera.POSITION in obstacles.requests(CLUSTER)["ctl3"].files


def test_every_server_gets_changed_variables() -> None:
    step = SetVariables(tuple(GALERA.nodes), {"max_connections": "10"})
    found = {"ctl1": "10", "ctl2": "20", "ctl3": "20"}
    view = {name: HostState(name, sql=SqlState(variables={"max_connections": each})) for name, each in found.items()}
    assert step.differs(view) == "max_connections is 20"
    hosts = Recorder()
    asyncio.run(step.do(hosts, view, lambda _line: None))  # type: ignore[arg-type]
    assert len([argv for argv, _ in hosts.ran if argv[0] == "mariadb"]) == 2


def server() -> Managed:
    """The resource with the servers."""
    return next(each for each in managed.managed(GALERA_DESIGN) if each.unit == database.UNIT)


def test_no_server_restarts_while_another_is_in_standby() -> None:
    path = server().files["ctl1"][0]
    outdated = HostState(
        "ctl1",
        files={path: FileState("", 0o644, "root", "root", written=2.0)},
        units={database.UNIT: UnitState("loaded", "disabled", "active", stale=False, started=1.0)},
    )
    for change, postponed in (("", False), ('standby="true"', True)):
        monitor = MONITOR.replace('<node name="ctl3"', f'<node name="ctl3" {change}')
        view = {name: HostState(name) for name in ("ctl2", "ctl3")}
        view["ctl1"] = dataclasses.replace(outdated, outputs={"crm_mon": CommandOutput(0, monitor, "")})
        assert server().outdated(view) == ["ctl1"]
        assert bool(server().postponed(view)) is postponed


def test_a_server_restarts_only_while_the_others_have_all_data(monkeypatch: pytest.MonkeyPatch) -> None:
    states = iter([("Joining", False), ("Joined", False), ("Synced", True)])

    async def inspect(_hosts: object, requests: Mapping[str, Request]) -> dict[str, HostState]:
        assert requests["ctl2"].galera == "10.20.0.12:4570"
        state, healthy = next(states)
        others = {name: HostState(name, galera=GaleraState(True, "Synced")) for name in requests}
        return others | {"ctl2": HostState("ctl2", galera=GaleraState(healthy, state))}

    monkeypatch.setattr(restarts, "inspect_hosts", inspect)
    monkeypatch.setattr(restarts, "Patience", lambda seconds, _every: Patience(seconds, 0))
    said: list[str] = []
    asyncio.run(RestartManaged(server())._wait_for_data(Recorder(), said.append))  # type: ignore[arg-type]
    assert said == ["waiting for current data on ctl2"]
    assert next(states, None) is None
