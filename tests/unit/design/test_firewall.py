"""The firewall: nft checks its rules, and packets from other hosts try them in network namespaces."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from tests.programs import need

from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.design import work_out
from quorate.design.firewall import RULES, filters, hints, rules
from quorate.node.units.firewall import BLOCK
from quorate.services.parts import Listener, Reach

NODE, OTHER, OUTSIDER, ROUTED = "10.20.0.11", "10.20.0.12", "10.20.0.77", "10.99.0.1"

LISTENERS = (
    Listener(5000, "10.20.0.21", "haproxy", Reach.CLIENTS),
    Listener(5000, NODE, "uwsgi-core", Reach.CLUSTER, user="mail", is_trusted=True),
    Listener(5000, "127.0.0.1", "uwsgi-core", Reach.HOST),
    Listener(8404, NODE, "haproxy", Reach.NETWORK),
    Listener(25672, "0.0.0.0", "beam.smp", Reach.CLUSTER),
    Listener(5405, NODE, "corosync", Reach.CLUSTER, protocol="udp"),
)


def in_a_namespace(*command: str | Path, users: bool = False) -> subprocess.CompletedProcess[str]:
    """Runs a command as root of a network namespace, and also of a user namespace unless it needs other users."""
    unshare = ["unshare", "--net", *([] if users else ["--map-root-user"])]
    need("nft", "ip")
    if subprocess.run([*unshare, "true"], capture_output=True).returncode:
        pytest.skip("users can't create namespaces on this machine")
    environment = {name: os.environ.get(name, "") for name in ("PATH", "PYTHONPATH")}
    return subprocess.run([*unshare, *command], env=environment, capture_output=True, text=True, timeout=60)


LOAD = """
import sys
from quorate.node import firewall
firewall.RULES = sys.argv[1]
sys.exit(firewall.main())
"""
"""Runs the node's program."""


def test_nft_accepts_the_rules_of_every_host(cluster: Cluster, tmp_path: Path) -> None:
    for host in work_out(cluster).hosts.values():
        (file,) = (file for file in host.files if file.path == RULES)
        (tmp_path / "rules").write_text("".join(map(str, file.content)))
        result = in_a_namespace(sys.executable, "-c", LOAD, tmp_path / "rules")
        assert result.returncode == 0, result.stderr
        assert "no nf_tables" not in result.stdout


# Runs as root in an empty network namespace: the node on one end of a cable, all other hosts on the other.
TRIAL = """
import itertools, json, os, socket, subprocess, sys
from concurrent.futures import ThreadPoolExecutor
def sh(*words, **more): return subprocess.run(words, check=True, **more)
from quorate.node import firewall
firewall.RULES, addresses, sources, ports = sys.argv[1], *map(json.loads, sys.argv[2:5])
ours, theirs = os.pipe(), os.pipe()
child = os.fork()
if child == 0:
    sh("ip", "link", "set", "lo", "up"); os.read(ours[0], 1)
    for source in sources: sh("ip", "address", "add", source + "/16", "dev", "c1")
    sh("ip", "link", "set", "c1", "up"); sh("ip", "route", "replace", "10.0.0.0/8", "dev", "c1")
    def answers(trial):
        source, (address, port) = trial
        with socket.socket() as client:
            client.settimeout(2.5); client.bind((source, 0))  # TCP retries after 1 s
            try: client.connect((address, port)); return [source, address, port]
            except TimeoutError: return None
    trials = list(itertools.product(sources, ports))
    with ThreadPoolExecutor(len(trials)) as pool: answered = list(filter(None, pool.map(answers, trials)))
    print(json.dumps(answered)); sys.stdout.flush(); os._exit(0)
# The child keeps this network namespace, and the parent gets a new one.
import ctypes
libc = ctypes.CDLL(None, use_errno=True)
assert libc.unshare(0x40000000) == 0, os.strerror(ctypes.get_errno())
sh("ip", "link", "add", "c0", "type", "veth", "peer", "name", "c1", "netns", str(child))
sh("ip", "link", "set", "lo", "up")
for address in addresses: sh("ip", "address", "add", address + "/16", "dev", "c0")
sh("ip", "link", "set", "c0", "up"); sh("ip", "route", "replace", "10.0.0.0/8", "dev", "c0")
firewall.VISITOR = sys.argv[1] + ".visitor"
for words in (*sys.argv[5:], "", ""): assert firewall.main(*words.split()) == 0  # each load replaces the last one
listening = [socket.create_server(("0.0.0.0", port)) for port in {port for _, port in ports}]
for address, port in ports: socket.create_connection((address, port), 1).close()  # from the host itself
os.write(ours[1], b"x"); assert os.waitpid(child, 0)[1] == 0
print(sh("nft", "list", "tables", capture_output=True, text=True).stdout)
"""


def admitted(text: str, sources: list[str], ports: list[tuple[str, int]], folder: Path, *commands: str) -> dict:
    """By source: the ports to which it can connect with these rules, after these commands to the node's program."""
    (folder / "rules").write_text(text)
    (folder / "trial.py").write_text(TRIAL)
    given = ([NODE, "10.20.0.21"], sources, ports)
    result = in_a_namespace(sys.executable, folder / "trial.py", folder / "rules", *map(json.dumps, given), *commands)
    if "Operation not supported" in result.stderr or "Unknown device type" in result.stderr:
        pytest.skip("this machine's kernel has no veth devices")
    assert result.returncode == 0, result.stderr
    answered, *tables = result.stdout.splitlines()
    assert [table for table in tables if table] == ["table inet quorate"]
    return {each: {(to, port) for source, to, port in json.loads(answered) if source == each} for each in sources}


def test_the_rules_admit_only_the_allowed_sources(cluster: Cluster, tmp_path: Path) -> None:
    everybody = {("10.20.0.21", 5000), (NODE, 4711)}  # port 4711 isn't in the design, so it stays open
    ports = {*everybody, (NODE, 5000), (NODE, 8404), (NODE, 25672)}
    came_in = admitted(rules(cluster, LISTENERS), [OTHER, OUTSIDER, ROUTED], list(ports), tmp_path)
    assert came_in == {OTHER: ports, OUTSIDER: {*everybody, (NODE, 8404)}, ROUTED: everybody}


@pytest.mark.parametrize("is_listed", [True, False])
def test_metadata_is_closed_to_clients_if_the_compute_nodes_are_known(is_listed: bool, tmp_path: Path) -> None:
    text = "cluster: lab\nnodes: [ctl1, ctl2, ctl3]\n" + ("compute-nodes: [cmp1]\n" if is_listed else "")
    text += "services: {database: , messaging: , identity: , image: , placement: , compute: , network: }\n"
    cloud = load(text.encode(), "cloud.yaml")
    metadata = [each for each in work_out(cloud).hosts["ctl1"].listeners if each.port == 8775]
    hypervisor = "10.20.0.101"
    came_in = admitted(rules(cloud, metadata), [hypervisor, OUTSIDER, ROUTED], [("10.20.0.21", 8775)], tmp_path)
    assert [source for source in came_in if came_in[source]] == [hypervisor, *(() if is_listed else (OUTSIDER,))]


CLOUD = """
cluster: lab
nodes: [ctl1, ctl2, ctl3]
compute-nodes: {ctl1: , cmp1: , cmp2: {links: {management: {address: 10.99.0.1}}}}
networks: {management: {subnets: [10.99.0.0/24]}, storage: }
services: {database: , messaging: {clients: 10.20.0.80/28}, identity: , image: , placement: , compute: , network: }
"""
STRICT, LISTED = "firewall: strict", "10.20.0.81"


def rules_of(host: str, key: str) -> str:
    files = work_out(load((CLOUD + key).encode(), "")).all_hosts[host].files
    return next(file.content[0] for file in files if file.path == RULES)


@pytest.mark.parametrize("host", ["ctl1", "cmp1"])
def test_a_strict_firewall_closes_the_ports_of_servers(host: str, tmp_path: Path) -> None:
    ssh, moves, consoles = ({(NODE, port) for port in each} for each in ([22], [8022, 16514, 49152], [5900, 6999]))
    ports = ssh | moves | consoles
    came_in = admitted(rules_of(host, STRICT), [OTHER, ROUTED, OUTSIDER], list(ports), tmp_path)
    assert came_in == {OTHER: ports, ROUTED: ssh | moves, OUTSIDER: ssh}


def test_the_ranges_of_qemu_spare_other_services_and_outgoing_connections() -> None:
    assert "49152-49215 } tcp flags & (syn | ack) == syn counter drop" in (text := rules_of("ctl1", STRICT))
    assert "5900-6079, 6081-6640, 6645-6999" in text


def test_a_strict_firewall_closes_the_brokers(tmp_path: Path) -> None:
    came_in = admitted(rules_of("ctl1", STRICT), [OTHER, ROUTED, LISTED, OUTSIDER], [(NODE, 5671)], tmp_path)
    assert [source for source in came_in if came_in[source]] == [OTHER, ROUTED, LISTED]


@pytest.mark.parametrize(("seconds", "then", "ports"), [(600, "", {5671}), (600, "dismiss", set()), (0, "", set())])
def test_a_drill_reaches_the_brokers_for_a_time(seconds: int, then: str, ports: set, tmp_path: Path) -> None:
    commands, places = (f"admit {OUTSIDER} 5671 {seconds}", then), [(NODE, 5671), (NODE, 25672)]
    came_in = admitted(rules_of("ctl1", STRICT), [OUTSIDER, "10.20.0.78"], places, tmp_path, *commands)
    assert came_in == {OUTSIDER: {(NODE, port) for port in ports}, "10.20.0.78": set()}


@pytest.mark.parametrize("key", ["", "firewall: basic"])
def test_an_existing_cluster_keeps_its_other_clients(key: str) -> None:
    cloud = load((CLOUD + key).encode(), "")
    assert "drop" not in rules_of("cmp1", key)
    assert not {"5671", "16514"} & {*rules_of("ctl1", key).replace(",", "").split()}
    assert "nftables" not in work_out(cloud).compute_hosts["cmp1"].packages
    assert any(hints(cloud)) is (not key)


# Runs as root in an empty network namespace, with servers and clients of several users.
USERS = """
import encodings.idna, json, os, pathlib, pwd, socket, subprocess, sys  # others may not read this Python's modules
from quorate.node import firewall
firewall.RULES, cookies, trials = sys.argv[1], sys.argv[2], json.loads(sys.argv[3])
subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
pathlib.Path("/proc/sys/net/ipv4/tcp_syncookies").write_text(cookies)
assert firewall.main() == 0
def by(user, make):
    os.setresuid(-1, pwd.getpwnam(user).pw_uid, -1)
    try: return make()
    finally: os.setresuid(-1, 0, -1)
for server, client, port in trials:
    with by(server, lambda: socket.create_server(("127.0.0.1", port))):
        try: by(client, lambda: socket.create_connection(("127.0.0.1", port), 0.5)).close()
        except TimeoutError: continue
    print(server, client, port)
"""
OWNED = (
    Listener(5000, "127.0.0.1", "uwsgi-core", Reach.HOST, user="mail", is_trusted=True),
    Listener(
        11211, "127.0.0.1", "memcached", Reach.HOST, user="news", is_trusted=True, local_clients=("mail", "no-such")
    ),
)


def trials_of_users(tmp_path: Path, cluster: Cluster, cookies: int, *trials: tuple[str, str, int]) -> set[str]:
    """The connections that succeed: server, client, port."""
    if os.geteuid():
        pytest.skip("only root can run programs of other users")
    (tmp_path / "rules").write_text(rules(cluster, OWNED, OWNED))
    (tmp_path / "users.py").write_text(USERS)
    given = (tmp_path / "rules", str(cookies), json.dumps(trials))
    result = in_a_namespace(sys.executable, tmp_path / "users.py", *given, users=True)
    assert result.returncode == 0, result.stderr
    return set(result.stdout.splitlines())


def test_another_user_who_takes_a_service_s_port_gets_no_connection(cluster: Cluster, tmp_path: Path) -> None:
    trials = [(server, "games", port) for server in ("root", "mail", "games") for port in (5000, 4711)]
    allowed = {"root games 5000", "mail games 5000"}
    other_ports = {f"{server} games 4711" for server in ("root", "mail", "games")}
    assert trials_of_users(tmp_path, cluster, 1, *trials) == allowed | other_ports


def test_a_flood_does_not_open_the_port_to_other_users(cluster: Cluster, tmp_path: Path) -> None:
    """With `tcp_syncookies` = 2 the kernel answers every connection as in a flood."""
    assert trials_of_users(tmp_path, cluster, 2, ("games", "root", 5000), ("games", "root", 4711)) == {
        "games root 4711"
    }


def test_only_services_reach_memcached(cluster: Cluster, tmp_path: Path) -> None:
    trials = [("news", client, 11211) for client in ("root", "mail", "games")]
    assert trials_of_users(tmp_path, cluster, 1, *trials) == {"news root 11211", "news mail 11211"}


def test_ports_for_clients_and_loopback_ports_need_no_rule(cluster: Cluster) -> None:
    text = rules(cluster, LISTENERS)
    assert "10.20.0.21" not in text
    assert "127.0.0.1" not in text
    assert "udp dport { 5405 }" in text


def test_every_closed_port_is_below_those_of_outgoing_connections(cluster: Cluster) -> None:
    """The reason why the firewall needs no connection tracking."""
    for host in work_out(cluster).hosts.values():
        assert all(listener.port < 32768 for listener in host.listeners)


def test_the_rules_do_not_depend_on_the_order_of_listeners(cluster: Cluster) -> None:
    assert rules(cluster, LISTENERS) == rules(cluster, reversed(LISTENERS))


def test_a_kernel_without_nf_tables_gets_the_same_rules(cluster: Cluster) -> None:
    """For each closed port, tc's filters admit the allowed sources and drop all others."""
    lines = filters(cluster, LISTENERS).splitlines()
    of_the_api = [line.partition(" flower ")[2] for line in lines if "dst_ip 10.20.0.11 dst_port 5000" in line]
    which = "ip_proto tcp dst_ip 10.20.0.11 dst_port 5000"
    assert of_the_api == [
        *(f"{which} src_ip 10.20.0.{number} action pass" for number in (11, 12, 13)),
        f"{which} action drop",
    ]
    assert all(f" block {BLOCK} " in line for line in lines)
    assert all((" pref 10 " in line) is line.endswith("pass") for line in lines)
    assert "10.20.0.21" not in "".join(lines)
