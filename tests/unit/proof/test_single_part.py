"""The finding `single-part` says why a second part doesn't help, if there is one."""

import pytest

from quorate.cluster.loading import read
from quorate.design import work_out
from quorate.proof.dependencies.topology import findings, study


def cloud(gateways):
    return f"""\
compute-nodes: [cmp1, cmp2]
services: {{database: , messaging: , identity: , image: , placement: , compute: ,
  network: {{provider_networks: {{public: {{nic: eno2, on: [{gateways}]}}}}}}}}
"""


def routed(gateway, routers="r1: , r2: "):
    return f"""\
services: {{database: }}
networks: {{management: {{gateway: {gateway}}}, storage: }}
facility: {{feeds: {{f: }}, routers: {{{routers}}}}}
"""


@pytest.mark.parametrize(
    ("text", "why", "fix"),
    [
        (cloud("cmp1, cmp2"), "isolated", "Add a third gateway, or make only controllers"),
        (cloud("cmp1, a"), "isolated", "Add a third gateway"),
        (cloud("cmp1"), "cmp1 is the only gateway", "three"),
        (cloud("a"), "a is the only gateway", "two controllers"),
        (routed("{all: [r1, r2]}"), "needs all of r1, r2", "`any`"),
        (routed("{2 of: [r1, r2]}"), "needs all of r1, r2", "`any`"),
        (routed("[r1, r2]", "r1: {power: f}, r2: {power: f}"), "r1, r2 fail together", "independent of power feed f"),
        (routed("r1"), "also has r2", "Connect"),
        (routed("[r1, r1]"), "also has r2", "Connect"),
        (routed("r1", "r1: "), "has no redundancy", "Add a second part"),
    ],
)
def test_reason_and_fix(text, why, fix):
    loaded = read(f"cluster: site\nnodes: [a, b, c]\n{text}".encode(), "c")
    found = findings(study(loaded.cluster, work_out(loaded.cluster)), "c", loaded.line)
    single = [each for each in found if each.code == "single-part"]
    assert single
    for each in single:
        assert why in each.means
        assert fix in each.todo
