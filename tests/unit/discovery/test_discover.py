"""`quorate discover` on hosts without Python."""

import pytest
from tests.unit.hosts.machines import NO_PYTHON, Machines, sudoers
from tests.unit.node.test_inspect import loop
from typer.testing import CliRunner

from quorate.cli.main import commands
from quorate.cluster.loading import load
from quorate.discovery.reading import LABELLED

__all__ = ["loop"]


def site(folder, *setup, devices=""):
    machines = Machines(folder)
    for number, name in enumerate("abcd", 19):
        bmc = f"program ipmitool 'echo IP Address Source : Static; echo \"IP Address   : 10.9.0.{number}\"'"
        links = f"link eno1 10.1.0.{number}/24; link eno2 10.2.0.{number}/24; link docker0 172.17.0.1/16"
        machines.add(name, NO_PYTHON, bmc, links, "ip route add default via 10.1.0.23", *setup, devices=devices)
    app = commands("discover")
    return lambda *words: CliRunner().invoke(app, ["discover", "--ssh-config", *map(str, (machines.config, *words))])


def test_the_file_describes_the_hosts(tmp_path, loop):
    discover = site(tmp_path, f"mkdir -p /dev/disk/by-id; cd /dev/disk/by-id; ln -s {loop} x; ln -s x y", devices=loop)
    done = discover(*"abcd")
    assert done.exit_code == 0, done.exception
    cluster = load(done.stdout.encode(), "output")
    assert (list(cluster.nodes), list(cluster.compute_nodes)) == (["a", "b", "c"], ["d"])
    node = cluster.nodes["b"]
    assert {link.nic: str(link.address.ip) for link in node.links.values()} == {
        "eno1": "10.1.0.20",
        "eno2": "10.2.0.20",
    }
    assert (str(node.bmc.ipmi), node.data) == ("10.9.0.20", LABELLED)
    assert str(cluster.services.database.vip.ip) == "10.1.0.24"
    assert done.stdout.count("# data: /dev/disk/by-id/") == 3
    assert not any(word in done.stdout for word in ("172.17", "ssh_user", "mtu"))


def test_a_user_with_sudo_and_large_packets(tmp_path):
    discover = site(tmp_path, sudoers("deploy ALL=(root) NOPASSWD: ALL"), "ip link set eno2 mtu 9000")
    text = discover("deploy@b", "deploy@c", "d", "--compute-node", "deploy@a").stdout
    for part in ("\nssh_user: deploy\n", "    mtu: 9000\n", "Host d\n#     User root\n", "compute-nodes:\n  a:"):
        assert part in text


def test_an_incomplete_file_is_written_and_never_replaced(tmp_path):
    discover, file = site(tmp_path, "ip link delete eno2"), tmp_path / "new.yaml"
    assert discover(*"abc", "--file", file).exception.exit_status == 1
    assert discover(*"abcd", "--file", file).exception.exit_status == 2
    assert "only one IPv4 network" in file.read_text() and "compute-nodes" not in file.read_text()


def test_unknown_host_keys_are_all_named(tmp_path):
    discover = site(tmp_path)
    (tmp_path / "known_hosts").write_text("")
    done = discover(*"abc")
    assert (done.exception.what.count("unknown host key"), done.stdout) == (3, "")


def test_a_host_without_ip_is_named(tmp_path):
    assert "iproute2" in site(tmp_path, "program ip false")(*"abc").exception.what


@pytest.mark.parametrize(
    "words", ["a b", "a b a", "a b c:0", "a b c;d", "a b c..d", "a b @c", "a b c --name A", "a b c --file /dev/null/x"]
)
def test_bad_input(tmp_path, words):
    assert site(tmp_path)(*words.split()).exception.exit_status == 2
