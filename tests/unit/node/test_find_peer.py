"""The brokers that a RabbitMQ broker chooses from at its first start. Listening sockets stand for other brokers."""

import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from quorate.node.units import find_peer


@pytest.fixture
def running() -> Iterator[int]:
    """A port that accepts connections."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server.getsockname()[1]


@pytest.fixture
def silent() -> Iterator[int]:
    """A port that refuses connections, reserved for this test."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


def peers(data: Path) -> str:
    return (data / ".peers.config").read_text()


def test_the_broker_that_creates_the_cluster_gets_no_other(tmp_path: Path, silent: int) -> None:
    (tmp_path / ".begins").touch()
    find_peer.main(str(tmp_path), "rabbit@ctl1", f"rabbit@ctl2=127.0.0.1:{silent}")
    assert peers(tmp_path) == "[{rabbit, [{cluster_nodes, {['rabbit@ctl1'], disc}}]}].\n"


def test_another_broker_gets_one_that_runs(tmp_path: Path, running: int, silent: int) -> None:
    others = f"rabbit@ctl2=127.0.0.1:{silent}", f"rabbit@ctl3=127.0.0.1:{running}"
    find_peer.main(str(tmp_path), "rabbit@ctl1", *others)
    assert peers(tmp_path) == "[{rabbit, [{cluster_nodes, {['rabbit@ctl1', 'rabbit@ctl3'], disc}}]}].\n"


def test_it_waits_until_one_runs(tmp_path: Path) -> None:
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        other = f"rabbit@ctl2=127.0.0.1:{server.getsockname()[1]}"
        waiting = subprocess.Popen([sys.executable, find_peer.__file__, tmp_path, "rabbit@ctl1", other])
        with pytest.raises(subprocess.TimeoutExpired):
            waiting.wait(2 * find_peer.INTERVAL)
        server.listen()
        assert waiting.wait(10) == 0
    assert "rabbit@ctl2" in peers(tmp_path)


def test_a_broker_with_data_needs_no_other(tmp_path: Path, silent: int) -> None:
    (tmp_path / "rabbit@ctl1").mkdir()
    find_peer.main(str(tmp_path), "rabbit@ctl1", f"rabbit@ctl2=127.0.0.1:{silent}")
    assert not (tmp_path / ".peers.config").exists()
