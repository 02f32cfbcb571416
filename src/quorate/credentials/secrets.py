"""The secrets of a cluster: one file each, in a private folder beside the cluster file.

A secret is created once and never overwritten by `create`. It is read only where it is needed.
"""

import base64
import contextlib
import os
import re
import secrets
import stat
import string
import struct
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from quorate.credentials import age
from quorate.credentials.keyring import KeyRing
from quorate.errors import InputError, Refused

_LETTERS = string.ascii_letters + string.digits


@dataclass(frozen=True)
class _Kind:
    make: Callable[[], bytes] | None
    """None for a secret that only another party can make."""
    fits: re.Pattern[bytes]
    rule: str
    is_text: bool = True
    todo: str = "Run `quorate init` to create it."
    """What to do if it is missing."""


def _word(length: int) -> bytes:
    return "".join(secrets.choice(_LETTERS) for _ in range(length)).encode()


def new_ssh_key() -> bytes:
    """A new private key, as ssh-keygen(1) makes it."""
    encoding, form = serialization.Encoding.PEM, serialization.PrivateFormat.OpenSSH
    return Ed25519PrivateKey.generate().private_bytes(encoding, form, serialization.NoEncryption())


def new_ceph_key() -> bytes:
    """A new key of cephx: its type (AES), the time of its creation, its length, and 16 random bytes."""
    return base64.b64encode(struct.pack("<HIIH", 1, int(time.time()), 0, 16) + secrets.token_bytes(16))


_KINDS = {
    re.compile(r"corosync-authkey"): _Kind(
        # corosync-keygen(8): 1024 to 32768 bits; 2048 by default
        lambda: secrets.token_bytes(256),
        re.compile(rb"(?s).{128,4096}"),
        "128 to 4096 random bytes",
        is_text=False,
    ),
    re.compile(r"bmc-[a-z0-9.-]+"): _Kind(
        # IPMI 2.0 takes at most 20 bytes
        lambda: _word(16),
        re.compile(rb"[!-~]{1,20}"),
        "a BMC's password, 1 to 20 printable characters without spaces",
    ),
    re.compile(r"fence-[a-z0-9-]+"): _Kind(
        None,
        re.compile(rb"[ -~]{1,1024}"),
        "one line of printable ASCII characters",
        todo="The cluster file names it in the options of a fence agent. Write it into this file, with mode 600.",
    ),
    re.compile(r"ca-[a-z0-9-]+"): _Kind(
        # Not confidential, but a forged certificate would expose the passwords of the BMCs.
        None,
        re.compile(rb"(\s*-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----)+"),
        "certificates in PEM format and nothing else, at most 8 KiB",
        todo="Write the certificate of the CA, or a self-signed one, into this file, with mode 600.",
    ),
    re.compile(r"(drbd|sql|messaging|dashboard|compute|identity(?!-admin$))-[a-z0-9-]+"): _Kind(
        # drbd.conf(5), "shared-secret": at most 64 characters; no quotes, because drbd.conf quotes it.
        # The others are used in URLs and in oslo.config's files, where `$`, `%` and `@` have a meaning.
        lambda: _word(32),
        re.compile(rb"[A-Za-z0-9_-]{16,64}"),
        "16 to 64 letters and digits",
    ),
    re.compile(r"identity-admin"): _Kind(
        # keystone's bcrypt uses only the first 72 bytes
        lambda: _word(32),
        re.compile(rb"[!-~]{8,72}"),
        "8 to 72 printable characters without spaces",
    ),
    re.compile(r"openid-client-secret"): _Kind(
        # Apache's configuration gives these a meaning.
        None,
        re.compile(rb'(?!exec:)((?!["\\]|\$\{)[!-~]){1,512}'),
        'printable characters without spaces, `"`, `\\` and `${`',
        todo="Write the secret of the cloud's client at the OpenID provider into this file, with mode 600.",
    ),
    re.compile(r"keys-[a-z0-9-]+"): _Kind(
        lambda: KeyRing.new().render(),
        re.compile(rb"[0-9]{1,9} [A-Za-z0-9_-]{43}=(\r?\n[0-9]{1,9} [A-Za-z0-9_-]{43}=)+"),
        "one line for each key: its number, a space, and 32 bytes in URL-safe base64",
    ),
    re.compile(r"backup-key"): _Kind(age.new, age.PATTERN, "a secret key of age(1): `AGE-SECRET-KEY-1...`"),
    re.compile(r"backup-ssh-key"): _Kind(
        new_ssh_key,
        re.compile(rb"(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----\r?\n.+-----END [A-Z ]*PRIVATE KEY-----"),
        "a private key for SSH without a passphrase",
    ),
    re.compile(r"backup-s3-(id|secret)"): _Kind(
        None,
        re.compile(rb"[!-~]{1,256}"),
        "a part of an access key for S3: printable characters without spaces",
        todo="Write the id of the access key to `backup-s3-id`, and its secret to `backup-s3-secret`.",
    ),
    re.compile(r"ceph-[\w.-]+"): _Kind(
        None,
        re.compile(rb"[A-Za-z0-9+/]{38,86}={0,2}"),
        "a key of Ceph, as `ceph auth get-key client.USER` prints it",
        todo="Write the output of `ceph auth get-key client.USER` into this file, with mode 600. For a test on this "
        "machine, `quorate lab up` makes keys for a Ceph of its own.",
    ),
    re.compile(r"settings-[a-z0-9-]+"): _Kind(
        None,
        re.compile(rb"[^\x00-\x1f\x7f]{1,1024}"),
        "one line of text",
        todo="The cluster file names it in a service's settings. Write it into this file, with mode 600.",
    ),
    re.compile(r"[a-z-]+-key"): _Kind(
        # Any other key: services use it as 256 bits.
        lambda: _word(32),
        re.compile(rb"[A-Za-z0-9_-]{32}"),
        "32 letters and digits",
    ),
}


class Secrets:
    """The secrets in one folder. The object itself holds no secret."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def path(self, name: str) -> Path:
        """The file of a secret."""
        _kind(name)
        return self.folder / name

    def read(self, name: str, version: Path | None = None) -> bytes:
        """Reads a secret or another version of it, without the trailing newline that editors add to text.

        Raises:
            InputError: the secret is missing or invalid.
            Refused: another user owns the file, or can read or change it.
        """
        kind, path = _kind(name), version or self.folder / name
        with opened(path, "secret", kind.todo) as (descriptor, status):
            if status.st_mode & 0o077:
                raise Refused(
                    f"other users can read or change this secret (mode {stat.S_IMODE(status.st_mode):04o})",
                    where=str(path),
                    means="The secret may have been copied or replaced.",
                    todo=f"Replace the secret. If you are sure that it is safe: chmod 600 {path}",
                )
            if status.st_uid not in (0, os.geteuid()):
                raise Refused(
                    f"this secret belongs to another user (uid {status.st_uid})",
                    where=str(path),
                    means="That user can read and change it.",
                    todo=f"If you trust its content: chown {os.geteuid()} {path}",
                )
            content = os.read(descriptor, 8192)
        if kind.is_text:
            content = content.rstrip(b"\r\n")
        if not kind.fits.fullmatch(content):
            todo = "Correct the file, or remove it and run `quorate init` to create a new secret."
            raise InputError(f"this secret is invalid: it must be {kind.rule}", where=str(path), todo=todo)
        return content

    def retired(self, name: str) -> list[bytes]:
        """The replaced values that older backups need, newest first. Raises InputError, Refused."""
        return [self.read(name, path) for _, path in sorted(self._retired(name).items(), reverse=True)]

    def retire(self, name: str, value: bytes) -> None:
        """Keeps a value for good. Raises InputError, Refused, OSError."""
        if value not in self.retired(name):
            replace_file(self.folder / f"{name}.retired-{max(self._retired(name), default=0) + 1}", value)

    def _retired(self, name: str) -> dict[int, Path]:
        found = {path.name.rpartition("-")[2]: path for path in self.folder.glob(f"{name}.retired-*")}
        return {int(number): path for number, path in found.items() if number.isdecimal()}

    def create(self, names: Iterable[str]) -> list[str]:
        """Creates the missing secrets and returns their names. Existing secrets stay unchanged.

        After a crash, each secret is complete or missing.

        Raises:
            InputError: the folder can't be created or written, or a secret is missing that only another party can make.
        """
        try:
            return self._create(names)
        except OSError as error:
            what = f"can't create secrets: {error.strerror}"
            raise InputError(what, where=str(error.filename or self.folder)) from None

    def replace(self, name: str, content: bytes) -> None:
        """Replaces a secret atomically: after a crash, the file has the old or the new one.

        Raises:
            InputError: the folder can't be written.
        """
        path = self.path(name)
        try:
            replace_file(path, content)
        except OSError as error:
            raise InputError(f"can't replace this secret: {error.strerror}", where=str(path)) from None

    def _create(self, names: Iterable[str]) -> list[str]:
        for folder in (self.folder.parent, self.folder):
            folder.mkdir(mode=0o700, exist_ok=True)
        self.folder.chmod(0o700)
        made, missing = [], []
        for name in names:
            path, make = self.path(name), _kind(name).make
            if path.exists():
                continue
            if make is None:
                missing.append(name)
            elif write_new(path, make()):
                made.append(name)
        synchronise(self.folder)
        if missing:
            what = "this secret is missing, and Quorate can't create it"
            raise InputError(what, where=str(self.path(missing[0])), todo=_kind(missing[0]).todo)
        return made


@contextlib.contextmanager
def opened(path: Path, noun: str, todo: str) -> Iterator[tuple[int, os.stat_result]]:
    """A regular file's descriptor and status. Raises InputError, with `todo` if the file is missing."""
    try:
        # O_NONBLOCK: opening a pipe must not wait for a writer
        descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC)
    except FileNotFoundError:
        raise InputError(f"this {noun} doesn't exist yet", where=str(path), todo=todo) from None
    except OSError as error:
        raise InputError(f"can't read this {noun}: {error.strerror}", where=str(path)) from None
    try:
        status = os.fstat(descriptor)
        if not stat.S_ISREG(status.st_mode):
            raise InputError(f"this {noun} is not a regular file", where=str(path))
        yield descriptor, status
    finally:
        os.close(descriptor)


def synchronise(folder: Path) -> None:
    """Flushes a folder's entries to disk."""
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def maker(name: str) -> Callable[[], bytes] | None:
    """What makes a new value of a secret. None if only another party can."""
    return _kind(name).make


def _kind(name: str) -> _Kind:
    for pattern, kind in _KINDS.items():
        if pattern.fullmatch(name):
            return kind
    raise ValueError(f"no kind of secret is called {name!r}")


def replace_file(path: Path, content: bytes) -> None:
    """Replaces a private file atomically."""
    temporary = path.with_name(f".{path.name}.{secrets.token_hex(8)}")
    if write_new(temporary, content):
        temporary.replace(path)
    synchronise(path.parent)


def write_new(path: Path, content: bytes) -> bool:
    """Creates a file atomically. False if it exists already. Uses `link`, because `rename` would overwrite it."""
    temporary = path.with_name(f".{path.name}.{secrets.token_hex(8)}")
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600)
    try:
        with open(descriptor, "wb") as file:  # noqa: PTH123
            file.write(content)
            file.flush()
            os.fsync(descriptor)
        with contextlib.suppress(FileExistsError):
            path.hardlink_to(temporary)
            return True
        return False
    finally:
        temporary.unlink()
