"""The servers' paths in the dependency graph: provider networks, tunnels, and the way to the stores."""

from pathlib import Path

import pytest

from quorate.cloud import last_survey
from quorate.cluster.loading import load, read
from quorate.cluster.text import writing
from quorate.design import work_out
from quorate.errors import InputError
from quorate.node.health.conditions import Condition
from quorate.proof.dependencies.damage import machine_graph
from quorate.proof.dependencies.topology import study, what_if
from quorate.proof.site_findings import findings

TEXT = (Path(__file__).parents[3] / "examples/cloud-ceph.yaml").read_text() + "facility: {switches: {a: , b: }}\n"


def cluster(old="", new=""):
    assert old in TEXT
    return load(TEXT.replace(old, new).encode(), "f")


def weaknesses(own):
    return {(each.parts[0], name) for each in study(own, work_out(own)).weaknesses for name in each.services}


@pytest.mark.parametrize(
    ("parts", "change", "service", "words"),
    [
        ("cmp1:storage", (), "new servers", "the servers on cmp1 are evacuated"),
        ("cmp1:overlay", (), "new servers", "the servers on cmp1 migrate"),
        ("cmp1:overlay", ("[tunnel]", "[tunnel, migration]"), "new servers", "are evacuated"),
        ("cmp1:management", (), "new servers", "keep running"),
        ("cmp1:ext0", (), "new servers", "with a port on public migrate"),
        ("cmp1:storage", (", evacuate_impaired: true", ""), "new servers", "down until the repair"),
        ("cmp1:storage cmp2:storage", ("[cmp1, cmp2]", "cmp[1-3]"), "new servers", "more nodes than"),
        ("ctl3:ext0", (), "floating IPs", "fails over if ctl3 is active"),
        ("public", (), "floating IPs", "down until"),
        ("ctl1:storage", (), "image", "continues"),
        ("storage", (), "image", "down until"),
        ("storage", (), "block-storage", "down until"),
    ],
)
def test_what_if(parts, change, service, words):
    own = cluster(*change)
    assert words in {each.service: each.what for each in what_if(study(own, work_out(own)), parts.split())}[service]


def test_one_switch_for_all_uplinks_is_found():
    assert weaknesses(cluster("nic: ext0", "nic: ext0, via: [a]")) == {("a", "floating IPs")}
    spread = cluster("nic: ext0", 'nic: ext0, via: [a], switches: {"cmp[1-2]": [b]}')
    assert not weaknesses(spread)
    assert machine_graph(work_out(spread), spread).damage(["a"]).cut == (("ctl3", "public"),)
    assert load(writing.write(spread, {}).encode(), "f") == spread


def test_one_switch_to_the_store_is_found():
    assert weaknesses(cluster("[cmp1, cmp2]", '{"cmp[1-2]": {links: {storage: {via: [a]}}}}')) == {("a", "new servers")}


@pytest.mark.parametrize("keys", ["via: [nowhere]", "switches: {cmp1: [nowhere]}", "switches: {nowhere: [a]}"])
def test_unknown_names_are_refused(keys):
    with pytest.raises(InputError, match="nowhere"):
        cluster("nic: ext0", f"nic: ext0, {keys}")


def test_a_weak_pool_is_reported_until_status_has_seen_it_repaired(tmp_path):
    def after(*texts):
        last_survey.record(tmp_path, None, [Condition("pool", "vms", text=each) for each in texts])
        pools = last_survey.problem(tmp_path, last_survey.POOLS)
        return "pool-not-redundant" in [each.code for each in findings(read(TEXT.encode(), "f"), "f", pools=pools)]

    assert [after("size 1"), after(), after("")] == [True, True, False]
