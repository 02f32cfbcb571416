"""Common parts of the probes for HTTP services: timed requests through the front, and their outcomes.

Each request opens a new connection, like a command-line client, so that no connection to a lost server remains. The
front's certificate is verified. Proxy settings in the environment are ignored.
"""

import asyncio
import ssl
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Generic, TypeVar

import httpx

from quorate.drill.clients import load
from quorate.drill.clients.load import Operation
from quorate.drill.clients.probe import ProbeContext
from quorate.drill.clients.record import Outcome, Write

if TYPE_CHECKING:
    from quorate.design.model import ServiceDesign

CONNECT_TIMEOUT = 1.0
"""Seconds to establish TCP and TLS. No host answers while an address moves. A probe then tries again until its
time-out, as the kernel does for OpenStack's clients. The kernel's growing pauses would blur the end of an outage."""
TIMEOUT = 60.0
"""Seconds that a client waits for a response, or for its next part, as long as the front waits for a service."""
IN_FLIGHT = 30
"""Requests that wait for the database at the same time. With more of them, a slow service might never catch up."""
ADMIN = "identity-admin"
"""The name of the secret with the administrator's password."""
UNAUTHORIZED = 401
TOKEN_HEADER = "X-Auth-Token"  # noqa: S105  (a header's name)

NOT_SENT = (httpx.ConnectError, httpx.ConnectTimeout, httpx.PoolTimeout)
"""Errors before any byte of the request was sent. A failed TLS handshake is a `ConnectError`."""
PERHAPS_DONE = frozenset({408, 409})
"""Client errors that don't prove a rejection. 409 means that the object exists: the service itself may have repeated a
transaction whose commit was not answered."""


@dataclass(frozen=True, kw_only=True)
class Config(load.Config):
    """The common configuration. `common` fills it in."""

    url: str
    identity_url: str
    password: str = field(repr=False)
    """The administrator's password."""
    authority: str
    timeout: float = TIMEOUT
    connect_timeout: float = CONNECT_TIMEOUT
    in_flight: int = IN_FLIGHT


Configured = TypeVar("Configured", bound=Config)


def url(service: "ServiceDesign") -> str:
    """The URL of a service for its clients."""
    return f"https://{service.address}:{service.port}"


def common(context: ProbeContext, rate: float) -> dict[str, Any]:
    """The fields of `Config`, to which a probe adds its own."""
    return {
        "url": url(context.service),
        "identity_url": url(context.services["identity"]),
        "password": context.secret(ADMIN),
        "authority": str(context.authority),
        "output": str(context.record),
        "rate": rate,
    }


class Failed(Exception):
    """A request without the expected response."""

    def __init__(self, outcome: Outcome, detail: str, status: int | None = None) -> None:
        super().__init__(detail)
        self.outcome, self.detail, self.status = outcome, detail, status


class Rest:
    """An HTTP client of one service."""

    def __init__(
        self, url: str, authority: str, timeout: float = TIMEOUT, connect_timeout: float = CONNECT_TIMEOUT
    ) -> None:
        self.url, self._timeout = url, timeout
        self._client = httpx.AsyncClient(
            verify=ssl.create_default_context(cafile=authority),
            timeout=httpx.Timeout(timeout, connect=connect_timeout),
            limits=httpx.Limits(max_keepalive_connections=0),
            trust_env=False,
        )

    async def ask(self, method: str, path: str, *expected: int, token: str = "", **more: Any) -> httpx.Response:
        """Sends one request. `more` goes to httpx: `json`, `content`, `headers`.

        Raises:
            Failed: no response, or one with an unexpected status.
        """
        headers = {**more.pop("headers", {}), **({TOKEN_HEADER: token} if token else {})}
        try:
            response = await self._send(method, path, headers=headers, **more)
        except NOT_SENT as error:
            raise Failed(Outcome.REFUSED, f"{method} {path} was not sent: {error!r}") from error
        except httpx.HTTPError as error:
            raise Failed(Outcome.UNKNOWN, f"{method} {path}: {error!r}") from error
        status = response.status_code
        if status not in expected:
            refused = 400 <= status < 500 and status not in PERHAPS_DONE
            outcome = Outcome.REFUSED if refused else Outcome.UNKNOWN
            raise Failed(outcome, f"{method} {path}: {status} {response.text[:200]}", status)
        return response

    async def _send(self, method: str, path: str, **more: Any) -> httpx.Response:
        deadline = time.monotonic() + self._timeout
        while True:
            try:
                return await self._client.request(method, f"{self.url}{path}", **more)
            except httpx.ConnectTimeout:
                if time.monotonic() > deadline:
                    raise

    async def close(self) -> None:
        """Closes all connections."""
        await self._client.aclose()


async def issue_token(identity: Rest, password: str) -> str:
    """Gets a token for the administrator by password. Raises Failed."""
    user = {"name": "admin", "domain": {"id": "default"}, "password": password}
    wanted = {
        "auth": {
            "identity": {"methods": ["password"], "password": {"user": user}},
            "scope": {"project": {"name": "admin", "domain": {"id": "default"}}},
        }
    }
    response = await identity.ask("POST", "/v3/auth/tokens", 201, json=wanted)
    return response.headers["X-Subject-Token"]


class Client(Generic[Configured]):
    """The base class for clients in a probe's process that need a token. Subclasses add `perform`."""

    def __init__(self, config: Configured) -> None:
        self._config = config
        self._rest = Rest(config.url, config.authority, config.timeout, config.connect_timeout)
        self._identity = Rest(config.identity_url, config.authority, config.timeout, config.connect_timeout)
        self._reused, self._lock = "", asyncio.Lock()

    async def _token(self) -> str:
        """A token that is reused until it is rejected, as services do. Raises Failed."""
        async with self._lock:
            self._reused = self._reused or await issue_token(self._identity, self._config.password)
            return self._reused

    def _forget_rejected(self, failed: Failed) -> None:
        """Call this after a failed request: if its token was rejected, the next request gets a new one."""
        if failed.status == UNAUTHORIZED:
            self._reused = ""

    async def write(self, operation: Operation, method: str, path: str, *expected: int, **more: Any) -> Write:
        """Performs an operation that is one request with a token."""
        try:
            token = await self._token()
        except Failed as failed:
            return operation.finish(Outcome.REFUSED, f"no token: {failed.detail}")
        operation.mark_sent()
        try:
            await self._rest.ask(method, path, *expected, token=token, **more)
        except Failed as failed:
            self._forget_rejected(failed)
            return operation.finish(failed.outcome, failed.detail)
        return operation.finish(Outcome.ACKNOWLEDGED)

    async def open(self) -> None:
        """Nothing to open: each request opens its own connection."""

    async def close(self) -> None:
        """Closes all connections."""
        await self._rest.close()
        await self._identity.close()


async def bounded(*coroutines: Any, limit: int = 4) -> list[Any]:
    """Runs coroutines, at most `limit` at the same time, and returns their results."""
    room = asyncio.Semaphore(limit)

    async def run(coroutine: Any) -> Any:
        async with room:
            return await coroutine

    return await asyncio.gather(*map(run, coroutines))
