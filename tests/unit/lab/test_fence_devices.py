"""Debian's fence agents with the files of a design, against the lab's BMCs and outlets on loopback addresses."""

import asyncio
import dataclasses
import json
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from ipaddress import IPv4Address
from pathlib import Path

import pytest
from lxml import etree
from ruamel.yaml import YAML
from tests.ports import NETWORK, free_port
from tests.programs import need
from tests.unit.converge import settled
from tests.waiting import await_that

from quorate import node
from quorate.cluster.keys import schema_bmc
from quorate.cluster.loading import load
from quorate.cluster.twins.twin_bmcs import lab_outlet
from quorate.converge.plan import steps
from quorate.design import cib, evacuation, work_out
from quorate.errors import Refused
from quorate.hosts.facts import CommandOutput
from quorate.node.agents import fence_any
from quorate.node.evacuation import power
from quorate.site import Site, lab_bmcs
from quorate.site.lab_spec import spec_of
from quorate.steps.host.files import write
from quorate.steps.pacemaker.fence_devices import CheckFenceDevices

SERVE = """
import pathlib, sys
from quorate.lab import Lab, bmc, machine
machine.Machine.is_on = machine.Machine._is_switched_on
machine.Machine.power_off = lambda self: (self.folder / "power").write_text("off")
Lab.start_if_on = lambda *_: None
bmc.OFF = bmc.OLD_STATE = 0.1
bmc.serve(Lab(pathlib.Path(sys.argv[1])), "ctl1")
"""
"""The machine is only its power switch."""
IP = f"{NETWORK}.9.1"
REDFISH, IPMI = {"redfish": IP, "ca": "lab"}, {"ipmi": IP, "privilege": "operator"}


class Bench:
    """The devices of ctl1, and another node in a folder."""

    def __init__(self, folder):
        self.folder, self.port, self.server, self.said = folder, free_port(), None, []

    def declare(self, bmc):
        nodes = {f"ctl{n}": {"bmc": {"ipmi": f"{NETWORK}.9.{n}"}} for n in (1, 2, 3)}
        nodes["ctl1"]["bmc"] = bmc if "agent" in bmc else {"port": self.port, "wait": "0s", **bmc}
        file = self.folder / "site.yaml"
        file.write_text(json.dumps({"cluster": "lab", "nodes": nodes, "services": {"database": None}}))
        self.site = Site.open(file)

    def start(self, bmc):
        self.declare(bmc)
        spec, self.lab = spec_of(self.site), self.site.lab
        self.site.secrets.create(())
        lab_bmcs.make_secrets(self.site, spec)
        self.site.make_secrets()
        saved = spec.model_dump(mode="json") | {"bmc_seconds": 0}
        for outlet in saved["machines"][0]["outlets"]:
            outlet["port"] = self.port
        self.power = self.lab.folder / "ctl1/power"
        self.power.parent.mkdir(parents=True)
        self.power.write_text("on")
        (self.lab.folder / "lab.json").write_text(json.dumps({"spec": saved}))
        self.server = subprocess.Popen([sys.executable, "-c", SERVE, self.lab.folder])
        await_that(lambda: subprocess.check_output(["ss", "-Hltun", "src", f"{IP}:{self.port}"]))

    def moved(self, text):
        for path in ("/etc/quorate/", "/usr/lib/quorate/", "/usr/sbin/fence_quorate"):
            text = text.replace(path, f"{self.folder}{path}")
        return text.replace('"/run"', f'"{self.folder}"').replace("=/run/", f"={self.folder}/")

    def fence(self, action, index=0):
        """Runs a device's agent as Pacemaker does, and returns its exit status."""
        for file in self.site.design.hosts["ctl2"].files:
            if (path := Path(self.moved(file.path))).is_relative_to(self.folder) and not path.exists():
                text = write("ctl2", file, self.site.secret).content.decode()
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(self.moved(node.program("agents/fence_any") if path.name.endswith("_any") else text))
                path.chmod(file.mode)
        resource = self.site.design.fence_devices[index].resource
        options = {"ipport": self.port, **resource.parameters, "action": action, "nodename": "ctl1"}
        lines = "".join(f"{name}={value}\n" for name, value in options.items() if not name.startswith("pcmk_"))
        agent = self.moved(resource.agent.replace("stonith:", "/usr/sbin/"))
        argv = [sys.executable, agent] if agent.endswith("_any") else [agent]
        return subprocess.run(argv, input=self.moved(lines), text=True, stdout=subprocess.PIPE).returncode

    def actions(self):
        return [each["action"] for each in self.lab.bmc_log("ctl1")]

    def check(self, view=None):
        design = dataclasses.replace(self.site.design, fence_devices=self.site.design.fence_devices[:1])
        step = CheckFenceDevices.before(steps(design, self.site.secret), design)
        asyncio.run(step.do(self, view or settled.bare(), self.said.append))

    async def host(self, name):
        return self

    async def python(self, program, request, timeout):
        argv = [sys.executable, "-IS", "-c", self.moved(program)]
        return json.loads(await asyncio.to_thread(subprocess.check_output, argv, input=json.dumps(request).encode()))


@pytest.fixture
def bench(tmp_path, monkeypatch):
    need("/usr/sbin/fence_redfish", "ipmitool", "ss")
    monkeypatch.setattr(schema_bmc, "address", IPv4Address)  # a cluster file can't have loopback addresses
    made = Bench(tmp_path)
    yield made
    for file in tmp_path.glob("quorate-switch-on-*"):  # ends the attempts in the background
        file.unlink()
    if made.server:
        made.server.kill()
        made.server.wait()


@pytest.mark.parametrize("bmc", [REDFISH, {"redfish": IP, "verify": False}, IPMI])
def test_a_reboot_switches_off_and_later_on(bench, bmc):
    bench.start(bmc)
    bench.check()
    assert (bench.fence("monitor"), bench.fence("reboot")) == (0, 0)
    await_that(lambda: bench.actions() == ["off", "on"])
    assert bench.fence("off") == 0
    assert bench.power.read_text() == "off"
    with pytest.raises(Refused, match='reports "off"'):
        bench.check()


def test_faults_of_a_redfish_bmc(bench):
    bench.start(REDFISH)
    bench.lab.break_bmc("ctl1", "stranger")
    assert (bench.fence("reboot"), bench.actions()) == (1, [])
    bench.lab.break_bmc("ctl1", "liar")
    assert (bench.fence("off"), bench.power.read_text()) == (0, "on")


def test_a_machine_runs_until_its_last_outlet_is_off(bench):
    bench.start(REDFISH | {"outlets": {f"o{n}": lab_outlet(f"{NETWORK}.9.{n}") | {"wait": "0s"} for n in (8, 9)}})
    bench.lab.break_bmc("ctl1", "liar")
    for action, index, state in (("off", 1, "on"), ("off", 2, "off"), ("on", 1, "on"), ("on", 2, "on")):
        assert (bench.fence(action, index), bench.power.read_text()) == (0, state)
    assert bench.actions() == ["off", "on"]


@pytest.mark.parametrize("bmc", [REDFISH, IPMI])
def test_a_wrong_password_is_named(bench, bmc):
    bench.start(bmc)
    bench.site.secrets.replace("bmc-ctl1", b"mistaken")
    with pytest.raises(Refused, match=r"(?s)rejects the log-in.*secrets/bmc-ctl1") as caught:
        bench.check()
    assert "mistaken" not in str(caught.value)


@pytest.mark.parametrize(
    ("bmc", "words"),
    [
        ({"redfish": IP}, "certificate that isn't trusted"),
        (REDFISH | {"options": {"system_uri": "/"}}, "doesn't know: system_uri"),
        ({"agent": "fence_absent"}, "isn't installed"),
    ],
)
def test_other_mistakes_are_named(bench, bmc, words):
    bench.start(REDFISH)
    bench.declare(bmc)
    with pytest.raises(Refused, match=words):
        bench.check()


def test_a_bmc_that_hangs_stops_only_a_new_cluster(bench):
    bench.declare({"redfish": IP, "timeout": "5s"})
    bench.site.make_secrets()
    with socket.create_server((IP, bench.port)):
        with pytest.raises(Refused, match="doesn't answer: timed out after 5 s"):
            bench.check()
        bench.check(settled.settled())
    assert bench.said[0].startswith("Warning: the BMC of ctl1")


def test_the_bmc_of_a_compute_node_is_tested_and_the_node_may_be_off(bench):
    bench.start(IPMI)
    cloud = YAML(typ="safe").load(Path(__file__).parents[3] / "examples/cloud-ceph.yaml")
    bmcs = (IPMI | {"port": bench.port}, {"ipmi": f"{NETWORK}.9.5"})
    cloud["compute-nodes"] = {f"cmp{n}": {"bmc": bmc} for n, bmc in enumerate(bmcs, 1)}
    design = work_out(load(json.dumps(cloud).encode(), "cloud.yaml"))
    design = dataclasses.replace(design, fence_devices=(), compute_fence_devices=design.compute_fence_devices[:1])

    def check(password):
        files = [write(name, file, lambda _: password) for name, host in design.hosts.items() for file in host.files]
        asyncio.run(CheckFenceDevices.before(files, design).do(bench, settled.settled(), bench.said.append))

    with pytest.raises(Refused, match=r"(?s)rejects the log-in.*`compute-nodes.cmp1.bmc`.*secrets/bmc-cmp1"):
        check(b"mistaken")
    check(bench.site.secret("bmc-ctl1"))
    bench.power.write_text("off")
    check(bench.site.secret("bmc-ctl1"))
    (warning,) = bench.said
    assert warning.startswith("Warning: the BMC of cmp1") and "If the node runs" in warning


def test_only_changed_devices_are_tested():
    step = CheckFenceDevices.before(settled.STEPS, settled.DESIGN)
    assert step.differs(settled.settled()) is None
    assert step.differs(settled.spoilt("ctl3", files={})) is None, "a new node"
    other = etree.tostring(cib.initial(settled.DESIGN)).decode().replace("10.29.0.13", "10.29.0.99")
    outputs = {**settled.settled()["ctl2"].outputs, "cib": CommandOutput(0, other, "")}
    assert step.differs(settled.spoilt("ctl2", outputs=outputs)) == "new or changed: fence-ctl3"
    changed = steps(settled.DESIGN, lambda name: b"new" if name == "bmc-ctl2" else settled.secret(name))
    assert CheckFenceDevices.before(changed, settled.DESIGN).differs(settled.settled()) == "new or changed: fence-ctl2"


def test_an_snmp_community_reaches_the_pdu_but_is_no_argument(tmp_path, monkeypatch):
    need("/usr/sbin/fence_apc_snmp", "snmpget")
    monkeypatch.setattr(fence_any, "RUN", str(tmp_path))
    community, log = 'se"cr \\et#', tmp_path / "commands"
    with socket.socket(type=socket.SOCK_DGRAM) as pdu, ThreadPoolExecutor() as pool:
        pdu.bind((IP, 0))
        pdu.settimeout(60)
        options = {fence_any.AGENT: "fence_apc_snmp", "ip": IP, "ipport": str(pdu.getsockname()[1]), "plug": "1"}
        options |= {"power_timeout": "60", "verbose": "1", "debug_file": str(log)}
        pool.submit(fence_any.call, "status", options, {"community": community})
        assert bytes([len(community)]) + community.encode() in pdu.recv(1500)
    assert "snmpwalk" in log.read_text() and community not in log.read_text()


def test_the_evacuation_uses_the_same_agent(bench):
    bench.start(IPMI)
    assert bench.fence("monitor") == 0
    device = json.loads(bench.moved(json.dumps(evacuation._device(bench.site.design.fence_devices[0]))))
    assert not power.call(device, "status")
    assert not power.switch([device], "off")
    assert "another machine" in power.call(device, "status")
    assert not power.switch([device], "on")
    assert bench.actions() == ["off", "on"]
    bench.server.kill()
    assert power.switch([device | {"limit": 2}], "off")
