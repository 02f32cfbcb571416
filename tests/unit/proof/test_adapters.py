"""Interfaces that share hardware fail together."""

import pytest

from quorate.cluster.loading import load, read
from quorate.cluster.text.writing import write
from quorate.design import work_out
from quorate.proof.dependencies.topology import study

SITE = """\
cluster: site
services: {{database: }}
nodes: {{a: {{links: {{management: {{nic: {}}}, storage: {{nic: {}}}}}, cards: {{{}}}}}, b: , c: }}
"""


@pytest.mark.parametrize(
    ("one", "other", "cards", "shared"),
    [
        ("eno1.10", "eno1.20", "", "eno1"),
        ("eno1", "eno1.20.5", "", "eno1"),
        ("eth0:1", "eth0.7:ring", "", "eth0"),
        ("ib0.8001", "ib0.80a2", "", "ib0"),
        ("eno1v0", "eno1v1", "", "eno1"),
        ("ens1f0v0", "ens1f0v1.10", "", "ens1f0"),
        ("p1p1_0", "p1p1_1", "", "p1p1"),
        ("ens1f0.10", "ens1f1.20", "", "ens1"),
        ("enp3s0f0np0", "enp3s0f1np1", "", "enp3s0"),
        ("ens1np0", "ens1np1", "", "ens1"),
        ("ens1", "ens1d1", "", "ens1-adapter"),
        ("enp3s0f0", "ibp3s0f1", "", "enp3s0"),
        ("p1p1", "p1p2", "", "p1"),
        ("eno1.10", "eno2.20", "board: [eno1, eno2]", "board"),
        ("eno1.10", "eno2.20", "board: [eno1.10, eno2.20]", "board"),
        ("[ens1f0, eno1]", "[ens1f1, eno2]", "board: [eno1, eno2]", ""),
        ("ens1f0", "ens1f1", "x: [ens1f0]", "x"),
        ("ens1f0", "ens1f1", "x: [ens1f0], y: [ens1f1]", ""),
        ("[eno1.10, eno2.10]", "[eno1.20, eno2.20]", "", ""),
        ("bond0.10", "bond0.20", "", ""),
        ("vlan.10", "vlan.20", "", ""),
        ("eno1", "eno2", "", ""),
        ("ens1f0", "ens10f0", "", ""),
        ("dev1", "dev2", "", ""),
    ],
)
def test_the_part_that_both_rings_share(one, other, cards, shared):
    loaded = read(SITE.format(one, other, cards).encode(), "c")
    found = study(loaded.cluster, work_out(loaded.cluster))
    parts = [part for each in found.weaknesses if each.code == "rings-together" for part in each.parts]
    assert parts == [f"a:{name}" for name in shared.split()]
    assert all(f"a:{nic}" in found.tree.parts for nic in one.strip("[]").split(", "))  # for `--what-if`
    assert load(write(loaded.cluster, loaded.origins).encode(), "c") == loaded.cluster
