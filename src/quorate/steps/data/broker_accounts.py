"""The services' users in running brokers (`quorate.services.messaging.accounts`).

A user exists before any file names it. It is deleted, with its connections, when all programs have restarted with its
successor. Changes use `erl_call`: `rabbitmqctl` takes seconds for each one.
"""

import hashlib
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from quorate.cluster.model import Cluster
from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.facts import Login, Request
from quorate.progress import Say
from quorate.services import messaging
from quorate.services.messaging import accounts, rabbitmq
from quorate.steps.pacemaker.managed import Managed, managed
from quorate.steps.step import ClusterStep, Phase, Step, View

TIMEOUT = 60
USERS, ACTOR = "rabbit_auth_backend_internal", '<<"quorate">>'


@dataclass(frozen=True)
class _OfBrokers(ClusterStep):
    brokers: Mapping[str, str]
    """By host: the address and port of its Erlang virtual machine."""
    wanted: Mapping[Login, str]
    """The users, with their permissions."""

    def requests(self) -> Mapping[str, Request]:
        """The users that each broker has."""
        return {host: Request(broker=address) for host, address in self.brokers.items()}

    async def _call(self, hosts: Hosts, names: Iterable[str], calls: Iterable[str]) -> None:
        """Makes idempotent calls on the first of these hosts that can. An error's text could contain a hash."""
        script = f"try {', '.join(f'ok = {each}' for each in calls)}, done catch _:_ -> failed end.\n"
        for name in names:
            where = ("-h", "quorate-change", "-timeout", str(TIMEOUT), "-address", self.brokers[name])
            host, home = await hosts.host(name), ("env", "HOME=/var/lib/rabbitmq")
            answer = await host.run(
                "erl_call", *where, "-e", under=home, input=script, check=False, timeout=TIMEOUT + 9
            )
            if "{ok, done}" in answer.stdout:
                return
        raise HostError(
            "no broker has accepted the change",
            where="RabbitMQ",
            todo="`quorate status` shows whether a majority of the brokers runs. Then run the same command again.",
        )


@dataclass(frozen=True)
class AddUsers(_OfBrokers):
    """Creates or corrects users. A new cluster of brokers has them from its configuration."""

    phase: Phase = Phase.PASSWORDS
    title: ClassVar[str] = "add the services' accounts in RabbitMQ"

    def requests(self) -> Mapping[str, Request]:
        """Also a login for each user."""
        return {host: each | Request(logins=frozenset(self.wanted)) for host, each in super().requests().items()}

    def differs(self, view: View) -> str | None:
        """The users that are missing, or have another password or other permissions."""
        return ", ".join(dict.fromkeys(login.name for _, login in self._due(view))) or None

    def _due(self, view: View) -> Iterator[tuple[str, Login]]:
        for host in self.brokers:
            for login, permitted in self.wanted.items():
                found = view[host].broker_users
                digest = hashlib.sha256(3 * permitted.encode()).hexdigest()
                if login.is_refused(view[host]) or (found is not None and found.get(login.name) != digest):
                    yield host, login

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """The brokers get only hashes of the passwords."""
        due, calls = list(self._due(view)), []
        for login in dict.fromkeys(login for _, login in due):
            salt, name, permitted = os.urandom(4), f'<<"{login.name}">>', f'<<"{self.wanted[login]}">>'
            hashed = (salt + hashlib.sha256(salt + login.password.encode()).digest()).hex()
            calls += [
                f'{USERS}:put_user(#{{name => {name}, tags => <<"{accounts.TAG}">>, '
                f'password_hash => base64:encode(binary:decode_hex(<<"{hashed}">>))}}, {ACTOR})',
                f'{USERS}:set_permissions({name}, <<"/">>, {permitted}, {permitted}, {permitted}, {ACTOR})',
            ]
        await self._call(hosts, dict.fromkeys(host for host, _ in due), calls)


@dataclass(frozen=True)
class RemoveUsers(_OfBrokers):
    """Deletes the users of earlier passwords, and of services that have left the cluster file."""

    programs: Mapping[str, tuple[Managed, ...]] = field(default_factory=dict)
    """By the prefix of the users that it deletes: the programs that must have restarted."""
    phase: Phase = Phase.OLD_PASSWORDS
    title: ClassVar[str] = "remove old accounts from RabbitMQ"

    def differs(self, view: View) -> str | None:
        """Those that no program needs."""
        return ", ".join(name for name, units in self.old(view) if not units) or None

    def old(self, view: View) -> Iterator[tuple[str, list[str]]]:
        """The old users, each with its units that `apply` doesn't restart."""
        found = {name for state in view.values() for name in state.broker_users or ()}
        for name in sorted(found - {login.name for login in self.wanted}):
            if (match := re.fullmatch("(.+)-[0-9a-f]{8}", name)) and match[1] in self.programs:
                yield name, [it.unit for it in self.programs[match[1]] if it.postponed(view) or it.outage_hosts(view)]

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """RabbitMQ closes their connections."""
        calls = (f'{USERS}:delete_user(<<"{name}">>, {ACTOR})' for name, units in self.old(view) if not units)
        await self._call(hosts, [host for host, state in view.items() if state.broker_users], calls)


def steps(cluster: Cluster, design: Design, secret: Callable[[str], bytes]) -> Iterator[Step]:
    """The steps of the controllers. The second one is for brokers that have started in the meantime."""
    if messaging.NAME not in design.services:
        return
    brokers, wanted, programs = _brokers(design), _wanted(cluster, secret), tuple(managed(design))
    yield from (AddUsers(brokers, wanted, phase) for phase in (Phase.PASSWORDS, Phase.CATALOGUE))
    users: dict[str, tuple[Managed, ...]] = {} if design.compute_hosts else {accounts.NOVA_COMPUTE: ()}
    for name, (prefix, _, _) in accounts.SERVICES.items():
        units = design.services[name].units if name in design.services else ()
        users[prefix] = tuple(each for each in programs if each.unit in units)
    yield RemoveUsers(brokers, wanted, users)


def after_compute_nodes(cluster: Cluster, design: Design, secret: Callable[[str], bytes]) -> RemoveUsers:
    """The step for the time when all compute nodes run with their present files."""
    return RemoveUsers(_brokers(design), _wanted(cluster, secret), {accounts.NOVA_COMPUTE: ()}, Phase.COMPUTE_NODES)


def notices(all_steps: Iterable[Step], view: View) -> list[str]:
    """The old users that stay, each a sentence."""
    return [
        f"RabbitMQ keeps the old account {name} until {' and '.join(units)} has restarted. "
        "Run `quorate apply` again afterwards."
        for step in all_steps
        if isinstance(step, RemoveUsers)
        for name, units in step.old(view)
        if units
    ]


def _brokers(design: Design) -> dict[str, str]:
    single = f"{rabbitmq.LOOPBACK}:{rabbitmq.DISTRIBUTION_PORT}"
    return messaging.peers(design.services) or dict.fromkeys(design.services[messaging.NAME].hosts, single)


def _wanted(cluster: Cluster, secret: Callable[[str], bytes]) -> dict[Login, str]:
    return {
        Login(messaging.NAME, each.user(password), password.decode()): each.permitted
        for each in accounts.of(cluster).values()
        for password in map(secret, each.accepted)
    }
