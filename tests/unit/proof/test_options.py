"""Rules read options and constraints in every place and spelling in which Pacemaker's scheduler reads them."""

import pytest

from quorate.proof import services
from quorate.proof.check import failure_of, what_if
from quorate.proof.evidence import Documents, Text, read
from quorate.proof.lint.fence_devices import time_limit
from quorate.proof.lint.queries import banned_from, monitors

from .test_advice import DRBD, ON_DRBD, WEB, WITH_PRIMARY
from .test_agents import primitives
from .written import DEFAULTS, POWER, checked, codes, written

QUIET_DRBD = DRBD.replace(" notify=true", "") + ON_DRBD
OPT_IN = f"{WEB}property symmetric-cluster=false\nlocation p power rule 0: defined rack\n"
PAIR = f"{WEB}primitive app Dummy\n"
STACK = primitives("vg fs")
FOR_DUMMY = '<rule id="r" score="0"><rsc_expression id="e" type="Dummy"/></rule>'
FOR_START = '<rule id="r" score="0"><op_expression id="e" name="start"/></rule>'
LONG_AGO = '<rule id="r" score="0"><date_expression id="e" operation="lt" end="2001-01-01"/></rule>'


def meta(id_: str, rule: str = "", **pairs: str) -> str:
    inner = "".join(f'<nvpair id="{id_}-{k}" name="{k.replace("_", "-")}" value="{v}"/>' for k, v in pairs.items())
    return f'<meta_attributes id="{id_}">{rule}{inner}</meta_attributes>'


def cib(inner: str = "", sections: str = "", status: str = ""):
    """Two nodes, and the resources `a` (Dummy) with `inner`, and `b` (mysql)."""
    text = f"""<cib validate-with="pacemaker-3.9"><configuration>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>
    <primitive id="a" class="ocf" provider="heartbeat" type="Dummy">{inner}</primitive>
    <primitive id="b" class="ocf" provider="heartbeat" type="mysql"/>
    </resources>{sections}</configuration><status>{status}</status></cib>"""
    return read(Documents(cib=Text("cib.xml", text)))


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"{QUIET_DRBD}\n{DEFAULTS} notify=true", ""),
        (f"{DRBD}{ON_DRBD}\n{DEFAULTS} promoted-max=2", "drbd-clone"),
        (f"{WITH_PRIMARY}{DEFAULTS} promoted-max=2", "several-primaries"),
        (f"{WITH_PRIMARY.replace('promotable=true', '')}{DEFAULTS} promotable=true", ""),
        (
            WITH_PRIMARY.replace("notify=true", "").replace("pgsqlms", "pgsqlms meta notify=true"),
            "promotable-without-notify",
        ),
        (f"{primitives('fs')}clone c fs\n{DEFAULTS} clone-max=1", ""),
        ("primitive vip IPaddr2\ngroup g vip params ip=192.0.2.9", ""),
        (f"{WEB}op_defaults on-fail=BLOCK", "on-fail-ignored"),
        (f"{WEB}op_defaults on-fail=nothing", "on-fail-ignored"),
        (f"{WEB}{DEFAULTS} maintenance=true", "maintenance-left-on"),
        (f"{WEB}{POWER} meta target-role=Started\n{DEFAULTS} target-role=Stopped", "resource-stopped"),
        (f"{WEB}property stop-all-resources=true", "resource-stopped"),
        ("primitive web Dummy meta target-role=Started\ngroup g web meta target-role=Stopped", ""),
        ("primitive web Dummy meta target-role=Unpromoted", ""),
        (f"{POWER}\nprimitive old stonith:fence_apc\nclone c old meta target-role=Stopped", "fence-device-stopped"),
        (
            "primitive web Dummy meta migration-threshold=0\nproperty start-failure-is-fatal=false",
            "endless-restarts start-failure-loops",
        ),
        ("primitive web Dummy meta resource-stickiness=#default", ""),
        (f"{STACK}group g vg fs meta ordered=false", "dependency-missing"),
        (f"{STACK}group g vg fs meta collocated=false", "dependency-missing"),
        (f"{STACK}order o Mandatory: vg fs\ncolocation c 0: fs vg", "dependency-missing order-without-colocation"),
        (f"{STACK}order o Mandatory: fs:stop vg:stop symmetrical=false\ncolocation c inf: fs vg", "dependency-missing"),
        (f"{STACK}{WEB}order o Mandatory: vg fs\ncolocation c inf: web ( vg fs )", ""),
        (f"{OPT_IN}tag t: web\nlocation a t 0: n1\nlocation b t 0: n2", ""),
        (f"{OPT_IN}location a web 0: n1\nlocation b web rule 0: rack eq r2", ""),
        (f"{WEB}location l web rule -inf: #uname ne n1", "one-node-only"),
        (f"{WEB}location l web rule -inf: #uname ne n1 and not_defined rack", ""),
        (f"{WEB}location l web rule 500: #uname eq n1", "fails-back"),
        (f"{PAIR}colocation c inf: app web\nlocation l web 150: n1", ""),
        (f"{PAIR}group g web app\nlocation a web 500: n1\nlocation b app 500: n2", ""),
        (f"{PAIR}group g web app\nlocation a /^web/ -inf: n1\nlocation b /^web/ -inf: n2", ""),
        (DRBD + ON_DRBD.replace(":Promoted", ":Started"), "colocation-without-role"),
        (f"{WITH_PRIMARY}{WEB}colocation a inf: web vip\ncolocation b inf: web dbs", ""),
        (f"{DRBD}{ON_DRBD}\norder early Mandatory: pair:start fs:start", ""),
        (f"{DRBD}{ON_DRBD}\norder late Mandatory: pair:demote fs:start symmetrical=false", ""),
    ],
)
def test_each_place_of_an_option(text: str, expected: str) -> None:
    assert codes(written(text)) == {*expected.split()}


def test_of_two_sets_with_one_score_the_last_counts() -> None:
    assert cib(meta("one", priority="1") + meta("two", priority="2")).pacemaker.meta("a", "priority") == "2"


def test_defaults_for_some_agents_and_operations() -> None:
    resources = meta("some", FOR_DUMMY, priority="2") + meta("all", priority="1").replace(">", ' score="-1">', 1)
    operations = meta("starts", FOR_START, timeout="90")
    evidence = cib(sections=f"<rsc_defaults>{resources}</rsc_defaults><op_defaults>{operations}</op_defaults>")
    pacemaker = evidence.pacemaker
    assert [pacemaker.meta(id_, "priority") for id_ in "ab"] == ["2", "1"]
    assert [pacemaker.timeout(pacemaker.operation("b", name)) for name in ("start", "stop")] == [90, 20]
    assert "default-timeout" in codes(evidence)


def test_options_of_an_operation_that_the_scheduler_ignores() -> None:
    inner = meta("m", enabled="false", role="Promoted") + meta("i", timeout="5").replace("meta_", "instance_")
    pacemaker = cib(f'<operations><op id="o" name="monitor" interval="10">{inner}</op></operations>').pacemaker
    assert [pacemaker.timeout(each) for each in monitors(pacemaker.primitives["a"])] == [20]


def test_a_maintenance_window_is_not_left_on() -> None:
    assert "maintenance-left-on" not in codes(cib(meta("window", LONG_AGO, is_managed="false")))


def test_standby_until_the_next_restart() -> None:
    pairs = meta("s", standby="on").replace("meta_", "instance_")
    state = f'<node_state id="1" uname="n1"><transient_attributes id="1">{pairs}</transient_attributes></node_state>'
    assert "standby-left-on" in codes(cib(status=state))


def test_a_set_has_its_own_score_and_kind() -> None:
    members = '<resource_ref id="a"/><resource_ref id="b"/></resource_set>'
    colocation = f'<rsc_colocation id="c"><resource_set id="s" score="-5">{members}</rsc_colocation>'
    order = f'<rsc_order id="o"><resource_set id="t" kind="Optional">{members}</rsc_order>'
    pacemaker = cib(sections=f"<constraints>{colocation}{order}</constraints>").pacemaker
    assert (pacemaker.colocations[0].score, pacemaker.orders[0].kind) == (-5, "Optional")


@pytest.mark.parametrize(("action", "limit"), [("reboot", 60), ("off", 9)])
def test_the_time_out_of_the_configured_fencing_action(action: str, limit: int) -> None:
    pacemaker = written(f"{POWER} pcmk_off_timeout=9\nproperty stonith-action={action}").pacemaker
    assert time_limit(pacemaker, pacemaker.primitives["power"]) == limit


def test_a_ban_of_the_primary_leaves_the_replica() -> None:
    text = f"{WITH_PRIMARY}{WEB}location a dbs role=Promoted -inf: n3\nlocation b web rule -inf: #uname ne n1"
    assert banned_from(written(text).pacemaker, "n3") == {"web", "vip"}


@pytest.mark.needs("crm_simulate")
def test_the_fix_for_a_default_that_blocks_recoveries() -> None:
    found = checked(written(f"{WEB}op_defaults on-fail=block", nodes=2))
    assert [each.todo for each in found.findings if each.code == "single-point-of-failure"] == ["Delete `on-fail`."]


@pytest.mark.needs("crm_simulate")
@pytest.mark.parametrize("text", ["tag t: web\nlocation l t -inf: n2", "location l /^web/ -inf: n2"])
def test_predictions_keep_the_constraints_of_tags_and_patterns(text: str) -> None:
    evidence = written(f"{PAIR}{text}", nodes=2)
    found = what_if(evidence, services.of_cluster(evidence.pacemaker), failure_of(evidence, ["n1"]))
    assert str(found.effects["web"]) == "down"
