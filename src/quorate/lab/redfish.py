"""A Redfish service for one power switch: the part of the standard that fence_redfish uses, over TLS."""

import base64
import contextlib
import json
import socketserver
import ssl
import time
from collections.abc import Callable
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from typing import Any, Protocol

from quorate.lab.spec import BmcSpec

ROOT = "/redfish/v1"
SYSTEMS = f"{ROOT}/Systems"
SYSTEM = f"{SYSTEMS}/1"
RESET = f"{SYSTEM}/Actions/ComputerSystem.Reset"
ACTIONS = {"On": "on", "ForceOff": "off"}


class Switch(Protocol):
    """A BMC or an outlet."""

    def get_power_state(self) -> str:
        """`on` or `off`."""

    def switch(self, action: str, client: str) -> None:
        """Carries out a client's request, `on` or `off`."""


class Redfish(socketserver.ThreadingTCPServer):
    """The server. `password` looks up that of a user, and each answer takes `seconds`."""

    allow_reuse_address = daemon_threads = True

    def __init__(
        self, spec: BmcSpec, switch: Switch, password: Callable[[str], str | None], seconds: Callable[[], float]
    ) -> None:
        self.switch, self.password, self.seconds = switch, password, seconds
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._tls.load_cert_chain(str(spec.certificate))
        super().__init__((str(spec.address), spec.port or 443), _Request)

    def finish_request(self, request: Any, client_address: Any) -> None:
        """Begins TLS in the request's own thread, because a client may lose its power during the handshake."""
        request.settimeout(60)
        with contextlib.suppress(OSError), self._tls.wrap_socket(request, server_side=True) as connection:
            super().finish_request(connection, client_address)


class _Request(BaseHTTPRequestHandler):
    server: Redfish

    def do_GET(self) -> None:
        time.sleep(self.server.seconds())
        try:
            answer = self._answer(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        except (ValueError, KeyError, TypeError):
            answer = HTTPStatus.BAD_REQUEST
        body = json.dumps(answer if isinstance(answer, dict) else {"error": {"message": answer.phrase}}).encode()
        self.send_response_only(HTTPStatus.OK if isinstance(answer, dict) else answer)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET  # noqa: N815

    def _answer(self, body: bytes) -> dict[str, Any] | HTTPStatus:
        request, switch = (self.command, self.path.rstrip("/")), self.server.switch
        if request == ("GET", ROOT):  # needs no log-in
            return {"Systems": {"@odata.id": SYSTEMS}}
        login = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic "))
        user, _, password = login.decode().partition(":")
        if self.server.password(user) != password:
            return HTTPStatus.UNAUTHORIZED
        if request == ("GET", SYSTEMS):
            return {"Members": [{"@odata.id": SYSTEM}]}
        if request == ("GET", SYSTEM):
            actions = {"#ComputerSystem.Reset": {"target": RESET, "ResetType@Redfish.AllowableValues": [*ACTIONS]}}
            return {"PowerState": switch.get_power_state().title(), "Actions": actions}
        if request == ("POST", RESET):
            switch.switch(ACTIONS[json.loads(body)["ResetType"]], self.client_address[0])
            return {}
        return HTTPStatus.NOT_FOUND
