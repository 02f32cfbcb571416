"""Encrypts the keys of Barbican's projects with the new master key. These keys, and so the secrets, stay the same."""

import base64
from collections.abc import Sequence

from cryptography.fernet import Fernet, InvalidToken, MultiFernet

from quorate.hosts import Host
from quorate.node.shared.mariadb import CLIENT

SELECT = """
SELECT HEX(id), project_id, HEX(plugin_meta) FROM barbican.kek_data
WHERE plugin_name = 'barbican.plugin.crypto.simple_crypto.SimpleCryptoPlugin' AND plugin_meta <> ''
"""
UPDATE = "UPDATE barbican.kek_data SET plugin_meta = '{}' WHERE id = x'{}' AND plugin_meta = x'{}';\n"
TIMEOUT = 3600.0


async def rewrap(server: Host, master_keys: Sequence[bytes]) -> list[str]:
    """Uses the first master key. Each row changes atomically, and is readable before and after. Raises HostError.

    Returns the projects whose key none of the master keys can decrypt. Their rows stay.
    """
    keys = MultiFernet(Fernet(base64.urlsafe_b64encode(each)) for each in master_keys)
    updates, unreadable = [], []
    for row in (await server.run(*CLIENT, input=SELECT)).stdout.splitlines():
        identity, project, wrapped = row.split("\t")
        try:
            updates.append(UPDATE.format(keys.rotate(bytes.fromhex(wrapped)).decode(), identity, wrapped))
        except InvalidToken:
            unreadable.append(project)
    await server.run(*CLIENT, input="".join(updates), timeout=TIMEOUT)
    return unreadable
