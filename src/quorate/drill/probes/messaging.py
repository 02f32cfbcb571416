"""The messaging probe: each operation publishes a persistent message to a quorum queue and awaits its confirmation.

The probe keeps one TLS connection to each broker of the list and uses them in turn. If a confirmation doesn't arrive in
time, it replaces the connection, as other clients do. So a lost broker costs the messages of one time-out.

- **Order:** each channel is a publisher, and a queue keeps the order of one publisher's messages (rabbitmq.com,
  "Queues", "Message Ordering"). A message has headers with its publisher and its position.
- **Duplicates:** the broker may deliver a message twice, as it guarantees "at least once". Two copies in the queue are
  an error.
- **Negative confirmation:** the outcome is unknown. The broker only doesn't take responsibility for the message
  (rabbitmq.com, "Consumer Acknowledgements and Publisher Confirms").
- **Returned message:** it has reached no queue, so it is refused.
"""

import asyncio
import contextlib
import functools
import itertools
import logging
import ssl
from collections.abc import AsyncIterator, Iterator, Sequence
from dataclasses import dataclass, field
from urllib.parse import quote

import aiormq
from aiormq.abc import AbstractChannel, AbstractConnection, DeliveredMessage
from aiormq.exceptions import AMQPError, DeliveryError, PublishError

from quorate.drill.clients import load
from quorate.drill.clients.ledger import Found
from quorate.drill.clients.load import Operation
from quorate.drill.clients.probe import Probe
from quorate.drill.clients.record import Outcome, Write
from quorate.errors import HostError

# aiormq logs each failed attempt, ten lines a second. The record has the reasons.
logging.getLogger("aiormq").setLevel(logging.CRITICAL)

USER = "openstack"

CONNECT_TIMEOUT = 1.0
"""Seconds for a connection to one broker, including TLS and log-in."""
CONNECT_EVERY = 0.1
"""Seconds between two attempts to connect to a broker."""
HEARTBEAT = 5
"""Seconds. A connection without traffic is closed after three times as long."""
CLOSE_TIMEOUT = 1.0
"""Seconds for closing a connection. A broker that is down doesn't answer."""
QUIET_TIME = 1.0
"""Seconds without a new message after which an empty queue has been read completely."""
DRAIN_TIMEOUT = 120.0
PREFETCH = 65535
"""Unacknowledged messages that a consumer may hold: the maximum of the protocol."""

SENDER, POSITION = "sender", "turn"
"""The probe's headers: the publisher of a message, and the position among its messages."""
DELIVERIES = "x-delivery-count"
"""A header of quorum queues: how often a message was returned to the queue (rabbitmq.com, "Quorum Queues")."""

QUEUE: dict[str, str | int] = {"x-queue-type": "quorum", "x-delivery-limit": -1}
"""There is no delivery limit: the drill reads all messages several times and returns them to the queue."""


@dataclass(frozen=True)
class Config(load.Config):
    """The configuration of the process. `timeout` applies to the connection, and again to the confirmation."""

    brokers: tuple[tuple[str, int], ...]
    """Addresses and ports."""
    user: str
    password: str = field(repr=False)
    queue: str
    authority: str
    """The path of the trusted CA certificates."""


class Client:
    """The client in the probe's process. It has one channel for each reachable broker."""

    def __init__(self, config: Config) -> None:
        self._config = config
        self._tls = ssl.create_default_context(cafile=config.authority)
        self._tasks: list[asyncio.Task[None]] = []
        self._closing: set[asyncio.Task[None]] = set()
        self._channels: list[AbstractChannel] = []
        self._discarded: dict[AbstractChannel, asyncio.Event] = {}
        self._positions: dict[AbstractChannel, tuple[str, Iterator[int]]] = {}
        self._opened = 0
        self._changed = asyncio.Condition()
        self.last_error = ""
        """The reason for the last failed attempt."""

    async def open(self) -> None:
        """Starts to connect to all brokers, and waits up to twice the time-out. It returns also if that fails."""
        self._tasks = [asyncio.create_task(self._keep_connected(host, port)) for host, port in self._config.brokers]
        async with self._changed:
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._changed.wait_for(self._all_connected), 2 * self._config.timeout)

    async def perform(self, operation: Operation) -> Write:
        """Publishes one message and waits for its confirmation."""
        try:
            async with asyncio.timeout(self._config.timeout):
                channel = await self.take()
        except TimeoutError:
            return operation.finish(Outcome.REFUSED, f"no connection: {self.last_error}")
        operation.mark_sent()
        try:
            async with asyncio.timeout(self._config.timeout):
                await channel.basic_publish(
                    str(operation.number).encode(),
                    routing_key=self._config.queue,
                    properties=properties(operation.number, *self.next_position(channel)),
                    mandatory=True,
                )
        except TimeoutError:
            self.discard(channel)
            return operation.finish(Outcome.UNKNOWN, "no confirmation in time")
        except PublishError as error:
            return operation.finish(Outcome.REFUSED, f"returned: {error!r}")
        except DeliveryError as error:
            return operation.finish(Outcome.UNKNOWN, f"not confirmed: {error!r}")
        except (Exception, asyncio.CancelledError) as error:  # without a confirmation the outcome is unknown
            self.discard(channel)
            return operation.finish(Outcome.UNKNOWN, repr(error))
        return operation.finish(Outcome.ACKNOWLEDGED)

    def _all_connected(self) -> bool:
        return len(self._channels) == len(self._config.brokers)

    async def take(self) -> AbstractChannel:
        """Waits for the next channel. Several operations may use a channel at the same time."""
        async with self._changed:
            await self._changed.wait_for(lambda: self._channels)
            channel = self._channels.pop(0)
            self._channels.append(channel)
            return channel

    def next_position(self, channel: AbstractChannel) -> tuple[str, int]:
        """The publisher of a channel, and the position of its next message. Publish that message immediately."""
        sender, positions = self._positions[channel]
        return sender, next(positions)

    def discard(self, channel: AbstractChannel) -> None:
        """Replaces a channel, because the state of its messages is unknown."""
        if channel in self._channels:
            self._channels.remove(channel)
        if channel in self._discarded:
            self._discarded[channel].set()

    async def close(self) -> None:
        """Closes all connections."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        await asyncio.gather(*self._closing)

    async def _keep_connected(self, host: str, port: int) -> None:
        """Connects to a broker, and again when the channel is discarded. Runs until it is cancelled."""
        while True:
            try:
                async with asyncio.timeout(CONNECT_TIMEOUT):
                    connection = await connect(self._config, host, port, self._tls)
                    channel = await connection.channel(publisher_confirms=True, on_return_raises=True)
            except Exception as error:  # any error means no connection; try again
                self.last_error = f"{host}: {error!r}"
                await asyncio.sleep(CONNECT_EVERY)
                continue
            discarded = self._discarded[channel] = asyncio.Event()
            self._opened += 1
            self._positions[channel] = str(self._opened), itertools.count(1)
            channel.closing.add_done_callback(functools.partial(_set, discarded))
            async with self._changed:
                self._channels.append(channel)
                self._changed.notify_all()
            try:
                await discarded.wait()
            finally:
                self.discard(channel)
                del self._discarded[channel]
                closing = asyncio.create_task(_close(connection))  # in the background, as it may take long
                self._closing.add(closing)
                closing.add_done_callback(self._closing.discard)


def _set(event: asyncio.Event, _: object) -> None:
    event.set()


async def connect(config: Config, host: str, port: int, tls: ssl.SSLContext) -> AbstractConnection:
    """Connects to one broker."""
    account = f"{quote(config.user)}:{quote(config.password)}"
    url = f"amqps://{account}@{host}:{port}//?heartbeat={HEARTBEAT}"
    return await aiormq.connect(url, context=tls, ssl_shutdown_timeout=CLOSE_TIMEOUT)


async def _close(connection: AbstractConnection) -> None:
    with contextlib.suppress(Exception):  # a broker that is down doesn't answer
        # By default aiormq raises CancelledError in every operation that waits for a confirmation.
        await connection.close(ConnectionError("connection replaced"))


def properties(number: int, sender: str, position: int) -> aiormq.spec.Basic.Properties:
    """The properties of a persistent message. Its number is also the message ID, to identify a returned one."""
    return aiormq.spec.Basic.Properties(
        delivery_mode=2, message_id=str(number), headers={SENDER: sender, POSITION: position}
    )


async def declare(config: Config) -> None:
    """Creates the queue: durable, and a quorum queue even if the broker has another default."""
    async with _channel(config) as channel:
        await channel.queue_declare(config.queue, durable=True, arguments={**QUEUE})


async def drain(config: Config) -> Found:
    """Reads all messages in the queue's order, and leaves them in the queue.

    It ends when all messages that were ready have arrived, and none for `QUIET_TIME` seconds. Messages on their way
    don't count as ready any more, and on a busy node the first one may take longer than that.
    """
    found: list[Delivery] = []
    async with _channel(config) as channel:
        arrived = asyncio.Event()

        async def take(each: DeliveredMessage) -> None:
            found.append(_delivery(each))
            arrived.set()

        # No message is acknowledged, so all return to the queue when the connection closes. The prefetch count must
        # cover all of them: for "unlimited", a quorum queue delivers 2000 messages at most.
        await channel.basic_qos(prefetch_count=PREFETCH)
        waiting = (await channel.queue_declare(config.queue, passive=True)).message_count or 0
        await channel.basic_consume(config.queue, take)
        quiet = False
        while not quiet:
            arrived.clear()
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(arrived.wait(), QUIET_TIME)
            ready = (await channel.queue_declare(config.queue, passive=True)).message_count
            quiet = not ready and not arrived.is_set() and len(found) >= waiting
    return understand(found)


@dataclass(frozen=True)
class Delivery:
    """A delivered message."""

    number: int
    sender: str
    position: int
    returned: int
    """How often it was returned to the queue before."""


def _delivery(message: DeliveredMessage) -> Delivery:
    headers = {name: str(value) for name, value in (message.header.properties.headers or {}).items()}
    return Delivery(int(message.body), headers[SENDER], int(headers[POSITION]), int(headers.get(DELIVERIES, "0")))


def understand(deliveries: Sequence[Delivery]) -> Found:
    """Converts deliveries to the operations that were found.

    A message that was returned while the queue was read appears again with a higher count, and is no duplicate. The
    queue guarantees the order of published messages only, so messages that were returned earlier have no position.
    """
    first: dict[int, int] = {}
    for each in deliveries:
        first[each.number] = min(each.returned, first.get(each.number, each.returned))
    copies = [each for each in deliveries if each.returned == first[each.number]]
    return Found(
        numbers=[each.number for each in copies],
        turns={each.number: (each.sender, each.position) for each in reversed(copies) if not each.returned},
        redelivered=len(deliveries) - len(copies),
    )


async def delete(config: Config) -> None:
    """Deletes the queue with its messages, if it exists."""
    async with _channel(config) as channel:
        await channel.queue_delete(config.queue)


@contextlib.asynccontextmanager
async def _channel(config: Config) -> AsyncIterator[AbstractChannel]:
    """A channel to the first broker that accepts a connection.

    Raises:
        HostError: no broker does, or the connection fails later.
    """
    tls, reason = ssl.create_default_context(cafile=config.authority), "the list is empty"
    for host, port in config.brokers:
        try:
            connection = await asyncio.wait_for(connect(config, host, port, tls), 2 * config.timeout)
        except (OSError, AMQPError, TimeoutError) as error:
            reason = f"{host}: {error!r}"
            continue
        try:
            async with asyncio.timeout(DRAIN_TIMEOUT):
                yield await connection.channel()
        except (OSError, AMQPError, TimeoutError) as error:
            raise HostError(f"the broker rejected a request, or didn't answer: {error!r}", where=host) from error
        finally:
            await _close(connection)
        return
    raise HostError(f"no broker accepts a connection: {reason}", where="messaging")


class Messaging(Probe):
    """The drill's part: a queue for this drill, and the messages in it. It uses the services' account."""

    module, what, rate, rate_alone, writes = __name__, "messages", 10.0, 100.0, True

    def config(self, rate: float) -> Config:
        """See `Probe`."""
        service = self._context.service
        addresses = service.addresses or (service.address,)
        return Config(
            output=str(self._context.record),
            rate=rate,
            brokers=tuple((str(address), service.port) for address in addresses),
            user=USER,
            password=self._context.secret("messaging-openstack"),
            queue=self._context.name,
            authority=str(self._context.authority),
        )

    async def prepare(self) -> None:
        """Creates the queue."""
        await declare(self.config(self.rate))

    async def read_back(self) -> Found:
        """All messages, in the queue's order."""
        return await drain(self.config(self.rate))

    async def erase(self) -> None:
        """Deletes the queue."""
        await delete(self.config(self.rate))


if __name__ == "__main__":
    load.main("messaging", Client, Config)
