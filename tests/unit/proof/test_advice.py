"""Applies the printed fix of a finding. The finding must go, no other may come, and no prediction may get worse.

The quoted settings or statements of the fix replace `{}` in the cluster, or `{OLD}`. `{OLD|NEW}` is for a fix in words.
"""

import re

import pytest

from quorate.cli.checking.check_output import verdict

from .test_agents import group, primitives
from .written import DATABASE, DEFAULTS, POWER, checked, written

pytestmark = pytest.mark.needs("crm_simulate")
WEB = "primitive web Dummy\n"
WITH_PRIMARY = DATABASE + "colocation c inf: vip dbs:Promoted\n"
CLONES = "primitive a Dummy\nprimitive b Dummy\nclone as a\norder o Mandatory: as bs\n"
APART = "primitive locks Dummy meta resource-stickiness=5000\ncolocation apart -5000: copy locks\n"
BMC = f"{WEB}{POWER}\nprimitive bmc stonith:fence_ipmilan params pcmk_host_list=n1"
AWAY = "\nlocation away bmc -inf: n1"
DRBD = """primitive drbd ocf:linbit:drbd params drbd_resource=r0 op monitor interval=9s role=Promoted
primitive fs Filesystem params device=/dev/drbd0 directory=/srv fstype=xfs
clone pair drbd meta promotable=true notify=true
"""
ON_DRBD = "colocation c inf: fs pair:Promoted\norder o Mandatory: pair:promote fs:start"
CASES = [
    ("fencing-off", f"{WEB}{POWER}\nproperty {{stonith-enabled=false}}"),
    ("fenced-by-itself", f"{BMC} pcmk_reboot_action=off{{|{AWAY}}}"),
    ("fence-cycle", f"{BMC} {{method=cycle}}{AWAY}"),
    ("dead-node-not-fenced", f"{BMC} {{}}{AWAY}"),
    ("fence-race", WEB + "primitive pdu stonith:fence_apc params ip=a {|pcmk_delay_base=n1:5s}"),
    ("unfencing-impossible", WEB + "primitive keys stonith:fence_scsi meta priority=0 {}"),
    ("quorum-ignored", WEB + "property {no-quorum-policy=ignore}"),
    ("quorum-ignored", group("dlm gfs") + "clone both stack\nproperty {no-quorum-policy=ignore}"),
    ("dlm-without-freeze", group("dlm gfs") + "clone both stack\nproperty cluster-name=a {}"),
    ("maintenance-left-on", WEB + "property {maintenance-mode=true}"),
    ("endless-restarts", WEB + "rsc_defaults resource-stickiness=1 {}"),
    ("no-stickiness", APART + "primitive copy Dummy\n" + DEFAULTS.replace("100", "{0|100}")),
    ("stay-together", APART + "primitive copy Dummy meta {resource-stickiness=6000}"),
    ("return-interrupts", "location l web 500: n1\nprimitive web Dummy meta resource-stickiness={1|501}"),
    ("clone-not-interleaved", CLONES + "clone bs b meta {interleave=false}"),
    ("dependency-missing", primitives("vg fs") + "{}"),
    ("dependency-missing", primitives("nfs export") + "{}"),
    ("dependency-missing", DRBD + "{}"),
    ("order-without-colocation", DATABASE + "order o Mandatory: dbs:promote vip:start\n{}"),
    ("order-without-colocation", primitives("export vip") + "order o Mandatory: export vip\n{}"),
    ("order-without-colocation", primitives("vip site") + "order o Mandatory: vip site\n{}"),
    ("order-without-colocation", DATABASE + "order o Mandatory: vip:start dbs:promote\n{}"),
    ("server-without-address", primitives("export vip") + "{|colocation c inf: vip export}"),
    ("server-without-address", DATABASE + "{|colocation c inf: vip dbs:Promoted}"),
    ("role-never-applies", DATABASE + "colocation c inf: vip:{Promoted} dbs:Promoted"),
    ("role-never-applies", WITH_PRIMARY + "order o Mandatory: dbs:promote vip:{promote}"),
    ("promotable-without-notify", WITH_PRIMARY.replace("notify=true", "{}")),
    ("clone-not-promotable", WITH_PRIMARY.replace("promotable=true", "{}")),
    ("drbd-without-notify", DRBD.replace("notify=true", "{}") + ON_DRBD),
    ("colocation-without-role", DRBD + ON_DRBD.replace(":Promoted", "{|:Promoted}")),
    ("order-not-after-promotion", DRBD + ON_DRBD.replace(":promote", ":{start|promote}")),
    ("address-before-export", primitives("vip export") + "group g {vip export|export vip}"),
    ("option-misspelt", "primitive web Dummy op start interval=0 {timout}=60s"),
    ("option-misspelt", "primitive web Dummy op monitor interval=5s {on_fail}=restart"),
]


def quoted(fix: str) -> str:
    """The statements of a fix, or else the settings of its first sentence, or else its word."""
    statements = re.findall(r"`((?:order|colocation) .*?)`", fix)
    settings = re.findall(r"`([\w-]+=\w+)`", fix.partition(". ")[0])
    return "\n".join(statements) or " ".join(settings) or fix.split("`")[1]


@pytest.mark.parametrize(("code", "text"), CASES, ids=[code for code, _ in CASES])
def test_a_fix_helps_and_does_no_harm(code: str, text: str) -> None:
    head, place, tail = re.split("[{}]", text)
    old, _, new = place.partition("|")
    before = checked(written(head + old + tail, nodes=2))
    (fix,) = {each.todo for each in before.findings if each.code == code}
    after = checked(written(head + (new or quoted(fix)) + tail, nodes=2))
    assert {each.code for each in after.findings} <= {each.code for each in before.findings} - {code}
    assert outages(after) <= outages(before)


def outages(found) -> set[tuple[str, str]]:
    """Each failure with the primitives that it leaves down. A fix may join services, or change their node."""
    return {
        (each.failure.name, id_)
        for each in found.predictions
        for service in found.services
        for id_ in service.primitives
        if str(each.effects[service.name]) == "down"
    }


@pytest.mark.parametrize(
    "text",
    [APART + "primitive copy Dummy", WITH_PRIMARY + "primitive reader Dummy\ncolocation r 2000: reader dbs:Unpromoted"],
)
def test_a_move_that_a_colocation_intends_is_no_fault(text: str) -> None:
    assert not checked(written(text, nodes=2)).findings


def test_the_verdict_names_a_loss_of_data_before_an_outage() -> None:
    found = checked(written(WEB + "location l web rule -inf: #uname ne n1\nproperty stonith-enabled=false"))
    assert verdict(found).startswith("3 errors, 0 warnings, 0 waived.\nWorst: error fencing-off: ")
