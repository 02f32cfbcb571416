"""When units are restarted or reloaded, and where not."""

import asyncio
import dataclasses
from collections.abc import Callable, Mapping
from pathlib import Path

import pytest
from lxml import etree

from quorate.cluster.loading import load
from quorate.converge import plan
from quorate.converge.plan import steps
from quorate.design import cib as design_cib
from quorate.design import work_out
from quorate.design.firewall import RULES, UNIT
from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import CommandFailed
from quorate.hosts.facts import CommandOutput, FileState, HostState, UnitState
from quorate.steps.pacemaker import managed, restarts
from quorate.steps.pacemaker.managed import unread_files
from quorate.steps.step import Phase

from .api_services import BEGUN, CLUSTER, DESIGN, FILE, LATER, STEPS, due, secret, settled, with_file
from .settled import MONITOR, Recorder

KEYSTONE, HAPROXY = "/etc/keystone/keystone.conf", "/etc/quorate/haproxy.cfg"


def test_only_a_clone_with_outdated_files_is_restarted() -> None:
    found = due(with_file("ctl2", KEYSTONE, LATER))
    assert found == ["cluster: restart identity-api-clone, one host at a time (its files have changed on ctl2)"]


def test_a_host_that_has_lost_quorum_restarts_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its Pacemaker would accept the ban, but the CIB of a minority must not change."""
    isolated = MONITOR.replace('with_quorum="true"', 'with_quorum="false"')

    async def inspect(_hosts: object, name: str, _request: object) -> HostState:
        return HostState(name, outputs={"crm_mon": CommandOutput(0, isolated, "")})

    monkeypatch.setattr(restarts, "inspect_host", inspect)
    [step] = [each for each in STEPS if each.title.startswith("restart identity-api-clone")]
    hosts = Recorder()
    with pytest.raises(HostError, match=r"ctl2: .*quorum"):
        asyncio.run(step.do(hosts, with_file("ctl2", KEYSTONE, LATER), lambda _line: None))  # type: ignore[arg-type]
    assert not [argv for argv, _ in hosts.ran if "--modify" in argv]


def test_haproxy_learns_of_the_apis_of_workers_too() -> None:
    design = work_out(load(Path("examples/cloud-ceph.yaml").read_bytes(), ""))
    backends = {each.primitive: each.backends.get("ctl2", ()) for each in managed.managed(design)}
    assert [address.partition(":")[0] for address in backends["compute-api"]] == ["10.20.0.12"] * 2
    assert not backends["block-storage-volume"]


LEFT = (
    '<cib><configuration><constraints><rsc_location id="cli-ban-identity-api-clone-on-ctl3" rsc="identity-api-clone">'
    '<rule id="r" score="-INFINITY">{}</rule></rsc_location></constraints></configuration></cib>'
)


@pytest.mark.parametrize(
    ("lifetime", "expected"),
    [
        ('<date_expression id="e" operation="lt" end="2026-11-23 01:00:00Z"/>', ["an earlier restart on ctl3"]),
        ("", []),
    ],
)
def test_the_ban_of_an_interrupted_restart_is_removed_and_an_operator_s_is_not(
    lifetime: str, expected: list[str]
) -> None:
    view = settled()
    cib = CommandOutput(0, LEFT.format(lifetime), "")
    told = {**view, "ctl2": dataclasses.replace(view["ctl2"], outputs={**view["ctl2"].outputs, "cib": cib})}
    found = due(told)
    assert len(found) == len(expected)
    assert all(why in line for why, line in zip(expected, found, strict=True))


def reloads(view: Mapping[str, HostState]) -> list[str]:
    return [each.why for each in plan.differing(STEPS, view, Phase.ADDRESSES)]


def test_haproxy_is_reloaded_once() -> None:
    assert reloads(with_file("ctl3", HAPROXY, LATER + 1)) == ["its files have changed on ctl3"]
    assert reloads(with_file("ctl3", HAPROXY, LATER)) == [], "the reload was after the start"


@pytest.mark.parametrize(("address", "count"), [("10.20.0.99", 1), (str(CLUSTER.front.ip), 0)])
def test_a_new_address_of_the_api_is_an_announced_outage(address: str, count: int) -> None:
    cib = etree.tostring(design_cib.initial(DESIGN), encoding="unicode")
    assert f'name="ip" value="{CLUSTER.front.ip}"' in cib
    outputs = {
        "crm_mon": CommandOutput(0, MONITOR, ""),
        "cib": CommandOutput(
            0, cib.replace(f'name="ip" value="{CLUSTER.front.ip}"', f'name="ip" value="{address}"'), ""
        ),
    }
    view = {host: dataclasses.replace(state, outputs=outputs) for host, state in settled().items()}
    assert len(restarts.outages(DESIGN, view)) == count
    planned, _ = plan.foreseen(STEPS, view)
    [why] = [each.why for each in planned if each.step.title == "reload haproxy.service"]
    assert ("the API is unreachable until this reload" in why) == bool(count)


def test_the_plan_has_the_restarts_that_its_files_require() -> None:
    """Every file differs, so every service that runs will have to read its files again."""
    assert not [each for each in plan.differing(STEPS, settled()) if "restart " in each.step.title]
    planned, written = plan.foreseen(STEPS, settled())
    titles = [each.step.title for each in planned]
    assert "restart identity-api-clone, one host at a time" in titles
    assert "start systemd units" in titles
    assert titles.index("write /etc/keystone/keystone.conf") < titles.index("reload haproxy.service")
    assert any("mariadb.service on ctl1" in notice for notice in restarts.notices(DESIGN, written))


def resting(**changes: str) -> dict[str, HostState]:
    """Keystone runs with outdated files on ctl1 and ctl2. `changes` are those of the other nodes, or of the cluster."""
    running = "".join(
        f'<resource id="identity-api" role="Started" failed="false"><node name="{name}"/></resource>'
        for name in DESIGN.hosts
        if changes.get(name) != 'standby="true"'
    )
    monitor = MONITOR.replace("<resources/>", f"<resources>{running}</resources>")
    monitor = monitor.replace("</summary>", f"<cluster_options {changes.get('cluster', '')}/></summary>")
    for name in DESIGN.hosts:
        monitor = monitor.replace(f'<node name="{name}" online', f'<node name="{name}" {changes.get(name, "")} online')
    view = {**settled(), "ctl1": with_file("ctl1", KEYSTONE, LATER)["ctl1"]}
    return {
        host: dataclasses.replace(state, outputs={"crm_mon": CommandOutput(0, monitor, "")})
        for host, state in view.items()
    }


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({}, ""),
        ({"ctl2": 'standby="true"'}, ""),
        ({"ctl2": 'standby="true"', "ctl3": 'standby="true"'}, "it runs on no other host while ctl2 and ctl3 are"),
        ({"ctl1": 'maintenance="true"'}, "Pacemaker restarts nothing there in maintenance"),
        ({"cluster": 'maintenance-mode="true"'}, "Pacemaker restarts nothing there in maintenance"),
    ],
    ids=["all nodes", "one in standby", "the others in standby", "in maintenance", "the cluster in maintenance"],
)
def test_restarts_wait_for_the_end_of_planned_work(changes: dict[str, str], reason: str) -> None:
    view = resting(**changes)
    assert len(due(view)) == (not reason)
    notices = restarts.notices(DESIGN, view)
    assert len(notices) == bool(reason)
    assert all(reason in notice and "Run `quorate apply` again" in notice for notice in notices)


def test_a_new_address_of_the_database_needs_the_end_of_maintenance() -> None:
    view = at_old_address(DESIGN, "database-mariadb")
    assert restarts.obstacles(DESIGN, view) == []
    monitor = view["ctl1"].outputs["crm_mon"].stdout
    paused = monitor.replace("</summary>", '<cluster_options maintenance-mode="true"/></summary>')
    outputs = {"crm_mon": CommandOutput(0, paused, "")}
    view = {host: dataclasses.replace(state, outputs=outputs) for host, state in view.items()}
    [obstacle] = restarts.obstacles(DESIGN, view)
    assert obstacle.host == "ctl1"


def test_haproxy_is_not_reloaded_with_invalid_files() -> None:
    """A failed reload changes the time of the unit's state like a successful one, so it must not happen."""
    [step] = [each for each in STEPS if isinstance(each, restarts.ReloadManaged)]
    hosts = Recorder(fails="haproxy")
    with pytest.raises(CommandFailed):
        asyncio.run(step.do(hosts, with_file("ctl3", HAPROXY, LATER + 1), lambda _line: None))  # type: ignore[arg-type]
    assert "systemctl" not in {argv[0] for argv, _ in hosts.ran}


def test_a_single_resource_is_not_restarted() -> None:
    view = with_file("ctl1", "/etc/mysql/mariadb.conf.d/90-quorate.cnf", LATER)
    assert due(view) == []
    [notice] = restarts.notices(DESIGN, view)
    assert "mariadb.service on ctl1" in notice
    assert "quorate restart database" in notice


def at_old_address(
    design: Design, resource: str, changed: str = "", unit_state: str = "active"
) -> dict[str, HostState]:
    """The only instance of a service runs on ctl1, and nothing listens at the design's address and port."""
    running = f'<resource id="{resource}" role="Started" failed="false"><node name="ctl1"/></resource>'
    monitor = MONITOR.replace("<resources/>", f"<resources>{running}</resources>")
    [(unit, service)] = [(unit, each) for unit, each in design.single_services.items() if resource in each.resources]
    view = with_file("ctl1", changed, LATER) if changed else settled()
    return {
        host: dataclasses.replace(
            state,
            outputs={"crm_mon": CommandOutput(0, monitor, "")},
            units={**state.units, unit: dataclasses.replace(state.units[unit], active=unit_state)},
            listeners={service.socket: False},
        )
        for host, state in view.items()
        if host in service.hosts
    } | {host: state for host, state in view.items() if host not in service.hosts}


MARIADB = "/etc/mysql/mariadb.conf.d/90-quorate.cnf"
OUTAGE = "the database is unreachable for the time of one restart"


@pytest.mark.parametrize("changed", ["", MARIADB], ids=["before its file is written", "afterwards"])
def test_a_single_resource_that_does_not_listen_at_its_address_is_restarted(changed: str) -> None:
    view = at_old_address(DESIGN, "database-mariadb", changed)
    [planned] = plan.differing(STEPS, view, Phase.ADDRESSES)
    assert planned.step.title == "restart database-mariadb"
    assert planned.why == f"it doesn't listen at 10.20.0.20:3306 on ctl1; {OUTAGE}"
    assert restarts.notices(DESIGN, view) == [], "no operator needs to restart it"
    [outage] = restarts.outages(DESIGN, view)
    assert OUTAGE[1:] in outage
    phases = list(Phase)
    assert phases.index(Phase.ADDRESSES) == phases.index(Phase.CONFIGURATION) + 1
    assert phases.index(Phase.ADDRESSES) < phases.index(Phase.SCHEMAS)


def test_a_single_resource_that_listens_or_starts_is_not_restarted() -> None:
    starting = at_old_address(DESIGN, "database-mariadb", unit_state="activating")
    listening = {
        host: dataclasses.replace(state, listeners=dict.fromkeys(state.listeners, True))
        for host, state in at_old_address(DESIGN, "database-mariadb", MARIADB).items()
    }
    for view in (settled(), starting, listening):
        assert plan.differing(STEPS, view, Phase.ADDRESSES) == []
        assert restarts.outages(DESIGN, view) == []
    assert len(restarts.notices(DESIGN, listening)) == 1, "other changes are left to an operator"


def test_a_single_broker_that_does_not_listen_at_its_address_is_restarted() -> None:
    design = work_out(load(FILE.replace(b"messaging: ", b"messaging: {replicated_by: drbd}"), "lab.yaml"))
    view = at_old_address(design, "messaging-broker")
    [planned] = plan.differing(steps(design, secret), view, Phase.ADDRESSES)
    assert planned.step.title == "restart messaging-broker"
    assert "messaging is unreachable for the time of one restart" in planned.why


def test_its_restart_does_not_wait_for_other_services() -> None:
    """Pacemaker restarts all API services when the database's address changes. That can take a minute."""
    view = at_old_address(DESIGN, "database-mariadb")
    [planned] = plan.differing(STEPS, view, Phase.ADDRESSES)
    hosts = Recorder()
    asyncio.run(planned.step.do(hosts, view, lambda _line: None))  # type: ignore[arg-type]
    restart = ("crm_resource", "--restart", "--resource", "database-mariadb", "--timeout=300")
    assert [argv for argv, _ in hosts.ran] == [("ctl1",), restart]


def test_a_clone_with_one_instance_is_a_single_resource() -> None:
    design = work_out(load(FILE.replace(b"image: ", b"image: , block-storage: "), "lab.yaml"))
    cloned = {each.unit: each.is_cloned for each in managed.managed(design) if each.unit.startswith("cinder-")}
    assert cloned == {"cinder-api.service": True, "cinder-volume.service": False}


@pytest.mark.parametrize(
    ("path", "restarted"),
    [
        ("/etc/systemd/system/glance-api.service", "ctl2"),
        ("/etc/quorate/tls/image.pem", "ctl2"),
        ("/etc/glance/glance-api.conf", "ctl1, ctl2"),
    ],
    ids=["while it is active", "its old certificate is valid", "its old password is rejected"],
)
def test_the_active_glance_is_not_restarted(path: str, restarted: str) -> None:
    """Two instances run, and one is active."""
    serves = '<resource id="image-filesystem" role="Started" failed="false"><node name="ctl1"/></resource>'
    monitor = {"crm_mon": CommandOutput(0, MONITOR.replace("<resources/>", f"<resources>{serves}</resources>"), "")}
    changed = {**with_file("ctl1", path, LATER), "ctl2": with_file("ctl2", path, LATER)["ctl2"]}
    view = {host: dataclasses.replace(state, outputs=monitor) for host, state in changed.items()}
    [line] = due(view)
    assert f"restart image-api-clone, one host at a time (its files have changed on {restarted})" in line
    announced = ["Clients can't reach image-api for the time of one restart: its file with passwords changes."]
    assert restarts.outages(DESIGN, view) == (announced if "ctl1" in restarted else [])
    command = "quorate restart image"
    assert [notice.rpartition(": ")[2] for notice in restarts.notices(DESIGN, view)] == [command] * (
        "," not in restarted
    )


def test_a_stopped_unit_is_not_outdated() -> None:
    view = with_file("ctl2", KEYSTONE, LATER)
    stopped = dataclasses.replace(view["ctl2"].units["keystone.service"], active="inactive")
    units = {**view["ctl2"].units, "keystone.service": stopped}
    assert due({**view, "ctl2": dataclasses.replace(view["ctl2"], units=units)}) == []


def unit(change: Callable[[UnitState], UnitState]) -> dict[str, HostState]:
    view = settled()
    units = {**view["ctl1"].units, "memcached.service": change(view["ctl1"].units["memcached.service"])}
    return {**view, "ctl1": dataclasses.replace(view["ctl1"], units=units)}


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (lambda state: state, None),
        (lambda state: dataclasses.replace(state, active="failed"), "memcached.service doesn't run"),
        (
            lambda state: dataclasses.replace(state, started=BEGUN),
            "memcached.service has yet to read /etc/systemd/system/memcached.service.d/quorate.conf",
        ),
    ],
)
def test_units_that_systemd_runs(change: Callable[[UnitState], UnitState], expected: str | None) -> None:
    [step] = [each for each in STEPS if each.host == "ctl1" and each.title == "start systemd units"]
    assert step.differs(unit(change)) == expected


def test_units_of_systemd_are_restarted_and_not_reloaded() -> None:
    """After a reload, the firewall would still count as outdated."""
    [step] = [each for each in STEPS if each.host == "ctl1" and each.title == "start systemd units"]
    hosts = Recorder()
    view = with_file("ctl1", RULES, LATER)
    asyncio.run(step.do(hosts, view, lambda _line: None))  # type: ignore[arg-type]
    assert hosts.ran[1:] == [(("systemctl", "restart", "--", UNIT), None)]


@pytest.mark.parametrize(("written", "unread"), [(1.0, []), (3.0, ["file"])])
def test_a_unit_that_still_starts_may_have_read_the_old_file(written: float, unread: list[str]) -> None:
    unit = UnitState("loaded", "disabled", "activating", False, started=2.0)
    state = HostState("ctl3", units={"unit": unit}, files={"file": FileState("", 0o644, "root", "root", written)})
    assert unread_files("unit", ("file",), state) == unread
