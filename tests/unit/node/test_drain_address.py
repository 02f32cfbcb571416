"""The wait for the connections at the API address, with the real nft and ss in a network namespace."""

import contextlib
import ctypes
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.waiting import await_that

from quorate.node import source
from quorate.node.agents import drain_address

from .agents import needs_root

pytestmark = [pytest.mark.needs("nft", "ss", "ip"), needs_root]
ADDRESS, NODE, CLIENT = "127.0.0.100", "127.0.0.11", "127.0.0.200"
CLONE_NEWNET = 0x40000000


@pytest.fixture
def listener() -> Iterator[socket.socket]:
    """A server at the address. This thread and its programs are in a new namespace until the end."""
    libc = ctypes.CDLL(None)
    before = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    assert libc.unshare(CLONE_NEWNET) == 0
    try:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        with socket.create_server((ADDRESS, 5000)) as server:
            yield server
    finally:
        assert libc.setns(before, CLONE_NEWNET) == 0
        os.close(before)


@contextlib.contextmanager
def connection(listener: socket.socket) -> Iterator[None]:
    with socket.create_connection((ADDRESS, 5000), 10, (CLIENT, 0)), listener.accept()[0]:
        yield


def connects(listener: socket.socket, origin: str) -> bool:
    """Whether a connection is accepted. A refusal would be an error for the client, and is one here."""
    try:
        with socket.create_connection((ADDRESS, 5000), 0.5, (origin, 0)), listener.accept()[0]:
            return True
    except TimeoutError:
        return False


def drain(folder: Path, limits: str, *undo: str) -> subprocess.Popen[str]:
    text = source("agents/drain_address").replace("12.0, 5.0, 2.0", limits)
    arguments = (str(folder / "no-haproxy"), ADDRESS, NODE, str(folder / "leaving"), *undo)
    return subprocess.Popen([sys.executable, "-c", text, *arguments], stderr=subprocess.PIPE, text=True)


def test_clients_are_held_only_after_the_old_connections_and_before_the_nodes(
    listener: socket.socket, tmp_path: Path
) -> None:
    with contextlib.ExitStack() as old, contextlib.ExitStack() as new:
        old.enter_context(connection(listener))
        with drain(tmp_path, "60, 60, 60") as draining:
            await_that((tmp_path / "leaving").exists)
            with pytest.raises(subprocess.TimeoutExpired):
                draining.wait(2)
            new.enter_context(connection(listener))
            old.close()
            await_that(lambda: not connects(listener, CLIENT))
            assert connects(listener, NODE), "a running request may need another service"
            new.close()
            assert draining.communicate(timeout=30) == (None, "")
    assert not connects(listener, NODE)
    with drain(tmp_path, "0, 0, 0", "undo") as undoing:
        assert undoing.wait(30) == 0
    assert connects(listener, CLIENT)
    assert not (tmp_path / "leaving").exists()


def test_a_long_connection_delays_only_the_first_step(listener: socket.socket, tmp_path: Path) -> None:
    with connection(listener), drain(tmp_path, "0.2, 60, 60") as draining:
        assert len(drain_address.connections(ADDRESS)) == 1
        assert "that the move cuts off: 1" in draining.communicate(timeout=30)[1]
