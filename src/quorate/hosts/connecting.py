"""Logs in to a host. The host key must be known, and each failure has its own error.

If the host key isn't in known_hosts, or differs, the connection ends before anything is sent. The login settings come
from the `ssh_config` in the state folder, or else from the user's own `~/.ssh/config`.
"""

import asyncio
import contextlib
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import asyncssh

from quorate.errors import HostError
from quorate.hosts.errors import HostKeyChanged, HostKeyUnknown, KeyRefused, Unreachable

CONNECT_TIMEOUT = 10.0
# A host without power sends nothing. After 3 x 3 s without an answer, the connection counts as lost.
KEEPALIVE_INTERVAL, KEEPALIVE_COUNT = 3.0, 3
SYSTEM_KNOWN_HOSTS = "/etc/ssh/ssh_known_hosts"


@dataclass(frozen=True)
class Endpoint:
    """The address of a host's SSH daemon. Settings for this name in an ssh_config have priority."""

    name: str
    address: str
    user: str = "root"
    port: int = 22


async def connect(
    endpoint: Endpoint, ssh_config: Path | None, jumps: asyncio.Semaphore | None = None
) -> asyncssh.SSHClientConnection:
    """Logs in. Logins through a jump host wait for `jumps`.

    Raises:
        Unreachable, KeyRefused, HostKeyUnknown, HostKeyChanged: each with the host, its address and a solution.
    """
    # In two steps: the name selects the sections of an ssh_config(5), but the address comes from the cluster file,
    # unless the section has a HostName.
    try:
        options = await asyncssh.SSHClientConnectionOptions.construct(
            host=endpoint.name, config=_config_files(ssh_config)
        )
    except (asyncssh.ConfigParseError, asyncssh.KeyImportError, OSError, ValueError) as error:
        # A ValueError means that a key file and its .pub file don't match.
        raise Unreachable(f"the SSH settings can't be used: {error}", where=endpoint.name) from None
    settings = options.config
    address = str(settings.get("Hostname") or endpoint.address)
    where = f"{endpoint.name} ({address})"
    known = _KnownHosts(where, settings.get("UserKnownHostsFile", ["~/.ssh/known_hosts"]))
    recorder = _HostKeyRecorder()
    is_indirect = settings.get("ProxyJump") or settings.get("ProxyCommand")
    try:
        async with jumps if jumps and is_indirect else contextlib.nullcontext(), asyncio.timeout(CONNECT_TIMEOUT):
            connection = await asyncssh.connect(
                endpoint.address,
                port=() if settings.get("Port") else endpoint.port,
                username=() if settings.get("User") else endpoint.user,
                client_factory=lambda: recorder,
                known_hosts=known.entries,
                options=options,
                config=None,
                keepalive_interval=KEEPALIVE_INTERVAL,
                keepalive_count_max=KEEPALIVE_COUNT,
                password_auth=False,
                kbdint_auth=False,
            )
    except asyncssh.HostKeyNotVerifiable as error:
        raise _host_key_error(where, recorder, known) or _unreachable(where, str(error)) from None
    except asyncssh.PermissionDenied:
        user = settings.get("User") or endpoint.user
        raise KeyRefused(
            f"it accepts none of your SSH keys for the user {user}",
            where=where,
            todo=f"Add your public key to ~{user}/.ssh/authorized_keys on {endpoint.name}, "
            "or set the right key in ssh_config (IdentityFile).",
        ) from None
    except TimeoutError:
        raise _unreachable(where, f"no answer within {CONNECT_TIMEOUT:g} s") from None
    except ConnectionRefusedError:
        raise _unreachable(where, "it is up, but refuses connections to its SSH port") from None
    except asyncssh.Error as error:
        raise _unreachable(where, f"the SSH connection failed: {error.reason or type(error).__name__}") from None
    except OSError as error:
        raise _unreachable(where, os.strerror(error.errno).lower() if error.errno else str(error)) from None
    _count_data_as_keepalive(connection)
    return connection


def _count_data_as_keepalive(connection: Any) -> None:
    """Otherwise asyncssh counts only the answers to its requests, which wait behind up to 2 MB of an upload."""
    receive = connection.data_received

    def data_received(*arguments: object) -> None:
        connection._keepalive_count = 0
        receive(*arguments)

    connection.data_received = data_received


def _config_files(ssh_config: Path | None) -> list[str] | tuple[()]:
    """The files for asyncssh; `()` means the user's own ~/.ssh/config."""
    return [str(ssh_config)] if ssh_config and ssh_config.exists() else ()


class _KnownHosts:
    """The accepted host keys. Files that don't exist contain none."""

    def __init__(self, where: str, user_files: object) -> None:
        own = [str(name) for name in user_files] if isinstance(user_files, list) else []
        self.files = [Path(name).expanduser() for name in (*own, SYSTEM_KNOWN_HOSTS)]
        self.file = self.files[0]
        """The file for newly accepted keys."""
        self.entries = asyncssh.import_known_hosts("")
        for path in self.files:
            try:
                self.entries.load(path.read_text() if path.is_file() else "")
            except (OSError, ValueError) as error:
                raise Unreachable(
                    f"the host keys in {path} can't be read: {error}",
                    where=where,
                    todo=f"Correct or delete the invalid line in {path}.",
                ) from None


class _HostKeyRecorder(asyncssh.SSHClient):
    """Rejects every key that isn't in known_hosts, and records it for the error message."""

    offered: tuple[str, str, int, asyncssh.SSHKey] | None = None

    def validate_host_public_key(self, host: str, addr: str, port: int, key: asyncssh.SSHKey) -> bool:
        self.offered = (host, addr, port, key)
        return False


def _host_key_error(where: str, recorder: _HostKeyRecorder, known: _KnownHosts) -> HostError | None:
    if recorder.offered is None:
        return None
    host, address, port, key = recorder.offered
    entry = host if port == asyncssh.DEFAULT_PORT else f"[{host}]:{port}"
    expected = known.entries.match(host, address, None if port == asyncssh.DEFAULT_PORT else port)[0]
    line = f"{entry} {key.export_public_key().decode().strip()}"
    compare = f"Compare it with `ssh-keygen -lf /etc/ssh/ssh_host_{_kind(key)}_key.pub` on the host's console"
    accept = f"add this line to {known.file}:\n    {line}"
    if not expected:
        return HostKeyUnknown(
            f"unknown host key: {_kind(key)} {key.get_fingerprint()}",
            where=where,
            means="It may be the wrong machine. Nothing was sent to it.",
            todo=f"{compare}. If both are equal, {accept}",
        )
    return HostKeyChanged(
        f"its host key has changed to {_kind(key)} {key.get_fingerprint()}, "
        f"known_hosts has {', '.join(f'{_kind(old)} {old.get_fingerprint()}' for old in expected)}",
        where=where,
        means="It was reinstalled, or another machine uses its address. Nothing was sent to it.",
        todo=f"{compare}. If both are equal, run `ssh-keygen -f {known.file} -R '{entry}'` and {accept}",
    )


def _kind(key: asyncssh.SSHKey) -> str:
    """The name of the key's algorithm in ssh-keygen(1)."""
    name = key.get_algorithm()
    return "ecdsa" if name.startswith("ecdsa") else name.removeprefix("ssh-")


def _unreachable(where: str, what: str) -> Unreachable:
    return Unreachable(
        f"it can't be reached: {what}",
        where=where,
        todo="Check that it is up, that its address is right, and that sshd runs.",
    )
