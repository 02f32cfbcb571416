"""Programs with a stream of data, through a real sshd."""

import asyncio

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
