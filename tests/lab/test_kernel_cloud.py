"""A running server and its volume on DRBD, while the controllers fail.

Long, as this cloud takes half an hour to build on kernel nodes. docs/measured.md has the seconds that were seen.
"""

import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from quorate.credentials.secrets import Secrets
from quorate.drill.probes.block_storage import BLOCKS
from quorate.drill.server.first import HOST, ROW
from quorate.lab import Lab

from .conftest import EXAMPLES, Site, await_that, lab
from .test_total_loss import openstack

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


@pytest.fixture(scope="module")
def cloud(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """A cloud with its first server; $QUORATE_TEST_CLOUD names the file of one that is up."""
    if there := os.environ.get("QUORATE_TEST_CLOUD"):
        yield Site(Path(there))
        return
    example = tmp_path_factory.mktemp("cloud") / "example.yaml"
    text = (EXAMPLES / "cloud.yaml").read_text().replace("# Nova\n", "\n    evacuate: true\n")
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
    assert node == "all" or seen[ROW] < SILENCE


def _longest(service: Any) -> float:
    outage = service["clients"]["outage"]
    return float(outage["gap"]["seconds"]) if outage else 0.0


@pytest.mark.parametrize(
    ("fault", "on"),
    [
        ("kill", "active:block-storage"),
        ("freeze", "active:block-storage"),
        ("iscsi-cut", "active:block-storage"),
        ("domain-loss", "ctl1:storage"),
        ("domain-loss", "ctl1:management"),
    ],
)
def test_the_paths_of_a_server_fail(cloud: Site, fault: str, on: str) -> None:
    assert cloud.json("drill", fault, "--on", on, *OPTIONS, timeout=2400)["lost"] == 0


def test_the_stock_client_creates_a_server_with_a_volume(cloud: Site) -> None:
    assert json.loads(cloud.run("stock_server"))["failed"] == 0
    openstack(cloud, "server", "delete", "--wait", "stock")
    openstack(cloud, "volume", "delete", "stock")


def test_a_server_starts_again_with_its_node(cloud: Site) -> None:
    server = json.loads(openstack(cloud, "server", "show", "-f", "json", "first"))
    address = server["addresses"]["first"][-1]
    before = _last_block(cloud, address)
    assert before
    cloud.quorate("lab", "power", "reset", server[HOST])
    await_that(lambda: _written(cloud, address) > before, "the server writes again", 900)
    blocks = _get(cloud, f"{address}{BLOCKS}").split()
    assert str(before) in blocks
    cloud.await_ready()


def test_a_server_on_volumes_is_evacuated_and_one_with_a_local_disk_waits(cloud: Site) -> None:
    """The first server is paused, because each emulated one takes a whole processor."""

    def show(name: str) -> dict:
        return json.loads(openstack(cloud, "server", "show", "-f", "json", name))

    local, value = show("first"), ("-f", "value", "-c")
    cloud.on(local[HOST], "virsh", "suspend", local["id"])  # for Nova it stays ACTIVE
    port = openstack(cloud, "port", "create", "--network=first", "--security-group=first", *value, "id", "moves")
    disks = ("--boot-from-volume=1", "--block-device=source_type=blank,destination_type=volume,volume_size=1")
    like = ("--image=first", "--flavor=first", "--use-config-drive", f"--host={local[HOST]}")
    openstack(cloud, "server", "create", *like, *disks, f"--port={port}", "moves")
    address = openstack(cloud, "floating", "ip", "create", f"--port={port}", *value, "floating_ip_address", "internet")
    await_that(lambda: _written(cloud, address) > 3, "the server writes", 1200)
    assert cloud.json("status", status=None)["protection"]["unprotected"] == {local["id"]: "local disk"}
    last = _last_block(cloud, address)
    cloud.quorate("lab", "power", "off", local[HOST])
    await_that(lambda: _written(cloud, address) > last, "the server writes again", 1200)
    blocks = _get(cloud, f"{address}{BLOCKS}").split()
    assert str(last) in blocks and len({*blocks}) == len(blocks)
    moved = show("moves")
    print(f"From {local[HOST]} to {moved[HOST]} after block {last}; {len(blocks)} blocks")
    assert show("first")[HOST] == local[HOST] != moved[HOST]
    openstack(cloud, "server", "delete", "--wait", "moves")
    openstack(cloud, "port", "delete", port)
    openstack(cloud, "volume", "delete", *(each["id"] for each in moved["volumes_attached"]))
    await_that(lambda: _written(cloud, local["addresses"]["first"][-1]), "the first server writes again", 1200)
    cloud.await_ready(but="A failed action")


def _written(cloud: Site, address: str) -> int:
    """The number of a server's last block; 0 without an answer."""
    return int(json.loads(_get(cloud, address) or "{}").get("written", 0))


def _last_block(cloud: Site, address: str) -> int:
    """The same as a baseline, so it waits for an answer."""
    answers: list[int] = []
    await_that(lambda: answers.append(_written(cloud, address)) or answers[-1], "the server answers")
    return answers[-1]


def _get(cloud: Site, place: str) -> str:
    """A server's answer; empty without one."""
    limits = ("--connect-timeout", "3", "--max-time", "30")
    curl = ("curl", "--silent", "--fail", "--noproxy", "*", *limits, f"http://{place}")
    command = Lab(cloud.state / "lab").namespace.argv(*curl)
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def test_a_volume_is_restored_from_its_backup(cloud: Site) -> None:
    volume = cloud.run("volume_backup", "the data").strip()
    active = cloud.await_ready()["active"]["block-storage"]
    assert cloud.on(active, "head", "--bytes=8", f"/dev/quorate-volumes/volume-{volume}") == "the data"
    openstack(cloud, "volume", "delete", volume)
