"""The wait for a server's requests before a planned stop, with the real cibadmin and a connection on the loopback."""

import os
import socket
import subprocess
from pathlib import Path

import pytest
from lxml import etree
from tests.waiting import await_that

from quorate.services.blocks.before_stop import FOLDER, before_stop

from .agents import script

pytestmark = pytest.mark.needs("cibadmin", "crm_resource", "ss")
STANDBY = ("ctl1", "standby", "on")


@pytest.fixture
def server():
    """A port with a client."""
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()):
        connection, _ = listener.accept()
        with connection:
            yield connection


def drain(folder, server, attribute, *, quorum="1", limit=60, command=(), notice=0):
    """Starts it on ctl1. `attribute` is a node, a name and a value. `command` has options of crm_resource."""
    node, name, value = attribute
    cib = etree.parse(Path(__file__).parent / "cibs/whole.xml").getroot()
    cib.attrib.update({"have-quorum": quorum, "validate-with": "pacemaker-3.9", "crm_feature_set": "3.16.1"})
    values = etree.SubElement(cib.find(f"configuration/nodes/node[@uname='{node}']"), "instance_attributes", id="set")
    etree.SubElement(values, "nvpair", id="value", name=name, value=value)
    (folder / "cib.xml").write_bytes(etree.tostring(cib))
    variables = {"PATH": os.environ["PATH"], "CIB_file": str(folder / "cib.xml")}
    if command:
        subprocess.run(["crm_resource", *command], env=variables, check=True, capture_output=True)
    (folder / "before-stop").mkdir()
    for file in before_stop("volume", "drain.sh", "{}:{}".format(*server.getsockname()), str(notice)):
        text = file.content[0].replace(FOLDER, str(folder)).replace("LIMIT=15", f"LIMIT={limit}")
        script(Path(file.path.replace(FOLDER, str(folder))), text)
    return subprocess.Popen(
        [folder / "before-stop/volume", folder / "leaving"],
        env=variables | {"OCF_RESKEY_CRM_meta_on_node": "ctl1", "OCF_RESOURCE_INSTANCE": "database-address"},
    )


@pytest.mark.parametrize("planned", [STANDBY, ("ctl1", "shutdown", "1798264140")])
def test_planned_work_waits_for_the_last_client(tmp_path, server, planned):
    with drain(tmp_path, server, planned) as draining:
        await_that((tmp_path / "leaving").exists)
        with pytest.raises(subprocess.TimeoutExpired):
            draining.wait(1)
        server.close()
        assert draining.wait(20) == 0


def test_haproxy_s_clients_at_the_same_port_are_not_awaited(tmp_path, server):
    floating = ("127.0.0.2", server.getsockname()[1])
    with (
        socket.create_server(floating),
        socket.create_connection(floating),
        drain(tmp_path, server, STANDBY) as draining,
    ):
        server.close()
        assert draining.wait(20) == 0


def test_the_notice_ends_when_haproxy_was_told(tmp_path, server):
    with drain(tmp_path, server, STANDBY, limit=0, notice=60) as draining:
        await_that((tmp_path / "leaving").exists)
        with pytest.raises(subprocess.TimeoutExpired):
            draining.wait(1.5)
        os.truncate(tmp_path / "leaving", 1)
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


@pytest.mark.parametrize(
    ("command", "is_planned"),
    [
        ("--ban --resource database-address --node ctl1", True),
        ("--ban --resource database-address --node ctl1 --lifetime PT1H", True),
        ("--move --resource database-address --node ctl3", True),
        ("--ban --resource database-address --node ctl2", False),
        ("--ban --resource database-mariadb --node ctl1", False),
    ],
)
def test_a_ban_or_move_of_the_resource_is_planned(tmp_path, server, command, is_planned):
    with drain(tmp_path, server, ("ctl1", "standby", "off"), limit=0, command=command.split()) as draining:
        assert draining.wait(20) == 0
    assert (tmp_path / "leaving").exists() is is_planned
