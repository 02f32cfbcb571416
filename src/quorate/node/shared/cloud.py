"""A client of OpenStack's APIs, at the address of all clients."""

from __future__ import annotations

import http.client
import json
import ssl
import time

from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Mapping
    from typing import Any

VERSIONS = {"compute": "2.53"}
"""The first in which a service has an ID that is unique in all cells."""
BUSY = (429, 502, 503, 504)
"""HTTP statuses of a service that is still starting, or overloaded."""
TIMEOUT = 60.0  # for one request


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

    def log_in(self, password: str, name: str = "admin", project: str = "admin") -> None:
        """Gets a token for a user of the default domain."""
        domain = {"id": "default"}
        user = {"name": name, "domain": domain, "password": password}
        scope = {"project": {"name": project, "domain": domain}}
        body = {"auth": {"identity": {"methods": ["password"], "password": {"user": user}}, "scope": scope}}
        self.token = self.ask("identity", "POST", "/v3/auth/tokens", body)[0]["X-Subject-Token"]

    def ask(
        self, service: str, method: str, path: str, body: object = None, version: str = ""
    ) -> tuple[http.client.HTTPMessage, Any]:
        """The headers and the JSON content of the answer. Raises `Failed` for an error, at last after `patience`."""
        headers = {"Content-Type": "application/json", "Accept": "application/json", "X-Auth-Token": self.token}
        if version := version or VERSIONS.get(service, ""):
            headers["OpenStack-API-Version"] = f"{service} {version}"
        content = None if body is None else json.dumps(body).encode()
        address = self.urls[service].removeprefix("https://")
        while True:
            connection = http.client.HTTPSConnection(address, timeout=TIMEOUT, context=self.trusted)
            try:
                connection.request(method, path, content, headers)
                answer = connection.getresponse()
                status, text = answer.status, answer.read()
            except (OSError, http.client.HTTPException) as error:
                status, why = 0, str(error) or type(error).__name__
            else:
                if status < http.client.MULTIPLE_CHOICES:
                    return answer.headers, json.loads(text) if text else None
                why = f"HTTP status {status} {reason(text)}".strip()
            finally:
                connection.close()
            is_failed_read = (method, status) == ("GET", http.client.INTERNAL_SERVER_ERROR)  # as without a database
            if status and status not in BUSY and not is_failed_read:
                raise Rejected(f"{service} refuses {method} {path.partition('?')[0]}: {why}", status)
            if time.monotonic() > self.deadline:
                raise Failed(f"{service} doesn't answer: {why}")
            time.sleep(1)


def reason(text: bytes) -> str:
    """The message of an API's error: `{"conflictingRequest": {"message": ...}}`, or `{"errors": [{"detail": ...}]}`."""
    try:
        (found,) = json.loads(text).values()
        found = found[0] if isinstance(found, list) else found
        return str(found.get("message") or found.get("detail", ""))
    except (ValueError, AttributeError, IndexError):
        return ""
