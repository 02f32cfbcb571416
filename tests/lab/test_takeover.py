"""A cluster of an earlier release is taken over by `apply`, while its clients go on.

Long, because the old release builds a whole OpenStack core first. Needs the repository's history.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from quorate.drill.server.first import HOST
from quorate.lab import Lab

from .conftest import EXAMPLES, QUORATE, Site, lab, make_ready
from .silence import answering, pinged
from .test_ceph_cloud import first
from .test_changes import announced, under_load
from .test_evacuation import Guest
from .test_total_loss import openstack
from .test_upgrade import assert_no_write_is_lost
from .writing import create_table, rows, writing

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]

RELEASED, WITH_GALERA, WITH_CEPH = "e982210", "87c00af0", "47d1c271"
NEW_UNITS = ("quorate-", "No controller has a recent result of its health monitor")
"""`status` reports the units that an earlier release lacks, and their missing results."""
REPOSITORY = Path(__file__).parents[2]
POLLING = Path(__file__).parent / "polling.py"
CLIENTS = ("database=sql:10.20.0.20:3306", "identity=https:10.20.0.21:5000", "image=https:10.20.0.21:9292")


def release(commit: str, folder: Path) -> dict[str, str]:
    """Unpacks an earlier commit into the folder. Returns the environment in which `quorate` runs its code."""
    archive = subprocess.run(["git", "archive", commit], cwd=REPOSITORY, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f"commit {commit} isn't in this clone")
    subprocess.run(["tar", "--extract", f"--directory={folder}"], input=archive.stdout, check=True)
    return {**os.environ, "PYTHONPATH": str(folder / "src")}


@pytest.fixture
def released(tmp_path: Path) -> Iterator[Site]:
    """A cluster as the previous release builds it, with a row in its database."""
    old = release(RELEASED, tmp_path)
    for site in lab(tmp_path / "lab.yaml", tmp_path / "examples/lab.yaml"):
        subprocess.run([QUORATE, "apply", "--file", site.file], env=old, check=True)
        active = site.await_ready(but=NEW_UNITS)["active"]["database"]
        site.on(active, "mariadb", "-e", "CREATE DATABASE kept; CREATE TABLE kept.row SELECT 42 AS answer")
        yield site


def test_it_is_taken_over_with_only_the_announced_outage(released: Site) -> None:
    polling = [QUORATE, "lab", "run", "--file", released.file, "--", sys.executable, POLLING, *CLIENTS]
    with subprocess.Popen(polling, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as clients:
        try:
            applied = released.quorate("apply")
        finally:
            longest = json.loads(clients.communicate()[0])
    print(f"longest time without an answer: {longest}")
    assert "Clients can't reach image-api for the time of one restart" in applied.stderr
    assert longest.pop("image") < 60
    assert longest["database"] < 5, "a single slow answer on a busy machine, but no restart"
    assert longest["identity"] < 10, "at most one request that times out"
    active = released.await_ready()["active"]["database"]
    assert released.on(active, "mariadb", "-N", "-e", "SELECT answer FROM kept.row").strip() == "42"
    assert released.json("apply")["changed"] is False


def test_a_galera_cluster_and_its_backups_are_taken_over(tmp_path: Path) -> None:
    old, example = release(WITH_GALERA, tmp_path), tmp_path / "example.yaml"
    text = (EXAMPLES / "galera.yaml").read_text()
    example.write_text("token: 3s\n" + text.replace("galera}", f"galera, backup: {{to: {tmp_path}/backups}}}}"))
    for site in lab(tmp_path / "galera.yaml", example, "--nodes", "containers"):

        def as_before(*words: str, site: Site = site) -> None:
            subprocess.run([QUORATE, *words, "--file", site.file], env=old, check=True)

        as_before("apply")
        create_table(site, "ctl1")
        site.sql("ctl1", "CREATE DATABASE kept; CREATE TABLE kept.row (n INT PRIMARY KEY) SELECT 1 AS n")
        as_before("backup")
        site.sql("ctl1", "INSERT INTO kept.row VALUES (2)")
        as_before("backup", "logs")
        with writing(site) as written:
            site.quorate("apply")
        assert written["longest"] < 5
        assert rows(site, "ctl2") >= set(written["acknowledged"])
        assert site.json("apply")["changed"] is False
        site.quorate("backup", "verify")

        Lab(site.state / "lab").destroy()
        site.quorate("lab", "up", "--nodes", "containers")
        site.quorate("apply")
        site.quorate("restore", "--at", "latest", "--yes")
        assert site.sql("ctl2", "SELECT n FROM kept.row").split() == ["1", "2"]


@pytest.fixture
def released_cloud(shared, tmp_path: Path) -> Site:
    """The reference cloud after `quorate demo` of its release, with Barbican and Octavia; or $QUORATE_TEST_RELEASED."""
    old = release(WITH_CEPH, tmp_path)
    text = (tmp_path / "examples/cloud-ceph.yaml").read_text()

    def demo(site: Site) -> None:
        subprocess.run([QUORATE, "demo", "--file", site.file], env=old, check=True)

    return shared("released", text.replace("services:\n", "services:\n  key-manager:\n  load-balancer:\n"), demo)


def key_manager(cloud: Site, expression: str) -> str:
    program = f"import openstack; print(openstack.connect().key_manager.{expression})"
    return subprocess.check_output(cloud.python("-c", program), text=True).strip()


def test_a_cloud_with_a_writing_server_is_taken_over_without_a_failed_request(released_cloud: Site) -> None:
    cloud, guest = released_cloud, Guest(released_cloud)
    secret = key_manager(cloud, "create_secret(payload='kept', payload_content_type='text/plain').secret_id")
    cloud.quorate("init")
    announced(cloud.quorate("plan", "--detailed-exitcode", status=3))
    with pinged(cloud, guest.address, 5), answering(cloud, guest.address, 10), under_load(cloud):
        cloud.quorate("apply", timeout=2400)
    assert not cloud.json("plan")
    make_ready(cloud)
    assert key_manager(cloud, f"get_secret({secret!r}).payload") == "kept"
    openstack(cloud, "server", "migrate", "--live-migration", "--wait", "first")
    assert first(cloud)[HOST] == guest.other
    assert_no_write_is_lost(guest)
