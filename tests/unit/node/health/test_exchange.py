"""A controller and a compute node, on loopback."""

import pytest
from tests.ports import NETWORK, free_port

from quorate.node.health.exchange import ROUNDS, Exchange, key_of


@pytest.fixture
def pair():
    made = []

    def make(key):
        own, other = ({"one": f"{NETWORK}.1.{host}", "two": f"{NETWORK}.2.{host}"} for host in (1, 2))
        shared = {"port": free_port(), "controllers": [*own.values()]}
        made.append(
            Exchange(shared | {"name": "ctl", "addresses": own, "hosts": {"cmp": {"addresses": other}}}, "k", dict)
        )
        made.append(Exchange(shared | {"name": "cmp", "addresses": other}, key, lambda: {"servers": 7}))
        return made

    yield make
    for each in (each for exchange in made for each in exchange._sockets.values()):
        each.close()


def talk(controller, node):
    controller.ask({"public": ["192.0.2.1"]})
    node.listen(0.3)
    controller.listen(0.3)


def test_a_report_expires_and_an_old_answer_does_not_renew_it(pair):
    controller, node = pair(key_of("cmp", "k"))
    talk(controller, node)
    assert (controller.reports, node.routers) == ({"cmp": {"servers": 7}}, {"public": ["192.0.2.1"]})
    for _ in range(ROUNDS):
        controller.ask(None)
    node.announce()
    controller.listen(0.3)
    assert (controller.reports, controller.seen) == ({}, {"cmp"})


def test_the_key_of_another_host_works_in_neither_direction(pair):
    controller, node = pair(key_of("another", "k"))
    talk(controller, node)
    node._askers["one", f"{NETWORK}.1.1"] = controller._nonces[-1]
    node.announce()
    controller.listen(0.3)
    assert not controller.reports and not node.routers


@pytest.mark.parametrize("own", range(4))
@pytest.mark.parametrize("other", range(4))
def test_hosts_at_neighbouring_stages_of_a_rotation_hear_each_other(pair, own, other):
    stages = (("k", "k"), ("k", "new"), ("new", "k"), ("new", "new"))
    controller, node = pair(key_of("cmp", "k"))
    controller.use("\n".join(stages[own]))
    node.use("\n".join(key_of("cmp", each) for each in stages[other]))
    node.use("")  # the file can't be read
    talk(controller, node)
    assert bool(controller.reports) == (abs(own - other) <= 1)
