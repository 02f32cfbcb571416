"""Planned work on a compute node, with the model of Nova."""

import asyncio
import subprocess
import uuid
from types import SimpleNamespace

import pytest

from quorate.errors import HostError, Refused
from quorate.node.evacuation.nova import HOST, STATE, TASK
from quorate.node.shared.errors import Failed
from quorate.node.tasks import maintenance
from quorate.operations import draining, upgrading

from .test_evacuation import Cloud


class Migrating(Cloud):
    disable = Cloud.set_stage

    def act(self, server, action, **_):
        assert (action, self.nodes["cmp1"]["status"]) == ("os-migrateLive", "disabled")
        self.records[server["id"]][TASK] = "migrating"


def test_servers_move_one_at_a_time_and_a_failure_is_named_at_the_end():
    cloud = Migrating(a={}, b={STATE: "paused"}, off={STATE: "stopped"})
    assert maintenance.look(cloud, "cmp1") == {"moving": 2, "staying": ["off"], "obstacles": []}
    assert maintenance.drain(cloud, "cmp1", [])["started"] == "a"
    assert "started" not in maintenance.drain(cloud, "cmp1", []), "as after an interruption"
    cloud.records["a"][TASK] = None
    assert maintenance.drain(cloud, "cmp1", ["a"])["started"] == "b"
    cloud.records["b"] |= {HOST: "cmp2", TASK: None}
    with pytest.raises(Failed, match=r"has failed for a$"):
        maintenance.drain(cloud, "cmp1", ["a", "b"])
    cloud.records["a"][STATE] = "stopped"
    assert maintenance.drain(cloud, "cmp1", []) == {"left": {}}


def test_all_obstacles_are_named_before_any_change():
    cloud = Migrating(a={}, b={}, c={STATE: "resized"})
    cloud.free["cmp2"] = 1
    cloud.disable(cloud.nodes["cmp3"], maintenance.REASON)
    assert maintenance.look(cloud, "cmp1")["obstacles"] == [
        "no other node has room for the server b",
        "the server c can't move in the state resized",
    ]
    assert cloud.stage is None


def test_the_node_is_not_fenced():
    cloud = Migrating(a={}, b={})
    maintenance.drain(cloud, "cmp1", [])
    cloud.set_power("off")
    cloud.run(60)
    assert not cloud.switched


@pytest.mark.parametrize("reason", [None, "a bad fan"])
def test_the_end_enables_no_node_that_an_operator_has_disabled(reason):
    cloud = Migrating()
    if reason:
        cloud.disable(cloud.nodes["cmp1"], reason)
    maintenance.drain(cloud, "cmp1", [])
    assert maintenance.end(cloud, "cmp1").get("reason") == cloud.stage == reason


def test_a_server_that_runs_in_the_state_error_fails_the_work(monkeypatch):
    server, of_nova_compute = str(uuid.uuid4()), []
    cloud = Migrating(**{server: {}})

    class ThisMachine:
        async def host(self, _name):
            return self

        async def run(self, *argv, **_):
            if argv[0] == "systemctl":
                return of_nova_compute.append(argv[1])
            return SimpleNamespace(stdout=await asyncio.to_thread(subprocess.check_output, argv, text=True))

    async def ask(_self, action, _todo, tried=()):
        return maintenance.look(cloud, "cmp1") if action == "look" else maintenance.drain(cloud, "cmp1", tried)

    monkeypatch.setattr(draining.Hypervisor, "_ask", ask)
    hypervisor = draining.Hypervisor(None, ThisMachine(), "cmp1", maintenance.REASON)
    qemu = ["/usr/bin/qemu-system-x86_64", "-c", "read line", "-uuid", server]
    with subprocess.Popen(qemu, executable="sh", stdin=subprocess.PIPE):
        work = asyncio.run(hypervisor.drain())
        cloud.records[server][STATE] = "error"
        with pytest.raises(HostError, match=f"still run here: .*{server}"):
            asyncio.run(work.do(print))
        with pytest.raises(Refused, match=f"{server} runs, but"):
            asyncio.run(hypervisor.drain())
        with pytest.raises(HostError, match=server):
            asyncio.run(upgrading._keep_empty(hypervisor, ThisMachine()))
        assert of_nova_compute == ["stop", "start"], "the next run must be able to migrate it"
    asyncio.run(hypervisor.drain())
