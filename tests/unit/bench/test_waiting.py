import asyncio
import itertools

from bench.shared import waiting
from bench.shared.waiting import Stuck


def settle(answers):
    """What is missing in the end, and how many answers it took. The last answer repeats."""
    left, asked = itertools.chain(answers, itertools.repeat(answers[-1])), []

    async def missing():
        asked.append(next(left))
        return asked[-1]

    return asyncio.run(waiting.settled(missing, 60, print, every=0, give_up=True)), len(asked)


def test_a_state_that_needs_an_operator_ends_the_wait_before_its_limit():
    missing = ["ctl1 is not online", Stuck("DRBD on ctl2 is StandAlone")]
    assert settle([missing]) == (missing, waiting.STUCK)


def test_a_cluster_may_pass_through_such_a_state():
    passing = [[Stuck("DRBD on ctl2 is StandAlone")]] * (waiting.STUCK - 1)
    assert settle([*passing, ["DRBD on ctl2 is WFConnection"], *passing, []])[0] == []


def test_a_set_up_waits_for_its_whole_limit():
    answers = iter([[Stuck("DRBD on ctl2 is StandAlone")]] * waiting.STUCK + [[]])

    async def missing():
        return next(answers)

    asyncio.run(waiting.reach(missing, 60, print))
    assert next(answers, None) is None
