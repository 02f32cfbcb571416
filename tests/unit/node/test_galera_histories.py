"""Galera's start decision through random histories of crashes, stale and empty nodes, and choices of an operator.

The decisions are the real ones, from files as Galera writes them (`test_galera_start.py` has a real server). The
servers are a model. Those that lose their majority stop, as Pacemaker without quorum would stop them.
"""

import contextlib
import json
import os
import shutil
import tempfile
import uuid
from dataclasses import dataclass, field
from pathlib import Path
from unittest import mock

import pytest
from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule, run_state_machine_as_test

from quorate.hosts.facts import GaleraState
from quorate.live.galera_copies import Copies
from quorate.node.galera import start as galera_start
from quorate.node.galera.start import BEGIN, DAMAGED, DIVERGED, JOIN, POSITION, TABLES, TRANSFER

NAMES = ("ctl1", "ctl2", "ctl3")
NODE, SOME = st.sampled_from(NAMES), st.sets(st.sampled_from(NAMES), min_size=1)
ERASED = str(uuid.UUID(int=0))
OFF, WAITING, RECEIVING, RUNNING = "off", "waiting", "receiving", "running"
SETTINGS = settings(max_examples=150, stateful_step_count=20, derandomize=True, deadline=None, database=None)


@dataclass
class Node:
    folder: Path
    state: str = OFF
    note: dict = field(default_factory=dict)
    started: int = 0
    aside: set[int] = field(default_factory=set)

    @property
    def data(self) -> Path:
        return self.folder / "data"

    @property
    def tables(self) -> dict:
        file = self.data / TABLES
        return json.loads(file.read_text()) if file.exists() else {"cluster": "", "change": 0, "rows": []}

    def store(self, tables: dict) -> None:
        (self.data / TABLES).write_text(json.dumps(tables))
        self.save_position(tables["cluster"], -1)

    def save_position(self, cluster: str, change: int) -> None:
        text = f"# GALERA saved state\nversion: 2.1\nuuid:    {cluster}\nseqno:   {change}\nsafe_to_bootstrap: 0\n"
        (self.data / POSITION).write_text(text)

    def answer(self) -> dict:
        if self.state == RUNNING:
            history = {"history": self.tables["cluster"], "continues": self.note.get("continues")}
            return {"primary": True, "state": "Synced"} | history
        return {OFF: {}, WAITING: {"state": ""} | self.note, RECEIVING: {"state": ""}}[self.state]

    def as_host(self) -> contextlib.AbstractContextManager:
        """Lets `galera_start` see this node's files and MariaDB."""
        return mock.patch.multiple(
            galera_start,
            WITHOUT=f"{self.folder}/quorate-without-",
            CHOSEN=f"{self.folder}/quorate-galera-chosen",
            STARTED=self.started,
            recovered=lambda: {key: self.tables[key] for key in ("cluster", "change")},
            install=lambda *_: self.store({"cluster": str(uuid.uuid4()), "change": 1, "rows": []}),
            permit=lambda _: None,  # it flushes
        )


class History(RuleBasedStateMachine):
    def __init__(self) -> None:
        super().__init__()
        self.folder, self.now = Path(tempfile.mkdtemp()), 0
        self.nodes = {name: Node(self.folder / name) for name in NAMES}
        self.acknowledged, self.left_out, self.is_altering = set(), set(), False

    def all(self, state: str) -> dict[str, Node]:
        return {name: node for name, node in self.nodes.items() if node.state == state}

    def tick(self) -> int:
        self.now += 1
        return self.now

    @initialize()
    def install(self) -> None:
        for node in self.nodes.values():
            node.data.mkdir(parents=True)
        self.start(set(NAMES), settles=True)

    @rule(names=SOME, settles=st.booleans())
    def start(self, names: set[str], settles: bool) -> None:
        for name in sorted(names & self.all(OFF).keys()):
            node = self.nodes[name]
            node.state, node.started = WAITING, self.tick()
            with node.as_host():
                node.note = galera_start.first_note(str(node.data))
        for name in NAMES * 4 * settles:
            self.proceed(name)

    @rule(name=NODE)
    def proceed(self, name: str) -> None:
        node, donor = self.nodes[name], next(iter(self.all(RUNNING).values()), None)
        if node.state == RECEIVING and donor and not self.is_altering:
            node.store(donor.tables)
            (node.data / TRANSFER).unlink()
            node.state = RUNNING
        elif node.state == WAITING:
            answers = {each: node.note if each == name else other.answer() for each, other in self.nodes.items()}
            with node.as_host():
                decision = galera_start.consider(name, answers, node.note)
                if decision == JOIN and galera_start.may_be_newer(node.note, answers):
                    node.aside |= set(node.tables["rows"])
                options = list(galera_start.options(decision, str(node.data), "", node.note)) if decision else []
            given = next((each.partition("=")[2].split(":")[0] for each in options if "=" in each), "")
            if decision == BEGIN:
                self.begin(node, given)
            elif decision == JOIN:
                self.join(node, donor, given)

    def begin(self, node: Node, history: str) -> None:
        assert not self.all(RUNNING), "a second cluster"
        node.store(node.tables | {"cluster": history or node.tables["cluster"]})
        node.state, missing = RUNNING, self.acknowledged - set(node.tables["rows"])
        for name, other in self.nodes.items():
            assert name in self.left_out or not missing & set(other.tables["rows"]), f"{name} had newer data"
        self.acknowledged -= missing

    def join(self, node: Node, donor: Node, history: str) -> None:
        own, theirs = set(node.tables["rows"]), set(donor.tables["rows"])
        assert own <= theirs | node.aside, "a transfer overwrites the only copy"
        assert own <= theirs or history != donor.tables["cluster"], "an incremental transfer keeps foreign rows"
        node.note = {}
        if history == donor.tables["cluster"] and not self.is_altering:
            node.store(donor.tables)
            node.state = RUNNING
        else:
            (node.data / TRANSFER).touch()
            (node.data / TABLES).unlink(missing_ok=True)
            node.save_position(ERASED, -1)
            node.state = RECEIVING

    @precondition(lambda self: self.all(RUNNING))
    @rule(then_alters=st.booleans())
    def write(self, then_alters: bool) -> None:
        self.acknowledged.add(row := self.tick())
        self.is_altering = then_alters
        for node in self.all(RUNNING).values():
            tables = node.tables
            node.store(tables | {"change": tables["change"] + 1, "rows": [*tables["rows"], row]})
            if then_alters:
                node.save_position(ERASED, -1)

    @precondition(lambda self: not self.is_altering)
    @rule(name=NODE)
    def stop(self, name: str) -> None:
        if (node := self.nodes[name]).state == RUNNING:
            node.save_position(node.tables["cluster"], node.tables["change"])
        self.switch_off({name})

    @rule(names=SOME)
    def crash(self, names: set[str]) -> None:
        members = self.all(RUNNING).keys()
        self.switch_off(names if 2 * len(members - names) > len(members) else names | members)

    @rule(ahead=SOME, alters=st.booleans(), lost=st.sets(NODE, max_size=1), repairs=st.booleans())
    def lose_power_with_stale_nodes(self, ahead: set[str], alters: bool, lost: set[str], repairs: bool) -> None:
        """A sequence of other rules, which the search would rarely draw."""
        for name in sorted(set(NAMES) - ahead):
            self.crash({name}) if self.is_altering else self.stop(name)
        if self.all(RUNNING):
            self.write(alters)
        self.crash(set(NAMES))
        self.start(set(NAMES) - lost, settles=True)
        if not self.all(RUNNING):
            self.recover(alters)
        if repairs:
            self.repair_all()

    @rule(name=NODE)
    def lose_disk(self, name: str) -> None:
        self.crash({name})
        shutil.rmtree(self.nodes[name].data)
        self.nodes[name].data.mkdir()

    def switch_off(self, names: set[str]) -> None:
        for name in names:
            self.nodes[name].state = OFF
        if not self.all(RUNNING):
            self.is_altering = False
            for node in self.all(RECEIVING).values():
                node.state = OFF
        if not self.all(WAITING):
            self.left_out = set()

    @precondition(lambda self: self.all(WAITING) and not self.all(RUNNING))
    @rule(last=st.booleans())
    def recover(self, last: bool) -> None:
        known = {
            name: GaleraState(False, "", history=node.note["cluster"], change=node.note["change"])
            for name, node in self.all(WAITING).items()
        }
        copies = Copies(known, dict.fromkeys(self.all(OFF), "is off"))
        if choices := copies.choices():
            keep = choices[-last]
            self.left_out |= {line.split()[0][:-1] for line in copies.consequences(keep) if "are lost" in line}
            for file in copies.declarations():
                (path := self.nodes[keep].folder / Path(file).name).touch()
                os.utime(path, (self.tick(),) * 2)
            self.start(set(), settles=True)
            assert self.all(RUNNING), "the choice starts the cluster"

    def teardown(self) -> None:
        shutil.rmtree(self.folder)

    @rule()
    def repair_all(self) -> None:
        """With all nodes, the cluster runs, or its reason is one that `status` explains."""
        self.start(set(NAMES), settles=True)
        assert {node.note["waits"] for node in self.all(WAITING).values()} <= {DIVERGED, "no node has usable data"}


TestHistory = History.TestCase
TestHistory.settings = SETTINGS


def erased_is_old(data: str, position=galera_start.position) -> dict:
    found = position(data)
    return found | {"change": DAMAGED} if found.get("interrupted") else found


@pytest.mark.parametrize(
    ("name", "fault"),
    [("position", erased_is_old), ("is_declared", os.path.exists), ("may_be_newer", lambda *_: False)],
)
def test_the_search_finds_known_faults(monkeypatch: pytest.MonkeyPatch, name: str, fault) -> None:
    monkeypatch.setattr(galera_start, name, fault)
    with pytest.raises(AssertionError):
        run_state_machine_as_test(
            History, settings=settings(SETTINGS, max_examples=2000, phases=[Phase.generate], report_multiple_bugs=False)
        )
