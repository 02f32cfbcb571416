"""The reference cloud with one dead link, a hung node or a frozen Ceph; and what `status` says about each."""

import contextlib
import json
import time

import pytest

from quorate.design import canary
from quorate.drill.server.first import HOST
from quorate.lab import Lab
from quorate.services.blocks import ceph
from quorate.services.network.chassis import chassis_id

from .conftest import await_that, make_ready
from .own_disk import own_disk
from .prometheus import alerts, prometheus
from .test_ceph_cloud import changed, first
from .test_changes import under_load
from .test_evacuation import Guest, await_status
from .test_kernel_cloud import _get, _written
from .test_total_loss import openstack

long = pytest.mark.long
GATEWAYS = ("cmp1", "cmp2", "ctl3")
LINKS = [f"{host}:{each}" for host in ("gateway", "server") for each in ("public", "storage", "overlay", "management")]
LINKS += ["ctl3:public", "ctl3:overlay", "ctl2:storage", "ctl2:management"]
IN_CI = [("link-cut", "ctl3:public")]


@pytest.fixture
def cloud(reference):
    make_ready(reference)
    return reference


@pytest.fixture
def machines(cloud):
    """At the end, no BMC may have had a request."""
    own, began = Lab(cloud.state / "lab"), time.time()
    yield own
    own.undo_faults()
    for link in own.namespace.cut_links(own.spec):
        own.connect(*link, True)
    assert not [each for machine in own.machines() for each in own.bmc_log(machine.name) if each["time"] > began]


def drill(cloud, fault, on):
    """Its verdict includes the prediction, the lost writes, and whether `status` has named the fault."""
    said = cloud.quorate("drill", fault, "--on", on, "--probe", "block-storage", "--quick", "--patience", "400")
    assert "`quorate status` named it" in said.stderr
    return said.stdout


def gateway(cloud):
    """The active one of the only router."""
    ask = ("ctl1", "ovn-sbctl", "--no-leader-only", "--bare")
    row = cloud.on(*ask, "--columns=chassis", "find", "Port_Binding", "type=chassisredirect").strip()
    name = row and cloud.on(*ask, "--columns=name", "list", "Chassis", row).strip()
    return next((each for each in GATEWAYS if chassis_id(each, "cloud") == name), None)


def volume_service(cloud):
    return cloud.on("ctl1", "crm_resource", "--locate", "--quiet", "--resource=block-storage-volume").strip()


def lasts(seconds):
    """The length of these faults is their subject."""
    time.sleep(seconds)


@pytest.mark.parametrize(
    ("fault", "link"),
    [
        pytest.param(fault, link, marks=() if (fault, link) in IN_CI else long)
        for link in LINKS
        for fault in ("link-cut", "carrier-loss")
    ],
)
def test_a_dead_link_has_its_predicted_effect(cloud, fault, link):
    assert ("lost and fenced" in drill(cloud, fault, link)) == (link == "server:storage")


@long
@pytest.mark.parametrize(("fault", "on"), [("system-hang", "server"), ("ceph-freeze", "all")])
def test_other_drills(cloud, fault, on):
    assert ("lost and fenced" in drill(cloud, fault, on)) == (on == "server")


@pytest.mark.parametrize("seconds", [15, pytest.param(600, marks=long)])
def test_a_frozen_ceph_is_an_outage_and_fences_nothing(cloud, machines, seconds):
    guest, active = Guest(cloud), volume_service(cloud)
    machines.suspend_ceph(suspended=True)
    await_status(cloud, "Ceph doesn't answer")
    lasts(seconds)
    assert cloud.json("status", status=1)["verdict"] == "outage"
    guest.written = _written(cloud, guest.address)
    machines.suspend_ceph(suspended=False)
    guest.assert_writes_again()
    assert "don't survive the loss of a host" in str(cloud.await_ready()["warnings"])
    state = ("ceph", "--conf", ceph.configuration("volumes"), "--id", "cinder", "status")
    await_that(lambda: "laggy" not in cloud.on("ctl1", *state), "all placement groups work")
    assert json.loads(_get(cloud, guest.address))["failed"] == 0
    assert volume_service(cloud) == active


@long
def test_a_controller_without_the_store_gives_up_images_and_volumes(cloud, machines):
    def glance_is(state):
        metrics = cloud.on(
            lost, "python3", "-c", f"import urllib.request as u; print(u.urlopen({url!r}).read().decode())"
        )
        return f'haproxy_server_status{{proxy="image",server="{lost}",state="{state}"}} 1' in metrics

    lost, url, began = volume_service(cloud), "http://127.0.0.1:8404/metrics?scope=server", time.monotonic()
    machines.connect(lost, "storage", False)
    await_that(lambda: volume_service(cloud) in {"ctl1", "ctl2", "ctl3"} - {lost}, "the volume service moves")
    await_that(lambda: glance_is("DOWN"), "HAProxy leaves its Glance")
    print(f"Measured: both have left after {time.monotonic() - began:.0f} s")
    create_volume(cloud)
    machines.connect(lost, "storage", True)
    await_that(lambda: glance_is("UP"), "its Glance returns")


def create_volume(cloud):
    """That needs the database, the brokers, Glance and the store."""
    volume = openstack(cloud, "volume", "create", "--size=1", "--image=first", "-fvalue", "-cid", "probe")
    await_that(lambda: openstack(cloud, "volume", "show", "-fvalue", "-cstatus", volume) == "available", "the volume")
    openstack(cloud, "volume", "delete", volume)


@long
def test_routers_follow_neither_a_flapping_link_nor_a_dead_upstream_router(cloud, machines):
    flapping, seen = gateway(cloud), []
    for is_up in (False, True) * 4:
        machines.connect(flapping, "public", is_up, carrier=is_up)
        lasts(3)
        seen.append(gateway(cloud))
    assert len({*seen[1:]}) == 1 and seen[-1] != flapping
    machines.namespace.set_clients_connected(machines.spec, "public", False)
    try:
        await_status(cloud, "answers no host")
    finally:
        machines.namespace.set_clients_connected(machines.spec, "public", True)
    cloud.await_ready()
    assert gateway(cloud) == seen[-1]


@long
def test_only_a_server_on_the_provider_network_leaves_a_dead_uplink(cloud, machines):
    host = first(cloud)[HOST]
    options = ("--image=first", "--flavor=first", "--network=internet", "--use-config-drive", f"--host={host}")
    openstack(cloud, "server", "create", *options, "--wait", "direct")
    try:
        machines.connect(host, "public", False)
        await_that(lambda: openstack(cloud, "server", "show", "-fvalue", "-c", HOST, "direct") != host, "it migrates")
        assert first(cloud)[HOST] == host
    finally:
        openstack(cloud, "server", "delete", "--wait", "direct")


@long
def test_a_full_or_read_only_root_costs_no_outage(cloud):
    with own_disk(cloud, "ctl2") as disk:
        for damage in (disk.fill, disk.make_read_only):
            make_ready(cloud)
            with under_load(cloud):
                damage()
                began = time.monotonic()
                create_volume(cloud)
                print(f"Measured: a volume took {time.monotonic() - began:.0f} s")
                await_status(cloud, "is in standby until you repair")
                cloud.on("ctl1", "crm_resource", "--wait")
                assert cloud.json("status", status=1)["verdict"] == "degraded"
            with contextlib.suppress(OSError):
                disk.empty()


@long
def test_alerts_fire_for_a_dead_uplink_and_a_frozen_ceph(cloud, machines, tmp_path):
    port = "" if "metrics_port" in cloud.file.read_text() else "metrics_port: 9664\n"
    with changed(cloud, "services:\n", f"{port}services:\n"):
        cloud.quorate("apply")
        with prometheus(cloud, tmp_path) as query:
            await_that(lambda: query("quorate:survives_failure == 1"), "all parts are healthy")
            kinds = {each["kind"] for each in query("quorate_part_healthy")}
            assert kinds >= {"compute", "uplink", "tunnels", "store", "broker", "ovn", "cinder", "agent"}
            machines.connect("ctl3", "public", False)
            machines.suspend_ceph(suspended=True)
            began = time.monotonic()
            for name, kind in (("Outage", "store"), ("PartFailed", "uplink")):
                firing = f'ALERTS{{alertstate="firing", alertname="Quorate{name}", kind="{kind}"}}'
                await_that(lambda own=firing: query(own), firing, began + 120 - time.monotonic())
                print(f"Measured: Quorate{name} fires after {time.monotonic() - began:.0f} s")
            machines.connect("ctl3", "public", True)
            machines.suspend_ceph(suspended=False)
            await_that(lambda: not alerts(query, "firing"), "their end")
    cloud.quorate("apply")


@long
def test_the_canary_starts_a_server_as_a_member_and_leaves_nothing(cloud):
    def steps():
        parts = cloud.json("status", status=None)["parts"]
        return {each["name"]: each["text"] for each in parts if each["kind"] == "canary"}

    with changed(cloud, "services:\n", "canary: {image: first, flavor: first, network: internet}\nservices:\n"):
        cloud.quorate("init")
        cloud.quorate("apply")
        await_that(lambda: "delete" in steps(), "its first run", 900)
        assert not any((found := steps()).values()) and "floating-ip" in found
        assert "Canary, " in cloud.quorate("status", status=None).stdout
    tables = ("nova.instances WHERE NOT deleted AND display_name", "cinder.volumes WHERE NOT deleted AND display_name")
    for each in (*tables, "neutron.networks WHERE name", "neutron.routers WHERE name"):
        assert not cloud.sql("ctl1", f"SELECT id FROM {each} = 'quorate-canary'")
    cloud.quorate("apply")
    assert canary.ACCOUNT.name not in cloud.sql("ctl1", "SELECT name FROM keystone.local_user")
    assert cloud.on("ctl1", "systemctl", "is-active", canary.UNIT, check=False).strip() == "inactive"
