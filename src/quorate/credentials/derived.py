"""What nodes need for scheduled backups, and what the state folder has in another form."""

from quorate.credentials import age
from quorate.credentials.secrets import Secrets
from quorate.errors import InputError

BASE = "backup-key"
"""The secret from which most of these values are derived."""


def read(secrets: Secrets, name: str) -> bytes:
    """A derived value, by its name without the prefix. Raises InputError, Refused."""
    if name == "ssh-hosts":
        path = secrets.folder / "backup-ssh-hosts"
        try:
            return path.read_bytes().rstrip(b"\n")
        except OSError:
            what, todo = (
                "the host keys of the SSH server for backups are missing",
                "`quorate backup` shows how to store them.",
            )
            raise InputError(what, where=str(path), todo=todo) from None
    key = secrets.read(BASE)
    return age.public(key).encode() if name == "public-key" else age.schedule_key(key)
