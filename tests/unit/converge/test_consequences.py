"""The effects of changes and routine work, from Pacemaker's real scheduler on this machine."""

import asyncio
import dataclasses
import subprocess
from pathlib import Path

import pytest
from lxml import etree

from quorate import live
from quorate.cluster.loading import load
from quorate.converge import consequences
from quorate.design import cib, work_out
from quorate.errors import InputError, Refused
from quorate.hosts import Result
from quorate.hosts.facts import CommandOutput, DrbdState, HostState
from quorate.live import effects
from quorate.live.effects import UNKNOWN, Kind
from quorate.operations import routine, switching
from quorate.steps.pacemaker.cluster import Configure

from .settled import EMPTY_CIB

pytestmark = pytest.mark.needs("crm_simulate")
FILE = "cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: drbd}, identity: , messaging: }\n"
DESIGN = work_out(load(FILE.encode(), "lab.yaml"))


class Simulated:
    """All hosts of a cluster that the scheduler has started. Pacemaker's tools read its CIB from a file."""

    name = "ctl1"

    def __init__(self, file: Path):
        self.file, root = file, cib.merge(etree.fromstring(EMPTY_CIB), DESIGN)
        for number, name in enumerate(DESIGN.hosts, 1):
            node = etree.SubElement(root.find(".//nodes"), "node", id=str(number), uname=name)
            values = etree.SubElement(node, "instance_attributes", id=name)
            volume = next(each for each in DESIGN.resources if each.id == "database-volume").primitive.id
            etree.SubElement(values, "nvpair", id=f"score-{name}", name=f"master-{volume}", value=str(10_000 - number))
        root.attrib.update({"have-quorum": "1", "dc-uuid": "1"})
        file.write_bytes(etree.tostring(root))
        for options in ([f"--node-up={name}" for name in DESIGN.hosts], [], []):
            self.call("crm_simulate", "--simulate", f"--xml-file={file}", f"--save-output={file}", *options)
        said = {"cib": file.read_text(), "crm_mon": self.call("crm_mon", "-1", "--inactive", "--output-as=xml")}
        outputs = {name: CommandOutput(0, text, "") for name, text in said.items()}
        drbd = {0: DrbdState("Connected", "Secondary", "Primary", "UpToDate", "UpToDate", None, 0)}
        self.view = {name: HostState(name, outputs=outputs, drbd=drbd) for name in DESIGN.hosts}
        self.state = dataclasses.replace(live.interpret(self.view, DESIGN), broker_states={})

    def call(self, *argv, content=b""):
        return subprocess.check_output(["env", f"CIB_file={self.file}", *argv], input=content).decode()

    async def host(self, _name):
        return self

    async def run(self, *argv, **options):
        return Result(0, self.call(*argv, content=options.get("input", b"")), "", 0)

    async def read(self, *_):
        return self.state


@pytest.fixture
def hosts(tmp_path, monkeypatch):
    hosts = Simulated(tmp_path / "cib.xml")
    monkeypatch.setattr(live, "read", hosts.read)
    return hosts


def by_name(found, design=DESIGN):
    return {each.service: each for each in effects.by_service(design, found)}


def test_the_standby_of_the_active_node_is_a_switch_over_that_others_wait_for(hosts):
    found = by_name(asyncio.run(routine.maintain(hosts, DESIGN, "ctl1")).effects)
    assert (found["database"].kind, found["database"].why) == (Kind.SWITCH_OVER, "database-mariadb moves to ctl2")
    assert found["identity"].seconds == pytest.approx(switching.seconds(DESIGN, DESIGN.services["database"]))
    assert "waits for database" in found["identity"].why
    assert by_name(asyncio.run(routine.maintain(hosts, DESIGN, "ctl2")).effects)["database"].kind is Kind.NONE


@pytest.mark.parametrize("service", ["database", "identity"])
def test_a_move_switches_one_service_over(hosts, service):
    work = asyncio.run(routine.move(hosts, DESIGN, DESIGN.services[service], None))
    assert [(each.service, each.kind) for each in work.effects] == [(service, Kind.SWITCH_OVER)]
    assert asyncio.run(routine.move(hosts, DESIGN, DESIGN.services[service], hosts.state.active[service])).effects == []


@pytest.mark.parametrize(("service", "to", "why"), [("messaging", None, "all its nodes"), ("database", "ctl3", "ctl3")])
def test_impossible_moves(hosts, service, to, why):
    with pytest.raises(InputError, match=why):
        asyncio.run(routine.move(hosts, DESIGN, DESIGN.services[service], to))


def test_the_node_with_the_only_current_copy_cannot_be_spared(hosts):
    hosts.state.replicas["database"]["ctl2"] = live.Replica("Secondary", "Inconsistent", "SyncTarget")
    with pytest.raises(Refused, match="database on ctl2 is Inconsistent"):
        asyncio.run(routine.maintain(hosts, DESIGN, "ctl1"))
    assert asyncio.run(routine.maintain(hosts, DESIGN, "ctl2")).title == "Put ctl2 in standby"


@pytest.mark.parametrize(
    ("old", "new", "stopped"),
    [
        (", messaging: ", "", {"messaging-broker"}),
        ("drbd}", "drbd, vip: 10.20.0.77}", {"database"}),
        ("cluster: lab", "cluster: lab\ntoken: 3s", set()),
    ],
)
def test_a_changed_configuration(hosts, old, new, stopped):
    design = work_out(load(FILE.replace(old, new).encode(), "lab.yaml"))
    found = asyncio.run(consequences.of_step(Configure(design), design, hosts.view, hosts))
    assert {each.service for each in found if each.seconds == UNKNOWN} == stopped
