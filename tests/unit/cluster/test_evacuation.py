"""`evacuate` in a cluster file."""

import json
from pathlib import Path

import pytest

from quorate.cluster.loading import load
from quorate.cluster.twin import twin
from quorate.design import evacuation, secret_names, work_out
from quorate.errors import InputError

PLAIN = (Path(__file__).parents[3] / "examples/cloud-ceph.yaml").read_text()
NODES = '{"cmp[1-9]": {bmc: {ipmi: "10.29.0.10[1-9]"}}}'


def text(keys="evacuate: true", nodes=NODES):
    return PLAIN.replace("  compute: #", f"  compute: {{{keys}}} #").replace("[cmp1, cmp2]", nodes).encode()


def test_controllers_get_the_devices_and_pacemaker_does_not():
    cluster, without = load(text(), "f"), load(text("evacuate: false"), "f")
    design = work_out(cluster)
    settings = next(
        json.loads(each.content[0]) for each in design.hosts["ctl1"].files if each.path == evacuation.SETTINGS
    )
    assert (settings["after"], settings["at_most"], settings["shared_disks"]) == (10, 3, True)
    assert settings["devices"]["cmp9"][0]["options"]["ip"] == "10.29.0.109"
    assert "bmc-cmp9" in {*secret_names(cluster)} - {*secret_names(without)}
    assert design.resources == work_out(without).resources


@pytest.mark.parametrize(
    ("file", "error"),
    [
        (text(nodes="[cmp1, cmp2]"), "needs the BMC of cmp2"),
        (text("evacuate: true, evacuate_after: 1s"), "5s to 300s"),
        (text("evacuate: true, evacuate_at_most: 0"), "1 or more"),
    ],
    ids=["bmc", "after", "at-most"],
)
def test_mistakes(file, error):
    with pytest.raises(InputError, match=error):
        load(file, "f")


def test_a_twin_logs_in_to_no_bmc_of_the_site():
    assert load(twin(text(), "f").text.encode(), "f").evacuation is None
