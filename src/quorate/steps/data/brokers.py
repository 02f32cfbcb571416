"""The password of the brokers' account `openstack`, and unused streams."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import ClassVar
from urllib.parse import unquote

from quorate.credentials.rollover import OTHER
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.facts import Login, Request
from quorate.progress import Say
from quorate.services.messaging import rabbitmq
from quorate.steps.step import ClusterStep, Phase, View

CHANGE_TIMEOUT = 120.0
FAN_OUT = "_fanout"
"""The end of the names that oslo.messaging gives to such streams."""


@dataclass(frozen=True)
class SetPassword(ClusterStep):
    """Sets the password of the account for a site's own clients."""

    hosts: tuple[str, ...]
    """The hosts on which a broker may run."""
    login: Login
    is_rotated: bool
    """Whether `quorate rotate` changes it. Otherwise, clients keep their open connections."""
    phase: ClassVar[Phase] = Phase.CATALOGUE
    title: ClassVar[str] = f"set the password of the brokers' account {rabbitmq.USER}"

    def requests(self) -> Mapping[str, Request]:
        """A log-in at each broker."""
        return dict.fromkeys(self.hosts, Request(logins=frozenset({self.login})))

    def differs(self, view: View) -> str | None:
        """The hosts that reject the password. A broker that doesn't run yet gives no result; it starts with the right
        password.
        """
        refusing = [host for host in self.hosts if self.login.is_refused(view[host])]
        return f"rejected on {', '.join(refusing)}" if refusing else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Changes the password on one broker, which passes it on to the others. It is sent over stdin only."""
        name = next(host for host in self.hosts if self.login.is_refused(view[host]))
        # With another argument, even `--quiet`, rabbitmqctl starts Erlang without stdin, and waits for input forever.
        change = ("rabbitmqctl", "change_password", self.login.name)
        host = await hosts.host(name)
        await host.run(*change, input=f"{self.login.password}\n", timeout=CHANGE_TIMEOUT)
        if self.is_rotated:
            close = ("rabbitmqctl", "close_all_user_connections", self.login.name, "the password has changed")
            await host.run(*close, timeout=CHANGE_TIMEOUT)


@dataclass(frozen=True)
class RemoveStreams(ClusterStep):
    """Deletes the streams in which earlier releases sent messages to all processes of a service.

    It runs when the services have restarted with queues instead. Otherwise they would create the streams again. A
    single broker (`replicated_by: drbd`) keeps its streams: it listens for no others.
    """

    brokers: Mapping[str, str]
    """By host: the address and port on which its broker listens for others."""
    phase: ClassVar[Phase] = Phase.LEFTOVERS
    title: ClassVar[str] = "delete RabbitMQ's unused streams"

    def requests(self) -> Mapping[str, Request]:
        """The streams that each broker knows."""
        return {host: Request(broker=address) for host, address in self.brokers.items()}

    def differs(self, view: View) -> str | None:
        """The names of the streams."""
        return ", ".join(unquote(each.rpartition("/")[2]) for each in self._unused(view)) or None

    def _unused(self, view: View) -> list[str]:
        return sorted({each for host in self.brokers for each in view[host].streams if each.endswith(FAN_OUT)})

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Deletes them by one broker. A stream may be gone in the meantime."""
        name = next(host for host in self.brokers if view[host].streams)
        deletions = ", ".join(map(_deletion, self._unused(view)))
        try:
            await (await hosts.host(name)).run("rabbitmqctl", "eval", f"{deletions}.", timeout=CHANGE_TIMEOUT)
        except HostError as error:  # nothing else depends on it
            say(f"{name}: {error.what}")


def _deletion(stream: str) -> str:
    """The call that deletes a stream. `rabbitmqctl delete_queue` takes seconds for each one."""
    vhost, name = (f'uri_string:unquote(<<"{part}">>)' for part in stream.split("/"))
    queue = f"rabbit_misc:r({vhost}, queue, {name})"
    return f'rabbit_amqqueue:with({queue}, fun(Q) -> rabbit_amqqueue:delete(Q, false, false, <<"quorate">>) end)'


def set_password(hosts: tuple[str, ...], secret: Callable[[str], bytes]) -> SetPassword:
    """The step with its password. No other place reads this secret."""
    used, other = secret(rabbitmq.SECRET), secret(OTHER + rabbitmq.SECRET)
    return SetPassword(hosts, Login("messaging", rabbitmq.USER, used.decode()), is_rotated=used != other)
