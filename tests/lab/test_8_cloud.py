"""A running server, its network and its volume, while the controllers fail.

Long, as the whole cloud takes a quarter of an hour to build. docs/measured.md has the seconds that were seen.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from quorate.drill.judgement.addresses import SERVER

from .conftest import EXAMPLES, QUORATE, Site, lab
from .test_5_total_loss import openstack

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]

PATIENCE = "900"
"""Seconds until all services are ready again, on nodes that share a few processors."""
SILENCE = 5.0
"""Seconds for which the server's users may wait for an answer."""
COUNT = 20
MANY = Path(__file__).with_name("many_servers.py")


@pytest.fixture(scope="module")
def cloud(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """A cloud with its first server; $QUORATE_TEST_CLOUD names the file of one that is up."""
    if there := os.environ.get("QUORATE_TEST_CLOUD"):
        yield Site(Path(there))
        return
    example = tmp_path_factory.mktemp("cloud") / "example.yaml"
    # Heat replaces the dashboard, to save memory.
    example.write_text((EXAMPLES / "cloud.yaml").read_text().replace("  dashboard:", "  orchestration:"))
    for site in lab(example.with_name("lab.yaml"), example):
        site.quorate("demo", timeout=3000)
        yield site


@pytest.mark.parametrize("node", ["ctl1", "ctl2", "ctl3", "all"])
def test_a_server_and_its_volume_survive_a_power_cut(cloud: Site, node: str) -> None:
    options = ("--probe", "block-storage", "--patience", PATIENCE, "--quick")
    report = cloud.json("drill", "power-loss", "--on", node, *options, timeout=2400)
    seen = {name: _longest(service) for name, service in report["services"].items()}
    print(f"power cut of {node}: {seen}")
    assert report["lost"] == 0
    assert report["services"]["block-storage"]["clients"]["outcomes"]["refused"] == 0
    assert node == "all" or seen[SERVER] < SILENCE


@pytest.mark.parametrize("fault", ["kill", "freeze"])
@pytest.mark.parametrize(
    "program",
    ["ctl1:ovn-ovsdb-server-sb", "ctl1:ovn-northd", "ctl1:nova-conductor", "cmp1:nova-compute", "cmp1:libvirtd"],
)
def test_a_program_without_a_resource_is_restarted(cloud: Site, program: str, fault: str) -> None:
    report = cloud.json("drill", fault, "--on", f"{program}.service", "--probe", "block-storage", "--quick")
    assert report["lost"] == 0
    assert _longest(report["services"][SERVER]) < SILENCE


def _longest(service: Any) -> float:
    outage = service["clients"]["outage"]
    return float(outage["gap"]["seconds"]) if outage else 0.0


@pytest.mark.xfail((os.cpu_count() or 1) <= 2, reason="on 2 cores, requests time out while a controller starts again")
def test_servers_requested_during_a_power_cut_end_in_a_clear_state(cloud: Site) -> None:
    active = cloud.await_ready()["active"]["database"]
    with _many(cloud, "request", str(COUNT)) as requests:
        assert requests.stdout
        for _ in range(COUNT // 4):
            assert requests.stdout.readline() == "requested\n"
        cloud.quorate("lab", "power", "off", active)
        try:
            result = json.loads(requests.stdout.read().splitlines()[-1])
        finally:
            cloud.quorate("lab", "power", "on", active)
    print(f"power cut of {active}: {result}")
    assert len(result["servers"]) + len(result["refused"]) >= COUNT
    assert "ACTIVE" in result["servers"].values()
    assert all(result["faults"].values()), "each error has a reason"
    cloud.await_ready(limit=float(PATIENCE))
    with _many(cloud, "delete") as deletion:
        left = json.loads(deletion.communicate()[0])
    assert left == {"deleted": len(result["servers"]), "ports": [], "allocations": {}}


def test_heat_creates_and_deletes_a_stack(cloud: Site) -> None:
    argv = [QUORATE, "lab", "run", "--file", cloud.file, "--", sys.executable, MANY.with_name("stack.py")]
    assert json.loads(subprocess.check_output(argv, timeout=900)) == {"status": "CREATE_COMPLETE", "networks": [1, 0]}


def test_only_a_compute_node_without_servers_can_be_removed(cloud: Site) -> None:
    idle, busy = sorted(("cmp1", "cmp2"), key=lambda name: "instance-" in cloud.on(name, "ls", "/etc/libvirt/qemu"))
    both = cloud.file.read_text()
    try:
        cloud.file.write_text(both.replace("[cmp1, cmp2]", f"[{idle}]"))
        assert busy in cloud.quorate("apply", status=1).stderr
        cloud.file.write_text(both.replace("[cmp1, cmp2]", f"[{busy}]"))
        cloud.quorate("apply")
        assert openstack(cloud, "hypervisor", "list", "-f", "value", "-c", "Hypervisor Hostname") == busy
    finally:
        cloud.file.write_text(both)
    assert "nova.conf" not in cloud.on(idle, "ls", "/etc/nova").split()


def _many(site: Site, *words: str) -> subprocess.Popen[str]:
    argv = [str(QUORATE), "lab", "run", "--file", str(site.file), "--", sys.executable, str(MANY), *words]
    return subprocess.Popen(argv, stdout=subprocess.PIPE, text=True)
