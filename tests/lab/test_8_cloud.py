"""A running server, its network and its volume, while the controllers fail.

Long, as the whole cloud takes a quarter of an hour to build. docs/measured.md has the seconds that were seen.
"""

import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from quorate.credentials.secrets import Secrets
from quorate.drill.judgement.addresses import SERVER
from quorate.drill.probes.block_storage import BLOCKS
from quorate.drill.server.first import HOST

from .conftest import EXAMPLES, QUORATE, Site, await_that, lab
from .test_5_total_loss import openstack

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]

PATIENCE = "900"
"""Seconds until all services are ready again, on nodes that share a few processors."""
SILENCE = 5.0
"""Seconds for which the server's users may wait for an answer."""
OPTIONS = ("--probe", "block-storage,compute", "--patience", PATIENCE, "--quick")
S3 = "10.20.0.254"
"""This machine, in the lab's network."""
WITH_BACKUPS = f"""
    store: drbd
    size: 4GiB
    backup: {{s3: {{backup_s3_endpoint_url: "http://{S3}:9000"}}}}
    settings:
      cinder.conf:
        DEFAULT: {{backup_s3_store_access_key: {{secret: s3}}, backup_s3_store_secret_key: {{secret: s3}}}}"""

METADATA = """
import http.client, socket, sys
agent = http.client.HTTPConnection("agent")
agent.sock = socket.socket(socket.AF_UNIX)
agent.sock.connect("/var/lib/neutron/metadata_proxy")
headers = {"X-OVN-Network-ID": sys.argv[1], "X-Forwarded-For": sys.argv[2]}
agent.request("GET", "/openstack/latest/meta_data.json", headers=headers)
print(agent.getresponse().read().decode())
"""


@pytest.fixture(scope="module")
def cloud(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """A cloud with its first server; $QUORATE_TEST_CLOUD names the file of one that is up."""
    if there := os.environ.get("QUORATE_TEST_CLOUD"):
        yield Site(Path(there))
        return
    example = tmp_path_factory.mktemp("cloud") / "example.yaml"
    # Heat replaces the dashboard, to save memory.
    text = (EXAMPLES / "cloud.yaml").read_text().replace("  dashboard:", "  orchestration:")
    example.write_text(text.replace(" {store: drbd, size: 4GiB}", WITH_BACKUPS))
    secrets = Secrets(example.with_name("lab.quorate") / "secrets")
    secrets.create(())
    secrets.replace("settings-s3", b"any-key")
    for site in lab(example.with_name("lab.yaml"), example):
        with subprocess.Popen(site.python("-m", "moto.server", "-H", S3, "-p", 9000)) as s3:
            try:
                await_that(
                    lambda site=site: site.quorate("plan", status=None).returncode == 0, "S3 accepts connections"
                )
                site.quorate("demo", timeout=3000)
                yield site
            finally:
                s3.terminate()


@pytest.mark.parametrize("node", ["ctl1", "ctl2", "ctl3", "all"])
def test_a_server_and_its_volume_survive_a_power_cut(cloud: Site, node: str) -> None:
    report = cloud.json("drill", "power-loss", "--on", node, *OPTIONS, timeout=2400)
    seen = {name: _longest(service) for name, service in report["services"].items()}
    print(f"power cut of {node}: {seen}")
    assert report["lost"] == 0
    assert report["services"]["block-storage"]["clients"]["outcomes"]["refused"] == 0
    assert node == "all" or seen[SERVER] < SILENCE


@pytest.mark.timeout(7200)
@pytest.mark.parametrize("fault", ["kill", "freeze"])
def test_every_program_is_restarted(cloud: Site, fault: str) -> None:
    reports = cloud.json("drill", fault, "--all", *OPTIONS, timeout=7000)
    assert {"active:network", "ctl1:ovn-northd.service"} < {report["on"] for report in reports}
    assert not any(report["lost"] for report in reports)


def _longest(service: Any) -> float:
    outage = service["clients"]["outage"]
    return float(outage["gap"]["seconds"]) if outage else 0.0


@pytest.mark.parametrize(
    ("fault", "on"),
    [
        ("gateway-loss", "gateway"),
        ("iscsi-cut", "active:block-storage"),
        ("domain-loss", "ctl1:storage"),
        ("domain-loss", "ctl1:management"),
    ],
)
def test_the_paths_of_a_server_fail(cloud: Site, fault: str, on: str) -> None:
    assert cloud.json("drill", fault, "--on", on, *OPTIONS, timeout=2400)["lost"] == 0


def test_servers_requested_during_a_power_cut_end_in_a_clear_state(cloud: Site) -> None:
    active = cloud.await_ready()["active"]["database"]
    assert cloud.json("drill", "domain-loss", "--on", active, "--servers", "20", *OPTIONS, timeout=3500)["kept"]


def test_the_stock_client_creates_a_server_with_a_volume(cloud: Site) -> None:
    assert json.loads(cloud.run("stock_server", "--volume"))["failed"] == 0
    openstack(cloud, "server", "delete", "--wait", "stock")
    openstack(cloud, "volume", "delete", "stock")


def test_heat_creates_and_deletes_a_stack(cloud: Site) -> None:
    assert json.loads(cloud.run("stack")) == {"status": "CREATE_COMPLETE", "networks": [1, 0]}


def test_the_console_opens_and_its_token_is_in_no_journal(cloud: Site) -> None:
    opened = json.loads(cloud.run("console"))
    assert opened["screen"].startswith("QEMU (instance-")
    for node in ("ctl1", "ctl2", "ctl3"):
        assert opened["token"] not in cloud.on(node, "journalctl", "--since=-5min")


def test_the_metadata_agent_gets_a_server_s_data_from_nova(cloud: Site) -> None:
    """The request is that of the agent's proxy. The lab's guests read their config drive instead."""
    server = json.loads(openstack(cloud, "server", "show", "-f", "json", "first"))
    network = openstack(cloud, "network", "show", "-f", "value", "-c", "id", "first")
    answer = cloud.on(server[HOST], "python3", "-c", METADATA, network, server["addresses"]["first"][0])
    assert json.loads(answer)["uuid"] == server["id"]


def test_a_server_starts_again_with_its_node(cloud: Site) -> None:
    server = json.loads(openstack(cloud, "server", "show", "-f", "json", "first"))
    address = server["addresses"]["first"][-1]
    before = _written(cloud, address)
    assert before
    cloud.quorate("lab", "power", "reset", server[HOST])
    await_that(lambda: _written(cloud, address) > before, "the server writes again", 900)
    blocks = _get(cloud, f"{address}{BLOCKS}").split()
    assert str(before) in blocks
    cloud.await_ready()


def _written(cloud: Site, address: str) -> int:
    """The number of a server's last block; 0 without an answer."""
    return int(json.loads(_get(cloud, address) or "{}").get("written", 0))


def _get(cloud: Site, place: str) -> str:
    """A server's answer; empty without one."""
    curl = ("curl", "--silent", "--noproxy", "*", "--max-time", "30", f"http://{place}")
    command = [QUORATE, "lab", "run", "--file", cloud.file, "--", *curl]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def test_a_volume_is_restored_from_its_backup(cloud: Site) -> None:
    volume = cloud.run("volume_backup", "the data").strip()
    active = cloud.await_ready()["active"]["block-storage"]
    assert cloud.on(active, "head", "--bytes=8", f"/dev/quorate-volumes/volume-{volume}") == "the data"
    openstack(cloud, "volume", "delete", volume)


def test_only_a_compute_node_without_servers_can_be_removed(cloud: Site) -> None:
    idle, busy = sorted(("cmp1", "cmp2"), key=lambda name: "instance-" in cloud.on(name, "ls", "/etc/libvirt/qemu"))
    both = cloud.file.read_text()
    try:
        cloud.file.write_text(both.replace("cmp1, cmp2", idle))
        assert busy in cloud.quorate("apply", status=1).stderr
        cloud.file.write_text(both.replace("cmp1, cmp2", busy))
        cloud.quorate("apply")
        assert openstack(cloud, "hypervisor", "list", "-f", "value", "-c", "Hypervisor Hostname") == busy
    finally:
        cloud.file.write_text(both)
    assert "nova.conf" not in cloud.on(idle, "ls", "/etc/nova").split()
