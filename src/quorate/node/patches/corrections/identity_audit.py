"""Writes Keystone's logins and changes to the audit trail.

Its own notifications leave out unknown users, application credentials, roles on the system, and refused changes.
"""

import contextlib
import re
import socket
import sys
from importlib import import_module
from typing import Any

from quorate.node.patches.targets import wraps
from quorate.node.shared import trail

LOGIN = "quorate.login"
"""The WSGI variable with the fields of a login."""
ASSIGNMENT = r"/(users|groups)/[^/]+/roles/"
MEMBERSHIP = r"/groups/[^/]+/users/"
EVENTS = {
    ("PUT", ASSIGNMENT): "grant",
    ("DELETE", ASSIGNMENT): "revoke",
    ("PUT", MEMBERSHIP): "join",
    ("DELETE", MEMBERSHIP): "leave",
    ("POST", r"^/v3/(auth/tokens|ec2tokens|s3tokens|OS-OAUTH2/token)$"): "login",
    ("DELETE", r"^/v3/auth/tokens$"): "logout",
}
MANAGERS = {"role": "role", "user": "identity", "group": "identity", "project": "resource", "domain": "resource"}
TIMEOUT = 0.5
"""Seconds for which a request waits for a journal."""


@wraps("flask.app", "Flask.full_dispatch_request(self)")
def _recorded(dispatch: Any, self: Any) -> Any:
    request, response = import_module("flask").request, None
    try:
        response = dispatch(self)
        return response
    finally:
        if request.method not in ("GET", "HEAD", "OPTIONS") or LOGIN in request.environ:
            _record(request, response)


@wraps("keystone.api._shared.authentication", "authenticate_for_token(auth)")
def _attempted(authenticate: Any, auth: Any = None) -> Any:
    claims = [_at(auth, "identity", method) for method in ("password", "totp", "application_credential")]
    users = [_at(each, "user") for each in claims]
    _note(
        user=_labels(*users), domain=_labels(*(_at(each, "domain") for each in users)), credential=_labels(claims[-1])
    )
    return authenticate(auth)


@wraps("keystone.token.provider", "Manager.issue_token(self, user_id, ...)")
def _issued(issue: Any, *arguments: Any, **options: Any) -> Any:
    token = issue(*arguments, **options)
    _note(user=token.user["name"], domain=token.user_domain["name"], user_id=token.user_id, project_id=token.project_id)
    _note(methods=",".join(token.methods), trust=token.trust_id)
    return token


def _note(**fields: object) -> None:
    import_module("flask").request.environ.setdefault(LOGIN, {}).update(fields)


def _record(request: Any, response: Any) -> None:
    status = 500 if response is None else response.status_code
    is_done, context = status < 400, request.environ.get("keystone.oslo_request_context")
    if is_done and request.path == "/v3/s3tokens":  # a gateway asks for each request to the object store
        return
    known = (
        name for (method, path), name in EVENTS.items() if method == request.method and re.search(path, request.path)
    )
    event, journal = "login" if LOGIN in request.environ else next(known, "change"), trail.LOGINS
    fields = {"result": "ok" if is_done else f"failed:{status}", "client": request.remote_addr}
    if event == "login":
        fields |= request.environ.get(LOGIN, {})
    else:
        fields |= {
            "by": context.user_name,
            "by_id": context.user_id,
            **(_objects(request, response) if is_done else {}),
        }
        fields |= {"method": request.method, "path": request.path}
        if is_done and event != "logout" and (event != "change" or {"admin", "manager"} & {*context.roles}):
            journal = trail.CHANGES
    _write(journal, trail.entry(event, **fields, request=request.environ.get("openstack.request_id")))


def _objects(request: Any, response: Any) -> dict[str, object]:
    """The names of what a request has changed. No other values, because they can be secrets."""
    found: dict[str, object] = {}
    providers = import_module("keystone.common.provider_api").ProviderAPIs
    for kind, manager in MANAGERS.items():
        if key := _at(request.view_args, f"{kind}_id"):
            with contextlib.suppress(Exception):  # it may be deleted, and the path has its ID
                found[kind] = getattr(getattr(providers, f"{manager}_api"), f"get_{kind}")(key)["name"]
    if request.method == "POST":
        made = _only_value(response.get_json(silent=True))
        found |= {"name": made.get("name"), "id": made.get("id")}
    elif request.method == "PATCH":
        found["fields"] = ",".join(_only_value(request.get_json(silent=True)))
    return found


def _only_value(body: object) -> dict[str, Any]:
    """The object in a body such as `{"user": {...}}`."""
    return next((each for each in body.values() if isinstance(each, dict)), {}) if isinstance(body, dict) else {}


def _at(value: Any, *keys: str) -> Any:
    """A part of a client's JSON, which can have any shape."""
    for key in keys:
        value = value.get(key) if isinstance(value, dict) else None
    return value


def _labels(*references: object) -> str:
    """All names and IDs, so that an unused one can't hide the one that Keystone has tried."""
    found = (_at(each, key) for each in references for key in ("name", "id"))
    return ",".join(sorted({str(each) for each in found if each}, key=len))


def _write(journal: str, text: str) -> None:
    for path in trail.sockets(journal):
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.settimeout(TIMEOUT)
            sender.connect(path)
            sender.send(f"<86>{trail.IDENTITY}: {text}".encode())  # authpriv.info
            return
    print(f"ERROR: no journal has taken this entry of the audit trail: {text}", file=sys.stderr)
