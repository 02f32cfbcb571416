"""The settings that a cluster file adds to a service, in the service's own terms.

Quorate sets some of them itself, because the service's failover depends on them. A site can't change those. Tables
beside the blueprints have the reasons. A refused setting becomes a `Problem` of the design, which continues with
Quorate's value. So even a caller that ignores the problems gets a design that works.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from quorate.cluster.findings import Path, Problem, Severity, quoted
from quorate.cluster.releases import DEFAULT, Release
from quorate.services.parts import File

SECRET = "settings-"  # noqa: S105
"""The beginning of the names of secrets in own settings: `{secret: ldap}` is `secrets/settings-ldap`."""


class Default(str):
    """A value that a site may change by its own settings."""

    __slots__ = ()


@dataclass(frozen=True, kw_only=True)
class WithOwnSettings(File):
    """A file whose own settings a host tests before it gets the file (`quorate.steps.host.own_settings`)."""

    tested_by: str
    """A program of `quorate.node`."""
    user: str
    """The system user that runs it."""
    request: Mapping[str, object] = field(hash=False)
    """For that program, without secrets."""
    release: Release = DEFAULT
    """The release whose Python runs it."""


def plain(value: object) -> str:
    """A text, a number, true or false as text."""
    return str(value).lower() if isinstance(value, bool) else str(value)


def secret_in_file(path: Path, value: object) -> Iterator[Problem]:
    """The problem of a password that is written into the cluster file."""
    name = str(path[-1])
    is_secret = re.search(r"(password|passwd|passphrase|default_pass|secret|(secret|access|fixed)_?key)$", name.lower())
    if isinstance(value, str) and value and (is_secret or re.search(r"://[^/\s:@]*:[^/\s@]+@", value)):
        what = f"a cluster file must not contain secrets such as the value of {quoted(name)}"
        means = "Cluster files are copied, mailed and committed. Secrets are in a private folder beside the file."
        todo = f"Write `{name}: {{secret: NAME}}`, and the value into the file `{SECRET}NAME` in that folder."
        yield Problem("secret-in-file", path, what, means, todo, at_key=True)


def risk(path: Path, means: str, todo: str = "Remove it, unless your site has prepared for that.") -> Problem:
    """The warning about a value that harms most clouds."""
    what = f"this value of {quoted(path[-1])} can break the cloud"
    return Problem("risky-setting", path, what, means, todo, severity=Severity.WARNING)


def refusal(path: Path, because: str) -> Problem:
    """The problem of an option that only Quorate may set."""
    what = f"{quoted(path[-1])} can't be changed in the cluster file"
    return Problem("protected-setting", path, what, because, "Remove it.", at_key=True)
