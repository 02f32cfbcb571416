"""Identity's credentials in restored data, encrypted again with the current key.

Two rotations remove the key of an earlier backup from all hosts. The copies of the state folder in the backups have it.
"""

import hashlib
from collections.abc import AsyncIterable

from cryptography.fernet import Fernet, InvalidToken

from quorate.credentials.keyring import KeyRing
from quorate.reconcile.records import Sql, literal

TABLE = ("keystone", "credential")
UPDATE = "UPDATE keystone.credential SET key_hash = {}, encrypted_blob = {} WHERE id = {};"


async def encrypt_again(server: Sql, current: KeyRing, earlier: AsyncIterable[bytes]) -> list[str]:
    """Changes the credentials with another key than the primary one. Returns the IDs of those without a known key."""
    primary, keys = current.keys[current.primary], _by_hash(current)
    rows = [row for row in await server.rows(TABLE, "id, key_hash, encrypted_blob") if row[1] != _hash(primary)]
    if needed := {hash_ for _, hash_, _ in rows} - keys.keys():
        async for secret in earlier:
            keys |= _by_hash(KeyRing.parse(secret))
            if needed <= keys.keys():
                break
    updates, unreadable = [], []
    for identity, hash_, blob in rows:
        try:
            again = Fernet(primary).encrypt(Fernet(keys[hash_]).decrypt(blob)).decode()
        except (KeyError, InvalidToken):
            unreadable.append(identity)
        else:
            updates.append(UPDATE.format(*map(literal, (_hash(primary), again, identity))))
    await server.run("\n".join(updates))
    return unreadable


def _by_hash(ring: KeyRing) -> dict[str, str]:
    return {_hash(key): key for key in ring.keys.values()}


def _hash(key: str) -> str:
    """Keystone's name for a key."""
    return hashlib.sha1(key.encode(), usedforsecurity=False).hexdigest()
