# ruff: noqa: E501 (XML in one line, as tools write it)
"""Clones, and the resources beside them: which services there are, and what a failure does to each."""

import json
from datetime import date
from pathlib import Path

import pytest
import typer
from typer.testing import CliRunner

from quorate.cli.checking import check
from quorate.proof import services
from quorate.proof.check import examine, failure_of, what_if
from quorate.proof.evidence import Documents, Evidence, Text, read
from quorate.proof.lint.run import lint
from quorate.proof.scheduler import Effect, Prediction, Scheduler, program

NONE, LESS, INTERRUPTED, DOWN = Effect
OP = '<operations><op id="{id}-m" name="monitor" interval="10s"{role}/></operations>'


def primitive(id_: str, agent: str = 'class="ocf" provider="heartbeat" type="Dummy"', role: str = "") -> str:
    return f'<primitive id="{id_}" {agent}>{OP.format(id=id_, role=role)}</primitive>'


def clone(id_: str, role: str = "", **meta: str) -> str:
    pairs = "".join(
        f'<nvpair id="{id_}-{name}" name="{name.replace("_", "-")}" value="{text}"/>' for name, text in meta.items()
    )
    return f'<clone id="{id_}-clone"><meta_attributes id="{id_}-meta">{pairs}</meta_attributes>{primitive(id_, role=role)}</clone>'


def cluster(resources: str, constraints: str = "", status: str = "<status/>") -> Evidence:
    nodes = "".join(f'<node id="{number}" uname="n{number}"/>' for number in (1, 2, 3))
    fence = '<primitive id="fence" class="stonith" type="external/sbd"/>'
    inner = f"<crm_config/><nodes>{nodes}</nodes><resources>{fence}{resources}</resources><constraints>{constraints}</constraints>"
    return read(
        Documents(
            cib=Text(
                "cib.xml",
                f'<cib validate-with="pacemaker-3.9"><configuration>{inner}</configuration>{status}</cib>',
            )
        )
    )


def predict(evidence: Evidence, *names: str) -> Prediction:
    assert evidence.pacemaker
    return what_if(evidence, services.of_cluster(evidence.pacemaker), failure_of(evidence, names))


BESIDE = """<rsc_colocation id="c{0}" score="INFINITY" rsc="{0}" with-rsc="proxy-clone"/>
  <rsc_order id="o{0}" kind="Mandatory" first="proxy-clone" then="{0}"/>"""
PINNED = '<rsc_location id="l" rsc="inner"><rule id="r" score="-INFINITY"><expression id="e" attribute="#uname" operation="ne" value="n1"/></rule></rsc_location>'


@pytest.mark.needs("crm_simulate")
def test_addresses_beside_a_clone_are_services_of_their_own() -> None:
    constraints = BESIDE.format("outer") + BESIDE.format("inner") + PINNED
    evidence = cluster(primitive("outer") + primitive("inner") + clone("proxy", interleave="true"), constraints)
    effects = predict(evidence, "n1").effects
    assert (effects["inner"], effects["proxy-clone"]) == (DOWN, LESS)
    assert effects["outer"] < DOWN


@pytest.mark.needs("crm_simulate")
def test_only_failures_with_a_recovery_have_a_recovery_time() -> None:
    """One service can't leave its node. No monitor detects a failure of the other."""
    deaf = primitive("deaf").replace('name="monitor"', 'name="start"')
    address = primitive("address", 'class="ocf" provider="heartbeat" type="IPaddr2"')
    beside = '<rsc_colocation id="c" score="INFINITY" rsc="address" with-rsc="deaf"/>'
    evidence = cluster(primitive("inner") + deaf + address, PINNED + beside)
    assert evidence.pacemaker
    found = examine(evidence, services.of_cluster(evidence.pacemaker), today=date(2026, 12, 1)).budgets
    assert {(each.service, each.failure) for each in found} == {("inner", "process"), ("deaf", "node")}


def test_what_runs_with_one_instance_is_one_service() -> None:
    alone = cluster(primitive("ip") + clone("one", clone_max="1"), BESIDE.format("ip").replace("proxy", "one"))
    role = '<rsc_colocation id="c" score="INFINITY" rsc="ip" with-rsc="db-clone" with-rsc-role="Promoted"/>'
    primary = cluster(primitive("ip") + clone("db", promotable="true"), role)
    for evidence in (alone, primary):
        assert evidence.pacemaker
        assert len(services.of_cluster(evidence.pacemaker)) == 1


@pytest.mark.needs("crm_simulate")
def test_every_pair_of_nodes_is_predicted() -> None:
    """Without quorum the last node can't fence the others, so the transition doesn't finish."""
    evidence = cluster(primitive("ip") + clone("proxy", interleave="true"), BESIDE.format("ip"))
    assert evidence.pacemaker
    with Scheduler(evidence, services.of_cluster(evidence.pacemaker)) as scheduler:
        found = scheduler.predict_all(scheduler.double_failures())
        assert scheduler.unpredicted == []
    assert [each.effects["ip"] for each in found] == [DOWN] * 3


ORDER = '<rsc_order id="o" kind="{}" first="first-clone" then="second-clone"/>'


@pytest.mark.needs("crm_simulate")
@pytest.mark.parametrize(
    ("interleave", "kind", "effect"),
    [("false", "Mandatory", INTERRUPTED), ("true", "Mandatory", LESS), ("false", "Optional", NONE)],
)
def test_clones_that_stop_everywhere_are_interrupted(interleave: str, kind: str, effect: Effect) -> None:
    both = clone("first", interleave=interleave) + clone("second", interleave=interleave)
    evidence = cluster(both, ORDER.format(kind))
    assert predict(evidence, "first").effects["first-clone"] is LESS
    assert (predict(evidence, "first").effects["second-clone"] is INTERRUPTED) is (effect is INTERRUPTED)
    found = {finding.code for finding in lint(evidence).findings}
    assert ("clone-not-interleaved" in found) is (effect is INTERRUPTED)


@pytest.mark.needs("crm_simulate")
@pytest.mark.parametrize(("most", "effect"), [("1", INTERRUPTED), ("3", LESS)])
def test_of_several_primaries_the_others_continue(most: str, effect: Effect) -> None:
    evidence = cluster(clone("db", role=' role="Promoted"', promotable="true", promoted_max=most))
    assert predict(evidence, "db").effects == {"db-clone": effect}
    lost = [predict(evidence, node).effects["db-clone"] for node in evidence.nodes]
    assert sorted(lost) == [LESS, LESS, effect]


@pytest.mark.parametrize("role", ["Promoted", "Slave"])
def test_monitors_for_a_role_that_a_resource_never_has(role: str) -> None:
    for promotable, expected in (("false", True), ("true", False)):
        evidence = cluster(clone("db", role=f' role="{role}"', promotable=promotable))
        assert ("no-monitor" in {finding.code for finding in lint(evidence).findings}) is expected


ONE_SERVICE = (
    '<cib><configuration><nodes><node id="1" uname="a"/></nodes><resources>'
    + primitive("web")
    + "</resources></configuration></cib>"
)


def run_check(*arguments):
    app = typer.Typer()
    app.command()(check.check)
    return CliRunner().invoke(app, [str(each) for each in arguments], env={"COLUMNS": "200"})


@pytest.mark.parametrize("form", ["text", "json", "sarif", "diff"])
def test_without_the_scheduler_nothing_is_clean(form: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(program, "FOLDERS", str(tmp_path))
    path = tmp_path / "cib.xml"
    path.write_text(ONE_SERVICE)
    result = run_check(*(["--diff", path, path] if form == "diff" else [path, "--output", form]))
    first = (result.stdout if form == "text" else result.stderr).splitlines()[0]
    assert "crm_simulate isn't installed" in first
    assert "pacemaker-cli-utils (Debian" in first
    assert "pacemaker-cli (RHEL, Fedora, SUSE)" in first
    assert result.exit_code == 1
    if form == "sarif":
        assert not json.loads(result.stdout)["runs"][0]["invocations"][0]["executionSuccessful"]


@pytest.mark.needs("crm_simulate")
def test_a_long_name_of_a_disk_does_not_widen_the_table(tmp_path: Path) -> None:
    disk = "/dev/disk/by-id/scsi-149455400000000000000000001000000fd2d00000e000000-part1"
    pair = f'<instance_attributes id="fa"><nvpair id="fb" name="sbd_device" value="{disk}"/></instance_attributes>'
    fence = f'<primitive id="fence" class="stonith" type="external/sbd">{pair}</primitive>'
    path = tmp_path / "cib.xml"
    path.write_text(
        ONE_SERVICE.replace("<resources>", f'<node id="2" uname="b"/></nodes><resources>{fence}').replace(
            "</nodes><node", "<node"
        )
    )
    lines = run_check(path).stdout.splitlines()
    assert {f"  a and {disk}", f"  b and {disk}"} & {*lines}
    assert all(" " * len(disk) not in line for line in lines)


@pytest.mark.needs("crm_simulate")
def test_a_cib_that_pacemaker_rejects_is_not_clean(tmp_path: Path) -> None:
    path = tmp_path / "cib.xml"
    twice = ONE_SERVICE.replace("</resources>", primitive("web") + "</resources>")
    path.write_text(twice.replace("<cib", '<cib validate-with="pacemaker-3.9"'))
    result = run_check(path)
    first = result.stdout.splitlines()[0]
    assert first.startswith("Incomplete: no failures were predicted")
    assert "crm_verify" in first
    assert result.exit_code == 1


def test_the_scheduler_is_found_outside_path(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    monkeypatch.setattr(program, "FOLDERS", f"{tmp_path}/usr/sbin:{tmp_path}/sbin")
    (tmp_path / "sbin").mkdir()
    there = tmp_path / "sbin/crm_simulate"
    there.touch(mode=0o755)
    assert program.find() == str(there)
