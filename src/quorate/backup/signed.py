"""The operator's keys for signed descriptions (`quorate.node.backups.signatures`)."""

from quorate.credentials import derived
from quorate.errors import QuorateError
from quorate.node.backups import signatures
from quorate.node.backups.archive import Archive
from quorate.node.backups.targets import Target


class Unusable(QuorateError, signatures.Unusable):
    """A backup can't be used."""


def keys(key: bytes) -> signatures.Keys:
    """All keys, from the secret ones."""
    return signatures.Keys(derived.public_keys(key).decode(), derived.signing_keys(key), key, Unusable)


def archive(target: Target, cluster: str, key: bytes) -> Archive:
    """The backups of a cluster, for the owner of the secret key."""
    return Archive(target, cluster, keys(key))
