"""A server's disk on a replicated volume of Cinder: writes wait during a failover, and none fails or is lost.

The third node stands for a compute node. It uses the volume with Quorate's settings for compute nodes.
"""

import contextlib
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from quorate.cluster.loading import load
from quorate.services.block_storage import initiator

from .conftest import QUORATE, Site, await_that, lab
from .releasing import NEW, name_release, running, upgrade
from .test_changes import announced
from .test_openstack import stock_client
from .test_total_loss import openstack

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]

CLUSTER = """\
cluster: blocks
nodes: [ctl1, ctl2, ctl3]
services:
  database:
  messaging:
  identity:
  image:
  key-manager: {on: [ctl2, ctl3]}
  block-storage: {store: drbd, size: 5GiB}
"""
CLIENT = "ctl3"
WRITER = Path(__file__).with_name("block_writer.py").read_text()
FIRST_REQUESTS = Path(__file__).with_name("first_requests.py").read_text()
LOG = "/run/writes"

ATTACH = """
import json, sys, uuid
import openstack
volume, name, address = sys.argv[1:]
connector = {"initiator": name, "ip": address, "host": "ctl3", "multipath": False}
connector |= {"platform": "x86_64", "os_type": "linux"}
attachment = {"volume_uuid": volume, "instance_uuid": str(uuid.uuid4()), "connector": connector}
answer = openstack.connect().block_storage.post("/attachments", json={"attachment": attachment}, microversion="3.27")
print(json.dumps(answer.json()["attachment"]["connection_info"]) if answer.ok else answer.text)
"""
"""What Nova does when it attaches a volume."""


@pytest.fixture(scope="module")
def blocks(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """A cluster with Cinder on a replicated volume group; $QUORATE_TEST_LAB names the file of one that is up."""
    if there := os.environ.get("QUORATE_TEST_LAB"):
        yield Site(Path(there))
        return
    folder = tmp_path_factory.mktemp("blocks")
    (folder / "example.yaml").write_text(CLUSTER)
    for site in lab(folder / "lab.yaml", folder / "example.yaml"):
        site.quorate("apply")
        yield site


@pytest.fixture(scope="module")
def disk(blocks: Site, client: str) -> str:
    return new_disk(blocks, client)


def new_disk(blocks: Site, client: str) -> str:
    """The path of a new volume's disk on the client."""
    volume = create(blocks, "data")
    cluster = load(blocks.file.read_bytes(), str(blocks.file))
    words = [sys.executable, "-c", ATTACH, volume, client, str(cluster.internal_address(CLIENT))]
    argv = [str(QUORATE), "lab", "run", "--file", str(blocks.file), "--", *words]
    answer = subprocess.run(argv, capture_output=True, text=True, timeout=180, check=True).stdout
    assert "target_iqn" in answer
    return log_in(blocks, json.loads(answer))


def create(site: Site, name: str) -> str:
    """Creates a volume of 1 GiB with the stock client, and returns its ID."""
    # On a busy machine cinder-volume takes minutes to start.
    await_that(lambda: volume_service(site)["State"] == "up", "cinder-volume is up", limit=600)
    volume = str(stock_client(site, "volume", "create", "--size", "1", name)["id"])
    await_that(
        lambda: stock_client(site, "volume", "show", volume)["status"] == "available", f"{name} is available", limit=600
    )
    return volume


def volume_service(site: Site) -> dict[str, str]:
    """Cinder's own view of its volume service."""
    (found,) = stock_client(site, "volume", "service", "list", "--service", "cinder-volume")
    return dict(found)


@pytest.fixture(scope="module")
def client(blocks: Site) -> str:
    """Gives the client the settings of a compute node, and returns its name as an initiator."""
    put = "import sys; open(sys.argv[1], 'w').write(sys.argv[2])"
    files = initiator.files(CLIENT, load(blocks.file.read_bytes(), str(blocks.file)))
    for file in files:
        text = "".join(map(str, file.content)).replace("by Quorate", "by a test")  # `apply` would remove it
        blocks.on(CLIENT, "python3", "-c", put, file.path, text)
    blocks.on(CLIENT, "udevadm", "control", "--reload")
    blocks.on(CLIENT, "systemctl", "restart", initiator.UNIT)
    return str(files[0].content[0]).partition("=")[2].strip()


def log_in(site: Site, target: dict[str, Any]) -> str:
    """Connects to a target as os-brick does, and returns the path of the disk."""
    node = ("iscsiadm", "--mode=node", f"--targetname={target['target_iqn']}", f"--portal={target['target_portal']}")
    site.on(CLIENT, *node, "--op=new")
    for name, value in {
        "authmethod": target["auth_method"],
        "username": target["auth_username"],
        "password": target["auth_password"],
    }.items():
        site.on(CLIENT, *node, "--op=update", f"--name=node.session.auth.{name}", f"--value={value}")
    site.on(CLIENT, *node, "--login")
    path = f"/dev/disk/by-path/ip-{target['target_portal']}-iscsi-{target['target_iqn']}-lun-0"
    await_that(lambda: site.on(CLIENT, "readlink", "-f", path, check=False).startswith("/dev/sd"), "the disk is there")
    return path


def acknowledged(site: Site) -> int:
    """The number of acknowledged writes."""
    return int(site.on(CLIENT, "wc", "-l", LOG).split()[0])


def test_new_processes_answer_their_first_requests(blocks: Site) -> None:
    """Upstream loads the policy in the first request. Other threads would find no rules."""
    token = stock_client(blocks, "token", "issue")["id"]
    for unit, place in (("cinder-api", "8776/v3/volumes"), ("barbican-api", "9311/v1/secrets")):
        statuses = blocks.on("ctl2", "python3", "-c", FIRST_REQUESTS, unit, f"http://127.0.0.1:{place}", token)
        assert set(statuses.split()) == {"200"}, unit


def test_lvm_ignores_the_volume_of_a_server(blocks: Site, disk: str) -> None:
    device = blocks.on(CLIENT, "readlink", "-f", disk).strip()
    as_a_server = ("--config", 'devices/global_filter=["a|.*|"]')
    blocks.on(CLIENT, "vgcreate", *as_a_server, "inside", device)
    assert "inside" in blocks.on(CLIENT, "vgs", *as_a_server)
    assert "inside" not in blocks.on(CLIENT, "vgs")
    blocks.on(CLIENT, "wipefs", "--all", device)


@contextlib.contextmanager
def writing(site: Site, disk: str) -> Iterator[None]:
    """No write may fail or be lost. The disk must be new, because each run writes the same blocks."""
    site.on(CLIENT, "truncate", "--size=0", LOG)
    site.on(CLIENT, "systemd-run", "--unit=writer", "python3", "-c", WRITER, "write", disk, LOG)
    try:
        await_that(lambda: acknowledged(site) > 50, "writes are acknowledged")
        yield
        before = acknowledged(site)
        await_that(lambda: acknowledged(site) > before + 50, "writes are acknowledged again")
    finally:
        site.on(CLIENT, "systemctl", "stop", "writer.service")
    print("Measured:", result := json.loads(site.on(CLIENT, "python3", "-c", WRITER, "check", disk, LOG)))
    assert result["errors"] == []
    assert result["lost"] == []


def assert_outlasts_a_power_cut(site: Site, disk: str) -> None:
    with writing(site, disk):
        active = site.json("status", status=None)["active"]["block-storage"]
        site.quorate("lab", "power", "off", active)
        await_that(
            lambda: site.json("status", status=None)["active"]["block-storage"] not in (active, None),
            "the volumes are active on the other node",
            limit=600,
        )
    site.quorate("lab", "power", "on", active)
    site.await_ready()
    openstack(site, "volume", "delete", create(site, "after-the-failover"))


def test_writes_wait_for_the_other_node_after_a_power_cut(blocks: Site, disk: str) -> None:
    name = blocks.on(CLIENT, "readlink", "-f", disk).strip().removeprefix("/dev/")
    limit = blocks.on(CLIENT, "cat", f"/sys/block/{name}/device/timeout")
    assert int(limit) == initiator.COMMAND_TIMEOUT
    assert_outlasts_a_power_cut(blocks, disk)


def test_an_upgrade_keeps_images_and_volumes_and_their_failover(blocks: Site, client: str, tmp_path: Path) -> None:
    """Without an API client. A kernel node has one processor, and its APIs would fail their health checks."""
    (given := tmp_path / "given").write_bytes(os.urandom(1 << 20))
    image = stock_client(blocks, "image", "create", f"--file={given}", "older")["id"]
    name_release(blocks, NEW)
    assert "apt install mariadb-backup" in blocks.quorate("upgrade", "--dry-run", status=1).stderr
    announced(blocks.quorate("upgrade", "--dry-run", "--no-backup"))
    with writing(blocks, new_disk(blocks, client)):
        assert not upgrade(blocks, "--no-backup")
    assert not blocks.json("plan")

    assert_outlasts_a_power_cut(blocks, new_disk(blocks, client))  # the new Cinder has saved this target
    active = blocks.await_ready()["active"]
    assert running(blocks, active["block-storage"], "cinder-volume") == NEW
    assert running(blocks, active["image"], "glance-api") == NEW
    openstack(blocks, "image", "save", f"--file={tmp_path / 'saved'}", image)
    assert (tmp_path / "saved").read_bytes() == given.read_bytes()
