"""Lets a node decrypt one file of a backup, without the key of all backups.

A file of age(1) begins with a header, which has the file's own key, encrypted for the owner of the backups' key. The
rest depends on the file's key alone. So a new header for another key is enough: the node gets that key, with which it
can decrypt nothing else.

https://age-encryption.org/v1
"""

import base64
import hashlib
import hmac
import itertools
import re

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from quorate.credentials import age

HEADER = re.compile(rb"age-encryption\.org/v1\n(?P<keys>.*?\n)--- [\w+/]{43}\n", re.DOTALL)
KEY = re.compile(rb"^-> X25519 (?P<share>[\w+/]{43})\n(?P<wrapped>[\w+/]{43})$", re.MULTILINE)
LONGEST = 1 << 16
"""Bytes of a header."""
NONCE = bytes(12)


class Handover:
    """A file on its way to a node.

    Args:
        secret: the keys of the backups, one in each line.
        key: a new one, for the node.
    """

    def __init__(self, secret: bytes, key: bytes) -> None:
        self._secrets, self._key = [age.private(each) for each in secret.split()], age.private(key)
        self._start: bytes | None = b""

    def convert(self, piece: bytes) -> bytes:
        """What the node gets for the next piece of the file. Empty until the header is complete.

        A damaged header stays as it is: neither key can decrypt the file.
        """
        if self._start is None:
            return piece
        self._start += piece
        found = HEADER.match(self._start)
        if not found and len(self._start) < LONGEST:
            return b""
        start, self._start = self._start, None
        own = _unwrap(found["keys"], self._secrets) if found else None
        return _header(own, self._key.public_key()) + start[found.end() :] if found and own else start


def _unwrap(keys: bytes, secrets: list[X25519PrivateKey]) -> bytes | None:
    """The file's key."""
    for found, secret in itertools.product(KEY.finditer(keys), secrets):
        share, wrapped = (base64.b64decode(each + b"=") for each in found.groups())
        shared = secret.exchange(X25519PublicKey.from_public_bytes(share))
        try:
            return _cipher(shared, share, secret.public_key()).decrypt(NONCE, wrapped, None)
        except InvalidTag:
            continue  # for another owner
    return None


def _header(own: bytes, owner: X25519PublicKey) -> bytes:
    once = X25519PrivateKey.generate()
    share = once.public_key().public_bytes_raw()
    wrapped = _cipher(once.exchange(owner), share, owner).encrypt(NONCE, own, None)
    text = b"age-encryption.org/v1\n-> X25519 %s\n%s\n---" % (_encode(share), _encode(wrapped))
    code = hmac.new(_derive(own, b"", b"header"), text, hashlib.sha256).digest()
    return b"%s %s\n" % (text, _encode(code))


def _cipher(shared: bytes, share: bytes, owner: X25519PublicKey) -> ChaCha20Poly1305:
    return ChaCha20Poly1305(_derive(shared, share + owner.public_bytes_raw(), b"age-encryption.org/v1/X25519"))


def _derive(secret: bytes, salt: bytes, purpose: bytes) -> bytes:
    return HKDF(SHA256(), 32, salt, purpose).derive(secret)


def _encode(content: bytes) -> bytes:
    return base64.b64encode(content).rstrip(b"=")
