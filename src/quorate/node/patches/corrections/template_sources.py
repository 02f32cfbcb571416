"""Keeps the URLs of Heat's users away from the site's networks: those of templates, and of remote stacks.

Each connection is checked, so each redirect is. It goes to the checked address, so a name can't change in between.
Only IPv4 is used, because the cluster file doesn't tell which IPv6 addresses are the site's.
"""

import contextlib
import json
import socket
from collections.abc import Iterator
from contextvars import ContextVar
from importlib import import_module
from ipaddress import IPv4Address, IPv4Network
from typing import Any
from weakref import WeakSet

from quorate.node.patches.targets import wraps

RULES = "/etc/heat/quorate-sources.json"
"""The `allowed` networks, the site's `own` ones, and the `names` of its fence devices. It is read on each use."""

_is_for_user: ContextVar[bool] = ContextVar("is_for_user", default=False)
_remote_sessions: WeakSet[Any] = WeakSet()


class Forbidden(Exception):
    """It is no OSError, whose text the libraries would replace."""


def is_allowed(address: str) -> bool:
    """The smallest network with the address decides. Without one, it must be public."""
    with open(RULES, encoding="utf-8") as file:
        rules = json.load(file)
    for name in rules["names"]:
        with contextlib.suppress(socket.gaierror):
            rules["own"] += _resolve(name)
    target = IPv4Address(address)
    listed = ((IPv4Network(each), kind == "allowed") for kind in ("own", "allowed") for each in rules[kind])
    matches = [(network.prefixlen, allows) for network, allows in listed if target in network]
    return max(matches)[1] if matches else target.is_global


def _resolve(name: str) -> list[str]:
    return [str(each[4][0]) for each in socket.getaddrinfo(name, 0, socket.AF_INET, socket.SOCK_STREAM)]


@contextlib.contextmanager
def _for_user() -> Iterator[None]:
    before = _is_for_user.set(True)
    try:
        yield
    finally:
        _is_for_user.reset(before)


@wraps("heat.common.urlfetch", "get(url, ...)")
def _template(get: Any, *arguments: Any, **options: Any) -> Any:
    try:
        with _for_user():
            return get(*arguments, **options)
    except Forbidden as error:
        raise import_module("heat.common.urlfetch").URLFetchError(str(error)) from None


@wraps("heat.common.auth_plugin", "get_keystone_plugin_loader(auth, keystone_session)")
def _remote_login(log_in: Any, auth: str, keystone_session: Any) -> Any:
    """The stack's later requests use the same session, with URLs from the other cloud's catalogue."""
    _remote_sessions.add(keystone_session.session)
    return log_in(auth, keystone_session)


@wraps("requests.sessions", "Session.send(self, request)")
def _send(send: Any, self: Any, request: Any, **options: Any) -> Any:
    with _for_user() if self in _remote_sessions else contextlib.nullcontext():
        return send(self, request, **options)


@wraps("requests.sessions", "SessionRedirectMixin.get_redirect_target(self, resp)")
def _redirect(target: Any, self: Any, resp: Any) -> Any:
    """`requests` would read the body of a redirect into memory, however long it is."""
    if _is_for_user.get() and resp.is_redirect:
        resp.close()
    return target(self, resp)


@wraps("urllib3.util.connection", "create_connection(address, ...)")
def _connect(connect: Any, address: tuple[str, int], *arguments: Any, **options: Any) -> Any:
    if not _is_for_user.get():
        return connect(address, *arguments, **options)
    host, port = address
    if not (allowed := [*filter(is_allowed, _resolve(host))]):
        raise Forbidden(f"{host} is on an internal network. The cloud's operator can allow it in `template_sources`")
    for each in allowed[:-1]:
        with contextlib.suppress(OSError):
            return connect((each, port), *arguments, **options)
    return connect((allowed[-1], port), *arguments, **options)
