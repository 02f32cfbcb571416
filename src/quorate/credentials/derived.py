"""What nodes need for scheduled backups, and what the state folder has in another form."""

from quorate.credentials import age, rollover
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
    keys = all_values(secrets, BASE)
    return public_keys(keys) if name == "public-key" else signing_keys(keys)


def all_values(secrets: Secrets, name: str) -> bytes:
    """The keys that stored data may need, one in each line: the one in use, a coming one, and all replaced ones.

    The last stage of a rotation doesn't change them. Raises InputError, Refused.
    """
    other = secrets.read(name, rollover.other(secrets.path(name)))
    return b"\n".join(dict.fromkeys((secrets.read(name), other, *secrets.retired(name))))


def public_keys(keys: bytes) -> bytes:
    """A line for each key of the backups. Raises ValueError for a misspelled one."""
    return "\n".join(map(age.public, keys.split())).encode()


def signing_keys(keys: bytes) -> bytes:
    """The same with the keys of the schedule."""
    return b"\n".join(map(age.schedule_key, keys.split()))
