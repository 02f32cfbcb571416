"""RabbitMQ's queues get no leader while the other brokers store their votes too slowly. `status` must say so."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import pytest

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.services import messaging

from .conftest import Site, await_that, lab
from .test_evacuation import await_status

pytestmark = pytest.mark.long

SLOW_VOTES = """\
Slow = fun Again() -> sys:suspend(ra_log_meta), timer:sleep(1000), sys:resume(ra_log_meta),
    receive stop -> ok after 0 -> Again() end end,
register(slow_votes, spawn(Slow)).
"""
"""Like a disk that takes 1 s for each write of the file with the votes."""
DECLARE = """\
Queue = rabbit_misc:r(<<"/">>, queue, <<"work">>),
{new, _} = rabbit_amqqueue:declare(Queue, true, false, [{<<"x-queue-type">>, longstr, <<"quorum">>}], none, <<"test">>).
"""
ELECTION = """\
Name = '%2F_work',
{ok, _, Leader} = ra:members({Name, node()}),
ok = sys:suspend(Leader),
ok = ra:trigger_election({Name, node()}),
Wait = fun Again() -> case ets:lookup_element(ra_state, Name, 2) of candidate -> ok; _ -> Again() end end,
Wait(),
ok = sys:resume(Leader).
"""
"""Makes a follower a candidate. Its leader is suspended until then, or it would end the pre-vote."""
HAS_LEADER = "element(1, ra:members({'%2F_work', node()}, 1000)) =:= ok."


def evaluate(site: Site, node: str, erlang: str) -> str:
    address = messaging.peers(work_out(load(site.file.read_bytes(), "")).services)[node]
    script = 'echo "$1" | HOME=/var/lib/rabbitmq erl_call -h test -timeout 10 -address "$2" -e'
    answer = site.on(node, "sh", "-c", script, "sh", erlang, address)
    assert answer.startswith("{ok, "), answer
    return answer


@contextlib.contextmanager
def slow_votes(site: Site, node: str) -> Iterator[None]:
    evaluate(site, node, SLOW_VOTES)
    try:
        yield
    finally:
        evaluate(site, node, "slow_votes ! stop.")


def brokers(folder: Path, settings: str = "") -> Iterator[Site]:
    """Three brokers with one queue. Its leader is on ctl2."""
    example = folder / "example.yaml"
    example.write_text(f"cluster: brokers\nnodes: [ctl1, ctl2, ctl3]\nservices:\n  messaging: {settings}\n")
    for site in lab(folder / "brokers.yaml", example, "--nodes", "containers"):
        site.quorate("apply")
        evaluate(site, "ctl2", DECLARE)
        site.await_ready()
        yield site


def test_a_queue_without_a_leader_is_an_outage(tmp_path: Path) -> None:
    for site in brokers(tmp_path):
        with slow_votes(site, "ctl2"), slow_votes(site, "ctl3"):
            evaluate(site, "ctl1", ELECTION)
            await_status(site, "RabbitMQ on ctl1 can't elect a leader for 1 of its queues")
            assert site.json("status", status=1)["verdict"] == "outage"
            assert "false" in evaluate(site, "ctl1", HAS_LEADER)
        site.await_ready()


def test_a_longer_poll_interval_tolerates_slow_votes(tmp_path: Path) -> None:
    for site in brokers(tmp_path, "{settings: {raft.adaptive_failure_detector.poll_interval: 5000}}"):
        with slow_votes(site, "ctl2"), slow_votes(site, "ctl3"):
            evaluate(site, "ctl1", ELECTION)
            await_that(lambda: "true" in evaluate(site, "ctl1", HAS_LEADER), "the queue has a leader", 30)  # noqa: B023
