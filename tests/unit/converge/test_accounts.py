"""The services' accounts in RabbitMQ and Identity, through a takeover and the stages of a rotation."""

import asyncio
import dataclasses
import hashlib
import re

import pytest

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.errors import HostError
from quorate.hosts.facts import FileState, HostState, Login, SqlState, UnitState
from quorate.services.messaging import accounts
from quorate.services.parts import Secret
from quorate.steps.data import broker_accounts, second_passwords

from .settled import Recorder

FILE = b"""cluster: lab
nodes: [ctl1, ctl2, ctl3]
compute-nodes: [cmp1]
services: {database: , messaging: , identity: , image: , placement: , network: , compute: , block-storage: }
"""
CLUSTER = load(FILE, "lab.yaml")
DESIGN = work_out(CLUSTER)


def stage(secret: str, used: str, other: str):
    return lambda name: f"password {({secret: used, f'other-{secret}': other}).get(name, 'old')}".encode()


BEFORE = stage("", "old", "old")


def brokers_after(secret) -> dict[str, HostState]:
    wanted = next(broker_accounts.steps(CLUSTER, DESIGN, secret)).wanted
    users = {login.name: hashlib.sha256(3 * each.encode()).hexdigest() for login, each in wanted.items()}
    return {name: HostState(name, broker_users=users) for name in DESIGN.hosts}


def due(secret, view) -> list[str | None]:
    add, _, remove = broker_accounts.steps(CLUSTER, DESIGN, secret)
    return [each.differs(view) for each in (add, remove, broker_accounts.after_compute_nodes(CLUSTER, DESIGN, secret))]


def test_a_compute_node_has_only_its_own_passwords() -> None:
    pieces = (piece for file in DESIGN.compute_hosts["cmp1"].files for piece in file.content)
    names = {
        each.name for each in pieces if isinstance(each, Secret) and re.search("identity|messaging|sql", each.name)
    }
    assert names == {"identity-hypervisor", "messaging-hypervisor"}
    assert not DESIGN.units_with(names), "their rotation restarts nothing on controllers"
    assert ["admin" in each.roles for each in DESIGN.accounts if each.secret in names] == [False]


@pytest.mark.parametrize(
    ("name", "services"),
    [
        ("compute.cmp1.example.org", "compute hypervisor"),
        ("reply_cmp1:nova-compute:1", "compute hypervisor"),
        ("scheduler_fanout", "compute hypervisor"),
        ("scheduler_fanout_ctl1:nova-conductor:2", "compute"),
        ("conductor", "compute"),
        ("reply_ctl1:nova-api:1", "compute"),
        ("cinder-volume.lab@ceph.lab", "block-storage"),
        ("openstack", "block-storage"),
        ("q-agent-notifier-port-update_fanout", "network"),
        ("engine_worker", ""),
        ("of-a-plugin", "compute network block-storage"),
    ],
)
def test_who_may_use_a_queue_or_exchange(name: str, services: str) -> None:
    assert [
        service for service, it in accounts.of(CLUSTER).items() if re.search(it.permitted, name)
    ] == services.split()


def test_users_are_added_only_to_brokers_that_answer() -> None:
    assert due(BEFORE, {name: HostState(name) for name in DESIGN.hosts}) == [None] * 3
    view, hosts = {name: HostState(name, broker_users={}) for name in DESIGN.hosts}, Recorder()
    assert due(BEFORE, view)[0].count(",") == 3
    with pytest.raises(HostError, match="no broker has accepted"):
        asyncio.run(next(broker_accounts.steps(CLUSTER, DESIGN, BEFORE)).do(hosts, view, print))
    assert "password old" not in str(hosts.ran)


@pytest.mark.parametrize("service", ["compute", "hypervisor"])
def test_a_user_comes_in_the_first_stage_and_its_predecessor_goes_in_the_last(service: str) -> None:
    account = accounts.of(CLUSTER)[service]
    trust, switch, revoke = (stage(account.secret, *each.split()) for each in ("old new", "new old", "new new"))
    old, new = map(account.user, (b"password old", b"password new"))
    assert due(trust, brokers_after(BEFORE)) == [new, None, None]
    assert due(switch, brokers_after(trust)) == [None] * 3
    assert due(revoke, brokers_after(switch)) == ([None, old, None] if service == "compute" else [None, None, old])


def test_an_old_user_stays_until_its_last_program_has_restarted() -> None:
    secret, view = stage("messaging-block-storage", "new", "new"), brokers_after(BEFORE)
    files = {"/etc/cinder/cinder.conf": FileState("", 0o640, "root", "cinder", 2)}
    units = {"cinder-volume.service": UnitState("loaded", "disabled", "active", False, 1, 1)}
    view["ctl1"] = dataclasses.replace(view["ctl1"], files=files, units=units)
    assert due(secret, view)[1] is None
    assert "until cinder-volume" in broker_accounts.notices(broker_accounts.steps(CLUSTER, DESIGN, secret), view)[0]


@pytest.mark.parametrize(
    ("values", "second", "expected"),
    [
        ("old old", None, None),
        ("old new", None, "glance needs one"),
        ("old new", "of an earlier rotation", "glance needs one"),
        ("old new", "new", None),
        ("new old", "new", None),
        ("new new", "new", "glance has an old one"),
    ],
)
def test_an_account_of_identity_has_a_second_password_only_in_a_rotation(values, second, expected) -> None:
    hashed = second_passwords.password_hash(Login("identity", "glance", f"password {second}"))
    view = {"ctl1": HostState("ctl1", sql=SqlState(second_passwords={("glance", ""): hashed} if second else {}))}
    assert second_passwords.step(DESIGN, stage("identity-image", *values.split())).differs(view) == expected
