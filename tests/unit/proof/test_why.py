# ruff: noqa: E501 (XML in one line, as tools write it)
"""`quorate check --why`: where a resource runs, or why it is stopped."""

import json

import pytest
from lxml import etree

from quorate.cli.checking import check_why
from quorate.errors import InputError
from quorate.proof.evidence import Documents, Text, read
from quorate.proof.evidence.pacemaker import FOREVER
from quorate.proof.scheduler.why import explain

pytestmark = pytest.mark.needs("crm_simulate")

SINCE = 1795384563
KEY = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa"
RESOURCES = """
<primitive id="fence" class="stonith" type="external/sbd"/>
<primitive id="web" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="web-m">
  <nvpair id="web-t" name="migration-threshold" value="3"/></meta_attributes></primitive>
<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"/>
<group id="g"><primitive id="a" class="ocf" provider="pacemaker" type="Dummy"><meta_attributes id="a-m">
  <nvpair id="a-r" name="target-role" value="Stopped"/></meta_attributes></primitive>
  <primitive id="b" class="ocf" provider="pacemaker" type="Dummy"/></group>"""
CONSTRAINTS = """
<rsc_location id="cli-ban-web-on-n1" rsc="web" node="n1" score="-INFINITY"/>
<rsc_location id="likes-n4" rsc="web"><rule id="r" score="70"><expression id="e" attribute="site" operation="eq" value="east"/></rule></rsc_location>
<rsc_colocation id="together" rsc="ip" with-rsc="web" score="INFINITY"/>
<rsc_order id="later" first="g" then="ip"/>"""
STANDBY = '<instance_attributes id="n2-a"><nvpair id="n2-s" name="standby" value="on"/></instance_attributes>'
EAST = '<instance_attributes id="n4-a"><nvpair id="n4-s" name="site" value="east"/></instance_attributes>'


def history(*operations):
    """What a node has recorded about `web`: each action with its exit status."""
    found = "".join(
        f'<lrm_rsc_op id="web_{id_}_0" operation="{name}" crm_feature_set="3.20.0" transition-key="{call}:1:0:{KEY}" '
        f'transition-magic="0:{code};{call}:1:0:{KEY}" call-id="{call}" rc-code="{code}" op-status="0" interval="0" last-rc-change="{SINCE}"/>'
        for call, (id_, name, code) in enumerate(operations, start=5)
    )
    return f'<lrm_resource id="web" class="ocf" provider="heartbeat" type="Dummy">{found}</lrm_resource>'


def cluster(recorded=True, quorum="1"):
    nodes = "".join(f'<node id="{n}" uname="n{n}">{({2: STANDBY, 4: EAST}).get(n, "")}</node>' for n in (1, 2, 3, 4))
    recorded_by = {3: history(("last_failure", "start", 1), ("last", "stop", 0)), 4: history(("last", "start", 0))}
    count = '<transient_attributes id="3"><instance_attributes id="s3"><nvpair id="s3-f" name="fail-count-web#start_0" value="INFINITY"/></instance_attributes></transient_attributes>'
    states = "".join(
        f'<node_state id="{n}" uname="n{n}" in_ccm="{SINCE}" crmd="{SINCE}" join="member" expected="member">{count if n == 3 else ""}'
        f'<lrm id="{n}"><lrm_resources>{recorded_by.get(n, "")}</lrm_resources></lrm></node_state>'
        for n in (1, 2, 3, 4)
    )
    text = (
        f'<cib validate-with="pacemaker-3.9" crm_feature_set="3.20.0" have-quorum="{quorum}" epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config/>'
        f"<nodes>{nodes}</nodes><resources>{RESOURCES}</resources><constraints>{CONSTRAINTS}</constraints></configuration>"
        f"<status>{states if recorded else ''}</status></cib>"
    )
    return read(Documents(cib=Text("cib.xml", text)))


def test_each_node_has_its_reasons():
    (answer,) = explain(cluster(), "web")
    assert answer.on == ("n4",)
    found = {place.node: {reason.code: reason for reason in place.reasons} for place in answer.places}
    assert {node: set(codes) for node, codes in found.items()} == {
        "n1": {"ban"},
        "n2": {"standby"},
        "n3": {"failures"},
        "n4": {"location"},
    }
    assert found["n1"]["ban"].todo == "crm_resource --clear --resource web"
    assert "migration-threshold=3" in found["n3"]["failures"].text
    assert "start at 2026-11-22" in found["n3"]["failures"].text
    assert "a rule of the constraint likes-n4 prefers this node, with 70" in found["n4"]["location"].text
    scores = {place.node: place.score for place in answer.places}
    assert scores["n1"] == scores["n3"] == -FOREVER
    assert scores["n4"] >= 70


def test_a_stopped_resource_names_what_it_waits_for():
    (address,) = explain(cluster(), "ip", "n1")
    assert address.on == ()
    assert [reason.code for reason in address.reasons] == ["order"]
    assert "after g (later), which isn't running yet: a, b" in address.reasons[0].text
    (place,) = address.places
    assert place.node == "n1"
    assert "must run with web (together), which is on n4" in place.reasons[0].text


def test_a_group_is_explained_by_its_members():
    first, second = explain(cluster(), "g")
    assert [reason.code for reason in first.reasons] == ["target-role"]
    assert all("group" in {reason.code for reason in place.reasons} for place in second.places)


def test_without_quorum_nothing_starts():
    assert "quorum" in {reason.code for reason in explain(cluster(quorum="0"), "ip")[0].reasons}


def test_text_and_json():
    text = check_why.why(cluster(), "web", None, "text")
    assert "as recorded" in text
    assert "web runs on n4." in text
    assert "n1: it can't run here (score -INFINITY)." in text
    assert "To change it: `crm_resource --clear --resource web`." in text
    found = json.loads(check_why.why(cluster(recorded=False), "web", "n1", "json"))
    assert found["recorded"] is False
    (answer,) = found["answers"]
    assert answer["on"]
    assert [(node["node"], node["can_run"]) for node in answer["nodes"]] == [("n1", False)]


def test_a_reason_for_all_nodes_is_given_once():
    evidence = cluster()
    text = check_why.why(evidence, "b", None, "text")  # the resource before it in the group is stopped
    assert text.count("In the group g it runs with a") == 1
    assert text.index("All nodes:") < text.index("In the group g") < text.rindex("n1")


def test_a_score_of_zero_allows_a_node_if_constraints_must():
    text = cluster().pacemaker.document
    properties = text.find("configuration/crm_config")
    properties.append(
        etree.fromstring(
            '<cluster_property_set id="p"><nvpair id="p1" name="symmetric-cluster" value="false"/></cluster_property_set>'
        )
    )
    text.find("configuration/constraints").append(
        etree.fromstring('<rsc_location id="here" rsc="a" node="n4" score="0"/>')
    )
    (answer,) = explain(read(Documents(cib=Text("cib.xml", etree.tostring(text).decode()))), "a")
    found = {place.node: [(reason.code, reason.text) for reason in place.reasons] for place in answer.places}
    assert found["n4"] == [("location", "the constraint here allows this node")]
    assert [code for code, _ in found["n1"]] == ["not-allowed"]


@pytest.mark.parametrize(
    ("resource", "node", "form"), [("wob", None, "text"), ("web", "n9", "text"), ("web", None, "sarif")]
)
def test_unknown_names_are_errors(resource, node, form):
    with pytest.raises(InputError):
        check_why.why(cluster(), resource, node, form)
