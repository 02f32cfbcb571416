"""With a real northbound database, and rows as Neutron writes them."""

import subprocess

import pytest
from tests.waiting import await_that

from quorate.node.health import routers

pytestmark = pytest.mark.needs("ovn-northd")


@pytest.fixture
def order(tmp_path, monkeypatch):
    """Gives the gateways of the router on each of two provider networks."""
    socket = tmp_path / "s"
    monkeypatch.setattr(routers, "SOCKET", str(socket))

    def nb(words):
        return subprocess.check_output(["ovn-nbctl", f"--db=unix:{socket}", *words.split()], text=True, timeout=60)

    subprocess.run(["ovsdb-tool", "create", tmp_path / "db", "/usr/share/ovn/ovn-nb.ovsschema"], check=True)
    with subprocess.Popen(
        ["ovsdb-server", f"--remote=punix:{socket}", f"--unixctl={tmp_path}/c", tmp_path / "db"]
    ) as server:
        try:
            await_that(socket.exists)
            for name, subnet, tag in (("one", "192.0.2", ""), ("two", "203.0.113", "tag=7")):
                nb(f"""
                    ls-add {name} -- lr-add r{name} -- lrp-add r{name} p{name} 02:00:00:00:00:01 {subnet}.9/24
                    -- lsp-add {name} n{name} -- lsp-add {name} s{name} -- lsp-add {name} v{name}
                    -- set Logical_Switch_Port n{name} type=localnet options:network_name={name} {tag}
                    -- set Logical_Switch_Port s{name} type=router options:router-port=p{name}
                    -- set Logical_Switch_Port v{name} options:requested-chassis=cmp-{name}
                    -- lr-route-add r{name} 10.0.0.0/8 {subnet}.66
                    -- --id=@r create Logical_Router_Static_Route ip_prefix=0.0.0.0/0 nexthop={subnet}.1
                    external_ids:"neutron:is_ext_gw"=true -- add Logical_Router r{name} static_routes @r
                """)
                for priority, chassis in enumerate("cba", 1):
                    nb(f"lrp-set-gateway-chassis p{name} {chassis} {priority}")
            yield lambda: [
                "".join(each[-1] for each in nb(f"lrp-get-gateway-chassis p{name}").split()[::2])
                for name in ("one", "two")
            ]
        finally:
            server.kill()


def test_only_the_gateways_of_subnets_are_probed(order):
    assert routers.survey() == {
        "routers": {"one": ["192.0.2.1"], "two": ["203.0.113.1 in VLAN 7"]},
        "hosts": {"one": ["cmp-one"], "two": ["cmp-two"]},
    }


def test_a_flapping_uplink_moves_its_routers_once(order):
    for is_down in (True, False, True, False):
        routers.demote(lambda chassis, segment, dead=is_down: not (dead and (chassis, segment.network) == ("a", "one")))
        assert order() == ["bca", "abc"]


def test_nothing_moves_to_gateways_in_an_unknown_state(order):
    routers.demote(lambda chassis, _: False if chassis == "a" else None)
    assert order() == ["abc", "abc"]
