"""`evacuate` in a cluster file."""

import json
from pathlib import Path

import pytest

from quorate.cloud import last_survey
from quorate.cluster.loading import load, read
from quorate.cluster.twins.twin import twin
from quorate.design import evacuation, secret_names, work_out
from quorate.errors import InputError
from quorate.live.protection import Protection
from quorate.proof.site_findings import findings
from quorate.services import key_manager

PLAIN = (Path(__file__).parents[3] / "examples/cloud-ceph.yaml").read_text()
NODES = '{"cmp[1-9]": {bmc: {ipmi: "10.29.0.10[1-9]"}}}'
CONTROLLERS = b'{"ctl[1-3]": {bmc: {ipmi: "10.29.0.1[1-3]"}}}'


BOTH = "evacuate: true, evacuate_impaired: true"


def text(keys=BOTH, nodes=NODES):
    return PLAIN.replace(BOTH, keys).replace("[cmp1, cmp2]", nodes).encode()


def test_controllers_get_the_devices_and_pacemaker_does_not():
    cluster, without = load(text(), "f"), load(text("evacuate: false"), "f")
    design = work_out(cluster)
    settings = next(
        json.loads(each.content[0]) for each in design.hosts["ctl1"].files if each.path == evacuation.SETTINGS
    )
    assert (settings["after"], settings["at_most"]) == (10, 3)
    assert settings["devices"]["cmp9"][0]["options"]["ip"] == "10.29.0.109"
    assert "bmc-cmp9" in {*secret_names(cluster)} - {*secret_names(without)}
    assert design.resources == work_out(without).resources


@pytest.mark.parametrize(
    ("file", "error"),
    [
        (text(nodes="[cmp1, cmp2]").replace(b"[ctl1, ctl2, ctl3]", CONTROLLERS), "needs the BMC of cmp2"),
        (text("evacuate: true, evacuate_after: 1s"), "5s to 300s"),
        (text("evacuate: true, evacuate_at_most: 0"), "1 or more"),
        (text("evacuate_after: 20s"), "no effect without"),
        (text("") + b"  servers: {downtime: 1min}", "stop with their node"),
        (text() + b"  servers: {per_year: 1h}", "isn't estimated"),
    ],
    ids=["bmc", "after", "at-most", "no-effect", "objective", "per-year"],
)
def test_mistakes(file, error):
    with pytest.raises(InputError, match=error):
        load(file, "f")


def test_a_twin_logs_in_to_no_bmc_of_the_site():
    site = text(nodes='{"cmp[1-9]": {bmc: {redfish: "192.0.2.[1-9]"}}}')
    cluster = load(twin(site, "f").text.encode(), "f")
    assert cluster.evacuation
    assert [str(each.bmc.ipmi) for each in cluster.compute_nodes.values()] == ["10.29.0.1", "10.29.0.2"]


@pytest.mark.parametrize(
    ("file", "codes"),
    [
        (PLAIN.encode(), ""),
        (text("evacuate: true, disks: local"), "unprotected stranded"),
        (text() + b"  servers: {downtime: 20s}", "objective-missed"),
        (text(nodes='{"cmp[1-4]": {rack: r1}}') + b"facility: {racks: {r1: {}}}", "unprotected unfenced"),
    ],
    ids=["reference", "local", "objective", "rack"],
)
def test_check_names_the_limits(file, codes):
    assert [each.code for each in findings(read(file, "f"), "f")] == [f"servers-{each}" for each in codes.split()]


def test_check_has_the_last_complete_survey(tmp_path):
    def after(found):
        last_survey.record(tmp_path, found)
        return " ".join(each.what for each in findings(read(text(), "f"), "f", survey=last_survey.problem(tmp_path)))

    said = after(Protection([], 3, {"a": "no room"}, {"r1": 2}))
    assert "2 of 3" in said and "a (no room)" in said and "rack r1" in said
    assert after(Protection(["no report"])) == said
    assert not after(Protection([], 3, {"a": "opted out"}))


@pytest.mark.parametrize("moves", [False, True])
def test_nova_reads_the_keys_of_volumes_only_with_move_encrypted(moves):
    written = text(f"evacuate: true, move_encrypted: {str(moves).lower()}")
    design = work_out(load(written.replace(b"services:\n", b"services:\n  key-manager:\n"), "f"))
    files = {each.path: each.content[0] for each in design.hosts["ctl1"].files if each.content}
    (account,) = (each for each in design.accounts if each.name == "nova")
    assert (key_manager.READER in account.roles, key_manager.READER in files[key_manager.POLICY]) == (moves, moves)
    assert ("block-storage" in json.loads(files[evacuation.SETTINGS])) != moves, "else it leaves such servers down"
    if moves:
        with pytest.raises(InputError, match="no effect without a key manager"):
            load(written, "f")
