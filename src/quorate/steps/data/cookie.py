"""A new Erlang cookie for running brokers.

A broker has only one cookie. With restarts alone, the first restarted broker couldn't join the others, and the second
restart would end the majority. So all get the cookie at once, while they run. Their restarts follow as after any
changed file, and end the connections that were opened with the old cookie.
"""

import hashlib
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from quorate import node
from quorate.design.model import Design
from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.hosts.pacemaker import PACEMAKER
from quorate.progress import Say
from quorate.services import messaging
from quorate.services.messaging.rabbitmq import COOKIE, DISTRIBUTION_PORT, LOOPBACK
from quorate.steps.step import Phase, View, is_active

SECRET = "messaging-cookie"  # noqa: S105
OLD = "/run/quorate-cookie/.erlang.cookie"
"""Exists until the running broker has the new cookie."""


@dataclass(frozen=True)
class ChangeCookie:
    """Changes it on one host, before any step needs `rabbitmqctl`."""

    host: str
    broker: str
    """The address and port for other brokers."""
    cookie: bytes = field(repr=False)
    phase: ClassVar[Phase] = Phase.PASSWORDS
    title: ClassVar[str] = "give the broker its new cookie"

    def requests(self) -> Mapping[str, Request]:
        """Both cookies, and whether Pacemaker may start a broker."""
        return {self.host: Request(files=frozenset({COOKIE, OLD}), units=frozenset({PACEMAKER}))}

    def differs(self, view: View) -> str | None:
        """Another cookie, or an interrupted change."""
        state = view[self.host]
        if not (found := state.files.get(COOKIE)):
            return None
        if is_active(PACEMAKER, state) and found.sha256 != hashlib.sha256(self.cookie).hexdigest():
            return "it has another one"
        return "an earlier change was interrupted" if state.files.get(OLD) else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """A broker that doesn't run gets only the file."""
        request = {"cookie": self.cookie.decode(), "path": COOKIE, "old": OLD, "broker": self.broker}
        await (await hosts.host(self.host)).python(node.program("tasks/cookie"), request)


def steps(design: Design, secret: Callable[[str], bytes]) -> Iterator[ChangeCookie]:
    """The steps for the hosts of the brokers."""
    peers = messaging.peers(design.services)
    for host in design.services[messaging.NAME].hosts:
        yield ChangeCookie(host, peers.get(host, f"{LOOPBACK}:{DISTRIBUTION_PORT}"), secret(SECRET))
