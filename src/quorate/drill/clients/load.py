"""The load of a probe: numbered operations at a fixed rate, in a separate process.

    python -m quorate.drill.probes.NAME CONFIGFILE

The load is open-loop: operation n is due at start + n / rate, whatever happens to earlier ones. Its latency counts from
that time, so a stall of the service can't hide. At most `in_flight` operations run at the same time. Further ones are
recorded as refused and not sent.

The probe has its own process, so that the drill's work doesn't disturb its timing. The process stops on SIGTERM, or
when its standard input closes.
"""

import asyncio
import contextlib
import json
import os
import signal
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol, TypeVar

from quorate.drill.clients.record import Outcome, Write, head, line, tail


@dataclass(frozen=True, kw_only=True)
class Config:
    """The configuration of every probe. Each probe adds its own fields. The file has mode 0600."""

    output: str
    """The path of the record."""
    rate: float
    """Operations per second."""
    timeout: float = 2.0
    """Seconds after which an operation, or a step of it, times out."""
    in_flight: int = 1000
    """The most operations that run at the same time."""


class Clock:
    """Seconds since the epoch, never set back: the wall clock is read once, then the monotonic clock counts."""

    def __init__(self) -> None:
        self.epoch, self.monotonic = time.time(), time.monotonic()

    def now(self) -> float:
        """The time, UTC."""
        return self.epoch + time.monotonic() - self.monotonic


class Operation:
    """A running operation."""

    def __init__(self, number: int, due: float, clock: Clock) -> None:
        self.number, self.due = number, due
        self._clock, self._lag = clock, clock.now() - due
        self._sent: float | None = None

    def mark_sent(self) -> None:
        """Call this before the first step that may take effect. Further calls change nothing."""
        if self._sent is None:
            self._sent = self._clock.now()

    def finish(self, outcome: Outcome, detail: str = "") -> Write:
        """The result for the record. A `detail` with `ACKNOWLEDGED` means that a later step failed."""
        return Write(self.number, self.due, self._sent, self._clock.now(), outcome, self._lag, detail)


class Client(Protocol):
    """The client of a service, as each probe implements it."""

    async def open(self) -> None:
        """Connects. It returns also if that fails. The first operation is due afterwards."""
        ...

    async def perform(self, operation: Operation) -> Write:
        """Performs one operation and classifies its outcome. Raises nothing."""
        ...

    async def close(self) -> None:
        """Closes all connections after the last operation."""
        ...


async def generate(client: Client, name: str, config: Config, stop: asyncio.Event) -> None:
    """Performs operations until `stop` is set, waits for the last outcomes, and completes the record."""
    clock = Clock()
    file = os.open(config.output, os.O_CREAT | os.O_EXCL | os.O_WRONLY | os.O_APPEND, 0o600)
    os.write(file, head(name, config.rate, clock.epoch, clock.monotonic).encode())
    running = 0

    async def perform_and_record(operation: Operation) -> None:
        nonlocal running
        if running >= config.in_flight:
            write = operation.finish(Outcome.REFUSED, f"not sent: {running} operations are in flight")
        else:
            running += 1
            write = await client.perform(operation)
            running -= 1
        os.write(file, line(write).encode())

    await client.open()
    start, number = clock.now(), 0
    async with asyncio.TaskGroup() as operations:  # an error while writing the record ends the probe
        while not stop.is_set():
            number += 1
            due = start + number / config.rate
            await asyncio.sleep(max(0.0, due - clock.now()))
            operations.create_task(perform_and_record(Operation(number, due, clock)))
    await client.close()
    os.write(file, tail(clock.now(), number).encode())
    os.close(file)


async def run(client: Client, name: str, config: Config) -> None:
    """Generates load until SIGTERM, or until the parent process has ended."""
    stop, loop = asyncio.Event(), asyncio.get_running_loop()
    loop.add_signal_handler(signal.SIGTERM, stop.set)
    loop.add_signal_handler(signal.SIGINT, lambda: None)  # Ctrl-C stops the drill, which then stops the probe
    os.set_blocking(sys.stdin.fileno(), False)

    def stop_at_end_of_input() -> None:
        if not os.read(sys.stdin.fileno(), 4096):
            loop.remove_reader(sys.stdin.fileno())
            stop.set()

    loop.add_reader(sys.stdin.fileno(), stop_at_end_of_input)
    with contextlib.suppress(OSError):  # only root can raise the priority; the record shows the lag
        os.nice(-10)
    await generate(client, name, config, stop)


C = TypeVar("C", bound=Config)


def main(name: str, client: Callable[[C], Client], configuration: type[C]) -> None:
    """Runs a probe's process, with the configuration from the file in the first argument."""
    config = configuration(**json.loads(Path(sys.argv[1]).read_text()))
    asyncio.run(run(client(config), name, config))
