"""The nodes' client of OpenStack's APIs.

It has one rule for a request without success. While its patience lasts, it repeats a request that has reached no
service. After an unclear answer it repeats only an idempotent one: the service may have done the first.
"""

from __future__ import annotations

import http.client
import json
import ssl
import time

from quorate.node.shared import owner
from quorate.node.shared.errors import Failed
from quorate.node.shared.waiting import polls

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Mapping
    from typing import Any

VERSIONS = {"compute": "2.53"}
"""The first in which a service has an ID that is unique in all cells."""
NOT_SENT, NO_ANSWER = -1, 0
"""Stand for an HTTP status."""
NOT_DONE = (NOT_SENT, 429, 503)
"""A service that is still starting, or overloaded."""
UNCLEAR = (NO_ANSWER, 502, 504)
TOKENS = "/v3/auth/tokens"
TIMEOUT, PAUSE = 60.0, 0.5
"""Seconds for one request, and until it is repeated."""


class Rejected(Failed):
    """An API has answered with an error that lasts."""

    def __init__(self, message: str, status: int) -> None:
        super().__init__(message)
        self.status = status


class Cloud:
    """The APIs. The request has their URLs by name, the path of their `authority`, and seconds of `patience`."""

    def __init__(self, request: Mapping[str, Any]) -> None:
        self.urls = request
        self.deadline = time.monotonic() + request["patience"]
        self.trusted = ssl.create_default_context(cafile=request["authority"])
        self.token = ""

    def connect(self, service: str) -> http.client.HTTPConnection:
        """A connection for one request, to the address of all clients."""
        address = self.urls[service].removeprefix("https://")
        connection = http.client.HTTPSConnection(address, timeout=TIMEOUT, context=self.trusted)
        connection.connect()
        return connection

    def log_in(self, password: str, name: str = "admin", project: str = "admin", domain: str = "") -> None:
        """Gets a token. The default domain has the project, and the user unless `domain` names another.

        Without a project the token has no scope, and the user needs no role.
        """
        default = {"id": "default"}
        user = {"name": name, "domain": {"name": domain} if domain else default, "password": password}
        scope = {"scope": {"project": {"name": project, "domain": default}}} if project else {}
        body = {"auth": {"identity": {"methods": ["password"], "password": {"user": user}}, **scope}}
        self.token = self.ask("identity", "POST", TOKENS, body)[0]["X-Subject-Token"]

    def ask(
        self, service: str, method: str, path: str, body: object = None, version: str = ""
    ) -> tuple[http.client.HTTPMessage, Any]:
        """The headers and the JSON content of the answer. Raises `Failed` for an error, at last after `patience`."""
        headers = {"Content-Type": "application/json", "Accept": "application/json", "X-Auth-Token": self.token}
        if version := version or VERSIONS.get(service, ""):
            headers["OpenStack-API-Version"] = f"{service} {version}"
        content = None if body is None else json.dumps(body).encode()
        request, is_read = f"{method} {path.partition('?')[0]}", method in ("GET", "HEAD") or path == TOKENS
        for _ in polls(self.deadline - time.monotonic(), PAUSE):
            status = NOT_SENT
            try:
                connection, status = self.connect(service), NO_ANSWER
                try:
                    connection.request(method, path, content, headers)
                    answer = connection.getresponse()
                    status, text = answer.status, answer.read()
                finally:
                    connection.close()
            except (OSError, http.client.HTTPException) as error:
                why = str(error) or type(error).__name__
            else:
                if status < http.client.MULTIPLE_CHOICES:
                    return answer.headers, json.loads(text) if text else None
                if (method, status) == ("DELETE", http.client.NOT_FOUND):  # as after an earlier attempt
                    return answer.headers, None
                why = f"HTTP status {status} {reason(text)}".strip()
            is_failed_read = is_read and status == http.client.INTERNAL_SERVER_ERROR  # as without a database
            if status not in (*NOT_DONE, *UNCLEAR) and not is_failed_read:
                raise Rejected(f"{service} refuses {request}: {why}", status)
            if status in UNCLEAR and not is_read and method not in ("PUT", "DELETE"):
                raise Failed(f"{service} doesn't answer: {why}. {request} may have been done, so it isn't repeated")
        raise Failed(f"{service} doesn't answer: {why}")


class LocalIdentity(Cloud):
    """Identity on this node. If another user's program has its port, requests raise `owner.Stranger`."""

    def __init__(self, patience: float, timeout: float) -> None:
        super().__init__({"patience": patience, "authority": owner.IDENTITY.authority})
        self._timeout = timeout

    def connect(self, service: str) -> http.client.HTTPConnection:
        """A verified connection for one request: uWSGI closes it after its answer, without announcing that."""
        connection = http.client.HTTPConnection("localhost")
        connection.sock = owner.IDENTITY.connect(self._timeout)
        return connection


def reason(text: bytes) -> str:
    """The message of an API's error: `{"conflictingRequest": {"message": ...}}`, or `{"errors": [{"detail": ...}]}`."""
    try:
        (found,) = json.loads(text).values()
        found = found[0] if isinstance(found, list) else found
        return str(found.get("message") or found.get("detail", ""))
    except (ValueError, AttributeError, IndexError):
        return ""
