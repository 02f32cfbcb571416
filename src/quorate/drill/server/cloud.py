"""Requests of the administrator to the services of a cloud, repeated while a service doesn't answer or has an error.

A new cloud is busy, and single requests fail. A request without a clear answer may have been done. So `ensure` looks
for the object again before it sends a second one.
"""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Iterator, Mapping
from pathlib import Path
from typing import Any

from quorate.design.model import ServiceDesign
from quorate.drill.probes import rest
from quorate.drill.probes.rest import Failed, Rest, Tokens
from quorate.errors import HostError
from quorate.hosts.waiting import Patience
from quorate.progress import Progress, Say

Object = dict[str, Any]

TIMEOUT = 90.0
"""Seconds for an answer: longer than any service works on a request."""
STALL_TIMEOUT = 900.0
"""Seconds without any progress until a request, or a wait, is given up."""
PAUSE = 3.0
"""Seconds between two attempts, and between two looks at an object that changes."""
UNCLEAR = frozenset({None, 502, 504})
"""Answers after which the service may still work on the request; None is a broken connection, or a time-out."""
LONGEST_REQUEST = 60.0
"""Seconds after which the services end a request."""
TRANSIENT = frozenset({408, 429})
"""Client errors that another attempt may solve."""
CONFLICT = 409


class Cloud:
    """The services of a cloud."""

    def __init__(
        self,
        services: Mapping[str, ServiceDesign],
        password: str,
        authority: Path,
        progress: Progress,
    ) -> None:
        self._clients = {name: Rest(rest.url(each), str(authority), TIMEOUT) for name, each in services.items()}
        self._tokens = Tokens(self._clients["identity"], password)
        self._progress = progress
        self.say: Say = lambda _line: None
        """Reports a line of detail in the present phase."""

    @contextlib.contextmanager
    def phase(self, title: str) -> Iterator[None]:
        """A phase of the work. Lines of detail belong to it."""
        with self._progress.phase(title) as self.say:
            yield

    async def ask(self, service: str, method: str, path: str, *expected: int, **more: Any) -> Object:
        """Sends a request that may be done twice, and repeats it while the service has trouble.

        Raises:
            Failed: the service rejected it, or had trouble for too long.
        """
        given_up = time.monotonic() + STALL_TIMEOUT
        while True:
            try:
                return await self.once(service, method, path, *expected, **more)
            except Failed as failed:
                if _is_rejected(failed) or time.monotonic() > given_up:
                    raise
                self._report(service, failed)
            await asyncio.sleep(PAUSE)

    async def find(self, service: str, path: str, kind: str, **wanted: object) -> Object | None:
        """The first object in the list at `path` with all these values, in the order of the IDs; None without one."""
        listed = (await self.ask(service, "GET", path, 200))[f"{kind}s"]
        matching = [each for each in listed if all(each.get(name) == value for name, value in wanted.items())]
        return min(matching, key=lambda each: str(each["id"]), default=None)

    async def ensure(self, service: str, path: str, kind: str, wanted: Object, *, like: tuple[str, ...]) -> Object:
        """The existing object that has the same values for the keys `like`, or a new one.

        Raises:
            Failed: the service rejected the request, or had trouble for too long.
        """
        values = {name: wanted[name] for name in like}
        given_up = time.monotonic() + STALL_TIMEOUT
        while True:
            if found := await self.find(service, path, kind, **values):
                return found
            try:
                body = wanted if service == "image" else {kind: wanted}  # Glance doesn't wrap its objects
                answer = await self.once(service, "POST", path.partition("?")[0], 200, 201, 202, json=body)
                self.say(f"{kind.replace('_', ' ')} {wanted.get('name', '')}".rstrip())
                return dict(answer.get(kind, answer))
            except Failed as failed:
                if failed.status == CONFLICT and (found := await self.find(service, path, kind, **values)):
                    return found
                if _is_rejected(failed) or time.monotonic() > given_up:
                    raise
                self._report(service, failed)
                if failed.status in UNCLEAR and (found := await self._appears(service, path, kind, values)):
                    return found
            await asyncio.sleep(PAUSE)

    async def _appears(self, service: str, path: str, kind: str, values: Object) -> Object | None:
        """Looks for an object after a request without a clear answer."""
        end = time.monotonic() + LONGEST_REQUEST
        while time.monotonic() < end:
            if found := await self.find(service, path, kind, **values):
                return found
            await asyncio.sleep(PAUSE)
        return None

    async def follow(
        self, service: str, path: str, kind: str, until: tuple[str, ...], shown: tuple[str, ...] = ("status",)
    ) -> Object:
        """Waits until an object has one of these states, or doesn't exist any more (`{}`).

        It waits as long as the object changes. Raises HostError if it doesn't for a long time.
        """
        last: tuple[Any, ...] = ()
        patience = Patience(STALL_TIMEOUT)
        while True:
            try:
                found = dict((await self.ask(service, "GET", path, 200))[kind])
            except Failed as failed:
                if failed.status == 404:
                    return {}
                raise
            state = tuple(found.get(name) for name in shown)
            if state != last:
                last = state
                patience.saw(state)
                self.say(f"{kind}: {', '.join(str(word).lower() for word in state if word)}")
            if found["status"] in until:
                return found
            if patience.is_over:
                raise HostError(
                    f"the {kind} has been {found['status']} for {STALL_TIMEOUT / 60:.0f} minutes",
                    where=service,
                    todo="Look into the journal of the service. Then run the same command again.",
                )
            await asyncio.sleep(PAUSE)

    async def once(self, service: str, method: str, path: str, *expected: int, **more: Any) -> Object:
        """Sends a request once, or twice if the token has expired."""
        for is_last in (False, True):
            token = await self._tokens.get()
            try:
                response = await self._clients[service].ask(method, path, *expected, token=token, **more)
                return dict(response.json()) if response.content else {}
            except Failed as failed:
                self._tokens.forget_rejected(failed)
                if is_last or failed.status != rest.UNAUTHORIZED:
                    raise
        raise AssertionError("unreachable: the second attempt returns or raises")

    def _report(self, service: str, failed: Failed) -> None:
        self.say(f"{service} has trouble, so the request is repeated: {failed.detail}")

    async def close(self) -> None:
        """Closes all connections."""
        for client in self._clients.values():
            await client.close()


@contextlib.asynccontextmanager
async def connected(
    services: Mapping[str, ServiceDesign],
    password: str,
    authority: Path,
    progress: Progress,
    means: str = "The first server isn't complete.",
) -> AsyncIterator[Cloud]:
    """A cloud, for the block. Requests that fail for good raise HostError, with `means` as the consequence."""
    cloud = Cloud(services, password, authority, progress)
    try:
        yield cloud
    except Failed as failed:
        raise HostError(
            failed.detail,
            means=means,
            todo="`quorate status` shows the state of the cluster. Run the same command again: it continues from here.",
        ) from failed
    finally:
        await cloud.close()


def _is_rejected(failed: Failed) -> bool:
    """Whether another attempt would fail, too."""
    return failed.status is not None and 400 <= failed.status < 500 and failed.status not in TRANSIENT
