"""Compute nodes that left the cluster file: refused with servers, and otherwise removed even if the host is lost."""

import asyncio
import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.waiting import await_that

from quorate.cluster.loading import load
from quorate.converge import plan
from quorate.design import work_out
from quorate.errors import HostError, Refused
from quorate.hosts import Endpoint, Result, Unreachable
from quorate.hosts.facts import HostState, SqlState
from quorate.services.network.chassis import chassis_id
from quorate.steps.removal import departed_compute_nodes
from quorate.steps.removal.departed_compute_nodes import Remember, Remove, delete_chassis
from quorate.steps.step import Phase

from .api_services import secret

NODES = ("ctl1", "ctl2", "ctl3")
SERVICES = "{database: , messaging: , identity: , image: , placement: , compute: , network: }"
FILE = f"cluster: cloud\nnodes: [{', '.join(NODES)}]\ncompute-nodes: [cmp1, cmp2]\nservices: {SERVICES}\n"
BEFORE = work_out(load(FILE.encode(), "cloud.yaml"))
AFTER = work_out(load(FILE.replace("[cmp1, cmp2]", "[cmp1]").encode(), "cloud.yaml"))
MARKS = frozenset({"compute:cmp1@10.20.0.101", "compute:cmp2@10.20.0.102"})


def view(marks: frozenset[str] = MARKS, **servers: int) -> dict[str, HostState]:
    """The controllers. Nova's database is on ctl2, and has a hypervisor that an operator has added."""
    sql = SqlState(hypervisors={"cmp1": True, "cmp2": True, "other": True}, servers=servers)
    return {name: HostState(name, pending=marks, sql=sql if name == "ctl2" else None) for name in NODES}


class Cloud:
    """Stands for `Hosts`. Records the commands on all hosts, and the requests to Nova."""

    def __init__(self, *, error: str = "", lost: bool = False, chassis: str = "cmp2", servers: bool = False) -> None:
        self.error, self.lost, self.chassis = error, lost, chassis_id(chassis, "cloud")
        self.servers = servers
        self.ran: list[str] = []

    @contextlib.asynccontextmanager
    async def beside(self, endpoint: Endpoint) -> "Iterator[Cloud]":  # type: ignore[misc]
        assert (endpoint.name, endpoint.address) == ("cmp2", "10.20.0.102")
        yield self

    async def host(self, name: str) -> "Host":
        if name == "cmp2" and self.lost:
            raise Unreachable("no answer", where=name)
        return Host(name, self)


class Host:
    def __init__(self, name: str, cloud: Cloud) -> None:
        self.name, self.cloud = name, cloud

    async def run(self, *argv: str, **_: object) -> Result:
        self.cloud.ran.append(f"{self.name}: {' '.join(argv)}")
        status = 1 if argv[0] == "pgrep" and not self.cloud.servers else 0
        return Result(status, {"uname": self.name, "cat": self.cloud.chassis}.get(argv[0], ""), "", 0.0)

    async def python(self, _: str, request: dict[str, object], **__: object) -> dict[str, object]:
        if "own" in request:
            return {"own": {"/etc/nova/nova.conf": {}}}
        self.cloud.ran.append(f"Nova: {'delete' if request['delete'] else 'disable'} {request['hosts']}")
        return {"done": []} | ({"error": self.cloud.error} if self.cloud.error else {})

    async def put(self, path: str, *_: object, **__: object) -> None:
        self.cloud.ran.append(f"{self.name}: put {path}")


def due(design: plan.Design, state: dict[str, HostState]) -> list[plan.Planned]:
    steps = departed_compute_nodes.steps(design, secret)
    return [each for phase in Phase for each in plan.differing(steps, state, phase)]


def carry_out(cloud: Cloud) -> list[str]:
    (planned,) = due(AFTER, view())
    assert (type(planned.step), planned.why) == (Remove, "cmp2")
    said: list[str] = []
    asyncio.run(planned.step.do(cloud, view(), said.append))  # type: ignore[arg-type]
    return said


def position(cloud: Cloud, text: str) -> int:
    return next(number for number, line in enumerate(cloud.ran) if text in line)


def test_all_controllers_note_the_compute_nodes() -> None:
    planned = due(BEFORE, view(frozenset()))
    assert [(type(each.step), each.step.host, each.why) for each in planned] == [
        (Remember, name, "cmp1, cmp2") for name in NODES
    ]
    cloud = Cloud()
    asyncio.run(planned[0].step.do(cloud, view(frozenset()), print))  # type: ignore[arg-type]
    assert {line.rpartition("/")[2] for line in cloud.ran} == MARKS
    assert due(BEFORE, view()) == []


def test_a_compute_node_with_servers_is_refused_with_the_commands_that_move_them() -> None:
    (obstacle,) = departed_compute_nodes.obstacles(AFTER, view(cmp1=5, cmp2=2, other=1))
    assert (obstacle.host, obstacle.what) == ("cmp2", "it left the cluster file, but 2 servers run there")
    assert "openstack server list --all-projects --host cmp2\n" in obstacle.todo
    assert list(departed_compute_nodes.obstacles(BEFORE, view(cmp2=2))) == []
    assert list(departed_compute_nodes.obstacles(AFTER, view(cmp1=5, other=1))) == []


def test_it_is_removed_everywhere_and_its_programs_stop_in_between() -> None:
    cloud = Cloud()
    carry_out(cloud)
    parts = ("Nova: disable ['cmp2']", "cmp2: systemctl disable --now", "Nova: delete ['cmp2']", "chassis-del", "left")
    order = [position(cloud, text) for text in parts[:-1]]
    assert order == sorted(order)
    assert "cmp2: rm -f -- /etc/nova/nova.conf" in cloud.ran
    assert cloud.ran[-3:] == [f"{name}: rm -f -- /var/lib/quorate/pending/compute:cmp2@10.20.0.102" for name in NODES]


def test_a_lost_host_is_removed_and_stays_marked() -> None:
    cloud = Cloud(lost=True)
    (said,) = carry_out(cloud)
    assert "cmp2 keeps its passwords" in said
    assert position(cloud, "Nova: delete") < position(cloud, "chassis-del")
    assert not any("pending" in line for line in cloud.ran)
    (notice,) = departed_compute_nodes.notices(AFTER, view())
    assert "rm -f /var/lib/quorate/pending/compute:cmp2@*" in notice


def test_a_host_that_belongs_to_others_by_now_stays_as_it_is() -> None:
    cloud = Cloud(chassis="another")
    carry_out(cloud)
    assert not any(line.startswith("cmp2: ") and ("systemctl" in line or "rm " in line) for line in cloud.ran)
    assert position(cloud, "Nova: delete") < position(cloud, "pending/compute:cmp2@")


def test_nothing_stops_if_nova_refuses() -> None:
    cloud = Cloud(error="servers run on cmp2")
    with pytest.raises(HostError, match="servers run on cmp2") as raised:
        carry_out(cloud)
    assert "--enable HOST" in raised.value.todo
    assert cloud.ran == ["Nova: disable ['cmp2']"]


def test_a_host_with_servers_that_nova_does_not_list_continues() -> None:
    cloud = Cloud(servers=True)
    with pytest.raises(Refused, match="servers run on this host"):
        carry_out(cloud)
    assert not any("systemctl" in line or "delete" in line for line in cloud.ran)


def test_servers_are_found_if_nova_leaves_the_cluster_file_as_well() -> None:
    design = work_out(load(b"cluster: cloud\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: }\n", "cloud.yaml"))
    (step,) = departed_compute_nodes.steps(design, secret)
    assert {name for name, request in step.requests().items() if request.hypervisors} == {"ctl1", "ctl2"}
    assert [each.host for each in departed_compute_nodes.obstacles(design, view(cmp1=1))] == ["cmp1"]


@pytest.mark.needs("ovsdb-server", "ovn-sbctl")
def test_ovn_forgets_a_chassis_once(tmp_path: Path) -> None:
    """With OVN's own schema and client."""
    ovsdb = ["ovsdb-tool", "create", str(tmp_path / "db"), "/usr/share/ovn/ovn-sb.ovsschema"]
    subprocess.run(ovsdb, check=True)
    socket = tmp_path / "socket"
    argv = ["ovsdb-server", f"--remote=punix:{socket}", f"--unixctl={tmp_path}/control", str(tmp_path / "db")]
    ids = [chassis_id(name, "cloud") for name in ("cmp1", "cmp2")]

    def run(*words: str) -> str:
        argv = [words[0], f"--db=unix:{socket}", *words[1:]]
        return subprocess.run(argv, check=True, capture_output=True, text=True, timeout=30).stdout

    with subprocess.Popen(argv, stderr=subprocess.DEVNULL) as server:
        try:
            await_that(socket.exists)
            for number, chassis in enumerate(ids):
                run("ovn-sbctl", "chassis-add", chassis, "geneve", f"10.20.0.10{number}")
                run("ovn-sbctl", "create", "Chassis_Private", f"name={chassis}")
            for _ in range(2):  # the second time as after an interruption
                run(*delete_chassis("cloud", ("cmp2",)))
                for table in ("Chassis", "Chassis_Private"):
                    assert run("ovn-sbctl", "--bare", "--columns=name", "list", table).split() == ids[:1]
        finally:
            server.kill()
