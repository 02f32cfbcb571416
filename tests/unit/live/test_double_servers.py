"""Which servers `status` reports as running twice. Each node has a list of answers: one for each look."""

import asyncio
from types import SimpleNamespace

import pytest

from quorate.errors import HostError
from quorate.live import double_servers

ID = "7c0e0000-0000-0000-0000-000000000001"
RUNS, PAUSED, GONE, DEAD = "runs", "paused", "gone", "dead"


class Nodes:
    def __init__(self, **states):
        self.states = {name: iter(each) for name, each in states.items()}

    async def host(self, name):
        if (state := next(self.states[name])) == DEAD:
            raise HostError("no route")

        async def run(program, *_, **__):
            process = "" if state == GONE else f"/usr/bin/qemu-system-x86_64 -name x -uuid {ID}"
            return SimpleNamespace(stdout=process if program == "ps" else ID * (state == PAUSED))

        return SimpleNamespace(run=run)


@pytest.mark.parametrize(
    ("first", "second", "is_twice", "silent"),
    [
        ([RUNS], [GONE], False, []),
        ([RUNS], [DEAD], False, ["cmp2"]),
        ([RUNS] * 3, [RUNS] * 3, True, []),
        ([RUNS] * 2, [PAUSED] * 2, False, []),
        ([RUNS, RUNS, GONE], [PAUSED, RUNS, RUNS], False, []),
    ],
    ids=["once", "unknown", "twice", "live migration", "its switch-over"],
)
def test_only_two_running_copies_count(first, second, is_twice, silent):
    found, unknown = asyncio.run(double_servers.look(Nodes(cmp1=first, cmp2=second), ["cmp1", "cmp2"]))
    assert ([f"{ID} runs on cmp1 and cmp2" in each for each in found], unknown) == ([True] * is_twice, silent)
