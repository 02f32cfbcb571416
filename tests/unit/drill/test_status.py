"""A drill's judgement of `quorate status`."""

import asyncio
import time
from types import SimpleNamespace

import pytest

from quorate.drill.faults import FAULTS, Tools
from quorate.drill.faults.targets import Target
from quorate.drill.run import status


@pytest.mark.parametrize(
    ("fault", "stalled", "missing", "problem"),
    [
        ("kill", 99, [], '"Healthy" while image was down'),
        ("kill", 99, ["Ceph doesn't answer."], ""),
        ("power-loss", 99, ["cmp1 was fenced, and returns before its server has booted."], ""),
        ("kill", -99, [], ""),
        ("stranger", 99, [], ""),
        ("link-cut", -99, ["cmp1 has lost its link to storage"], ""),
        ("link-cut", -99, ["cmp10 has lost its link to storage"], "didn't name the fault"),
    ],
)
def test_it_must_report_a_lasting_outage_and_name_a_link(monkeypatch, fault, stalled, missing, problem):
    clock, sleep = SimpleNamespace(time=time.time, monotonic=lambda: sum(pauses)), asyncio.sleep
    pauses, served = [], time.time() - stalled

    async def pause(seconds):
        pauses.append(seconds)
        await sleep(0)

    async def look():
        return [] if fault == "power-loss" and len(pauses) > 5 else missing

    async def judge():
        drill = SimpleNamespace(fault=FAULTS[fault], tools=Tools(status=look))
        target = Target(("cmp1",), None, (), network="storage" if drill.fault.targets_link else "")
        probe = SimpleNamespace(service="image", last_served=lambda: served)
        async with status.watched(drill, target, [probe]) as watch:
            watch.begin()
            for _ in range(100):
                await sleep(0)
        return " ".join(watch.problems)

    monkeypatch.setattr(status, "time", clock)
    monkeypatch.setattr(asyncio, "sleep", pause)
    found = asyncio.run(judge())
    assert problem in found if problem else not found
