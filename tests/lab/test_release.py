"""One upgrade of a cloud with a writing server to OpenStack 2026.1. Each test continues where the last one has ended.

$QUORATE_TEST_RELEASED names the cluster file of a running reference cloud with 2025.1.
"""

import json
import re
import time
from pathlib import Path

import pytest

from quorate.lab import Lab

from . import test_evacuation
from .conftest import Site, await_that, make_ready
from .older_backup import restore_into_newer_cloud
from .releasing import NEW, OLD, name_release, running, upgrade
from .test_changes import announced, under_load
from .test_kernel_cloud import _written
from .test_rotation import migrate
from .test_takeover import key_manager, released_cloud  # noqa: F401
from .test_three_machines import balancer
from .test_total_loss import openstack
from .test_upgrade import undisturbed_server

pytestmark = [pytest.mark.long, pytest.mark.timeout(5400)]

CONTROLLERS = ("ctl1", "ctl2", "ctl3")
EARLY = ("keystone", "glance-api", "placement-api", "cinder-api", "barbican-api")
WORKERS = (("ctl1", "nova-conductor"), ("ctl2", "cinder-scheduler"), ("ctl3", "heat-engine"))
FAILOVER = 30
"""Seconds after a power cut in which requests may fail: half of the example's objective."""
FREEZE = """
import ctypes, os, sys
SEIZE, INTERRUPT, ALL_THREADS = 0x4206, 0x4207, 0x40000000
for thread in os.listdir(f"/proc/{sys.argv[1]}/task"):
    for request in (SEIZE, INTERRUPT):
        ctypes.CDLL(None).ptrace(request, int(thread), None, None)
while os.path.exists(f"/proc/{sys.argv[1]}"):
    os.waitid(os.P_ALL, 0, os.WEXITED | ALL_THREADS)
"""
"""Stops a process as a debugger does. Unlike SIGSTOP, only its hang timer finds that."""


@pytest.fixture
def cloud(request) -> Site:
    return request.getfixturevalue("released_cloud")


def releases(cloud: Site, units, hosts=CONTROLLERS) -> set[str]:
    return {running(cloud, host, unit) for host in hosts for unit in units}


def processes(cloud: Site, host: str, unit: str) -> list[int]:
    listed = cloud.on(host, "cat", f"/sys/fs/cgroup/system.slice/{unit}.service/cgroup.procs", check=False)
    return [int(each) for each in listed.split() if each.isdecimal()]


def new_secret(cloud: Site) -> str:
    """Returns the expression that reads it."""
    secret = key_manager(cloud, "create_secret(payload='kept', payload_content_type='text/plain').secret_id")
    return f"get_secret({secret!r}).payload"


def test_the_dry_run_has_the_checks_and_the_outages(cloud: Site) -> None:
    cloud.quorate("init")
    cloud.quorate("apply", timeout=2400)
    make_ready(cloud)
    name_release(cloud, NEW)
    announced(done := cloud.quorate("upgrade", "--dry-run"))
    assert done.stderr.count("checks passed") == 9
    assert "its tables change" in done.stdout
    assert releases(cloud, EARLY) == {OLD}


def test_the_old_neutron_removes_an_interface_of_the_new_one(cloud: Site) -> None:
    def ovn(*words: str) -> str:
        return cloud.on("ctl1", "ovn-nbctl", "--no-leader-only", *words)

    openstack(cloud, "network", "create", "newer")
    openstack(cloud, "subnet", "create", "--network=newer", "--subnet-range=10.99.0.0/24", "newer")
    router = "neutron-" + openstack(cloud, "router", "create", "-f", "value", "-c", "id", "newer")
    openstack(cloud, "router", "add", "subnet", "newer", "newer")
    port = ovn("lrp-list", router).split()[0]
    ovn("set", "Logical_Router_Port", port, f'external_ids:"neutron:router_name"={router}')
    openstack(cloud, "router", "remove", "subnet", "newer", "newer")
    assert not ovn("lrp-list", router)
    for kind in ("router", "network"):
        openstack(cloud, kind, "delete", "newer")


def test_it_is_taken_back_from_the_point_of_no_return(cloud: Site) -> None:
    name_release(cloud, NEW)
    with undisturbed_server(cloud), under_load(cloud):
        assert not upgrade(cloud, "--reversible")
        assert releases(cloud, EARLY) == {NEW}
        secret = new_secret(cloud)
        volume = json.loads(openstack(cloud, "volume", "create", "--size=1", "-f", "json", "of-the-new-release"))["id"]
        await_that(lambda: "available" in openstack(cloud, "volume", "show", "-c", "status", volume), "the volume")
        name_release(cloud, OLD)
        assert not upgrade(cloud)
    assert releases(cloud, EARLY) == {OLD}
    assert key_manager(cloud, secret) == "kept"
    openstack(cloud, "volume", "delete", volume)


def test_it_ends_despite_a_kill_and_a_power_cut(cloud: Site) -> None:
    secret = new_secret(cloud)
    name_release(cloud, NEW)
    with undisturbed_server(cloud), balancer(cloud) as (_, address), under_load(cloud) as outages:

        def cut_power(_) -> None:
            outages.append((time.monotonic(), time.monotonic() + FAILOVER))
            Lab(cloud.state / "lab").power_off("ctl2")

        assert upgrade(cloud, at="ctl2: compute-api restarted") == -9
        assert "unfinished" in str(cloud.json("status", status=None)["warnings"])
        boot = cloud.boot("ctl2")
        status = upgrade(cloud, at="ctl1: network-api", fault=cut_power)
        await_that(lambda: cloud.boot("ctl2") not in ("", boot), "the return of ctl2", 600)
        if status:  # it continues by itself if the controller returns soon
            assert not upgrade(cloud)
        assert _written(cloud, address)
    assert key_manager(cloud, secret) == "kept"


def test_afterwards_all_hosts_run_the_new_release(cloud: Site) -> None:
    assert releases(cloud, (*EARLY, "nova-api", "nova-conductor", "neutron-api", "heat-engine")) == {NEW}
    assert releases(cloud, ("nova-compute", "neutron-ovn-metadata-agent"), ("cmp1", "cmp2")) == {NEW}
    assert not cloud.json("plan")
    migrate(cloud)


def test_a_new_load_balancer_answers(cloud: Site) -> None:
    with balancer(cloud) as (_, address):
        assert _written(cloud, address)


@pytest.mark.needs("chromium")
def test_the_dashboard_shows_the_server(cloud: Site, tmp_path: Path) -> None:
    assert re.search(r"first\s.*\sActive\s.*Running", cloud.run("dashboard", tmp_path / "servers.png"), re.DOTALL)


def test_frozen_workers_are_replaced(cloud: Site) -> None:
    before = {place: processes(cloud, *place) for place in WORKERS}

    def is_replaced(place: tuple[str, str]) -> bool:
        now = processes(cloud, *place)
        return len(now) == len(before[place]) and max(before[place]) not in now

    for (host, _), own in before.items():
        cloud.on(host, "systemd-run", "python3", "-c", FREEZE, str(max(own)))
    await_that(lambda: all(map(is_replaced, WORKERS)), "new workers", 200)
    make_ready(cloud)


def test_the_server_is_evacuated(cloud: Site) -> None:
    test_evacuation.test_a_server_survives_its_node(cloud, "power-loss")


def test_tempest_s_smoke_tests_pass(cloud: Site) -> None:
    make_ready(cloud)
    found = cloud.json("verify", timeout=3000)
    print("Measured:", {name: value for name, value in found.items() if name != "tests"})
    assert found["passed"] > 80


def test_a_backup_of_the_old_release_is_restored(cloud: Site) -> None:
    with undisturbed_server(cloud):
        restore_into_newer_cloud(cloud)
