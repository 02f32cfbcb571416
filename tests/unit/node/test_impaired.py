"""A compute node that answers pings, but is of no use. The model of the cloud is that of `test_evacuation`."""

import socket
from types import SimpleNamespace
from unittest import mock

import pytest

from quorate.node.evacuation import impaired, stages
from quorate.node.evacuation.nova import HOST, IMPAIRED, TASK, VOLUMES
from quorate.node.evacuation.properties import OPT_OUT
from quorate.node.health.conditions import Condition
from quorate.node.health.paths import SKEW

from . import test_evacuation
from .test_evacuation import NODES

STORE, DISKS, MONITOR = ("store", "volumes"), ("store", "servers"), ("monitor", "")
TUNNELS, UPLINK = ("tunnels", "overlay"), ("uplink", "public")


class Cloud(test_evacuation.Cloud):
    def __init__(self, **servers):
        self.faults, self.since, self.migrated = {}, {}, []
        super().__init__(**servers)
        self.settings |= {"impaired": True, "migration": "management", "addresses": dict.fromkeys(NODES, ())}
        self.settings |= {"store_networks": {"servers": "s", "volumes": "s"}, "devices": dict.fromkeys(NODES, "bmc")}

    def lose(self, part, host="cmp1", is_local=True):
        self.faults[(*part, host)] = "down", "", is_local

    def tick(self):
        super().tick()
        keys = [(*part, host) for part in (STORE, DISKS, TUNNELS, UPLINK, MONITOR) for host in NODES]
        parts = [(*key, *self.faults.get(key, ("healthy", "", False))) for key in keys]
        self.since = {each: self.since.get(each, self.now) for each in parts}
        found = [Condition(*each, round(self.now - since)) for each, since in self.since.items()]
        self.recovery.impaired.update(None if "monitor" in self.broken else found)

    def run(self, seconds):
        with mock.patch.object(impaired, "time", SimpleNamespace(monotonic=lambda: self.now)):
            return super().run(seconds)

    listed = test_evacuation.Cloud.servers
    disable = test_evacuation.Cloud.set_stage

    def attached(self, _host, physical):
        return {name for name, each in self.records.items() if each.get("network") in physical}

    def act(self, server, action, **_):
        if action != "os-migrateLive":
            super().act(server, action)
        elif "stall" in self.broken:
            self.records[server["id"]][TASK] = "migrating"
        elif "migration" not in self.broken:
            self.records[server["id"]][HOST] = "cmp2"
            self.migrated.append(server["id"])


def test_a_node_without_its_store_is_fenced_once_and_enabled_after_the_repair():
    cloud = Cloud()
    cloud.lose(DISKS)
    assert not cloud.run(9 - SKEW), "the fault is older than its condition"
    cloud.run(5)
    assert cloud.moves, "the pings from before its fencing delay nothing"
    assert "is enabled when its stores and networks work" in cloud.run(600)
    assert (cloud.switched, cloud.moved, cloud.migrated) == (["off", "on"], ["a"], [])
    cloud.faults.clear()
    assert not cloud.run(5)
    assert cloud.stage is None


@pytest.mark.parametrize("second", range(5, 20))
def test_another_controller_continues_at_any_point(second):
    cloud = Cloud()
    cloud.lose(DISKS)
    cloud.run(second)
    cloud.fail_over()
    cloud.run(100)
    assert cloud.moved == ["a"]


@pytest.mark.parametrize(("part", "leaves"), [(TUNNELS, "routed"), (UPLINK, "direct")])
def test_only_the_affected_servers_migrate_and_a_flapping_node_stays_disabled(part, leaves):
    cloud = Cloud(routed={}, direct={"network": "public"})
    for _ in range(3):
        cloud.lose(part)
        cloud.run(15)
        cloud.faults.clear()
        cloud.run(25)
        assert (cloud.stage, cloud.migrated, cloud.switched) == (IMPAIRED, [leaves], [])
    assert not cloud.run(10)
    assert cloud.stage is None


@pytest.mark.parametrize(
    ("change", "seconds"),
    [
        (lambda cloud: cloud.broken.add("migration"), 15),
        (lambda cloud: cloud.broken.add("stall"), 315),
        (lambda cloud: cloud.settings.update(migration="overlay"), 15),
    ],
    ids=["fails", "stalls", "same-network"],
)
def test_without_a_migration_the_node_is_fenced(change, seconds):
    cloud = Cloud()
    change(cloud)
    cloud.lose(TUNNELS)
    cloud.run(seconds - 6)
    assert not cloud.switched
    cloud.run(6)
    assert (cloud.switched[:1], cloud.migrated) == (["off"], [])


@pytest.mark.parametrize("can_migrate", [True, False])
def test_a_server_that_still_works_is_never_switched_off(can_migrate):
    cloud = Cloud(hit={VOLUMES: [{}]}, working={})
    cloud.broken |= set() if can_migrate else {"migration"}
    cloud.lose(STORE)
    said = cloud.run(400)
    assert (cloud.migrated, cloud.moved) == ((["working"], ["hit"]) if can_migrate else ([], []))
    if not can_migrate:
        assert "some servers still work" in said and not cloud.switched
        cloud.set_stage({"host": "cmp1"}, stages.FENCING)  # the command in that message
        cloud.run(60)
        assert cloud.moved == ["hit", "working"]


@pytest.mark.parametrize(
    ("change", "said"),
    [
        (lambda cloud: cloud.settings.pop("impaired"), ""),
        (lambda cloud: cloud.lose(DISKS, is_local=False), ""),
        (lambda cloud: cloud.broken.add("monitor"), ""),
        (lambda cloud: cloud.set_stage({"host": "cmp1"}, "by an operator"), ""),
        (lambda cloud: cloud.lose(DISKS, "cmp2"), "2 nodes have failed together"),
        (lambda cloud: [cloud.lose(MONITOR, each) for each in NODES[1:]], "no other node is healthy"),
        (lambda cloud: cloud.free.update(cmp2=0, cmp3=0), "no healthy node has room"),
        (lambda cloud: cloud.records["a"].update(metadata={OPT_OUT: "no"}), "no affected server that could move"),
        (lambda cloud: cloud.settings["devices"].update(cmp1=[]), "another controller is out of service"),
    ],
)
def test_no_needless_fencing(change, said, monkeypatch):
    monkeypatch.setattr(impaired, "can_be_spared", lambda _: False)
    cloud = Cloud()
    cloud.lose(DISKS)
    change(cloud)
    assert said in cloud.run(700)
    assert not cloud.switched and not cloud.moves


@pytest.mark.parametrize(("mute", "ssh_hangs"), [(["cmp1"], True), (["cmp1"], False), ([], True), (NODES, True)])
def test_a_hang_needs_three_silent_programs_and_working_brokers(monkeypatch, mute, ssh_hangs):
    monkeypatch.setattr(impaired, "ssh_hangs", lambda _: ssh_hangs)
    cloud = Cloud()
    cloud.lose(MONITOR)
    cloud.mute.update(mute)
    cloud.run(100)
    assert cloud.moved == (["a"] if (mute, ssh_hangs) == (["cmp1"], True) else [])


def test_a_closed_port_is_no_hang(monkeypatch):
    monkeypatch.setattr(impaired, "GREETING", 0.1)
    with socket.create_server(("127.0.0.1", 0)) as server:
        monkeypatch.setattr(impaired, "SSH", server.getsockname()[1])
        assert impaired.ssh_hangs(["127.0.0.1"])
    assert not impaired.ssh_hangs(["127.0.0.1"])
