"""Brokers after a loss of data: what `status` says, and when `recover` begins a new cluster."""

import dataclasses

import pytest

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.errors import Refused
from quorate.hosts.facts import HostState
from quorate.live import ResourceState, brokers, interpret, parts
from quorate.operations.broker_recovery import copies
from quorate.services import messaging
from quorate.services.messaging import rabbitmq

CLUSTER = load(b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {messaging: }\n", "lab.yaml")
DESIGN = work_out(CLUSTER)
FILES = {
    "runs": ["rabbit@{}"],
    "waits": ["rabbit@{}"],
    "empty": [".first-start"],
    "joins": [".first-start", "rabbit@{}"],
    "begins": [".first-start", ".begins"],
}


def state(*kinds):
    answers = {}
    for (host, request), kind in zip(brokers.requests(DESIGN).items(), kinds, strict=True):
        if kind != "off":
            names = ["cluster", f"rabbit@{host}-feature_flags", *(each.format(host) for each in FILES[kind])]
            listeners = dict.fromkeys(request.listeners, kind == "runs")
            answers[host] = HostState(host, listeners=listeners, folders={rabbitmq.DATA: names})
    started = tuple(ResourceState(messaging.BROKER, host, "Started") for host in answers)
    return dataclasses.replace(interpret(answers, DESIGN), resources=started)


@pytest.mark.parametrize(
    ("kinds", "said"),
    [
        (("runs", "runs", "runs"), []),
        (("runs", "runs", "off"), []),
        (("runs", "runs", "waits"), ["RabbitMQ on ctl3 accepts no clients"]),
        (("waits", "empty", "joins"), ["RabbitMQ has no data on ctl2 and ctl3"]),
        (("waits", "empty", "off"), ["RabbitMQ on ctl1 accepts no", "RabbitMQ on ctl2 accepts no"]),
        (("off", "empty", "begins"), ["RabbitMQ on ctl2 accepts no", "RabbitMQ on ctl3 accepts no"]),
    ],
)
def test_status_names_the_cause(kinds, said):
    found = list(brokers.wrong(DESIGN, state(*kinds)))
    assert len(found) == len(said)
    assert all(map(str.startswith, found, said))


def test_queues_without_a_leader_are_an_outage():
    answers = {
        host: HostState(host, listeners=dict.fromkeys(request.listeners, True), leaderless=15 * (host == "ctl1"))
        for host, request in brokers.requests(DESIGN).items()
    }
    found = dataclasses.replace(interpret(answers, DESIGN), brokers=dict.fromkeys(answers, (*answers,)))
    (said,) = brokers.wrong(DESIGN, found)
    assert said.startswith("RabbitMQ on ctl1 can't elect a leader for 15 of its queues")
    states = [each.state for each in parts.of_services(CLUSTER, DESIGN, found, None) if each.kind == "broker"]
    assert states == ["down", "healthy", "healthy"]


@pytest.mark.parametrize(
    ("kinds", "reason"),
    [
        (("waits", "waits", "empty"), "nothing to decide"),
        (("waits", "empty", "off"), "may have data"),
        (("runs", "joins", "empty"), "runs on ctl1"),
    ],
)
def test_data_that_may_still_continue_is_kept(kinds, reason):
    with pytest.raises(Refused, match=reason):
        copies(DESIGN, state(*kinds))


@pytest.mark.parametrize(
    ("kinds", "choice"),
    [
        (("empty", "waits", "joins"), "ctl2"),
        (("empty", "empty", "begins"), "ctl3"),
        (("empty", "empty", "empty"), "ctl1"),
    ],
    ids=["last copy", "interrupted", "no copy"],
)
def test_one_host_begins_and_the_loss_is_shown(kinds, choice):
    found = copies(DESIGN, state(*kinds))
    assert found.choices() == [choice]
    assert "All waiting messages are lost" in "\n".join(found.consequences(choice))
    with pytest.raises(Refused, match="has no data"):
        list(found.consequences("ctl1" if choice != "ctl1" else "ctl2"))
