"""The page of `quorate serve`.

Requests get the last overview, and never wait for a host. The hosts are read only while a browser asks.
"""

import asyncio
import contextlib
import functools
import ipaddress
import threading
from datetime import UTC, datetime
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from importlib import resources

from jinja2 import Environment, StrictUndefined, Template

from quorate.design.model import Design
from quorate.errors import QuorateError
from quorate.monitoring import overview
from quorate.monitoring.overview import Overview
from quorate.node.health.paths import listed
from quorate.site import Site

EVERY = 3.0
OLD = 15.0
"""Seconds after which the page marks its content as outdated."""
FILES = {"/page.css": "text/css", "/page.js": "text/javascript"}
POLICY = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; frame-ancestors 'none'"


def page(design: Design, found: Overview | None, problem: str = "") -> str:
    """The HTML."""
    age = (datetime.now(UTC) - found.time).total_seconds() if found else 0
    return _template().render(
        design=design,
        found=found,
        problem=problem,
        age=age,
        old=OLD,
        listed=listed,
    )


@functools.cache
def _template() -> Template:
    return Environment(autoescape=True, undefined=StrictUndefined, trim_blocks=True).from_string(_text("page.html.j2"))


def _text(name: str) -> str:
    return resources.files(__package__).joinpath(name).read_text(encoding="utf-8")


class Server(ThreadingHTTPServer):
    """Listens from its creation. Raises OSError."""

    def __init__(self, site: Site, address: str, port: int) -> None:
        super().__init__((address, port), _Handler)
        self.site, self.names = site, ("localhost", address.lower())
        self.found: Overview | None = None
        self.problem = ""
        self.is_wanted = True

    async def run(self) -> None:
        """Answers requests, and reads the hosts, for ever."""
        threading.Thread(target=self.serve_forever, daemon=True).start()
        try:
            async with self.site.hosts() as hosts:
                while True:
                    if self.is_wanted:
                        self.is_wanted = False
                        try:
                            self.found, self.problem = await overview.look(self.site, hosts, self.found), ""
                        except QuorateError as error:
                            self.problem = str(error)
                    await asyncio.sleep(EVERY)
        finally:
            self.shutdown()


class _Handler(BaseHTTPRequestHandler):
    server: Server
    timeout = 10

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):
            super().handle()

    def do_GET(self) -> None:
        if not self._names_this_server():
            self.send_error(HTTPStatus.MISDIRECTED_REQUEST, "Use the address of --listen")
        elif self.path in FILES:
            self._send(FILES[self.path], _text(self.path[1:]))
        elif self.path == "/":
            self.server.is_wanted = True
            self._send("text/html", page(self.server.site.design, self.server.found, self.server.problem))
        else:
            self.send_error(HTTPStatus.NOT_FOUND)

    def _names_this_server(self) -> bool:
        """Otherwise any web site could read the page, through a DNS name of its own for this address."""
        name = self.headers.get("Host", "").partition(":")[0].lower()
        with contextlib.suppress(ValueError):
            return bool(ipaddress.ip_address(name))
        return name in self.server.names

    def _send(self, kind: str, text: str) -> None:
        self.send_response(HTTPStatus.OK)
        self.send_header("Content-Type", f"{kind}; charset=utf-8")
        self.send_header("Content-Security-Policy", POLICY)
        self.send_header("Cache-Control", "no-store")
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_: object, **__: object) -> None:
        """A browser asks every two seconds."""
