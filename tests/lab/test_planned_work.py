"""Planned work on the node with the API address."""

import json
import subprocess

import pytest

from quorate.cluster.loading import load

from .conftest import EXAMPLES, Site


@pytest.mark.long
def test_a_standby_cuts_off_no_request_at_the_api_address(openstack: Site) -> None:
    node = openstack.await_ready()["active"]["identity"]
    front = load(openstack.file.read_bytes(), "").front.ip
    argv = openstack.python("-m", "tests.lab.kept_connections", front, 5000, openstack.state / "tls/ca.pem")
    with subprocess.Popen(
        argv, cwd=EXAMPLES.parent, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as clients:
        assert clients.stdout.readline() == "running\n"
        try:
            openstack.on(node, "crm_standby", "--node", node, "--update", "on")
            openstack.on(node, "crm_resource", "--wait")
            assert openstack.json("status", status=None)["active"]["identity"] not in (node, None)
            seen = json.loads(clients.communicate(timeout=120)[0])
        finally:
            openstack.on(node, "crm_standby", "--node", node, "--delete")
    print(seen)
    assert seen["errors"] == []
    assert seen["answered"] > 50
    openstack.await_ready()
