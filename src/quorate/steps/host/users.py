"""The owners of replicated data, with the same UID and GID on all hosts of a volume.

File systems store numbers, and Debian's packages give a new user the next free one. On two hosts with different
packages these differ, and after a failover the data would belong to another user. So the users are created before their
packages are installed, which then keep them. An existing number is never changed, because files belong to it.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import ClassVar, Literal

from quorate.hosts import Hosts
from quorate.hosts.facts import HostState, Request
from quorate.progress import Say
from quorate.services.parts import Volume
from quorate.steps.obstacle import Obstacle
from quorate.steps.step import Phase, View

Kind = Literal["user", "group"]
ID: Mapping[Kind, str] = {"user": "UID", "group": "GID"}
LAST = 999
"""The highest number that Debian assigns to system users (Debian policy, 9.2.2)."""


@dataclass(frozen=True)
class User:
    """A user and the group of the same name, as Debian's package would create them."""

    name: str
    number: int
    """The preferred number. If a host uses it already, the next number that is free on all hosts is taken."""
    home: str
    shell: str
    comment: str


USERS = (
    # In the middle of the range: adduser counts up from 100, and systemd-sysusers down from 999.
    User("mysql", 830, "/nonexistent", "/bin/false", "MariaDB Server"),
    User("rabbitmq", 840, "/var/lib/rabbitmq", "/usr/sbin/nologin", "RabbitMQ messaging server"),
    # Debian reserves this number for Glance (bug 884178).
    User("glance", 64062, "/var/lib/glance", "/bin/sh", ""),
)


@dataclass(frozen=True)
class CreateUser:
    """One user on one host."""

    host: str
    user: User
    volume: Volume
    phase: ClassVar[Phase] = Phase.USERS

    @property
    def title(self) -> str:
        return f"create the user {self.user.name}"

    def requests(self) -> Mapping[str, Request]:
        """The numbers in use on all hosts of the volume."""
        return dict.fromkeys(self.volume.hosts, Request(numbers=frozenset({self.user.name})))

    def differs(self, view: View) -> str | None:
        """Due if the user is missing and no obstacle prevents a common number."""
        if self.user.name in view[self.host].numbers.users or list(obstacles([self], view)):
            return None
        uid, gid = common_numbers(self.user, self.volume.hosts, view)
        group = "" if gid == uid else f" and the GID {gid}"
        return f"missing; gets the UID {uid}{group}"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Creates the group, if it is missing, and the user with a locked password."""
        host, user = await hosts.host(self.host), self.user
        uid, gid = common_numbers(user, self.volume.hosts, view)
        if user.name not in view[self.host].numbers.groups:
            await host.run("groupadd", "--system", "--gid", str(gid), "--", user.name)
        identity = ("--uid", str(uid), "--gid", str(gid), "--comment", user.comment)
        place = ("--home-dir", user.home, "--no-create-home", "--shell", user.shell)
        await host.run("useradd", "--system", *identity, *place, "--", user.name)


def steps(volumes: Sequence[Volume]) -> Iterator[CreateUser]:
    """The owner of each volume, on all its hosts. The owner of several volumes is created once."""
    known, created = {user.name: user for user in USERS}, set()
    for volume in volumes:
        name = volume.owner.partition(":")[0]
        for host in volume.hosts:
            if name in known and (host, name) not in created:
                created.add((host, name))
                yield CreateUser(host, known[name], volume)


def common_numbers(user: User, hosts: Sequence[str], view: View) -> tuple[int, int]:
    """The numbers that the user and its group have on any host, or new ones that are free on all."""
    user_numbers, group_numbers = _existing("user", user, hosts, view), _existing("group", user, hosts, view)
    free = next(
        number
        # A group without its user is from an interrupted `apply`, or from a package that needs only the group.
        for number in (*group_numbers.values(), user.number, *range(user.number + 1, LAST + 1), *range(LAST, 99, -1))
        if all(
            _name_of("user", number, view[host]) in (None, user.name)
            and _name_of("group", number, view[host]) in (None, user.name)
            for host in hosts
        )
    )
    return next(iter(user_numbers.values()), free), next(iter(group_numbers.values()), free)


def obstacles(all_steps: Sequence[CreateUser], view: View) -> Iterator[Obstacle]:
    """Numbers that differ between hosts, or belong to another user."""
    for user, volume in {(step.user.name, step.volume.name): (step.user, step.volume) for step in all_steps}.values():
        if not all(view[host].python for host in volume.hosts):
            continue
        uid, gid = common_numbers(user, volume.hosts, view)
        yield from _conflicts("user", user, uid, volume, view)
        yield from _conflicts("group", user, gid, volume, view)


def _conflicts(kind: Kind, user: User, number: int, volume: Volume, view: View) -> Iterator[Obstacle]:
    existing, label = _existing(kind, user, volume.hosts, view), ID[kind]
    for host in volume.hosts:
        other = _name_of(kind, number, view[host])
        if (present := existing.get(host, number)) != number:
            first = next(iter(existing))
            yield Obstacle(
                host,
                f"the {kind} {user.name} has the {label} {present} here and {number} on {first}, and owns the volume "
                f"{volume.name}",
                _change(kind, user.name, present, number)
                if other is None
                else f"Here, {number} belongs to {other}. Change it for {user.name} on {first}, or for {other} here.",
            )
        elif host not in existing and other is not None:
            yield Obstacle(
                host,
                f"the {kind} {user.name} needs the {label} {number}, as on {next(iter(existing))}; {other} has it here",
                f"Give {other} another {label} here, with all its files. Or stop the services of {user.name} and give "
                "it one that is free on both hosts.",
            )


def _change(kind: Kind, name: str, old: int, new: int) -> str:
    find = f"find / -xdev -{kind} {old} -exec"
    if kind == "user":
        change = f"usermod --uid {new} {name} && {find} chown --no-dereference {new} {{}} +"
    else:
        change = f"groupmod --gid {new} {name} && {find} chgrp --no-dereference {new} {{}} +"
    return f"If the files on the volume belong to {new}, stop the service on this host and run: {change}"


def _existing(kind: Kind, user: User, hosts: Sequence[str], view: View) -> dict[str, int]:
    """The existing numbers, by host."""
    found = {host: _numbers(kind, view[host]).get(user.name) for host in hosts}
    return {host: number for host, number in found.items() if number is not None}


def _name_of(kind: Kind, number: int, state: HostState) -> str | None:
    return next((name for name, other in _numbers(kind, state).items() if other == number), None)


def _numbers(kind: Kind, state: HostState) -> Mapping[str, int]:
    return state.numbers.users if kind == "user" else state.numbers.groups
