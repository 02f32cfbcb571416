"""Waits: a busy node gets fewer questions, and progress prolongs the limit."""

import asyncio
import time

import pytest

from quorate.hosts import waiting
from quorate.hosts.waiting import Patience, until
from quorate.node.shared import waiting as on_nodes


@pytest.mark.parametrize(("answer_takes", "most"), [(0.0, 12), (0.1, 5)])
def test_a_slow_node_gets_fewer_questions(answer_takes: float, most: int) -> None:
    asked = []

    async def never() -> bool:
        asked.append(time.monotonic())
        await asyncio.sleep(answer_takes)
        return False

    assert asyncio.run(until(never, seconds=1, every=0.1)) is False
    assert 1 <= len(asked) <= most


def test_the_last_round_begins_when_the_time_is_up() -> None:
    async def rounds() -> int:
        count = 0
        async for _ in Patience(0.6, every=60):
            count += 1
            await asyncio.sleep(0.01)
        return count

    began = time.monotonic()
    assert asyncio.run(rounds()) == 2
    assert time.monotonic() - began < 30


@pytest.mark.parametrize(("seconds", "answers", "result"), [(0, [True], True), (0, [False], False), (60, [0, 1], True)])
def test_a_node_asks_at_least_once_and_stops_at_the_first_yes(seconds, answers, result) -> None:
    left = iter(answers)
    assert on_nodes.until(lambda: next(left), seconds, every=0.001) is result
    assert next(left, None) is None


@pytest.fixture
def clock(monkeypatch):
    now = [1000.0]
    monkeypatch.setattr(waiting.time, "monotonic", lambda: now[0])
    return now


def test_only_progress_starts_the_limit_again(clock):
    patience = Patience(60)
    for missing in ("three nodes", "two nodes", "one node"):
        clock[0] += 50
        patience.saw(missing)
        assert not patience.is_over
    for missing in ("two nodes", "one node"):  # back and forth
        clock[0] += 30
        patience.saw(missing)
    assert patience.is_over


def test_there_is_a_last_limit(clock):
    patience = Patience(60)
    for percent in range(100):
        clock[0] += 50
        patience.saw(percent)
    assert patience.is_over
    assert patience.end == 1000 + 60 * Patience.LONGEST
