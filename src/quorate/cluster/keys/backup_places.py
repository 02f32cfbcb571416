"""Where backups are stored: a folder, an SSH server or a bucket of S3."""

import re
from dataclasses import dataclass

EXAMPLES = "`/srv/backup`, `ssh://backup@vault.example.org/srv/backup` or `s3://bucket/prefix`"
_SSH = re.compile(r"ssh://(?P<user>[\w.-]+)@(?P<host>[\w.-]+)(:(?P<port>[0-9]{1,5}))?(?P<path>/.*)", re.ASCII)
_S3 = re.compile(r"s3://(?P<path>[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](/.*)?)", re.ASCII)


@dataclass(frozen=True)
class Place:
    """The parts of `to`."""

    kind: str
    """`folder`, `ssh` or `s3`."""
    path: str
    """A folder; or a bucket, and a prefix in it."""
    user: str = ""
    host: str = ""
    port: int = 22


def parse(written: str) -> Place:
    """Raises ValueError with the mistake."""
    path = written.partition("://")[2] or written
    if not written.isprintable() or ".." in path.split("/"):
        raise ValueError("is not a place for backups")
    if written.startswith("/"):
        return Place("folder", written)
    if written.startswith("ssh:"):
        found = _SSH.fullmatch(written)
        if not found or not 1 <= int(found["port"] or 22) <= 65535 or found["host"].startswith("-"):
            raise ValueError("is not of the form `ssh://USER@HOST/FOLDER` or `ssh://USER@HOST:PORT/FOLDER`")
        return Place("ssh", found["path"].rstrip("/") or "/", found["user"], found["host"], int(found["port"] or 22))
    if written.startswith("s3:"):
        if not (found := _S3.fullmatch(written)):
            raise ValueError("is not of the form `s3://BUCKET/PREFIX`")
        return Place("s3", found["path"].rstrip("/"))
    raise ValueError("is neither an absolute path nor an address with `ssh://` or `s3://`")
