"""The programs of the reference cloud: what each does, and what follows when one fails."""

import json
import time
from pathlib import Path

import pytest

from quorate.drill.server.first import HOST
from quorate.services.blocks import ceph

from .conftest import Site, await_that
from .test_ceph_cloud import first
from .test_kernel_cloud import OPTIONS
from .test_stock_client import assert_clients_continue
from .test_total_loss import openstack

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]

METADATA = """
import http.client, socket, sys
agent = http.client.HTTPConnection("agent")
agent.sock = socket.socket(socket.AF_UNIX)
agent.sock.connect("/var/lib/neutron/metadata_proxy")
headers = {"X-OVN-Network-ID": sys.argv[1], "X-Forwarded-For": sys.argv[2]}
agent.request("GET", "/openstack/latest/meta_data.json", headers=headers)
print(agent.getresponse().read().decode())
"""


@pytest.mark.parametrize("signal", ["KILL", "STOP"])
@pytest.mark.parametrize("node", ["ctl1", "ctl2", "ctl3"])
@pytest.mark.parametrize("unit", ["rabbitmq-server", "keystone", "haproxy", "memcached"])
def test_the_stock_client_outlasts_a_process(
    reference: Site, tmp_path: Path, unit: str, node: str, signal: str
) -> None:
    reference.await_ready()
    assert_clients_continue(reference, tmp_path, unit, node, signal)


@pytest.mark.timeout(7200)
@pytest.mark.parametrize("fault", ["kill", "freeze"])
def test_every_program_is_restarted(reference: Site, fault: str) -> None:
    reports = reference.json("drill", fault, "--all", *OPTIONS, timeout=7000)
    assert {"active:network", "ctl1:ovn-northd.service"} < {report["on"] for report in reports}
    assert not any(report["lost"] for report in reports)


def test_the_successor_of_a_killed_process_of_neutron_connects_to_ovn(reference: Site) -> None:
    master = reference.on("ctl1", "systemctl", "show", "--value", "--property=MainPID", "neutron-api").strip()
    log = ("journalctl", "--unit=neutron-api", f"--since=@{int(time.time())}")
    reference.on("ctl1", "kill", "-KILL", reference.on("ctl1", "pgrep", "--newest", "--parent", master).strip())
    await_that(lambda: "has finished the post initialization" in reference.on("ctl1", *log), "its connection")
    assert "DBDuplicateEntry" not in reference.on("ctl1", *log)


def test_the_gateway_of_a_server_fails(reference: Site) -> None:
    assert reference.json("drill", "gateway-loss", "--on", "gateway", *OPTIONS, timeout=2400)["lost"] == 0


def test_servers_requested_during_a_power_cut_end_in_a_clear_state(reference: Site) -> None:
    active = reference.await_ready()["active"]["database"]
    assert reference.json("drill", "domain-loss", "--on", active, "--servers", "20", *OPTIONS, timeout=3500)["kept"]


def test_heat_creates_and_deletes_a_stack(reference: Site) -> None:
    assert json.loads(reference.run("stack")) == {"status": "CREATE_COMPLETE", "networks": [1, 0]}


def test_the_console_opens_and_its_token_is_in_no_journal(reference: Site) -> None:
    opened = json.loads(reference.run("console"))
    assert opened["screen"].startswith("QEMU (instance-")
    for node in ("ctl1", "ctl2", "ctl3"):
        assert opened["token"] not in reference.on(node, "journalctl", "--since=-5min")


def test_the_metadata_agent_gets_a_server_s_data_from_nova(reference: Site) -> None:
    """The request is that of the agent's proxy. The lab's guests read their config drive instead."""
    server = json.loads(openstack(reference, "server", "show", "-f", "json", "first"))
    network = openstack(reference, "network", "show", "-f", "value", "-c", "id", "first")
    answer = reference.on(server[HOST], "python3", "-c", METADATA, network, server["addresses"]["first"][0])
    assert json.loads(answer)["uuid"] == server["id"]


def test_only_a_compute_node_without_servers_can_be_removed(reference: Site) -> None:
    busy, idle = "cmp1", "cmp2"  # without the first node, the default address of the second one would change
    if first(reference)[HOST] != busy:
        openstack(reference, "server", "migrate", "--live-migration", "--wait", "first")
    both = reference.file.read_text()
    try:
        reference.file.write_text(both.replace("cmp1, cmp2", idle))
        assert busy in reference.quorate("apply", status=1).stderr
        reference.file.write_text(both.replace("cmp1, cmp2", busy))
        reference.quorate("apply")
        assert openstack(reference, "hypervisor", "list", "-f", "value", "-c", "Hypervisor Hostname") == busy
    finally:
        reference.file.write_text(both)
    assert "nova.conf" not in reference.on(idle, "ls", "/etc/nova").split()
    reference.quorate("apply")
    assert idle in openstack(reference, "hypervisor", "list")


def test_backups_of_volumes_work_if_their_store_starts_later(reference: Site) -> None:
    node = reference.on("ctl1", "crm_resource", "--locate", "--quiet", "--resource=block-storage-volume").strip()
    file, log = ceph.configuration("backups"), ("journalctl", "--unit=cinder-backup", f"--since=@{time.time():.0f}")
    reports = "SELECT report_count FROM cinder.services WHERE `binary` = 'cinder-backup'"
    reference.on(node, "mv", file, f"{file}.away")
    try:
        reference.on(node, "systemctl", "restart", "cinder-backup")
        await_that(lambda: "isn't usable yet" in reference.on(node, *log), "a failed attempt")
        before = reference.sql(node, reports)
    finally:
        reference.on(node, "mv", f"{file}.away", file)
    await_that(lambda: reference.sql(node, reports) != before, "a report of the service")
