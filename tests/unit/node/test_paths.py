"""The test of MTUs and names, between two network namespaces."""

import json
import os
import subprocess
import sys

import pytest

from quorate import node

from .agents import needs_root

pytestmark = [pytest.mark.needs("ip"), needs_root]


@pytest.fixture
def hosts():
    names = [f"quorate-paths-{os.getpid()}-{side}" for side in (1, 2)]
    try:
        for name in names:
            ip("netns", "add", name)
        ip("-n", names[0], "link", "add", "wire", "type", "veth", "peer", "name", "wire", "netns", names[1])
        for number, name in enumerate(names, 1):
            ip("-n", name, "address", "add", f"192.0.2.{number}/24", "dev", "wire")
        yield names
    finally:
        for name in names:
            subprocess.run(["ip", "netns", "delete", name], check=False)


def ip(*words):
    subprocess.run(["ip", *words], check=True)


def problems(host, networks=(), **names):
    command = ["ip", "netns", "exec", host, sys.executable, "-I", "-c", node.program("inspection/paths")]
    return json.loads(
        subprocess.check_output(command, input=json.dumps({"networks": networks, "names": names}), text=True)
    )


@pytest.mark.parametrize(
    ("mtus", "expected"),
    [
        ((9000, 9000), []),
        ((1500, 9000), ["its interface to storage has a smaller MTU than 9000"]),
        ((9000, 1500), ["packets of 9000 bytes don't reach peer on storage, but small ones do"]),
    ],
)
def test_a_small_mtu_is_found_and_a_host_that_is_off_is_no_problem(hosts, mtus, expected):
    for host, mtu in zip(hosts, mtus, strict=True):
        ip("-n", host, "link", "set", "wire", "mtu", str(mtu), "up")
    network = {"name": "storage", "mtu": 9000, "peers": {"peer": "192.0.2.2", "off": "192.0.2.3"}}
    assert [each.partition(". ")[0] for each in problems(hosts[0], [network])] == expected


def test_a_name_must_have_its_address(hosts):
    assert problems(hosts[0], localhost="127.0.0.1") == []
    other, missing = problems(hosts[0], localhost="192.0.2.9", **{"api.invalid": "192.0.2.9"})
    assert other.startswith("localhost resolves to 127.0.0.1, not to 192.0.2.9")
    assert "Add the line `192.0.2.9 api.invalid` to /etc/hosts" in missing
