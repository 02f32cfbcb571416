"""Programs with a stream of data, through a real sshd."""

import asyncio
import contextlib
import math
import os

import pytest

from quorate.hosts import Endpoint, Hosts
from quorate.hosts.streams import stream

SLOW = """
import json, sys, time
path = json.loads(sys.stdin.buffer.readline())
sys.stdin.buffer.read()
time.sleep(0.5)
open(path, "w").close()
"""
COUNT = "import sys; sys.stdin.buffer.readline(); print(len(sys.stdin.buffer.read()))"


@pytest.mark.parametrize("cause", [ValueError, asyncio.CancelledError])
def test_an_abandoned_program_has_ended_before_its_caller_cleans_up(sshd, tmp_path, cause):
    async def abandon():
        async with Hosts([Endpoint("node", "node")], sshd.configure()) as hosts:
            with pytest.raises(cause):
                async with stream(await hosts.host("node"), SLOW, str(last_work), 30):
                    raise cause
            assert last_work.exists()

    last_work = tmp_path / "written"
    sshd.trust()
    asyncio.run(abandon())


async def forward(reader, writer, bytes_per_second):
    with contextlib.closing(writer), contextlib.suppress(ConnectionError):
        while piece := await reader.read(1 << 14):
            await asyncio.sleep(len(piece) / bytes_per_second)
            writer.write(piece)


def test_an_upload_over_a_slow_link_is_no_lost_connection(sshd, monkeypatch):
    """The keepalive requests wait behind the data for longer than their limit."""

    async def slow_link(from_client, to_client):
        from_server, to_server = await asyncio.open_connection("127.0.0.1", sshd.port)
        await asyncio.gather(forward(from_client, to_server, 300_000), forward(from_server, to_client, math.inf))

    async def upload():
        with contextlib.closing(await asyncio.start_server(slow_link, "127.0.0.1")) as link:
            port = link.sockets[0].getsockname()[1]
            sshd.known_hosts.write_text(sshd.known_hosts.read_text().replace(f":{sshd.port} ", f":{port} "))
            async with (
                Hosts([Endpoint("node", "node")], sshd.configure(port=port)) as hosts,
                stream(await hosts.host("node"), COUNT, {}, 30) as running,
            ):
                await running.write(os.urandom(size))
                return await running.finish()

    monkeypatch.setattr("quorate.hosts.connecting.KEEPALIVE_INTERVAL", 0.1)
    monkeypatch.setattr("quorate.hosts.connecting.KEEPALIVE_COUNT", 35)
    size = 1_800_000
    sshd.trust()
    try:
        assert asyncio.run(upload()) == size
    finally:
        sshd.trust()
        sshd.configure()
