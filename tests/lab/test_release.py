"""One upgrade of a cloud with a writing server to OpenStack 2026.1. Each test continues where the last one has ended.

$QUORATE_TEST_RELEASED names the cluster file of a running reference cloud with 2025.1.
"""

import contextlib
import json

import pytest

from quorate.lab import Lab

from .conftest import Site, await_that, make_ready
from .older_backup import restore_into_newer_cloud
from .releasing import NEW, OLD, name_release, running, upgrade
from .silence import pinged
from .test_changes import announced, under_load
from .test_evacuation import Guest
from .test_rotation import migrate
from .test_takeover import key_manager, released_cloud  # noqa: F401
from .test_total_loss import openstack
from .test_upgrade import assert_no_write_is_lost

pytestmark = [pytest.mark.long, pytest.mark.timeout(5400)]

CONTROLLERS = ("ctl1", "ctl2", "ctl3")
EARLY = ("keystone", "glance-api", "placement-api", "cinder-api", "barbican-api")


@pytest.fixture
def cloud(request) -> Site:
    return request.getfixturevalue("released_cloud")


@contextlib.contextmanager
def undisturbed_server(cloud: Site):
    guest = Guest(cloud)
    process = cloud.on(guest.host, "pgrep", "-f", f"[-]uuid {guest.id}")
    with pinged(cloud, guest.address, 10):
        yield
    assert cloud.on(guest.host, "pgrep", "-f", f"[-]uuid {guest.id}") == process
    assert_no_write_is_lost(guest)


def releases(cloud: Site, units, hosts=CONTROLLERS) -> set[str]:
    return {running(cloud, host, unit) for host in hosts for unit in units}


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
    assert done.stderr.count("checks passed") == 8
    assert "its tables change" in done.stdout
    assert releases(cloud, EARLY) == {OLD}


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
    with undisturbed_server(cloud):
        with under_load(cloud):
            assert upgrade(cloud, at="ctl2: compute-api restarted") == -9
        assert "unfinished" in str(cloud.json("status", status=None)["warnings"])
        boot = cloud.boot("ctl2")
        # Without load: a power cut ends the requests that its controller has begun.
        assert upgrade(cloud, at="ctl1: network-api", fault=lambda _: Lab(cloud.state / "lab").power_off("ctl2")) == 1
        await_that(lambda: cloud.boot("ctl2") not in ("", boot), "the return of ctl2", 600)
        with under_load(cloud):
            assert not upgrade(cloud)
    assert key_manager(cloud, secret) == "kept"


def test_afterwards_all_hosts_run_the_new_release(cloud: Site) -> None:
    assert releases(cloud, (*EARLY, "nova-api", "nova-conductor", "neutron-api", "heat-engine")) == {NEW}
    assert releases(cloud, ("nova-compute", "neutron-ovn-metadata-agent"), ("cmp1", "cmp2")) == {NEW}
    assert not cloud.json("plan")
    migrate(cloud)


def test_a_backup_of_the_old_release_is_restored(cloud: Site) -> None:
    with undisturbed_server(cloud):
        restore_into_newer_cloud(cloud)
