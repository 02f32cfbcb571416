"""examples/three-machines.yaml: controllers that run servers, and load balancers."""

import contextlib
import os
from pathlib import Path

import pytest

from quorate.drill.server.first import HOST
from quorate.lab import Lab
from quorate.services import load_balancer
from quorate.services.compute import hypervisor

from .conftest import EXAMPLES, Site, await_that, lab
from .releasing import NEW, name_release, running, upgrade
from .silence import answering
from .test_ceph_cloud import changed, first
from .test_changes import under_load
from .test_evacuation import Guest
from .test_kernel_cloud import _written
from .test_total_loss import openstack
from .test_upgrade import undisturbed_server

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]
NODES = ("node1", "node2", "node3")


@pytest.fixture(scope="module")
def _three(tmp_path_factory):
    if there := os.environ.get("QUORATE_TEST_THREE"):
        yield Site(Path(there))
        return
    for site in lab(tmp_path_factory.mktemp("three") / "three.yaml", EXAMPLES / "three-machines.yaml"):
        site.quorate("demo", timeout=2300)
        yield site


@pytest.fixture
def three(_three):
    _three.await_ready(but="A failed action")
    _three.on("node1", "crm_resource", "--cleanup")
    return _three


@contextlib.contextmanager
def balancer(site):
    id_, address = site.run("balancer", "test").split()
    await_that(lambda: _written(site, address), "an answer through the load balancer", 60)
    yield id_, address
    site.run("balancer", id_, "delete")


def gateway(site):
    find = ("ovn-sbctl", "--no-leader-only", "--bare")
    chassis = site.on("node1", *find, "--columns=chassis", "find", "Port_Binding", "type=chassisredirect").strip()
    return site.on("node1", *find, "--columns=hostname", "list", "Chassis", chassis).strip()


def test_a_server_survives_its_controller(three):
    guest = Guest(three)
    said = three.quorate(
        "drill", "power-loss", "--on", "server", "--probe", "block-storage", "--quick", "--patience", "600"
    )
    assert f"{guest.host} lost and fenced" in said.stdout
    guest.assert_has_left()
    assert not three.json("plan")


def test_a_controller_that_returns_at_once_runs_no_second_copy(three):
    guest = Guest(three)
    guest.machines.power_off(guest.host)
    guest.assert_writes_again()
    three.await_ready(but="A failed action")
    assert [name for name in NODES if guest.id in three.on(name, "virsh", "list", "--uuid")] == [first(three)[HOST]]


def test_a_load_balancer_answers_through_a_power_cut_of_its_gateway(three):
    if (lost := gateway(three)) == first(three)[HOST]:
        openstack(three, "server", "migrate", "--live-migration", "--wait", "first")
    machine, other = Lab(three.state / "lab").machine(lost), min({*NODES} - {lost})
    with balancer(three) as (_, address):
        try:
            with answering(three, address, 15):
                machine.lose_power()
                await_that(lambda: f"OFFLINE: [ {lost} ]" in three.on(other, "crm_mon", "--one-shot"), "the fencing")
                three.on(other, "crm_resource", "--wait")
            with balancer(three):
                assert not three.boot(lost)
        finally:
            machine.regain_power()
            three.quorate("lab", "power", "on", lost)


def test_a_load_balancer_is_repaired_and_restored(three, tmp_path):
    with balancer(three) as (id_, address):
        where = f"WHERE id = '{id_}'"
        three.sql("node1", f"UPDATE octavia.load_balancer SET provisioning_status = 'PENDING_UPDATE' {where}")
        three.on("node1", "pkill", "-KILL", "--full", "^octavia-driver-agent - status_listener")
        is_back = ("pgrep", "--full", "^octavia-driver-agent - status_listener")
        await_that(lambda: three.on("node1", *is_back, check=False), "the restart of the agent")
        three.on("node1", "runuser", "--user=octavia", load_balancer.SYNC)
        assert three.sql("node1", f"SELECT provisioning_status FROM octavia.load_balancer {where}") == "ACTIVE"
        three.quorate("backup", "--to", str(tmp_path))
    newer, _ = three.run("balancer", "newer").split()
    three.quorate("restore", "--from", str(tmp_path), "--yes", "--database=neutron", "--database=octavia")
    await_that(lambda: _written(three, address), "an answer through the restored load balancer", 60)
    assert newer not in three.on("node1", "ovn-nbctl", "--no-leader-only", "list", "Load_Balancer")
    three.run("balancer", id_, "delete")


def test_maintain_moves_servers_and_routers_before_a_reboot(three):
    if (node := gateway(three)) != first(three)[HOST]:
        openstack(three, "server", "migrate", "--live-migration", f"--host={node}", "--wait", "first")
    guest, boot = Guest(three), three.boot(node)
    fenced = guest.machines.bmc_log(node)
    with answering(three, guest.address, 10):
        assert "live migration of 1" in three.quorate("maintain", node, "--yes").stdout
        assert node not in (gateway(three), first(three)[HOST])
        assert "can't spare" in three.quorate("maintain", min({*NODES} - {node}), "--yes", status=1).stderr
        three.on(node, "systemctl", "reboot", check=False)
        await_that(lambda: three.boot(node) not in ("", boot), "the reboot")
        three.quorate("maintain", node, "--end")
    guest.assert_has_left()
    assert guest.machines.bmc_log(node) == fenced
    assert "disabled" not in openstack(three, "compute", "service", "list")


def test_a_controller_gives_up_its_servers_and_gets_them_again(three):
    def without(node):
        return changed(three, "compute-nodes: [node1, node2, node3]", f"compute-nodes: {sorted({*NODES} - {node})}")

    busy = first(three)[HOST]
    with without(busy):
        assert "1 server runs there" in three.quorate("apply", status=1).stderr
    with without(idle := min({*NODES} - {busy})):
        three.quorate("apply")
        assert not three.json("plan")
        assert idle not in openstack(three, "hypervisor", "list") + openstack(three, "network", "agent", "list")
        assert "No such file" in three.on(idle, "ls", hypervisor.CONTROLLER_CONFIG, check=False)
    three.quorate("apply")
    openstack(three, "server", "migrate", "--live-migration", f"--host={idle}", "--wait", "first")
    guest = Guest(three)
    assert guest.host == idle
    guest.assert_writes_again()


def test_the_next_release_stops_no_server_on_a_controller(three):
    name_release(three, NEW)
    with undisturbed_server(three), balancer(three) as (_, address), under_load(three):
        assert not upgrade(three)
        assert _written(three, address)
    units = ("nova-api", "nova-compute", "neutron-api", "neutron-ovn-metadata-agent")
    assert {running(three, node, unit) for node in NODES for unit in units} == {NEW}
    assert not three.json("plan")
    guest = Guest(three)
    openstack(three, "server", "migrate", "--live-migration", "--wait", "first")
    guest.assert_has_left()
