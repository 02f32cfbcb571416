"""Keys of age(1), which encrypts backups.

A key is 32 bytes for X25519, written in Bech32 (BIP 173). Nodes get the public key, which can only encrypt.

After a rotation, the key of the backups is a text with several keys, one in each line, as in an identity file of age.
The first one encrypts, and all decrypt.
"""

import hmac
import re

import pyrage
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey

PATTERN = re.compile(rb"AGE-SECRET-KEY-1[02-9AC-HJ-NP-Z]{58}")
_LETTERS = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"


def new() -> bytes:
    """A new secret key."""
    return str(pyrage.x25519.Identity.generate()).encode()


def public(secret: bytes) -> str:
    """The public key of a secret one. Raises ValueError for a misspelled key."""
    try:
        return str(pyrage.x25519.Identity.from_str(secret.decode()).to_public())
    except pyrage.IdentityError as error:
        raise ValueError("the form or checksum is wrong") from error


def recipient(keys: bytes) -> str:
    """The public key for new data."""
    return public(keys.split()[0])


def private(secret: bytes) -> X25519PrivateKey:
    """The key itself, which pyrage doesn't disclose. Raises ValueError for a misspelled one."""
    public(secret)
    bits = "".join(f"{_LETTERS.index(letter):05b}" for letter in secret.decode().lower().rpartition("1")[2])
    return X25519PrivateKey.from_private_bytes(int(bits[:256], 2).to_bytes(32))


def schedule_key(secret: bytes) -> bytes:
    """The key with which nodes sign scheduled backups. The secret key can't be computed from it."""
    return hmac.new(secret, b"quorate backup schedule", "sha256").hexdigest().encode()
