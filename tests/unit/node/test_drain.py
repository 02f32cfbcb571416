"""The wait for a server's requests before a planned stop, with the real cibadmin and a connection on the loopback."""

import os
import socket
import subprocess
from pathlib import Path

import pytest
from lxml import etree
from tests.waiting import await_that

from quorate.node import source

pytestmark = pytest.mark.needs("cibadmin", "ss")
STANDBY = ("ctl1", "standby", "on")


@pytest.fixture
def server():
    """A port with a client."""
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()):
        connection, _ = listener.accept()
        with connection:
            yield connection


def drain(folder, server, attribute, *, quorum="1", limit=60):
    """Starts it on ctl1. `attribute` is a node, a name and a value."""
    node, name, value = attribute
    cib = etree.parse(Path(__file__).parent / "cibs/whole.xml").getroot()
    cib.set("have-quorum", quorum)
    values = etree.SubElement(cib.find(f"configuration/nodes/node[@uname='{node}']"), "instance_attributes", id="set")
    etree.SubElement(values, "nvpair", id="value", name=name, value=value)
    (folder / "cib.xml").write_bytes(etree.tostring(cib))
    script = source("drain.sh").replace("NOTICE=3", "NOTICE=0").replace("LIMIT=15", f"LIMIT={limit}")
    return subprocess.Popen(
        ["sh", "-c", script, "sh", str(server.getsockname()[1]), folder / "leaving"],
        env={"PATH": os.environ["PATH"], "CIB_file": str(folder / "cib.xml"), "OCF_RESKEY_CRM_meta_on_node": "ctl1"},
    )


@pytest.mark.parametrize("planned", [STANDBY, ("ctl1", "shutdown", "1798264140")])
def test_planned_work_waits_for_the_last_client(tmp_path, server, planned):
    with drain(tmp_path, server, planned) as draining:
        await_that((tmp_path / "leaving").exists)
        with pytest.raises(subprocess.TimeoutExpired):
            draining.wait(1)
        server.close()
        assert draining.wait(20) == 0


def test_a_client_that_stays_is_not_awaited_for_ever(tmp_path, server):
    with drain(tmp_path, server, STANDBY, limit=1) as draining:
        assert draining.wait(20) == 0


@pytest.mark.parametrize(
    ("attribute", "quorum"),
    [
        (("ctl2", "standby", "on"), "1"),
        (("ctl1", "standby", "off"), "1"),
        (("ctl1", "shutdown", "0"), "1"),
        (STANDBY, "0"),
    ],
)
def test_a_stop_after_a_failure_does_not_wait(tmp_path, server, attribute, quorum):
    with drain(tmp_path, server, attribute, quorum=quorum) as draining:
        assert draining.wait(20) == 0
    assert not (tmp_path / "leaving").exists()
