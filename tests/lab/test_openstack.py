"""OpenStack on the cluster: what the stock client can do, what a second run changes, and what nobody may see."""

import hashlib
import json
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import pytest

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.services import front
from quorate.services.front import plain_servers
from quorate.services.parts import Reach

from ..listening import COMMAND, PROCESSES, compare, of_other_users
from ..port_table import documented, port_of
from . import preloaded
from .conftest import QUORATE, Site, assert_quick_without_changes

CLIENT = Path(sys.executable).parent / "openstack"
NODES = ("ctl1", "ctl2", "ctl3")
MOST_MEMORY = 2 << 30


def stock_client(site: Site, *words: str) -> Any:
    """What the stock client says, with nothing but the clouds.yaml that Quorate wrote."""
    done = preloaded.run(["openstack", *words, "-f", "json"], 120, in_lab_of=site.file)
    assert done.returncode == 0, f"openstack {' '.join(words)}: {done.stdout}{done.stderr}"
    return json.loads(done.stdout)


def test_the_stock_client_works_over_verified_tls(any_cloud: Site, tmp_path: Path) -> None:
    assert stock_client(any_cloud, "token", "issue")["id"].startswith("gAAAA"), "a Fernet token"
    project = stock_client(any_cloud, "project", "create", "--or-show", "seen")
    user = stock_client(any_cloud, "user", "create", "--or-show", "--project", project["id"], "seen")
    assert user["default_project_id"] == project["id"]
    content = os.urandom(3 << 20)
    (tmp_path / "given").write_bytes(content)
    given = ("--file", str(tmp_path / "given"), "--disk-format", "raw", "seen")
    image = stock_client(any_cloud, "image", "create", *given)
    assert "seen" in [each["Name"] for each in stock_client(any_cloud, "image", "list")]
    argv = [str(QUORATE), "lab", "run", "--file", str(any_cloud.file), "--", str(CLIENT), "image", "save"]
    subprocess.run([*argv, "--file", str(tmp_path / "got"), image["id"]], timeout=120, check=True)
    assert hashlib.sha256((tmp_path / "got").read_bytes()).digest() == hashlib.sha256(content).digest()


def test_a_client_that_trusts_another_authority_is_refused_by_itself(reference: Site, tmp_path: Path) -> None:
    other = tmp_path / "other.pem"
    argv = [
        "openssl",
        "req",
        "-x509",
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:P-256",
        "-nodes",
        "-subj",
        "/CN=x",
    ]
    subprocess.run([*argv, "-keyout", tmp_path / "key", "-out", other], check=True, capture_output=True)
    words = ["token", "issue", "--os-cacert", str(other)]
    argv = [str(QUORATE), "lab", "run", "--file", str(reference.file), "--", str(CLIENT), *words]
    done = subprocess.run(argv, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode != 0
    assert "certificate" in (done.stdout + done.stderr).lower()


def test_a_second_apply_changes_nothing_and_is_quick(any_cloud: Site) -> None:
    any_cloud.await_ready()
    assert_quick_without_changes(any_cloud)


def test_what_can_not_be_broken_is_refused(any_cloud: Site) -> None:
    said = any_cloud.quorate("drill", "kill", "--on", "ctl1", status=2).stderr
    assert "a service on a node" in said
    assert (
        "Did you mean `active:identity`?"
        in any_cloud.quorate("drill", "kill", "--on", "active:identty", status=2).stderr
    )


def test_nothing_listens_that_the_design_does_not_list(any_cloud: Site) -> None:
    design = work_out(load(any_cloud.file.read_bytes(), str(any_cloud.file)))
    for name, host in design.hosts.items():
        shown = json.loads(any_cloud.on(name, "ip", "-json", "-4", "address"))
        addresses = {address["local"] for interface in shown for address in interface["addr_info"]}
        output, processes = any_cloud.on(name, *COMMAND), any_cloud.on(name, *PROCESSES)
        difference = compare(output, host.listeners, addresses)
        assert not difference.unexpected, f"{name}: {', '.join(map(str, difference.unexpected))}"
        assert not difference.missing, f"{name}: {difference.missing}"
        assert not of_other_users(output, processes, host.listeners), name


CONNECT = """
import json, socket, ssl, struct, sys
from concurrent.futures import ThreadPoolExecutor
of_clients, internal, *places = sys.argv[1:]
trusted = ssl.create_default_context(cafile=of_clients)
trusted.load_verify_locations(internal)
def kind(place):
    address, port = place.split(":")
    try: connection = socket.create_connection((address, int(port)), 2.5)  # TCP retries after 1 s
    except TimeoutError: return "closed"
    connection.settimeout(10)
    if port == "3306":  # MariaDB's client asks for TLS after the greeting
        connection.recv(1024)
        connection.sendall(b"\\x20\\0\\0\\1" + struct.pack("<IIB23x", 0x8A00, 1 << 24, 45))
    try: trusted.wrap_socket(connection, server_hostname=address).close()
    except (ssl.SSLError, OSError): return "open"
    return "TLS"
with ThreadPoolExecutor(len(places)) as pool: print(json.dumps(dict(zip(places, pool.map(kind, places)))))
"""


def test_the_ports_are_open_and_encrypted_as_documented(any_cloud: Site) -> None:
    """This machine is on the management network, too, but it isn't one of the cluster's nodes."""
    any_cloud.await_ready()
    cluster = load(any_cloud.file.read_bytes(), str(any_cloud.file))
    design, table, expected = work_out(cluster), documented(), {}
    # Without compute nodes in the file, the cloud's ports admit their whole network.
    restricted = (Reach.CLUSTER, Reach.CLOUD) if cluster.compute_nodes else (Reach.CLUSTER,)
    for listener in design.hosts["ctl1"].listeners:
        if listener.protocol == "tcp" and listener.address.startswith("10.20.0."):
            port = port_of(listener)
            # The table has no ports of Galera, and the brokers' port only without a strict firewall.
            is_encrypted = port.number in (3306, 5671) or table.get(port) == "TLS"
            kind = "closed" if port.reach in restricted else "TLS" if is_encrypted else "open"
            expected[f"{listener.address}:{listener.port}"] = kind
    argv = [str(QUORATE), "lab", "run", "--file", str(any_cloud.file), "--", sys.executable, "-c", CONNECT]
    argv += [str(any_cloud.state / "tls/ca.pem"), str(any_cloud.state / "tls-internal/ca.pem"), *expected]
    found = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=True)
    assert json.loads(found.stdout) == expected
    closed = [place for place, kind in expected.items() if kind == "closed"]
    assert closed
    listening = any_cloud.on("ctl1", "ss", "-ltn")  # Galera has ports that are open only during a transfer
    code = "import socket, sys; [socket.create_connection(each.split(':'), 5).close() for each in sys.argv[1:]]"
    idle = [each for each in closed if each.endswith((":4444", ":4568")) and each not in listening]
    any_cloud.on("ctl2", "python3", "-c", code, *(each for each in closed if each not in idle))

    apis = [
        each for each in design.hosts["ctl1"].listeners if each.process == "uwsgi-core" and each.reach is not Reach.HOST
    ]
    assert {table[port_of(each)] for each in apis} == {"TLS"}
    any_cloud.on("ctl2", "python3", "-c", VERIFY, *(f"{each.address}:{each.port}" for each in apis))


VERIFY = """
import socket, ssl, sys
trusted = ssl.create_default_context(cafile="/etc/quorate/tls/internal-ca.pem")
trusted.check_hostname = False
for place in sys.argv[1:]:
    trusted.wrap_socket(socket.create_connection(place.split(":"), 10)).close()
"""
"""Connects to API servers as HAProxy does. Each has another name in its certificate."""


def test_haproxy_accepts_no_api_server_without_tls(reference: Site) -> None:
    for node in NODES:
        written = reference.on(node, "cat", front.CONFIGURATION)
        assert plain_servers.SERVER.findall(written)
        assert not plain_servers.find(written)


def test_no_password_where_others_could_read_it(any_cloud: Site) -> None:
    secrets = [
        file.read_text().strip()
        for file in (any_cloud.state / "secrets").iterdir()
        if file.name.startswith(("sql-", "identity-", "messaging-", "bmc-", "drbd-", "ceph-"))
    ]
    assert len(secrets) > 8
    for node in NODES:
        seen = any_cloud.on(node, "cibadmin", "--query")
        seen += any_cloud.on(node, "journalctl", "--no-pager", "--boot")
        seen += any_cloud.on(node, "sh", "-c", "for i in 1 2 3 4 5; do ps -eo args; sleep 0.2; done")
        folders = ("/etc", "/var/log", "/var/lib/pacemaker", "/usr/lib/quorate")
        readable = ("-type", "f", "-perm", "-o=r", "-size", "-4M", "-exec", "cat", "{}", "+")
        seen += any_cloud.on(node, "find", *folders, *readable)
        assert not [secret for secret in secrets if secret in seen], f"a password can be read on {node}"


@pytest.mark.long
def test_a_node_needs_no_more_than_two_gibibytes(openstack: Site) -> None:
    for node in NODES:
        found = openstack.on(node, "cat", "/proc/meminfo")
        kib = {line.split(":")[0]: int(line.split()[1]) for line in found.splitlines()}
        assert kib["MemTotal"] * 1024 <= MOST_MEMORY
        assert kib["MemAvailable"] > 256 * 1024, f"{node} is short of memory: {found}"


def _is_good(site: Site, token: str) -> bool:
    """Whether Identity still takes a token, asked as often as there are nodes: the front sends them round."""
    code = "import sys, httpx; t = sys.stdin.read(); u, a = sys.argv[1:]; h = {'X-Auth-Token': t, 'X-Subject-Token': t}"
    code += "; print(httpx.get(u, headers=h, verify=a, timeout=30).status_code)"
    where = ("https://10.20.0.21:5000/v3/auth/tokens", str(site.state / "tls/ca.pem"))
    argv = [str(QUORATE), "lab", "run", "--file", str(site.file), "--", sys.executable, "-c", code, *where]
    asked = [subprocess.run(argv, input=token, capture_output=True, text=True, timeout=120, check=True) for _ in NODES]
    return all(answer.stdout.strip() == "200" for answer in asked)


@pytest.mark.long
def test_keys_are_rotated_and_tokens_stay_good(openstack: Site) -> None:
    token = stock_client(openstack, "token", "issue")["id"]
    before = {each["name"]: each for each in openstack.json("keys", "show")}
    openstack.quorate("keys", "rotate")
    assert {each["name"]: each for each in openstack.json("keys", "show")} != before
    assert _is_good(openstack, token)
    assert openstack.json("apply")["changed"] is False


@pytest.mark.long
def test_images_are_unavailable_and_nobody_is_refused_while_identity_is_away(openstack: Site) -> None:
    """A 401 would have clients doubt their passwords."""
    front = ("crm_resource", "--resource", "front-address")
    openstack.await_ready()
    openstack.on("ctl3", *front, "--move", "--node", "ctl3", check=False)  # it may be there already
    try:
        openstack.on("ctl3", "crm_resource", "--wait")
        active = openstack.await_ready()["active"]
        assert active["identity"] == "ctl3" != active["image"], "to a node's own address there is always a way"
        unreachable = ("unreachable", "10.20.0.21")
        openstack.on(active["image"], "ip", "route", "add", *unreachable)
        try:
            await_status(openstack, "503")
        finally:
            openstack.on(active["image"], "ip", "route", "del", *unreachable)
        await_status(openstack, "401")
    finally:
        openstack.on("ctl3", *front, "--clear")


def await_status(site: Site, wanted: str) -> None:
    """Shows Glance a token that it can't know until its answer has this status."""
    code = "import sys, httpx; url, ca = sys.argv[1:]; token = {'X-Auth-Token': 'x'}"
    code += "; print(httpx.get(url, headers=token, verify=ca, timeout=60).status_code)"
    where = ("https://10.20.0.21:9292/v2/images", str(site.state / "tls/ca.pem"))
    argv = [str(QUORATE), "lab", "run", "--file", str(site.file), "--", sys.executable, "-c", code, *where]
    deadline = time.monotonic() + 60
    while (status := subprocess.run(argv, capture_output=True, text=True, timeout=120).stdout.strip()) != wanted:
        assert time.monotonic() < deadline, status


SLOW = 20
"""Clients at once; two processes with four threads each would have been too few."""
SLOW_READERS = """
import select, socket, ssl, sys
address, path, token, authority, clients = sys.argv[1:]
host, port = address.split(":")
trust, connections = ssl.create_default_context(cafile=authority), []
for _ in range(int(clients)):
    plain = socket.socket()
    plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    plain.connect((host, int(port)))
    connections.append(trust.wrap_socket(plain, server_hostname=host))
    lines = (f"GET {path} HTTP/1.1", f"Host: {address}", f"X-Auth-Token: {token}", "Connection: close", "", "")
    connections[-1].sendall("\\r\\n".join(lines).encode())
for connection in connections:
    begun = connection.recv(4096)
    assert begun.startswith(b"HTTP/1.1 200 "), begun
print("waiting", flush=True)
while not select.select([sys.stdin], [], [], 10)[0]:  # the front cuts off who reads nothing for a minute
    for connection in connections:
        assert connection.recv(1 << 14), "it goes on"
for connection in connections[:2]:  # to the end: what was on its way would arrive in any case
    size = 0
    while piece := connection.recv(1 << 16):
        size += len(piece)
    assert size > 15 << 20, "it goes on"
"""


@pytest.mark.long
def test_slow_downloads_take_nobody_else_s_images_away(openstack: Site, tmp_path: Path) -> None:
    """The front asks every 2 s whether Glance is well, Pacemaker every 10 s: neither may be misled."""
    active = openstack.await_ready()["active"]["image"]
    (tmp_path / "given").write_bytes(os.urandom(16 << 20))
    given = ("--file", str(tmp_path / "given"), "--disk-format", "raw", "long")
    image = stock_client(openstack, "image", "create", *given)["id"]
    token = stock_client(openstack, "token", "issue")["id"]
    process = openstack.on(active, "systemctl", "show", "--property=MainPID", "glance-api.service")
    where = ("10.20.0.21:9292", f"/v2/images/{image}/file", token, str(openstack.state / "tls/ca.pem"), str(SLOW))
    argv = [str(QUORATE), "lab", "run", "--file", str(openstack.file), "--", sys.executable, "-c", SLOW_READERS, *where]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as readers:
        assert readers.stdout
        assert readers.stdout.readline() == "waiting\n"
        until = time.monotonic() + 15
        while time.monotonic() < until:
            assert "long" in [each["Name"] for each in stock_client(openstack, "image", "list")]
        readers.communicate()
    assert readers.returncode == 0
    assert openstack.on(active, "systemctl", "show", "--property=MainPID", "glance-api.service") == process
    assert openstack.json("status")["ready"]


FIRST_REQUESTS = """
import concurrent.futures, sys, urllib.request, urllib.error

def status(token):
    request = urllib.request.Request("http://127.0.0.1:5000/v3/groups", headers={"X-Auth-Token": token})
    try:
        return urllib.request.urlopen(request, timeout=100).status
    except urllib.error.HTTPError as error:
        return error.code

print(*concurrent.futures.ThreadPoolExecutor(24).map(status, sys.argv[1:] * 24))
"""


@pytest.mark.long
def test_a_new_keystone_permits_its_first_requests(openstack: Site) -> None:
    """Threads that ask for the policy while another one loads it would find no rules, and refuse with a 403."""
    token = stock_client(openstack, "token", "issue")["id"]
    for action in ("--ban", "--clear"):
        openstack.on("ctl3", "crm_resource", action, "--resource", "identity-api-clone", "--node", "ctl3")
        openstack.on("ctl3", "crm_resource", "--wait")
    assert set(openstack.on("ctl3", "python3", "-c", FIRST_REQUESTS, token).split()) == {"200"}
