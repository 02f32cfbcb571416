"""The state of real clusters. Each file in `answers/` has the answers of three nodes at one moment.

ready               the cluster is ready, with the database on ctl2
takeover            2 s after a power failure of ctl2: ctl1 is being promoted
taken-over          4 s later: the database runs on ctl1
failed              5 s after mariadbd was killed on ctl1
pacemaker-stopped   Pacemaker was stopped on ctl3

In these, the database is on ctl1, and an operator has changed something:

standby             ctl2 is in standby
maintenance         ctl1 is in maintenance
disabled            `target-role=Stopped` for the database's volume
volume-down         `drbdadm down` on ctl2, before Pacemaker's next monitor
off                 Pacemaker was stopped on ctl2, then its power was cut
"""

import asyncio
import dataclasses
import json
import socket
from pathlib import Path

import pytest

from quorate.cluster.loading import load
from quorate.design import Design, work_out
from quorate.errors import HostError
from quorate.hosts import Endpoint, Hosts, Unreachable
from quorate.hosts.facts import HostState, UnitState
from quorate.hosts.inspection import host_state
from quorate.live import State, faults, interpret, readiness, unmet, wait_until_ready
from quorate.live.reading import requests
from quorate.live.state import Replica, ResourceState
from quorate.operations.routine import weaknesses
from quorate.services.blocks.links import WATCHERS
from quorate.services.blocks.replicated_filesystem import backing_disk_id

FILE = b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: drbd, on: [ctl1, ctl2]}}\n"
OPTIONS = (
    '<cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" '
    'stop-all-resources="false" stonith-timeout-ms="60000" priority-fencing-delay-ms="0"/>'
)
"""The cluster options in the format of crm_mon. The request for `ready` didn't include them."""

UNREACHABLE = "ctl2: it can't be reached: no answer within 10 s. If it is off, switch it on."


@pytest.fixture(scope="module")
def design() -> Design:
    """Without the monitors of links and disks, which these clusters don't have."""
    whole, later = work_out(load(FILE, "lab.yaml")), {WATCHERS, backing_disk_id("database")}
    return dataclasses.replace(whole, resources=tuple(each for each in whole.resources if each.id not in later))


def answers(name: str) -> dict[str, HostState | HostError]:
    said = json.loads((Path(__file__).parent / "answers" / f"{name}.json").read_text())
    return {
        node: Unreachable(answer["error"], where=node) if "error" in answer else host_state(node, answer)
        for node, answer in said.items()
    }


def state(name: str, design: Design) -> State:
    return interpret(answers(name), design)


def test_a_whole_cluster(design: Design) -> None:
    whole = state("ready", design)
    assert unmet(design, whole) == []
    assert whole.quorate
    assert whole.dc == "ctl2"
    assert whole.active == {"database": "ctl2"}
    assert whole.replicas["database"] == {
        "ctl1": Replica("Secondary", "UpToDate", "Connected"),
        "ctl2": Replica("Primary", "UpToDate", "Connected"),
    }
    assert whole.links["ctl1"] == {"ctl2": (True, True), "ctl3": (True, True)}
    assert whole.fencing["ctl1"].startswith("fence-ctl1 on ctl")
    assert ResourceState("database-drbd", "ctl2", "Promoted") in whole.resources
    assert ResourceState("database-drbd", "ctl1", "Unpromoted") in whole.resources
    assert whole.bans == ()


def test_during_a_failover_no_node_is_active(design: Design) -> None:
    middle = state("takeover", design)
    assert middle.active == {"database": None}
    assert not middle.nodes["ctl2"].reachable
    assert not middle.nodes["ctl2"].online
    assert unmet(design, middle) == [
        UNREACHABLE,
        "database-volume is incomplete: promoting on ctl1; expected 1 instances, 1 promoted.",
    ], "what waits for the promotion isn't listed"


def test_a_node_can_be_spared_while_its_own_instance_starts(design: Design) -> None:
    ready, own = state("ready", design), ResourceState("database-drbd", "ctl1", "Unpromoted")
    resources = tuple(dataclasses.replace(each, role="Starting") if each == own else each for each in ready.resources)
    starting = dataclasses.replace(ready, resources=resources)
    assert not [*weaknesses(design, starting, "ctl1")]
    assert "starting on ctl1" in next(weaknesses(design, starting, "ctl2"))


def test_after_a_failover_the_service_is_active_and_the_cluster_not_ready(design: Design) -> None:
    after = state("taken-over", design)
    assert after.quorate
    assert after.active == {"database": "ctl1"}
    assert set(after.replicas["database"]) == {"ctl1"}
    assert after.replicas["database"]["ctl1"].connection == "WFConnection"
    assert any("can't run on ctl2, because of constraint quorate-fence-database" in ban for ban in after.bans)
    assert unmet(design, after) == [UNREACHABLE], "the rest follows from that"


def test_a_failed_action_is_shown_with_its_reason(design: Design) -> None:
    failed = state("failed", design)
    assert failed.failed_actions == ("database-mariadb_monitor_5000 on ctl1: Not running",)
    reason = "database-mariadb_monitor_5000 on ctl1: Not running"
    assert unmet(design, failed) == [f"database-mariadb has failed on ctl1 ({reason})."]
    recovered = dataclasses.replace(failed, resources=state("ready", design).resources)
    assert unmet(design, recovered) == [f"A failed action: {reason}."]


def test_a_node_without_pacemaker_is_not_online_and_no_standby(design: Design) -> None:
    stopped = state("pacemaker-stopped", design)
    node = stopped.nodes["ctl3"]
    assert (node.reachable, node.online, node.standby) == (True, False, False)
    assert "ctl3 is not online: Pacemaker doesn't run." in unmet(design, stopped)


def test_a_minority_is_ignored(design: Design) -> None:
    """ctl1 is isolated and still reports a healthy cluster. ctl2 and ctl3 have quorum and another status."""
    mixed = answers("taken-over")
    alone, witness = answers("ready")["ctl2"], mixed["ctl1"]
    assert isinstance(alone, HostState)
    assert isinstance(witness, HostState)
    monitor = alone.outputs["crm_mon"]
    without = dataclasses.replace(monitor, stdout=monitor.stdout.replace('with_quorum="true"', 'with_quorum="false"'))
    mixed["ctl2"] = dataclasses.replace(alone, outputs={**alone.outputs, "crm_mon": without})
    assert interpret(mixed, design).active == {"database": "ctl1"}


@pytest.mark.parametrize(
    ("old", "new", "complaint"),
    [
        ("<nodes>", "<nodes>", None),
        ('stonith-enabled="true"', 'stonith-enabled="false"', "Fencing is switched off: "),
        ('stonith-enabled="true"', 'fencing-enabled="false"', "Fencing is switched off: "),
        ('maintenance-mode="false"', 'maintenance-mode="true"', "The cluster is in maintenance (maintenance-mode): "),
        ('stop-all-resources="false"', 'stop-all-resources="true"', "All resources are stopped "),
        (
            'name="ctl2" id="2" online="true" standby="false" standby_onfail="false" maintenance="false"',
            'name="ctl2" id="2" online="true" standby="false" standby_onfail="false" maintenance="true"',
            "ctl2 is in maintenance: ",
        ),
        (
            'id="fence-ctl1" resource_agent="stonith:fence_ipmilan" role="Started" active="true" orphaned="false" '
            'blocked="false" maintenance="false" managed="true"',
            'id="fence-ctl1" resource_agent="stonith:fence_ipmilan" role="Started" active="true" orphaned="false" '
            'blocked="false" maintenance="false" managed="false"',
            "fence-ctl1 is not managed on ctl2: ",
        ),
    ],
)
def test_disabled_actions(design: Design, old: str, new: str, complaint: str | None) -> None:
    told = answers("ready")
    for node, answer in told.items():
        assert isinstance(answer, HostState)
        monitor = answer.outputs["crm_mon"]
        text = monitor.stdout.replace("</summary>", OPTIONS + "</summary>")
        assert old in text
        said = dataclasses.replace(monitor, stdout=text.replace(old, new))
        told[node] = dataclasses.replace(answer, outputs={**answer.outputs, "crm_mon": said})
    missing = unmet(design, interpret(told, design))
    assert len(missing) == (complaint is not None)
    assert all(each.startswith(str(complaint)) for each in missing)


@pytest.mark.parametrize("silent", [["ctl1"], ["ctl2", "ctl3"], ["ctl1", "ctl2", "ctl3"]])
def test_nodes_without_an_answer(design: Design, silent: list[str]) -> None:
    partly = answers("ready") | {node: Unreachable("no answer", where=node) for node in silent}
    read = interpret(partly, design)
    assert [node for node in read.nodes if not read.nodes[node].reachable] == silent
    for node in silent:
        assert any(line.startswith(f"{node}: no answer.") for line in unmet(design, read))
    assert read.quorate == (len(silent) < 3)
    assert read.active["database"] == (None if len(silent) == 3 else "ctl2")


def test_a_host_without_python_or_pacemaker(design: Design) -> None:
    read = interpret({node: HostState(node, python=False) for node in design.hosts}, design)
    assert "ctl1 is not online: python3 isn't installed." in unmet(design, read)


@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        ({"fencing": {"ctl1": "fence-ctl1 is not started"}}, "ctl1 can't be fenced: fence-ctl1 is not started."),
        ({"fencing": {"ctl1": "fence-ctl1 on ctl2, fence-ctl1.a is not started"}}, "ctl1 lacks a fencing level: "),
        ({"quorate": False}, "The cluster has no quorum."),
        ({"dc": None}, "The cluster has no coordinator (DC)."),
        ({"links": {"ctl1": {"ctl2": (True, True)}, "ctl2": {"ctl1": (True, False)}}}, "link 1 between ctl1 and ctl2"),
        (
            {"replicas": {"database": {"ctl1": Replica("Secondary", "Inconsistent", "SyncTarget", 42.0)}}},
            "database on ctl1 is Inconsistent (SyncTarget, 42 % synchronised).",
        ),
        (
            {"replicas": {"database": {"ctl1": Replica("Unknown", "DUnknown", "Unconfigured")}}},
            "database isn't active on ctl1.",
        ),
        ({"resources": ()}, "database-volume isn't configured in the cluster."),
        ({"promotable": {"database-drbd": ("ctl2",)}}, "database-volume can't be promoted on ctl1"),
        ({"unheard": {"ctl2": ("management",)}}, "ctl2 has lost its link to management: no other node answers there."),
    ],
)
def test_each_unmet_condition_is_reported(design: Design, change: dict[str, object], complaint: str) -> None:
    whole = state("ready", design)
    spoilt = dataclasses.replace(whole, **change)  # type: ignore[arg-type]
    assert any(complaint in line for line in unmet(design, spoilt))


def with_monitor(name: str, *changes: tuple[str, str]) -> dict[str, HostState | HostError]:
    """The answers with changes in the output of crm_mon."""
    told = answers(name)
    for node, answer in told.items():
        if isinstance(answer, HostState):
            monitor = answer.outputs["crm_mon"]
            text = monitor.stdout
            for old, new in changes:
                assert old in text
                text = text.replace(old, new)
            outputs = {**answer.outputs, "crm_mon": dataclasses.replace(monitor, stdout=text)}
            told[node] = dataclasses.replace(answer, outputs=outputs)
    return told


def test_a_resource_whose_first_monitor_runs_is_started(design: Design) -> None:
    """After a start, or a change of its interval, crm_mon shows a monitor as `pending`."""
    monitored = with_monitor("ready", ('nodes_running_on="1"', 'nodes_running_on="1" pending="Monitoring"'))
    assert unmet(design, interpret(monitored, design)) == []


def test_a_node_without_an_answer_about_links_has_no_lost_link(design: Design) -> None:
    told = answers("ready")
    ctl1 = told["ctl1"]
    assert isinstance(ctl1, HostState)
    slow = dataclasses.replace(ctl1.outputs["links"], status=124, stdout="")
    told["ctl1"] = dataclasses.replace(ctl1, outputs={**ctl1.outputs, "links": slow})
    assert unmet(design, interpret(told, design)) == []


def test_a_link_that_one_node_has_lost_is_one_fault(design: Design) -> None:
    whole = state("ready", design)
    links = {node: {peer: (True, "ctl2" not in (node, peer)) for peer in peers} for node, peers in whole.links.items()}
    lost = dataclasses.replace(whole, links=links)
    assert unmet(design, lost) == ["Corosync's link 1 of ctl2 is down to all other nodes."]


def test_both_sides_of_a_lost_connection_are_one_fault(design: Design) -> None:
    sides = {
        "ctl1": Replica("Secondary", "UpToDate", "WFConnection"),
        "ctl2": Replica("Primary", "UpToDate", "WFConnection"),
    }
    apart = dataclasses.replace(state("ready", design), replicas={"database": sides})
    assert unmet(design, apart) == [
        "database is not connected to its peer on ctl1 (WFConnection) and ctl2 (WFConnection)."
    ]
    syncing = {
        "ctl1": Replica("Secondary", "Inconsistent", "SyncTarget", 42.0),
        "ctl2": Replica("Primary", "UpToDate", "SyncSource"),
    }
    behind = dataclasses.replace(apart, replicas={"database": syncing}, promotable={"database-drbd": ("ctl2",)})
    assert unmet(design, behind) == ["database on ctl1 is Inconsistent (SyncTarget, 42 % synchronised)."]


@pytest.mark.parametrize(
    ("name", "cause"),
    [
        ("standby", "ctl2 is in standby and runs no services; to end that, run: quorate maintain ctl2 --end"),
        ("maintenance", "ctl1 is in maintenance: Pacemaker doesn't start, stop or recover anything there; to end that"),
        ("disabled", "database-volume is disabled (target-role=Stopped); `quorate apply` enables it again."),
        ("volume-down", "database isn't active on ctl2."),
        ("off", UNREACHABLE),
    ],
)
def test_one_cause_is_one_line(name: str, cause: str) -> None:
    whole = work_out(load(FILE, "lab.yaml"))
    now = state(name, whole)
    [line] = unmet(whole, now)
    assert line.startswith(cause)
    assert faults(whole, now) == ([] if name in ("standby", "maintenance") else [line])


def test_a_service_without_any_node_is_reported(design: Design) -> None:
    """An outage isn't hidden by the reasons for it."""
    whole = state("ready", design)
    nodes = {name: dataclasses.replace(node, online=name == "ctl3") for name, node in whole.nodes.items()}
    resources = tuple(
        ResourceState(each.id, "", "Stopped") if each.id.startswith("database-") else each for each in whole.resources
    )
    missing = unmet(design, dataclasses.replace(whole, nodes=nodes, resources=resources, active={"database": None}))
    assert missing[-1] == "database-volume is stopped, because it can run only on ctl1 and ctl2."


def test_a_service_that_planned_work_stops_is_no_fault(design: Design) -> None:
    """Nobody has to wait for it: it starts when the operator ends the standby of a node."""
    whole = state("ready", design)
    resting = ("ctl1", "ctl2")
    nodes = {
        name: dataclasses.replace(node, online=name not in resting, standby=name in resting)
        for name, node in whole.nodes.items()
    }
    resources = tuple(
        ResourceState(each.id, "", "Stopped") if each.id.startswith("database-") else each for each in whole.resources
    )
    now = dataclasses.replace(whole, nodes=nodes, resources=resources, active={"database": None})
    assert faults(design, now) == []
    assert unmet(design, now) == ["database-volume is stopped, because it can run only on ctl1 and ctl2."]
    gone = {**nodes, "ctl2": dataclasses.replace(nodes["ctl2"], standby=False, problem="off")}
    assert len(faults(design, dataclasses.replace(now, nodes=gone))) == 2


def test_a_stopped_systemd_unit_is_reported(design: Design) -> None:
    unit = next(unit.name for unit in design.hosts["ctl1"].units if unit.name == "quorate-firewall.service")
    found = answers("ready")
    ctl1 = found["ctl1"]
    assert isinstance(ctl1, HostState)

    def with_unit(seen: UnitState) -> State:
        return interpret({**found, "ctl1": dataclasses.replace(ctl1, units={unit: seen})}, design)

    down = UnitState("loaded", "enabled", "failed", False)
    assert unmet(design, with_unit(down)) == [f"{unit} doesn't run on ctl1; `quorate apply` starts it."]
    assert unmet(design, with_unit(dataclasses.replace(down, active="active"))) == []


@pytest.mark.parametrize(
    ("listens", "unit_state", "complaint"),
    [
        (True, "active", None),
        (
            False,
            "active",
            "database doesn't listen at 10.20.0.20:3306 on ctl2, so clients can't connect. `quorate apply` restarts it "
            "with its current address and port.",
        ),
        (
            False,
            "activating",
            "database doesn't listen at 10.20.0.20:3306 on ctl2 yet: its unit is activating. Clients can connect "
            "when it has started. `journalctl -u mariadb.service` on this node shows the progress.",
        ),
    ],
)
def test_a_service_that_does_not_listen_at_its_address_is_reported(
    design: Design, listens: bool, unit_state: str, complaint: str | None
) -> None:
    asked = requests(design)
    assert [asked[host].listeners for host in design.hosts] == [{"10.20.0.20:3306"}, {"10.20.0.20:3306"}, frozenset()]
    unit = UnitState("loaded", "disabled", unit_state, False)
    found = {
        host: dataclasses.replace(
            state, units={"mariadb.service": unit}, listeners={"10.20.0.20:3306": listens and host == "ctl2"}
        )
        for host, state in answers("ready").items()
        if isinstance(state, HostState)
    }
    assert unmet(design, interpret(found, design)) == ([complaint] if complaint else [])


def test_a_service_on_two_nodes_is_reported(design: Design) -> None:
    whole = state("ready", design)
    torn = tuple(
        dataclasses.replace(each, node="ctl1") if each.id == "database-address" else each for each in whole.resources
    )
    missing = unmet(design, dataclasses.replace(whole, resources=torn))
    assert len(missing) == 1
    assert "The resources of database run on different nodes" in missing[0]
    assert "database-address on ctl1" in missing[0]


def test_a_dead_link_is_reported_without_its_ban(design: Design) -> None:
    """While the rule for dead links applies, crm_mon of Pacemaker 3.0.0 adds a ban with the rule's id, not the
    constraint's.
    """
    dead = """
  <node_attributes>
    <node name="ctl1"><attribute name="link-management" value="1"/></node>
    <node name="ctl2">
      <attribute name="link-management" value="0"/>
      <attribute name="master-database-drbd" value="10000"/>
    </node>
  </node_attributes>
  <bans>
    <ban id="database-volume-where-management-is-linked-rule" resource="database-volume" node="ctl2" weight="-2000"
         promoted-only="true" master_only="true"/>
  </bans>
</pacemaker-result>"""
    found = dict(answers("ready"))
    for node, answer in found.items():
        assert isinstance(answer, HostState)
        said = answer.outputs["crm_mon"]
        told = dataclasses.replace(said, stdout=said.stdout.replace("</pacemaker-result>", dead))
        found[node] = dataclasses.replace(answer, outputs={**answer.outputs, "crm_mon": told})
    now = interpret(found, design)
    assert now.unheard == {"ctl2": ("management",)}
    assert now.bans == ()
    assert unmet(design, now) == ["ctl2 has lost its link to management: no other node answers there."]


@pytest.mark.parametrize(
    ("brokers", "role", "complaints"),
    [
        ({"ctl1": "ctl1", "ctl2": "ctl2 ctl3", "ctl3": "ctl2 ctl3"}, "Started", 1),
        ({"ctl1": "ctl1 ctl2 ctl3", "ctl2": "ctl1 ctl2 ctl3", "ctl3": "ctl1 ctl2 ctl3"}, "Started", 0),
        ({"ctl1": "ctl1 ctl2 ctl3", "ctl2": "ctl1 ctl2 ctl3"}, "Started", 0),
        ({"ctl1": "ctl1", "ctl2": "ctl2 ctl3", "ctl3": "ctl2 ctl3"}, "Starting", 0),
    ],
    ids=["apart", "together", "one doesn't answer", "still joining"],
)
def test_separate_clusters_of_brokers_are_reported(brokers: dict[str, str], role: str, complaints: int) -> None:
    design = work_out(load(b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {messaging: }\n", "lab.yaml"))
    assert requests(design)["ctl2"].broker == f"{design.services['messaging'].addresses[1]}:25672"
    said = answers("ready")
    seen_by = {
        host: dataclasses.replace(each, members=tuple(brokers[host].split()) if host in brokers else ())
        for host, each in said.items()
        if isinstance(each, HostState)
    }
    whole = interpret(seen_by, design)
    running = tuple(ResourceState("messaging-broker", host, role) for host in design.hosts)
    found = [each for each in unmet(design, dataclasses.replace(whole, resources=running)) if "queues" in each]
    assert len(found) == complaints
    assert all("ctl1 | ctl2, ctl3" in each and "join_cluster rabbit@ctl2" in each for each in found)


def test_a_service_that_is_still_starting_is_reported() -> None:
    """Its start may have succeeded in Pacemaker's view."""
    services = b"{database: , identity: }"
    design = work_out(load(b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: " + services + b"\n", "lab.yaml"))
    assert "keystone.service" in requests(design)["ctl3"].units
    found = dict(answers("ready"))
    for host, active in {"ctl2": "active", "ctl3": "activating"}.items():
        seen = found[host]
        assert isinstance(seen, HostState)
        units = {**seen.units, "keystone.service": UnitState("loaded", "disabled", active, False)}
        found[host] = dataclasses.replace(seen, units=units)
    missing = [each for each in unmet(design, interpret(found, design)) if "keystone.service" in each]
    assert missing == ["keystone.service is still starting on ctl3."]


def test_a_starting_unit_beside_an_api_is_reported_once() -> None:
    """It was reported as stopped, too."""
    services = b"{database: , messaging: , identity: , placement: , image: , network: , compute: }"
    design = work_out(load(b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: " + services + b"\n", "lab.yaml"))
    seen = answers("ready")["ctl1"]
    assert isinstance(seen, HostState)
    beside = {"nova-api.service": "active", "nova-conductor.service": "activating"}
    units = {name: UnitState("loaded", "disabled", active, False) for name, active in beside.items()}
    found = interpret({"ctl1": dataclasses.replace(seen, units=units)}, design)
    assert found.starting == {"ctl1": ("nova-conductor.service",)}
    assert found.units_down == {}


def test_a_slow_first_answer_is_awaited(design: Design, monkeypatch: pytest.MonkeyPatch) -> None:
    calls = []

    async def read(_hosts: Hosts, _design: Design) -> State:
        calls.append(await asyncio.sleep(0.1))
        return interpret(answers("ready"), design)

    monkeypatch.setattr(readiness, "read", read)
    found = asyncio.run(wait_until_ready(Hosts([]), design, lambda _line: None, timeout=0.01))
    assert not faults(design, found)
    assert len(calls) == 1


def test_a_timeout_without_any_answer_has_a_reason(
    design: Design, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("quorate.hosts.connecting.CONNECT_TIMEOUT", 0.2)
    config = tmp_path / "ssh_config"
    config.write_text("")
    with socket.create_server(("127.0.0.1", 0)) as silent:  # accepts connections, and never answers
        endpoints = [Endpoint(name, "127.0.0.1", port=silent.getsockname()[1]) for name in design.hosts]

        async def wait() -> None:
            async with Hosts(endpoints, config) as hosts:
                await wait_until_ready(hosts, design, lambda _line: None, timeout=0.2)

        with pytest.raises(HostError, match="no answer within"):
            asyncio.run(wait())
