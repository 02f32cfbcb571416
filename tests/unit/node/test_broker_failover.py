"""Debian's Kombu, with a first broker that never answers, and a client that gives up as oslo.messaging does."""

import select
import socket
import subprocess
from pathlib import Path

import pytest
from tests import node_package

from quorate.services import messaging
from quorate.services.parts import File

CLIENT = """
import contextlib, sys, kombu
def give_up(error, interval): raise LookupError
connection = kombu.Connection(";".join(f"amqp://127.0.0.1:{port}" for port in sys.argv[1:]), connect_timeout=0.2)
for _ in range(3):
    with contextlib.suppress(LookupError): connection.ensure_connection(give_up)
"""


@pytest.mark.needs("/usr/lib/python3/dist-packages/kombu")
@pytest.mark.parametrize("module", ["patches/launchers/libraries", "patches/broker_failover", None])
def test_the_next_broker_is_tried(module: str | None, tmp_path: Path) -> None:
    """The second module is that of an earlier release's launcher."""
    text = str(messaging.FAILOVER.content[0]).replace("patches/launchers/libraries", module or "")
    folder = node_package.install(tmp_path, File(messaging.FAILOVER.path, (text,))) if module else tmp_path
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        ports = [str(each.getsockname()[1]) for each in (first, second)]
        subprocess.run(["/usr/bin/python3", "-c", CLIENT, *ports], env={"PYTHONPATH": str(folder)}, check=True)
        tried, _, _ = select.select([first, second], [], [], 0)
        assert tried == ([first, second] if module else [first])
