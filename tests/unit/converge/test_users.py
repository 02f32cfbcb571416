"""Owners of replicated data have the same numbers on all hosts of a volume. Existing numbers never change."""

import dataclasses
from collections.abc import Mapping

import pytest

from quorate.cluster.loading import load
from quorate.converge import obstacles
from quorate.converge.plan import differing
from quorate.design import work_out
from quorate.hosts.facts import HostState, SystemIds
from quorate.steps.host import users
from quorate.steps.step import Phase

from .settled import CLUSTER, DESIGN, STEPS, bare, settled

NOBODY = SystemIds()
MYSQL = 830
HOLDERS = ("ctl1", "ctl2")


def with_ids(view: Mapping[str, HostState], **numbers: SystemIds) -> dict[str, HostState]:
    return {name: dataclasses.replace(each, numbers=numbers.get(name, NOBODY)) for name, each in view.items()}


def has(uid: int | None, gid: int | None, name: str = "mysql") -> SystemIds:
    return SystemIds({} if uid is None else {name: uid}, {} if gid is None else {name: gid})


def due(view: Mapping[str, HostState]) -> list[str]:
    return [f"{each.step.host}: {each.step.title}: {each.why}" for each in differing(STEPS, view, Phase.USERS)]


def found_obstacles(view: Mapping[str, HostState]) -> list[str]:
    return [f"{each.host}: {each.what} -> {each.todo}" for each in obstacles.find(CLUSTER, DESIGN, view, STEPS)]


def test_new_hosts_get_the_same_free_number_before_packages() -> None:
    view = with_ids(bare())
    assert due(view) == [f"{host}: create the user mysql: missing; gets the UID {MYSQL}" for host in HOLDERS]
    assert found_obstacles(view) == []
    assert list(Phase).index(Phase.USERS) < list(Phase).index(Phase.PACKAGES)


def test_a_number_in_use_on_any_host_is_skipped() -> None:
    view = with_ids(bare(), ctl1=has(MYSQL, None, "tcpdump"), ctl2=has(None, MYSQL + 1, "ssl-cert"))
    assert due(view) == [f"{host}: create the user mysql: missing; gets the UID 832" for host in HOLDERS]


def test_an_existing_number_is_used_on_the_other_host() -> None:
    view = with_ids(bare(), ctl2=has(117, 120))
    assert due(view) == ["ctl1: create the user mysql: missing; gets the UID 117 and the GID 120"]
    assert found_obstacles(view) == []


def test_a_group_alone_keeps_its_number() -> None:
    """After an interruption, or with a package that creates only the group."""
    view = with_ids(bare(), ctl1=has(None, MYSQL))
    assert due(view) == [f"{host}: create the user mysql: missing; gets the UID {MYSQL}" for host in HOLDERS]
    assert found_obstacles(view) == []


@pytest.mark.parametrize("numbers", [has(108, 111), has(MYSQL, MYSQL)])
def test_equal_numbers_are_never_changed(numbers: SystemIds) -> None:
    view = with_ids(settled(), ctl1=numbers, ctl2=numbers, ctl3=has(27, 27))
    assert due(view) == []
    assert found_obstacles(view) == []


def test_numbers_that_differ_are_an_obstacle_and_nothing_is_planned() -> None:
    view = with_ids(settled(), ctl1=has(108, 111), ctl2=has(109, 111))
    assert due(view) == []
    [line] = found_obstacles(view)
    assert line.startswith("ctl2: the user mysql has the UID 109 here and 108 on ctl1, and owns the volume database")
    assert "usermod --uid 108 mysql" in line
    assert "find / -xdev -user 109 -exec chown --no-dereference 108 {} +" in line


def test_groups_that_differ_are_an_obstacle_too() -> None:
    [line] = found_obstacles(with_ids(settled(), ctl1=has(108, 111), ctl2=has(108, 112)))
    assert line.startswith("ctl2: the group mysql has the GID 112 here and 111 on ctl1")
    assert "groupmod --gid 111 mysql" in line
    assert "-group 112 -exec chgrp" in line


def test_a_number_of_another_user_is_an_obstacle() -> None:
    view = with_ids(bare(), ctl1=has(108, 111), ctl2=SystemIds({"tcpdump": 108}, {"tcpdump": 110}))
    assert due(view) == []
    [line] = found_obstacles(view)
    assert line.startswith("ctl2: the user mysql needs the UID 108, as on ctl1; tcpdump has it here")
    assert "Give tcpdump another UID" in line


def test_a_broker_on_a_volume_owns_it_and_images_keep_debian_s_own_number() -> None:
    file = (
        b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\n"
        b"services: {database: {}, messaging: {replicated_by: drbd}, identity: {}, image: {}}\n"
    )
    made = list(users.steps(work_out(load(file, "lab.yaml")).volumes))
    assert {step.user.name for step in made} == {"mysql", "rabbitmq", "glance"}
    assert {step.user.number for step in made if step.user.name == "glance"} == {64062}
    assert len({step.user.number for step in made}) == 3
    alone = load(file.replace(b"{replicated_by: drbd}", b"{}"), "lab.yaml")
    assert "rabbitmq" not in {step.user.name for step in users.steps(work_out(alone).volumes)}
