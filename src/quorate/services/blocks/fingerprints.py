"""Fingerprints of keys that encrypt stored data. `apply` refuses to take such a key from the hosts.

`quorate init` makes a new key if the state folder has lost one. The hosts may then have the last copy of the right one.
"""

import hashlib

from quorate.services.parts import File, Secret

FOLDER = "/etc/quorate/fingerprints/"


class Fingerprint(Secret):
    """The hash of a secret."""

    def spell(self, value: bytes) -> bytes:
        """The value as written into the file."""
        return hashlib.sha256(value).hexdigest().encode()


def fingerprint(secret: str) -> File:
    """The file for each host with this key."""
    return File(f"{FOLDER}{secret}", (Fingerprint(secret),), 0o600)
