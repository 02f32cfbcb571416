"""Cluster files for hardware that a test can't have."""

from dataclasses import replace
from ipaddress import IPv4Address, IPv4Interface

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorate.cluster.loading import load
from quorate.discovery.proposal import Proposal
from quorate.discovery.reading import LABELLED, Link, Machine, links
from quorate.hosts import Endpoint
from quorate.hosts.facts import DeviceState, HostState, Release


def machine(number, *, nets=(1, 2), prefix=22, nic="", **state):
    name = f"n{number}"
    own = (Link(IPv4Interface((IPv4Address(f"10.{net}.0.0") + number, prefix)), nic or f"eno{net}") for net in nets)
    return Machine(Endpoint(name, name), "root", HostState(name, **{"hostname": name, **state}), tuple(own))


def loaded(machines):
    return load(Proposal("cloud", machines, 3).text().encode(), "output")


@settings(max_examples=25)
@given(st.text() | st.sampled_from(["null", "true", "12", "ca", "n2", "A.b", "x\n    data: /dev/sda", "a: b", "1e3"]))
def test_text_of_a_host_stays_text(text):
    devices = {f"/dev/{text}": DeviceState(text, True, blank=True)}
    odd = machine(1, nic=text, hostname=text, release=Release(name=text), devices=devices)
    assert [each.data for each in loaded([odd, machine(2), machine(3)]).nodes.values()] == [LABELLED] * 3


@pytest.mark.parametrize(("hosts", "prefix"), [(3, 29), (303, 22)])
def test_small_and_large_sites(hosts, prefix):
    assert len(loaded([machine(number + 1, prefix=prefix) for number in range(hosts)]).all_hosts) == hosts


def test_logins_and_bmcs_decide_the_uses():
    machines = [replace(machine(n, nets=(1, 2, 3)), reached_at=f"10.3.0.{n}") for n in (1, 2, 3)]
    machines[0] = replace(machines[0], bmc=IPv4Address("10.1.0.99"))
    assert [str(each.cidr) for each in loaded(machines).networks.values()] == ["10.3.0.0/22", "10.2.0.0/22"]


@pytest.mark.parametrize("nets", [[(1,), (2,), (3,)], [(1, 2), (1, 2), (1, 2), (3,)]])
def test_no_default_replaces_a_missing_network(nets):
    with pytest.raises(Exception, match="the cluster file has"):
        loaded([machine(number, nets=own) for number, own in enumerate(nets, 1)])


def test_a_bond_below_a_vlan_and_a_bridge():
    address = {"family": "inet", "local": "10.1.0.1", "prefixlen": 22, "scope": "global"}
    (link,) = links(
        [
            {"ifname": "eno1", "master": "bond0"},
            {"ifname": "eno3", "master": "bond0"},
            {"ifname": "bond0", "linkinfo": {"info_kind": "bond"}},
            {"ifname": "bond0.7", "link": "bond0", "master": "br0", "linkinfo": {"info_kind": "vlan"}},
            {"ifname": "br0", "mtu": 1500, "flags": ["LOWER_UP"], "addr_info": [address]},
        ]
    )
    first = replace(machine(1), links=(link, machine(1).links[1]))
    assert loaded([first, machine(2), machine(3)]).nodes["n1"].links["management"].nics == ("eno1", "eno3")
