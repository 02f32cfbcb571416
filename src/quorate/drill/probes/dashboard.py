"""The Dashboard probe: it logs in through the form, and each session must remain valid.

Sessions are the only data that Horizon stores. The process saves their cookies beside its record, in a file with mode
0600. After the fault the drill opens a page with each cookie, and then deletes the file.
"""

import contextlib
import json
import os
import secrets
import ssl
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

import httpx

from quorate.drill.clients import load
from quorate.drill.clients.ledger import Found
from quorate.drill.clients.load import Operation
from quorate.drill.clients.probe import Probe, ProbeContext
from quorate.drill.clients.record import Outcome, Write
from quorate.drill.probes import rest
from quorate.drill.probes.rest import NOT_SENT
from quorate.errors import HostError

LOGIN, LOGOUT, PRIVATE = "/auth/login/", "/auth/logout/", "/identity/"
"""The log-in form, the end of a session, and a page that needs one."""
SESSION, CSRF = "sessionid", "csrftoken"
"""Django's cookies: the session, and the token against forged requests."""
DRILL_TIMEOUT = 120.0
"""Seconds for a response to the drill's own requests, before and after the load."""


@dataclass(frozen=True, kw_only=True)
class Config(rest.Config):
    """The configuration of the process."""

    sessions: str
    """The path of the file for cookies. Each line is a JSON list of number and cookie."""


def client(
    url: str, authority: str, timeout: float, connect_timeout: float = rest.CONNECT_TIMEOUT
) -> httpx.AsyncClient:
    """An HTTP client without a session."""
    return httpx.AsyncClient(
        base_url=url,
        verify=ssl.create_default_context(cafile=authority),
        timeout=httpx.Timeout(timeout, connect=connect_timeout),
        trust_env=False,
    )


class Client:
    """The client in the probe's process."""

    def __init__(self, config: Config) -> None:
        self._config = config
        self._sessions = os.open(config.sessions, os.O_CREAT | os.O_EXCL | os.O_WRONLY | os.O_APPEND, 0o600)

    async def open(self) -> None:
        """Nothing to open: each operation uses a new HTTP client."""

    async def perform(self, operation: Operation) -> Write:
        """Logs in and saves the cookie."""
        config = self._config
        async with client(config.url, config.authority, config.timeout, config.connect_timeout) as browser:
            try:
                form = await browser.get(LOGIN)
            except httpx.HTTPError as error:
                return operation.finish(Outcome.REFUSED, f"no form: {error!r}")
            if CSRF not in form.cookies:
                return operation.finish(Outcome.REFUSED, f"no form: {form.status_code}")
            form_data = {
                "csrfmiddlewaretoken": form.cookies[CSRF],
                "username": "admin",
                "password": config.password,
                "region": "default",
            }
            operation.mark_sent()
            try:
                answer = await browser.post(LOGIN, data=form_data, headers={"Referer": str(form.url)})
            except NOT_SENT as error:
                return operation.finish(Outcome.REFUSED, repr(error))
            except httpx.HTTPError as error:
                return operation.finish(Outcome.UNKNOWN, repr(error))
        if answer.status_code != httpx.codes.FOUND or SESSION not in answer.cookies:
            return operation.finish(Outcome.UNKNOWN, f"no session: {answer.status_code}")
        os.write(self._sessions, f"{json.dumps([operation.number, answer.cookies[SESSION]])}\n".encode())
        return operation.finish(Outcome.ACKNOWLEDGED)

    async def close(self) -> None:
        """Closes the file."""
        os.close(self._sessions)


class Dashboard(Probe):
    """The drill's part. It opens a page with each session."""

    module, what, rate, rate_alone, writes = __name__, "sessions", 0.5, 1.0, True

    def __init__(self, context: ProbeContext) -> None:
        super().__init__(context)
        self._url = rest.url(context.service)
        self._sessions = context.folder / "dashboard.sessions"

    def config(self, rate: float) -> Config:
        """See `Probe`."""
        return Config(**rest.common(self._context, rate), sessions=str(self._sessions))

    async def prepare(self) -> None:
        """Checks that the service answers."""
        with self._as_host_error():
            (await self._get(LOGIN)).raise_for_status()

    async def read_back(self) -> Found:
        """The numbers of all sessions that are still valid."""
        sessions = _read(self._sessions)

        async def is_valid(cookie: str) -> bool:
            answer = await self._get(PRIVATE, cookie)
            return LOGIN not in urlsplit(answer.headers.get("Location", "")).path and answer.status_code < 400

        with self._as_host_error():
            valid = await rest.bounded(*(is_valid(cookie) for _, cookie in sessions))
        return Found([number for (number, _), still_valid in zip(sessions, valid, strict=True) if still_valid])

    async def revoke_access(self) -> None:
        """Deletes the cookies, which give administrator access."""
        self._sessions.unlink(missing_ok=True)

    async def erase(self) -> None:
        """Logs out, which deletes the sessions."""
        with self._as_host_error():
            await rest.bounded(*(self._log_out(cookie) for _, cookie in _read(self._sessions)))

    async def _log_out(self, cookie: str) -> None:
        """Django accepts any token against forged requests that is also in a cookie."""
        token = secrets.token_hex(16)
        headers = {"Cookie": f"{SESSION}={cookie}; {CSRF}={token}", "X-CSRFToken": token}
        async with client(self._url, str(self._context.authority), DRILL_TIMEOUT) as browser:
            await browser.post(LOGOUT, headers={**headers, "Referer": str(browser.base_url)})

    async def _get(self, path: str, cookie: str | None = None) -> httpx.Response:
        """Uses a new client, because each answer sets cookies."""
        async with client(self._url, str(self._context.authority), DRILL_TIMEOUT) as browser:
            return await browser.get(path, headers=None if cookie is None else {"Cookie": f"{SESSION}={cookie}"})

    @contextlib.contextmanager
    def _as_host_error(self) -> Iterator[None]:
        try:
            yield
        except httpx.HTTPError as error:
            raise HostError(repr(error), where=self._url) from error


def _read(file: Path) -> list[tuple[int, str]]:
    return [(number, cookie) for number, cookie in map(json.loads, file.read_text().splitlines())]


if __name__ == "__main__":
    load.main("dashboard", Client, Config)
