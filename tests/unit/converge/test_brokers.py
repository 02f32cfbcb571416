"""The streams of earlier releases are deleted from RabbitMQ."""

import asyncio

from quorate.cluster.loading import load
from quorate.converge.plan import steps
from quorate.design import work_out
from quorate.hosts.facts import HostState
from quorate.steps.data.brokers import RemoveStreams

from .settled import Recorder, secret

DESIGN = work_out(load(b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {messaging: }\n", "lab.yaml"))
[STEP] = [each for each in steps(DESIGN, secret) if isinstance(each, RemoveStreams)]


def view(*streams: str) -> dict[str, HostState]:
    """The broker of the first host doesn't answer."""
    return {host: HostState(host, streams=() if host == "ctl1" else streams) for host in DESIGN.hosts}


def test_only_streams_of_services_are_deleted() -> None:
    assert STEP.differs(view()) is None
    assert STEP.differs(view("%2F/events")) is None
    assert STEP.differs(view("%2F/scheduler_fanout", "%2F/events", "%2F/a%20fanout", "%2F/b_fanout")) == (
        "b_fanout, scheduler_fanout"
    )


def test_one_broker_deletes_them_all() -> None:
    hosts = Recorder()
    asyncio.run(STEP.do(hosts, view("%2F/a_fanout", "%2F/b_fanout"), lambda _line: None))  # type: ignore[arg-type]
    [(where, _), (command, _)] = hosts.ran
    assert where == ("ctl2",)
    assert [command[-1].count(f'<<"{name}">>') for name in ("a_fanout", "b_fanout", "%2F")] == [1, 1, 2]


def test_a_refusal_is_reported_and_other_changes_go_on() -> None:
    said: list[str] = []
    hosts = Recorder(fails="rabbitmqctl")
    asyncio.run(STEP.do(hosts, view("%2F/a_fanout"), said.append))  # type: ignore[arg-type]
    assert len(said) == 1
    assert said[0].startswith("ctl2: ")
