"""Pacemaker's configuration. If Pacemaker's tools and schemas are installed, they check it."""

import dataclasses
import re
import subprocess
from pathlib import Path

import pytest
from lxml import etree
from tests.programs import need

from quorate.cluster.model import Cluster
from quorate.design import Design, cib, corosync, work_out

SCHEMAS = Path("/usr/share/pacemaker")

FENCED = """
<rsc_location id="quorate-fence-database" rsc="database-volume">
  <rule id="quorate-fence-database-rule" role="Promoted" score="-INFINITY">
    <expression id="quorate-fence-database-node" attribute="#uname" operation="ne" value="ctl1"/>
  </rule>
</rsc_location>"""


@pytest.fixture
def design(cluster: Cluster) -> Design:
    return work_out(cluster)


def live(properties: str = "", resources: str = "", constraints: str = "", status: str = "") -> etree._Element:
    """The CIB of a running cluster, with some elements of Pacemaker or an operator."""
    return etree.fromstring(f"""
    <cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="7" num_updates="3" admin_epoch="0"
         have-quorum="1" dc-uuid="3">
      <configuration>
        <crm_config>
          <cluster_property_set id="cib-bootstrap-options">
            <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false"/>
            {properties}
          </cluster_property_set>
        </crm_config>
        <nodes>
          <node id="1" uname="ctl1"><instance_attributes id="nodes-1">
            <nvpair id="nodes-1-standby" name="standby" value="off"/></instance_attributes></node>
          <node id="2" uname="ctl2"/>
          <node id="3" uname="ctl3"/>
        </nodes>
        <resources>{resources}</resources>
        <constraints>{constraints}</constraints>
      </configuration>
      <status>{status}</status>
    </cib>""")


def online(promotable: tuple[str, ...] = ("ctl1", "ctl2")) -> str:
    """Three members. DRBD has set a promotion score on some of them."""
    states = []
    for nodeid, name in enumerate(("ctl1", "ctl2", "ctl3"), start=1):
        score = f'<nvpair id="score-{nodeid}" name="master-database-drbd" value="10000"/>'
        states.append(f"""
        <node_state id="{nodeid}" uname="{name}" in_ccm="true" crmd="online" join="member" expected="member">
          <transient_attributes id="{nodeid}"><instance_attributes id="status-{nodeid}">
            {score if name in promotable else ""}</instance_attributes></transient_attributes>
          <lrm id="{nodeid}"><lrm_resources/></lrm>
        </node_state>""")
    return "".join(states)


def text(element: etree._Element) -> bytes:
    return etree.tostring(element, method="c14n")


def find(element: etree._Element, path: str) -> etree._Element:
    found = element.find(path)
    assert found is not None, path
    return found


def ids(element: etree._Element, section: str) -> set[str]:
    return {str(child.get("id")) for child in find(element, f"configuration/{section}").iterchildren(etree.Element)}


def test_the_configuration_is_valid_in_the_schema_that_it_names(design: Design) -> None:
    need("crm_verify")  # its package brings them
    schema = etree.RelaxNG(etree.parse(SCHEMAS / f"{cib.SCHEMA}.rng"))
    schema.assertValid(cib.merge(live(constraints=""), design))


@pytest.mark.parametrize(
    ("features", "schema", "merged"),
    [
        ("3.16.1", "pacemaker-3.9", "pacemaker-3.9"),
        ("3.16.1", "pacemaker-3.0", "pacemaker-3.9"),
        ("3.19.6", "pacemaker-3.10", "pacemaker-3.10"),  # by `cibadmin --upgrade`
        ("3.20.0", "pacemaker-3.9", "pacemaker-4.0"),
        ("3.20.5", "pacemaker-4.1", "pacemaker-4.1"),
        ("3.20.0", "none", "pacemaker-4.0"),
    ],
)
def test_the_schema_is_the_newest_of_all_nodes(design: Design, features: str, schema: str, merged: str) -> None:
    current = live()
    current.attrib.update({"crm_feature_set": features, "validate-with": schema})
    assert cib.merge(current, design).get("validate-with") == merged


@pytest.mark.parametrize(
    ("packages", "schema"),
    [
        (("3.0.0-5", "3.0.1-1", "3.0.0-5"), "pacemaker-4.0"),
        (("3.0.0-5", "2.1.5-1+deb12u1", "3.0.0-5"), "pacemaker-3.9"),
        (("3.0.0-5", "", "3.0.0-5"), "pacemaker-3.9"),
        ((), "pacemaker-3.9"),
    ],
)
def test_a_new_cluster_has_the_newest_schema_of_its_nodes(
    design: Design, packages: tuple[str, ...], schema: str
) -> None:
    assert cib.initial(design, packages).get("validate-with") == schema


@pytest.mark.parametrize("known", [{}, {"ctl3": 1, "ctl1": 4, "removed": 7}])
def test_a_new_cluster_has_its_nodes_with_the_ids_of_corosync(cluster: Cluster, design: Design, known: dict) -> None:
    written = re.findall(r"name: (\S+)\s+nodeid: (\d+)", corosync.keep_ids(corosync.conf(cluster), known))
    nodes = find(cib.initial(design, nodes=corosync.node_ids(design.hosts, known)), "configuration/nodes")
    assert {each.get("uname"): each.get("id") for each in nodes} == dict(written)
    assert len(nodes) == 3


def test_crm_verify_reports_nothing(design: Design, tmp_path: Path) -> None:
    document = save(cib.merge(live(status=online()), design), tmp_path)
    verified = run("crm_verify", "-V", "-x", document)
    assert (verified.returncode, verified.stdout + verified.stderr) == (0, "")


def test_merging_again_changes_nothing(design: Design) -> None:
    once = cib.merge(live(), design)
    assert text(cib.merge(once, design)) == text(once)
    # White space and the order of attributes don't matter either.
    retold = etree.fromstring(etree.tostring(once, pretty_print=True))
    for element in retold.iter(etree.Element):
        attributes = sorted(element.attrib.items(), reverse=True)
        element.attrib.clear()
        element.attrib.update(attributes)
    assert text(cib.merge(retold, design)) == text(retold)


def test_elements_of_others_stay_unchanged(design: Design) -> None:
    merged = cib.merge(
        live(
            properties='<nvpair id="p" name="maintenance-mode" value="true"/>',
            resources='<primitive id="theirs" class="ocf" provider="pacemaker" type="Dummy"/>',
            constraints='<rsc_location id="cli-ban-x" rsc="theirs" node="ctl1" score="-INFINITY"/>',
        ),
        design,
    )
    assert "theirs" in ids(merged, "resources")
    assert "cli-ban-x" in ids(merged, "constraints")
    properties = {pair.get("name"): pair.get("value") for pair in merged.iterfind(".//cluster_property_set/nvpair")}
    assert properties["maintenance-mode"] == "true"
    assert properties["have-watchdog"] == "false"
    assert find(merged, ".//node[@id='1']//nvpair").get("name") == "standby"


def test_elements_that_are_no_longer_declared_are_removed(cluster: Cluster, design: Design) -> None:
    services = cluster.services.model_copy(update={"database": None})
    without = work_out(cluster.model_copy(update={"services": services}))
    merged = cib.merge(cib.merge(live(), design), without)
    assert text(merged) == text(cib.merge(live(), without))
    assert not [name for name in ids(merged, "resources") if name.startswith("database")]


def test_a_changed_element_is_corrected_in_its_place(design: Design) -> None:
    wanted = cib.merge(live(), design)
    drifted = etree.fromstring(etree.tostring(wanted))
    find(drifted, ".//op[@id='database-mariadb-monitor-5s']").set("interval", "1h")
    # crm_attribute changes the value with this name, whatever its id.
    for pair in drifted.iterfind(".//nvpair[@name='stonith-enabled']"):
        pair.attrib.update({"id": "cib-bootstrap-options-stonith-enabled", "value": "false"})
    find(drifted, ".//obj_ref[@id='quorate-stonith-enabled']").set("id", "cib-bootstrap-options-stonith-enabled")
    assert text(cib.merge(drifted, design)) == text(wanted)


@pytest.mark.parametrize(("content", "changed"), [("", False), ('<nvpair id="t" name="target-role"/>', True)])
def test_the_traces_of_a_restart(design: Design, content: str, changed: bool) -> None:
    """`crm_resource --restart` leaves an empty set behind; if interrupted, the database stays stopped."""
    merged = cib.merge(live(), design)
    [server] = merged.iterfind("configuration/resources/primitive[@id='database-mariadb']")
    server.insert(
        0, etree.fromstring(f'<meta_attributes id="database-mariadb-meta_attributes">{content}</meta_attributes>')
    )
    again = cib.merge(merged, design)
    assert (etree.tostring(again) != etree.tostring(merged)) == changed


def test_apply_never_removes_a_fence_peer_constraint(design: Design) -> None:
    fenced = cib.merge(live(), design)
    find(fenced, "configuration/constraints").insert(3, etree.fromstring(FENCED))
    assert text(cib.merge(fenced, design)) == text(fenced)
    smaller = dataclasses.replace(design, constraints=())
    assert ids(cib.merge(fenced, smaller), "constraints") == {"quorate-fence-database"}


def test_no_secret_and_no_password_parameter(design: Design) -> None:
    assert b"passw" not in text(cib.configuration(design)).lower()


def test_a_dead_node_is_fenced_before_the_other_is_promoted(design: Design, tmp_path: Path) -> None:
    started = settle(cib.merge(live(status=online()), design), tmp_path)
    active = next(node for node in ("ctl1", "ctl2") if f"database-mariadb start on {node}" in started)
    other = {"ctl1": "ctl2", "ctl2": "ctl1"}[active]
    takeover = transition(tmp_path, "--node-fail", active)

    def position(action: str) -> int:
        return takeover.index(f"{action} on {other}")

    assert takeover.index(f"Fencing {active} (reboot)") < position("database-drbd promote")
    assert position("database-drbd promote") < position("database-filesystem start")
    # The address waits for fencing only.
    assert takeover.index(f"Fencing {active} (reboot)") < position("database-address start")
    assert position("database-address start") < position("database-drbd promote")
    assert max(position("database-filesystem start"), position("database-address start")) < position(
        "database-mariadb start"
    )
    assert "notify" not in " ".join(takeover)


def test_a_probe_has_more_time_than_a_monitor(design: Design, tmp_path: Path) -> None:
    """A probe that times out counts as a second instance, and Pacemaker stops the healthy one."""
    document = save(cib.merge(live(status=online()), design), tmp_path)
    graph = tmp_path / "graph.xml"
    assert run("crm_simulate", "-x", document, "--simulate", "--save-graph", graph).returncode == 0
    timeouts = {
        str(find(action, "primitive").get("id")): int(find(action, "attributes").get("CRM_meta_timeout") or 0)
        for action in etree.parse(graph).iterfind(".//action_set/rsc_op[@operation='monitor']")
        if str(action.get("operation_key")).endswith("_monitor_0")
    }
    assert set(timeouts) == {resource.primitive.id for resource in design.resources}
    # For fence devices `pcmk_monitor_timeout` applies. Their probes run no agent.
    assert {name for name, timeout in timeouts.items() if timeout < 60_000} == {
        "fence-ctl1",
        "fence-ctl2",
        "fence-ctl3",
    }


def test_the_third_node_is_never_touched(design: Design, tmp_path: Path) -> None:
    actions = settle(cib.merge(live(status=online()), design), tmp_path)
    actions += transition(tmp_path, "--node-fail", "ctl1")
    touched = {action.split()[-1] for action in actions if " on " in action and action.startswith("database")}
    assert touched == {"ctl1", "ctl2"}


def test_a_fenced_peer_is_not_promoted(design: Design, tmp_path: Path) -> None:
    document = cib.merge(live(constraints="", status=online()), design)
    find(document, "configuration/constraints").append(etree.fromstring(FENCED))
    promotions = [action for action in settle(document, tmp_path) if "promote on" in action]
    assert promotions == ["database-drbd promote on ctl1"]
    actions = transition(tmp_path, "--node-fail", "ctl1")
    assert "Fencing ctl1 (reboot)" in actions
    assert not [action for action in actions if "promote on" in action]


def test_a_node_does_not_fence_itself(design: Design, tmp_path: Path) -> None:
    actions = settle(cib.merge(live(status=online()), design), tmp_path)
    for node in ("ctl1", "ctl2", "ctl3"):
        assert f"fence-{node} start on {node}" not in actions
        assert any(action.startswith(f"fence-{node} start on") for action in actions)


def test_a_failover_waits_for_no_bmc_but_that_of_the_lost_node(design: Design, tmp_path: Path) -> None:
    """A slow BMC delays the start of the fence devices that ran on the lost node."""
    started = settle(cib.merge(live(status=online()), design), tmp_path)
    (active,) = {each.split()[-1] for each in started if each.startswith("database-mariadb start on")}
    actions = transition(tmp_path, "--node-fail", active)
    (server,) = (at for at, each in enumerate(actions) if each.startswith("database-mariadb start on"))
    devices = [at for at, each in enumerate(actions) if re.match(r"fence-\w+ start on", each)]
    assert devices
    assert min(devices) > server


def save(document: etree._Element, folder: Path) -> Path:
    path = folder / "cib.xml"
    path.write_bytes(etree.tostring(document))
    return path


def run(*argv: str | Path) -> subprocess.CompletedProcess[str]:
    need(str(argv[0]))
    return subprocess.run(argv, capture_output=True, text=True, timeout=60)


def settle(document: etree._Element, folder: Path) -> list[str]:
    """Starts the cluster in Pacemaker's scheduler. Returns the actions in order."""
    save(document, folder)
    return transition(folder)


def transition(folder: Path, *event: str) -> list[str]:
    """The scheduler's actions after an event. Saves the new state for the next call."""
    path = folder / "cib.xml"
    done = run("crm_simulate", "-x", path, *event, "--simulate", "--save-output", path)
    assert done.returncode == 0, done.stdout + done.stderr
    lines = done.stdout.partition("Executing Cluster Transition:")[2].partition("Revised Cluster Status")[0]
    return [
        re.sub(r"^\W*((Resource|Pseudo) action:)?\s*|(?<=drbd):\d+", "", " ".join(line.split()))
        for line in lines.splitlines()
        if line.strip()
    ]
