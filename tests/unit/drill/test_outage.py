"""Downtime, compared with a direct calculation from its definition."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from quorate.drill.clients.outage import latency, measure, steady, summarize
from quorate.drill.clients.record import Outcome, Record, Write

INTERVAL = 0.005


def write(ended: float, outcome: Outcome = Outcome.ACKNOWLEDGED, due: float | None = None) -> Write:
    due = ended - 0.001 if due is None else due
    return Write(round(due / INTERVAL), due, due, ended, outcome, 0.0)


@given(
    st.lists(
        st.tuples(st.integers(0, 20_000).map(lambda n: n / 1000), st.sampled_from(Outcome)), min_size=1, max_size=60
    ),
    st.integers(0, 20_000).map(lambda n: n / 1000),
)
def test_downtime_is_the_longest_gap_that_ends_after_the_fault(ends: list[tuple[float, Outcome]], fault: float) -> None:
    writes = [write(*end) for end in ends]
    answers = [w.ended for w in writes if w.outcome is Outcome.ACKNOWLEDGED]
    outage = measure(writes, fault, INTERVAL)
    if not any(answer < fault for answer in answers):
        assert outage is None
        return
    assert outage is not None
    closed = [
        b - a for a in answers for b in answers if a < b and b > fault and not any(a < answer < b for answer in answers)
    ]
    watched_until = max(fault, *(w.due for w in writes))
    at_the_end = watched_until - max(answers) if max(answers) < watched_until else 0.0
    assert outage.downtime == pytest.approx(max([*closed, at_the_end]))
    if outage.gap.end is None:
        assert outage.gap.start == max(answers)
    assert outage.precision >= 2 * INTERVAL
    assert all(gap.seconds <= outage.downtime for gap in outage.others)


def test_the_precision_is_the_sum_of_the_neighbouring_gaps() -> None:
    ends = [0.98, 1.0, 1.03, 13.0, 13.05, 13.06]
    outage = measure([write(end) for end in ends], 1.02, INTERVAL)
    assert outage is not None
    assert (outage.gap.start, outage.gap.end) == (1.03, 13.0)
    assert outage.downtime == pytest.approx(11.97)
    assert outage.precision == pytest.approx(0.03 + 0.05)


def test_further_outages_are_listed() -> None:
    ends = [0.9, 1.0, 11.0, 11.1, 14.1, 14.2]
    outage = measure([write(end) for end in ends], 1.05, INTERVAL)
    assert outage is not None
    assert [gap.seconds for gap in outage.others] == [pytest.approx(3.0)]


def test_an_outage_without_a_later_answer_has_no_end() -> None:
    writes = [write(1.0), write(1.1), *(write(t, Outcome.REFUSED) for t in (2.0, 3.0, 9.1))]
    outage = measure(writes, 1.05, INTERVAL)
    assert outage is not None
    assert (outage.gap.start, outage.gap.end) == (1.1, None)
    assert outage.downtime == pytest.approx(8.0, abs=0.01)


def test_a_late_end_of_the_last_operation_is_no_gap() -> None:
    writes = [*(write(1 + n * INTERVAL) for n in range(200)), write(4.0, Outcome.UNKNOWN, due=1.9)]
    outage = measure(writes, 1.5, INTERVAL)
    assert outage is not None
    assert outage.gap.end is not None
    assert outage.others == ()


def test_latency_counts_from_the_due_time() -> None:
    writes = [write(n / 10 + 0.001 * n, due=n / 10) for n in range(1, 101)]
    found = latency(writes, 0, 100)
    assert found is not None
    assert found.writes == 100
    assert found.p50 == pytest.approx(0.050)
    assert found.p99 == pytest.approx(0.099)


def test_steady_needs_every_write_acknowledged_and_enough_of_them() -> None:
    ends = [7 + n / 200 for n in range(600)]
    now = ends[-1]
    assert steady([write(end) for end in ends], now, 2.5, 200)
    assert not steady([write(end) for end in ends[:300] + ends[500:]], now, 2.5, 200)
    assert not steady([*(write(end) for end in ends), write(now, Outcome.UNKNOWN)], now, 2.5, 200)


def test_a_burst_of_late_answers_is_not_steady() -> None:
    """The service works off a backlog. A fault at this moment would get the blame for the rest of it."""
    burst = [write(20.0, due=due) for due in range(8)]
    assert not steady(burst, 20.1, 3, 1)
    assert steady([*burst, *(write(end) for end in (21.0, 22.0, 23.0))], 23.1, 3, 1)


def test_a_slow_load_may_have_two_answers_at_once() -> None:
    assert steady([write(20.0, due=14.0), write(20.0, due=19.0)], 20.1, 3, 0.2)


def test_operations_from_before_a_fault_say_nothing_about_the_time_after_it() -> None:
    """Those that hang since then have no outcome yet."""
    late = [write(10.5, due=9.0), write(10.5, due=10.02)]
    assert steady(late, 13.1, 3, 1)
    assert not steady(late, 13.1, 3, 1, since=10.0)
    assert steady([*late, write(11.5)], 13.1, 3, 1, since=10.0)


def test_summary_of_a_record() -> None:
    record = Record(200, tuple(write(end) for end in (0.9, 1.0, 5.0, 5.1)), complete=True)
    clients = summarize(record, 1.05)
    assert clients.outcomes == {"acknowledged": 4, "refused": 0, "unknown": 0}
    assert clients.outage is not None and clients.outage.downtime == pytest.approx(4.0)
    assert clients.latency_before is not None and clients.latency_before.writes == 2
