"""The recovery of a compute node, with a model of Nova and of the nodes. tests/nova has the real Nova."""

import asyncio
import subprocess
import sys
import time
from concurrent.futures import Future, ThreadPoolExecutor
from datetime import UTC, datetime
from types import SimpleNamespace
from unittest import mock

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorate.errors import HostError
from quorate.live import protection
from quorate.node.evacuation import daemon, nova, power, recovery, stages
from quorate.node.evacuation.nova import HOST, STATE, TASK
from quorate.node.evacuation.properties import OPT_OUT, PRIORITY
from quorate.node.evacuation.survey import survey
from quorate.node.shared.errors import Failed
from quorate.node.shared.pings import Pings

NODES = ("cmp1", "cmp2", "cmp3")


class Cloud:
    """All servers begin on cmp1, and move to cmp3 in `TAKES` seconds. Each change of a service sets `updated_at`."""

    TAKES, BOOT = 15, 20

    def __init__(self, **servers):
        self.now, self.settings = time.time(), {"after": 10, "at_most": 1, "racks": {}}
        usual = {HOST: "cmp1", STATE: "active", TASK: None, "metadata": {}, "image": "i", "flavor": {"ephemeral": 0}}
        self.records = {
            name: usual | {"id": name, "action": "evacuate", "tenant_id": "p"} | own
            for name, own in (servers or {"a": {}}).items()
        }
        self.nodes = {name: {"host": name, "state": "up", "zone": "z"} for name in NODES}
        self.free, self.server_groups, self.shared = dict.fromkeys(NODES, 100), [], set(NODES)
        self.pings, self.moves, self.switched = Pings(dict.fromkeys(NODES, ())), [], []
        self.cut, self.mute, self.broken = set(), set(), set()
        self.up_at, self.has_started, self.running = 0, True, set(self.records)
        for each in self.nodes.values():
            self.enable(each)
        self.fail_over()
        self.run(1)

    def fail_over(self):
        self.recovery = recovery.Recovery(self.settings, self, self.pings, self.switch)

    def run(self, seconds):
        clock = SimpleNamespace(time=lambda: self.now, monotonic=lambda: self.now)
        with mock.patch.object(nova, "time", clock), mock.patch.object(recovery, "time", clock):
            for _ in range(seconds):
                self.tick()
                said = self.recovery.round()
        return " ".join(said)

    def tick(self):
        self.now += 1
        answering = set(NODES) - self.cut - ({"cmp1"} if self.now < self.up_at else set())
        if "cmp1" in answering and not self.has_started and self.stage not in stages.BARRED:
            self.has_started = True
            self.running = {each["id"] for each in self.servers(host="cmp1", vm_state="active")}
        for name in answering - self.mute - (set() if self.has_started else {"cmp1"}):
            self.nodes[name]["updated_at"] = self.stamp()
        self.pings.seen |= answering
        self.pings.missed = {name: 0 if name in answering else count + 1 for name, count in self.pings.missed.items()}
        for move in self.moves:
            assert move["status"] in ("error", "failed") or move["server"] not in self.running, "it runs twice"
            if move["status"] == "accepted" and not move["is_lost"]:
                move |= {"status": "pre-migrating", "dest_compute": "cmp3"}
            if move["status"] == "pre-migrating" and self.now >= move["end"]:
                move["status"] = "done"
                self.records[move["server"]] |= {HOST: "cmp3", STATE: "active", TASK: None}

    def stamp(self):
        return datetime.fromtimestamp(self.now, UTC).replace(tzinfo=None).isoformat()

    def set_power(self, action):
        if action == "off":
            self.up_at, self.has_started, self.running = float("inf"), False, set()
        elif "supply" not in self.broken:
            self.up_at = min(self.up_at, self.now + self.BOOT)

    def switch(self, name, action):
        if name != "cmp1":
            self.switched.append(f"{name} {action}")
        elif "bmc" not in self.broken:
            self.switched.append(action)
            self.set_power(action)
        (result := Future()).set_result("timed out" if "bmc" in self.broken else "")
        return result

    @property
    def stage(self):
        return self.nodes["cmp1"]["disabled_reason"]

    @property
    def moved(self):
        return [each["server"] for each in self.moves if each["status"] == "done"]

    def services(self):
        return {name: dict(each) for name, each in self.nodes.items()}

    def with_trait(self, _trait):
        return self.shared

    def is_migrating_to(self, _host):
        return False

    def groups(self):
        return self.server_groups

    def hypervisors(self):
        return {name: name for name in NODES}

    def placement(self, _path):
        """Each server needs one unit."""
        providers = [
            {"uuid": name, "root_provider_uuid": name, "resources": {"MEMORY_MB": {"capacity": free, "used": 0}}}
            for name, free in self.free.items()
        ]
        allocations = {name: {"resources": {"MEMORY_MB": 1}} for name in self.records}
        return {
            "provider_summaries": dict(enumerate(providers)),
            "resource_providers": providers,
            "allocations": allocations,
        }

    def servers(self, _version="", host=None, vm_state=None):
        records = self.records.values()
        return [dict(each) for each in records if host in (None, each[HOST]) and vm_state in (None, each[STATE])]

    def evacuations(self, host):
        return {name: [dict(each) for each in self.moves[::-1] if each["server"] == name] for name in self.records}

    def set_stage(self, service, stage):
        if "database" in self.broken:
            raise Failed("compute doesn't answer")
        self.nodes[service["host"]] |= {"status": "disabled", "disabled_reason": stage, "updated_at": self.stamp()}

    def enable(self, service):
        assert self.has_started, "the scheduler would choose a node without nova-compute"
        self.nodes[service["host"]] |= {"status": "enabled", "disabled_reason": None}

    def act(self, server, action, **_):
        record, is_full = self.records[server["id"]], "room" in self.broken
        if action == "reboot":
            record[STATE] = "active"
            self.running.add(server["id"])
            return
        assert self.stage in stages.STOPPED
        for move in self.moves:
            if move["server"] == server["id"] and move["status"] in ("accepted", "pre-migrating"):
                assert move["is_lost"] or self.nodes["cmp3"]["disabled_reason"] in stages.STOPPED
                move["status"] = "failed"
        record |= {STATE: "error", TASK: None} if is_full else {TASK: "rebuilding"}
        move = {"server": server["id"], "created_at": self.stamp(), "end": self.now + self.TAKES}
        move |= {"dest_compute": None, "is_lost": "conductor" in self.broken}
        self.moves.append(move | {"status": "error" if is_full else "accepted"})


def test_an_isolated_node_is_fenced_evacuated_and_enabled_again():
    cloud = Cloud()
    cloud.cut = {"cmp1"}
    assert not cloud.run(9)
    assert "was fenced" in cloud.run(60)
    assert (cloud.switched, cloud.moved) == (["off", "on"], ["a"])
    cloud.cut = set()
    assert not cloud.run(5)
    assert cloud.stage is None


def test_nova_is_spared_while_a_bmc_or_a_target_works():
    cloud, request = Cloud(), Future()
    cloud.switch, cloud.cut = lambda *_: request, {"cmp1"}
    cloud.fail_over()
    assert "is being fenced" in cloud.run(20)
    assert (cloud.recovery.is_busy, cloud.recovery.awaited) == (False, [request])
    cloud.set_power("off")
    request.set_result("")
    while not cloud.moves:
        cloud.run(1)
    with mock.patch.object(cloud, "tick"):
        cloud.run(1)
    with mock.patch.object(cloud, "servers", side_effect=AssertionError("only the end needs a new list")):
        assert "evacuating" in cloud.run(Cloud.TAKES - 1)
    assert "evacuating" not in cloud.run(1) and cloud.moved == ["a"]


@pytest.mark.parametrize("at_once", [1, 4])
def test_a_priority_counts_only_within_its_project(monkeypatch, at_once):
    monkeypatch.setattr(recovery, "AT_ONCE", at_once)
    eager = {f"a{n}": {"tenant_id": "a", "metadata": {PRIORITY: str(n)}} for n in (7, 8, 9)}
    cloud = Cloud(**eager, b0={}, b1={}, vital={"flavor": {"ephemeral": 0, "extra_specs": {PRIORITY: "1"}}})
    cloud.set_power("off")
    cloud.broken.add("supply")
    cloud.run(150)
    assert cloud.moved == ["vital", "a9", "b0", "a8", "b1", "a7"]


def test_some_servers_wait_and_the_others_move_by_priority():
    cloud = Cloud(
        late={"image": "", "metadata": {PRIORITY: "high"}},
        early={"image": "", "metadata": {PRIORITY: "5"}},
        local={},
        scratch={"image": "", "flavor": {"ephemeral": 1}},
        stopped={"image": "", STATE: "stopped"},
        broken={"image": "", STATE: "error"},
        migrating={"image": "", TASK: "migrating"},
        private={"image": "", "encrypted": True},
        out={"image": "", "metadata": {OPT_OUT: "No"}},
    )
    cloud.shared.remove("cmp1")
    found = protection.interpret({"problems": [], "servers": survey(cloud.settings, cloud, cloud.pings, lambda _: "")})
    assert found.summary.startswith("2 of 7 running servers survive")
    assert found.warnings[0].endswith(
        ": local, scratch (local disk); migrating (task migrating); private (encrypted volume)."
    )
    cloud.cut = {"cmp1"}
    assert "local, scratch (local disk); stopped (state stopped)" in cloud.run(60)
    assert cloud.moved == ["early", "late"]


@pytest.mark.parametrize(
    ("change", "said"),
    [
        (lambda cloud: (cloud.cut.clear(), cloud.mute.update(NODES)), ""),
        (lambda cloud: cloud.cut.add("cmp2"), "2 nodes are silent together"),
        (lambda cloud: cloud.pings.seen.clear(), "hasn't answered since the start"),
        (lambda cloud: cloud.records.clear(), "no server that could move"),
        (lambda cloud: cloud.set_stage({"host": "cmp1"}, None), ""),
        (lambda cloud: cloud.broken.add("database"), "waits"),
    ],
)
def test_no_needless_fencing(change, said):
    cloud = Cloud()
    cloud.cut = {"cmp1"}
    change(cloud)
    assert said in cloud.run(400)
    assert not cloud.switched and not cloud.moves


def test_the_last_node_to_return_from_a_common_failure_gets_time():
    cloud = Cloud()
    cloud.cut = set(NODES)
    cloud.run(100)
    cloud.cut = {"cmp1"}
    assert "just returned" in cloud.run(50)
    assert "was fenced" in cloud.run(20)


def test_a_dead_bmc_needs_an_operator():
    cloud = Cloud()
    found = protection.interpret({"problems": [], "servers": survey(cloud.settings, cloud, cloud.pings, lambda _: "x")})
    assert found.unprotected == {"a": "fencing fails"} and "cmp1 fails: x" in found.missing[0]
    cloud.broken = {"bmc"}
    cloud.set_power("off")
    assert f"--disable-reason '{stages.FENCED}' cmp1" in cloud.run(100)
    assert not cloud.moves
    cloud.set_stage({"host": "cmp1"}, stages.FENCED)
    assert "It stays off: timed out" in cloud.run(30)
    assert cloud.moved == ["a"]


def test_a_server_moves_when_there_is_room():
    cloud = Cloud()
    cloud.broken = {"room", "supply"}
    cloud.set_power("off")
    assert "a (no other node fits)" in cloud.run(200)
    assert len(cloud.moves) == 3
    cloud.broken.remove("room")
    cloud.run(100)
    assert cloud.moved == ["a"]


def test_a_server_without_room_is_tried_once_more_when_another_node_returns():
    cloud = Cloud()
    cloud.broken = {"room", "supply"}
    cloud.set_stage({"host": "cmp3"}, None)
    cloud.set_power("off")
    cloud.run(1100)
    before = len(cloud.moves)
    cloud.nodes["cmp3"]["status"] = "enabled"
    cloud.run(60)
    assert len(cloud.moves) == before + 1


def test_a_stuck_evacuation_is_repeated_only_when_its_target_is_fenced():
    cloud = Cloud()
    cloud.TAKES, cloud.broken = 10**6, {"supply"}
    cloud.set_power("off")
    assert "a (evacuation stuck" in cloud.run(700)
    assert len(cloud.moves) == 1
    cloud.TAKES = 5
    cloud.cut = {"cmp3"}
    cloud.run(18)
    assert "cmp3 off" in cloud.switched
    assert cloud.moves[0]["status"] == "failed" and cloud.moves[1:]


def test_a_lost_request_is_repeated():
    cloud = Cloud()
    cloud.broken = {"conductor"}
    cloud.set_power("off")
    cloud.run(30)
    cloud.broken = set()
    cloud.run(70)
    assert [each["status"] for each in cloud.moves] == ["failed", "done"]


def group(policy, members, **rules):
    return [{"id": "g", "policy": policy, "members": [*members], "rules": rules}]


@pytest.mark.parametrize(
    ("free", "groups", "zone", "unprotected", "in_rack"),
    [
        (3, [], "z", "", 0),
        (2, [], None, "", 1),
        (1, [], None, "b", 1),
        (3, [], "other", "a", 0),
        (3, group("anti-affinity", "abc"), None, "b", 1),
        (3, group("anti-affinity", "abc", max_server_per_host=3), None, "", 0),
        (3, group("affinity", "ab"), None, "ab", 0),
    ],
)
def test_room_after_the_loss_of_a_node_or_rack(free, groups, zone, unprotected, in_rack):
    cloud = Cloud(a={"pinned_availability_zone": zone}, b={}, c={"metadata": {PRIORITY: "1"}})
    cloud.free, cloud.server_groups = dict.fromkeys(NODES, free), groups
    servers = survey(cloud.settings | {"racks": {"r1": ["cmp1", "cmp2"]}}, cloud, cloud.pings, lambda _: "")
    found = protection.interpret({"problems": [], "servers": servers})
    assert ("".join(found.unprotected), found.racks.get("r1", 0)) == (unprotected, in_rack)


EVENTS = ("off", "on", "controller", "cmp1", "cmp2", "bmc", "room", "supply", "database", "conductor")


@settings(max_examples=200, derandomize=True, deadline=None, database=None)
@given(st.lists(st.tuples(st.sampled_from(EVENTS), st.integers(1, 25)), min_size=4, max_size=14))
def test_each_server_runs_at_most_once_and_at_last_once(history):
    cloud = Cloud(**{name: {} for name in "abcdef"})
    for event, seconds in history:
        if event in ("off", "on"):
            cloud.set_power(event)
        elif event == "controller":
            cloud.fail_over()
        else:
            (cloud.cut if event in NODES else cloud.broken).symmetric_difference_update({event})
        cloud.run(seconds)
    cloud.cut, cloud.broken = set(), set()
    cloud.set_power("on")
    assert not cloud.run(400)
    assert {*cloud.switched} <= {"on", "off"}
    assert sorted([*cloud.moved, *cloud.running]) == [*"abcdef"]


@pytest.mark.parametrize(
    ("agents", "is_off"),
    [("true false", True), ("false", False), ("false true true", True), ("false true false", False)],
)
def test_a_node_is_off_by_its_bmc_or_by_all_outlets(agents, is_off):
    devices = [{"program": each, "options": {}, "limit": 30} for each in agents.split()]
    assert (not power.switch(devices, "off")) == is_off


def test_only_an_own_address_makes_a_controller_active():
    assert daemon.has_address("127.0.0.1")
    assert not daemon.has_address("127.255.255.255")


PINGS = """
import subprocess
from quorate.node.shared.pings import Pings
for words in ("link set lo up", "link add v0 up type veth peer v1", "link set v1 up", "addr add 192.0.2.1/24 dev v0"):
    subprocess.run(["ip", *words.split()], check=True)
dead = {f"dead{n}": [f"192.0.2.{n}"] for n in range(2, 250)}
pings = Pings(dead | {f"alive{n}": ["198.51.100.1", f"127.1.{n // 200}.{n % 200}"] for n in range(50)})
for _ in range(2):
    pings.round()
print(sum(map(pings.answers, pings.missed)), pings.missed["dead2"])
"""


def test_one_link_is_enough_and_dead_nodes_silence_no_others():
    if subprocess.run(["unshare", "--net", "true"]).returncode:
        pytest.skip("NOT RUN: a network namespace needs root")
    assert subprocess.check_output(["unshare", "--net", sys.executable, "-c", PINGS], text=True) == "50 2\n"


def test_a_recount_replaces_an_old_survey(monkeypatch, tmp_path):
    cloud, report = Cloud(), tmp_path / "report.json"
    monkeypatch.setattr(daemon, "Nova", lambda *_: cloud)
    monkeypatch.setattr(daemon, "UNHEALTHY", 0)
    monkeypatch.setattr(protection.evacuation, "REPORT", str(report))
    own = cloud.settings | {"address": "127.0.0.1", "addresses": {}, "devices": dict.fromkeys(NODES, ())}
    program = daemon.Daemon(own, "", str(report))
    program.pings = cloud.pings

    async def run(*words):
        done = await asyncio.to_thread(subprocess.run, words, capture_output=True, text=True, check=False)
        if done.returncode:
            raise HostError(done.stderr)
        return done

    def survey_while_active():
        while own["address"]:
            program.survey()

    hosts = mock.Mock(host=mock.AsyncMock(return_value=SimpleNamespace(run=run)))
    with ThreadPoolExecutor() as pool:
        pool.submit(program.recover)
        pool.submit(survey_while_active)
        try:
            for reasons in (["encrypted volume"], []):
                changed = [each | {"encrypted": bool(reasons)} for each in cloud.servers()]
                cloud.servers = mock.Mock(return_value=changed)
                assert [*asyncio.run(protection.recount(hosts, "ctl1")).unprotected.values()] == reasons
        finally:
            own["address"] = ""
            program._changed.set()
    monkeypatch.setattr(protection, "RECOUNT_TIMEOUT", 0.1)
    assert "hasn't counted the servers" in asyncio.run(protection.recount(hosts, "ctl1")).missing[0]


def test_a_failed_survey_drops_the_old_count_and_asks_no_bmc(monkeypatch, capsys):
    cloud, asked = Cloud(), []
    monkeypatch.setattr(daemon, "Nova", lambda *_: cloud)
    monkeypatch.setattr(power, "call", lambda device, _: asked.append(device) or "")
    for pause in ("UNHEALTHY", "SURVEY_PAUSE"):
        monkeypatch.setattr(daemon, pause, 0)
    own = {"address": "127.0.0.1", "addresses": {}, "devices": {name: [name] for name in NODES}}
    program = daemon.Daemon(cloud.settings | own, "", "")
    program.pings = cloud.pings
    program.survey()
    assert (program._survey["running"], len(asked)) == (1, 3)
    cloud.servers = mock.Mock(side_effect=Failed("block-storage doesn't answer"))
    program.survey()
    assert (program._survey, len(asked)) == (None, 3)
    assert "block-storage doesn't answer" in capsys.readouterr().err
