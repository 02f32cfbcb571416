"""ARP probes through a real switch, to the kernel of an upstream router in VLAN 7."""

import json
import os
import subprocess
import sys

import pytest

PROGRAM = """
import json, subprocess
from quorate.node.health.uplinks import Uplink

def run(line):
    subprocess.run(line.split(), check=True, stdout=2)

def probe():
    uplink.round(0.5)
    found = uplink.result()
    return [found["carrier"], *(rounds > 0 for rounds in found["routers"].values())]

for line in (
    "ip link add ext0 type veth peer trunk", "ip link add router type veth peer access",
    # A bridge takes the frames of its port at the same hook as the kernel's datapath of Open vSwitch.
    "ip link add provider type bridge", "ip link set ext0 master provider",
    "ip address add 192.0.2.1/24 dev router",
    *(f"ip link set {each} up" for each in ("ext0", "trunk", "router", "access", "provider")),
    "sysctl --write net.ipv4.conf.all.arp_ignore=1",
    "ovsdb-tool create", "ovsdb-server --detach --remote=punix:db.sock", "ovs-vswitchd --detach",
    "ovs-vsctl add-br s -- set Bridge s datapath_type=netdev -- add-port s trunk -- add-port s access tag=7",
):
    run(line)
uplink = Uplink("ext0", lambda: ["192.0.2.1 in VLAN 7", "192.0.2.2 in VLAN 7"])
while not (seen := [probe()])[0][1]:
    pass
for change in ("ovs-vsctl set Port trunk trunks=8", "ip link set trunk down"):
    run(change)
    while (found := probe()) == seen[-1]:
        pass
    seen.append(found)
print(json.dumps(seen))
"""


@pytest.mark.skipif(bool(os.geteuid()), reason="NOT RUN: it needs root")
@pytest.mark.needs("ovs-vsctl")
def test_a_vlan_that_is_missing_on_the_switch_port_is_noticed(tmp_path):
    folders = dict.fromkeys(("OVS_RUNDIR", "OVS_DBDIR", "OVS_LOGDIR"), str(tmp_path))
    alone = ["unshare", "--net", "--mount", "--pid", "--kill-child", "--mount-proc"]
    command = [*alone, "sh", "-c", 'mount -t sysfs sysfs /sys && exec "$@"', "-", sys.executable, "-c", PROGRAM]
    said = subprocess.check_output(command, env=os.environ | folders, cwd=tmp_path, timeout=120)
    assert json.loads(said) == [[True, True, False], [True, False, False], [False, False, False]]
