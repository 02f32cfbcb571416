"""Files of a node, for `host`."""

from __future__ import annotations

import grp
import os
import pwd
import re
import stat

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Callable, Iterable, Sequence
    from typing import Any

ACCOUNT = re.compile(r"""(?:mysql\+pymysql://|^ *"USER": ")(\w+)[:"]""", re.MULTILINE)
USER = re.compile(r"^\[keystone_authtoken\]\n(?:[^\[\n].*\n)*?username = (\S+)$", re.MULTILINE)
"""A service's accounts in its configuration file: in the database, and in Identity."""
DOMAIN = re.compile(r"^stack_user_domain_name = (\S+)$", re.MULTILINE)
"""The domain of Identity with the users that Heat creates."""


def read(path: str) -> str:
    """A file's text, empty if it can't be read."""
    try:
        with open(path, encoding="utf-8", errors="replace") as stream:
            return stream.read()
    except OSError:
        return ""


def has_line(path: str, pattern: str) -> bool:
    """Whether a regular expression matches a line of a file."""
    return bool(re.search(pattern, read(path), re.MULTILINE))


def entries(folder: str) -> list[str]:
    """The names in a folder; none if it can't be read."""
    try:
        return os.listdir(folder)
    except OSError:
        return []


def file(path: str) -> dict[str, Any] | None:
    """A file's hash, mode, owner and time; None if it can't be read."""
    import hashlib  # here, because `status` needs none, and to load OpenSSL takes longer than all other modules

    try:
        with open(path, "rb") as stream:
            about = os.fstat(stream.fileno())
            digest = hashlib.sha256(stream.read()).hexdigest()
    except OSError:
        return None
    return {"sha256": digest, **_access(about), "written": about.st_mtime}


def own(patterns: Iterable[str]) -> dict[str, dict[str, list[str]]]:
    """By path: Quorate's files, with the accounts and domains in them. `quorate` is in the pattern, or the content
    says so.
    """
    import glob  # here, because only `apply` and `plan` need it

    found = {}
    for pattern, path in [(each, path) for each in patterns for path in glob.iglob(each)]:
        if os.path.isfile(path) and not os.path.islink(path):
            text = read(path)
            handler = path.endswith(".res") and "/usr/lib/quorate/" in text
            if "quorate" in pattern or handler or text.startswith("# Written by Quorate "):
                found[path] = {
                    "sql": sorted(set(ACCOUNT.findall(text))),
                    "identity": USER.findall(text),
                    "domains": DOMAIN.findall(text),
                }
    return found


def keys(path: str) -> dict[str, Any] | None:
    """A folder of numbered keys: its owner and mode, and each key as in `file`; None if there is no folder."""
    try:
        about = os.stat(path)
    except OSError:
        return None
    found = {name: file(f"{path}/{name}") for name in sorted(entries(path)) if name.isdecimal()}
    return {**_access(about), "keys": found}


def _access(about: os.stat_result) -> dict[str, Any]:
    owner, group = name_of(pwd.getpwuid, about.st_uid), name_of(grp.getgrgid, about.st_gid)
    return {"mode": stat.S_IMODE(about.st_mode), "owner": owner, "group": group}


def revisions(folder: str) -> dict[str, list[str]]:
    """The revisions that the files in a folder define (`known`), and those that others build on (`beneath`)."""
    known: set[str] = set()
    beneath: set[str] = set()
    assigned = re.compile(
        r"^(revision|down_revision|depends_on)\b[^=\n]*=\s*(\([^)]*\)|\[[^\]]*\]|[^\n]*)", re.MULTILINE
    )
    for path, _, names in os.walk(folder):
        for name in names:
            if name.endswith(".py"):
                text = read(f"{path}/{name}")
                for word, value in assigned.findall(text):
                    found = re.findall(r"""['"]([^'"]+)['"]""", value)
                    (known if word == "revision" else beneath).update(found)
                if "class Migration(" in text:  # Django: the file has the revision's name
                    known.add(name.removesuffix(".py"))
                    beneath.update(re.findall(r"""\(['"]\w+['"], ['"](\d{4}_\w+)['"]\)""", text))
    return {"known": sorted(known), "beneath": sorted(beneath)}


def name_of(lookup: Callable[[int], Sequence[Any]], number: int) -> str:
    """The name of a user or group, or its number if it has no name."""
    try:
        return str(lookup(number)[0])
    except KeyError:
        return str(number)
