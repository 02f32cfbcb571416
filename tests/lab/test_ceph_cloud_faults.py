"""The reference cloud in situations that OpenStack's defaults handle badly."""

import contextlib
import json
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from quorate.drill.server.first import HOST
from quorate.lab import Lab
from quorate.services import front
from quorate.services.messaging import rabbitmq
from quorate.services.network import ovn

from .conftest import QUORATE, Site, await_that
from .test_ceph_cloud import first
from .test_evacuation import await_status
from .test_total_loss import openstack

pytestmark = pytest.mark.long

CONTROLLERS = ("ctl1", "ctl2", "ctl3")


@contextlib.contextmanager
def without_backend(site: Site, backend: str) -> Iterator[None]:
    """Every HAProxy answers 503 for this API."""

    def set_state(state: str) -> None:
        commands = ";".join(f"set server {backend}/{server} state {state}" for server in CONTROLLERS)
        for node in CONTROLLERS:
            assert not site.on(node, "sh", "-c", 'echo "$0" | socat - "$1"', commands, front.SOCKET).strip()

    try:
        set_state("maint")
        yield
    finally:
        set_state("ready")


def test_nova_repeats_a_request_after_a_503_of_neutron_and_haproxy_logs_it(reference: Site) -> None:
    server, since = first(reference)["id"], reference.on("ctl1", "date", "+@%s").strip()
    ask = f"import openstack; print(len(list(openstack.connect().compute.server_interfaces('{server}'))))"

    def is_logged() -> bool:
        log = "".join(reference.on(node, "journalctl", "--unit=haproxy", f"--since={since}") for node in CONTROLLERS)
        return any(" 503 " in line and f"device_id={server}" in line for line in log.splitlines())

    with ThreadPoolExecutor() as pool:
        with without_backend(reference, "network"):
            ports = pool.submit(subprocess.check_output, reference.python("-c", ask), text=True, timeout=300)
            await_that(is_logged, "a line for Nova's refused request")
        assert int(ports.result()) == 1


def test_no_api_is_restarted_without_an_answer_of_haproxy(reference: Site) -> None:
    def processes() -> list[str]:
        return [reference.on(node, "systemctl", "show", "--property=MainPID", "placement-api") for node in CONTROLLERS]

    before, bind = processes(), "import socket, sys; socket.socket(socket.AF_UNIX).bind(sys.argv[1])"
    with contextlib.ExitStack() as undo:
        for node in CONTROLLERS:
            reference.on(node, "mv", front.SOCKET, away := f"{front.SOCKET}.away")
            undo.callback(reference.on, node, "mv", away, front.SOCKET)
            reference.on(node, "python3", "-c", bind, front.SOCKET)
        assert "no HAProxy answers" in reference.quorate("restart", "placement", "--yes", status=1).stderr
    assert processes() == before
    reference.await_ready(but="A failed action")


def test_servers_get_no_loopback_address_as_their_resolver(reference: Site) -> None:
    local, upstream = "/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"
    with contextlib.ExitStack() as undo:
        for node in CONTROLLERS:
            undo.callback(
                reference.on, node, "sh", "-c", 'printf %s "$0" >"$1"', reference.on(node, "cat", local), local
            )
            undo.callback(reference.on, node, "rm", upstream)
            for file, address in ((local, "127.0.0.53"), (upstream, "192.0.2.53")):
                reference.on(node, "sh", "-c", 'mkdir -p "${1%/*}"; echo nameserver "$0" >"$1"', address, file)
        openstack(reference, "network", "create", "resolved")
        undo.callback(openstack, reference, "network", "delete", "resolved")
        openstack(reference, "subnet", "create", "--network=resolved", "--subnet-range=10.99.0.0/24", "resolved")
        find = ("ovn-nbctl", "--no-leader-only", "--columns=options", "find", "dhcp_options", 'cidr="10.99.0.0/24"')
        assert 'dns_server="{192.0.2.53}"' in reference.on("ctl1", *find)


def test_apply_stops_with_the_error_of_a_service_that_can_t_start(reference: Site) -> None:
    folder, unit = "/run/systemd/system/placement-api.service.d", "placement-api.service"
    broken = "[Service]\nExecStartPre=/bin/sh -c 'echo out of order; false'\n"
    try:
        for node in CONTROLLERS:
            reference.on(node, "sh", "-c", 'mkdir -p "$0"; printf %s "$1" >"$0/broken.conf"', folder, broken)
            reference.on(node, "systemctl", "daemon-reload")
            reference.on(node, "systemctl", "stop", unit)
        await_that(lambda: "_start_0" in str(reference.json("status", status=None)["missing"]), "a failed start")
        error = reference.quorate("apply", status=1, timeout=150).stderr
    finally:
        for node in CONTROLLERS:
            reference.on(node, "rm", "-rf", folder)
            reference.on(node, "systemctl", "daemon-reload")
    assert "placement-api can't start" in error
    assert "out of order" in error
    assert "trying once more" in reference.quorate("apply").stderr


def test_status_names_a_compute_node_without_a_connection_to_ovn(reference: Site) -> None:
    remote = reference.on("cmp1", "ovs-vsctl", "get", "open", ".", "external-ids:ovn-remote").strip()
    change = ("ovs-vsctl", "set", "open", ".")
    reference.on("cmp1", *change, "external-ids:ovn-remote=unix:/run/nothing")
    try:
        await_status(reference, "OVN's database")
        (missing,) = reference.json("status", status=1)["missing"]
    finally:
        reference.on("cmp1", *change, f"external-ids:ovn-remote={remote}")
    assert missing.startswith("cmp1 isn't connected to OVN's database")
    reference.on("cmp1", "systemctl", "stop", "ovn-host")
    try:
        await_status(reference, "ovn-controller on cmp1 doesn't answer")
    finally:
        reference.on("cmp1", "systemctl", "start", "ovn-host")
    reference.await_ready()


def test_ovn_continues_with_its_last_copy(reference: Site) -> None:
    """The copy of ctl1 lacks a network."""
    reference.await_ready()
    assert "nothing to decide" in reference.quorate("recover", "network", status=1).stderr
    reference.on("ctl1", "systemctl", "stop", ovn.CENTRAL)
    network = openstack(reference, "network", "create", "late", "-f", "value", "-c", "id")
    for node in ("ctl2", "ctl3"):
        reference.on(node, "systemctl", "stop", ovn.CENTRAL)
        reference.on(node, "rm", *(each.file for each in ovn.DATABASES))
    assert "may have newer data" in reference.quorate("recover", "network", status=1).stderr
    for node in CONTROLLERS:
        reference.on(node, "systemctl", "start", "--no-block", ovn.CENTRAL)
    await_that(lambda: "only ctl1 has" in reference.quorate("recover", "network", status=None).stdout, "a choice")
    assert "quorate recover network" in reference.quorate("status", status=1).stdout
    reference.quorate("recover", "network", "--from", "ctl1", "--yes")
    reference.await_ready(but="A failed action")
    assert network in reference.on("ctl2", "ovn-nbctl", "--no-leader-only", "ls-list")
    openstack(reference, "network", "delete", "late")
    openstack(reference, "server", "migrate", "--live-migration", "--wait", "first")  # needs all clients of OVN
    assert first(reference)["status"] == "ACTIVE"


@pytest.mark.timeout(3600)
def test_the_cloud_continues_after_two_controllers_have_lost_their_disks(reference: Site) -> None:
    reference.await_ready()
    assert "nothing to decide" in reference.quorate("recover", "messaging", status=1).stderr
    before = first(reference)
    for machine in map(Lab(reference.state / "lab").machine, CONTROLLERS[1:]):
        machine.power_off()
        machine.erase()
    reference.quorate("lab", "up")
    reference.quorate("apply", status=1)
    for service in ("messaging", "network"):
        assert f"quorate recover {service}" in str(reference.json("status", status=1)["missing"])
        reference.quorate("recover", service, "--from", "ctl1", "--yes")
    assert ".before-recovery-" in reference.on("ctl1", "ls", "--all", rabbitmq.DATA)
    reference.quorate("apply")
    reference.await_ready()
    openstack(reference, "server", "migrate", "--live-migration", "--wait", "first")
    assert first(reference)[HOST] != before[HOST]


def test_a_console_of_a_dead_compute_node_is_refused(reference: Site) -> None:
    """Nova itself would wait a minute for the node, and a few such requests would occupy the whole API."""
    host = first(reference)[HOST]
    service = ("compute", "service", "list", "--service=nova-compute", f"--host={host}", "-f", "json")
    reference.on(host, "systemctl", "stop", "nova-compute")
    try:
        await_that(lambda: json.loads(openstack(reference, *service))[0]["State"] == "down", "the state `down`")
        show = ("lab", "run", "--file", reference.file, "--", QUORATE.with_name("openstack"), "console", "url", "show")
        answer = subprocess.run([QUORATE, *show, "first"], capture_output=True, text=True, timeout=50, check=False)
        assert "409" in answer.stderr
    finally:
        reference.on(host, "systemctl", "start", "nova-compute")
    await_that(lambda: json.loads(openstack(reference, *service))[0]["State"] == "up", "the state `up`")
