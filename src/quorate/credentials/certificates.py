"""Reads certificates and keys from files and checks them, so that a defect is reported before a host gets them."""

import contextlib
import os
import stat
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from ipaddress import IPv4Address
from pathlib import Path

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes

from quorate.credentials.secrets import opened
from quorate.errors import InputError, Refused

LARGEST = 1 << 20


@dataclass(frozen=True)
class Names:
    """The addresses and names that a certificate must be valid for."""

    addresses: tuple[IPv4Address, ...]
    names: tuple[str, ...] = ()
    also: tuple[IPv4Address, ...] = ()
    """More addresses in the certificates that Quorate issues. An operator's own may lack them."""
    for_clients: bool = True
    """Whether its holder can also log in with it. Brokers, for example, are clients of each other."""

    def __str__(self) -> str:
        return " and ".join([*map(str, self.addresses), *self.names])

    @property
    def complete(self) -> "Names":
        """The same with all addresses required."""
        return Names(tuple(dict.fromkeys((*self.addresses, *self.also))), self.names)

    def missing_in(self, certificate: x509.Certificate) -> str:
        """Those that the certificate lacks, as text. Empty if it has all."""
        addresses: list[object] = []
        names: list[str] = []
        with contextlib.suppress(x509.ExtensionNotFound):
            found = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
            addresses += found.get_values_for_type(x509.IPAddress)
            names += map(str.lower, found.get_values_for_type(x509.DNSName))
        return str(
            Names(
                tuple(each for each in self.addresses if each not in addresses),
                tuple(each for each in self.names if not {each, f"*.{each.partition('.')[2]}"} & {*names}),
            )
        )


@dataclass(frozen=True)
class Pair:
    """The contents of a file: a certificate, its intermediates and its key."""

    path: Path
    certificate: x509.Certificate
    intermediates: tuple[x509.Certificate, ...]
    key: PrivateKeyTypes

    def leads_to(self, trusted: Iterable[x509.Certificate], now: datetime) -> bool:
        """Whether the certificate has a chain of signatures, through its intermediates, to a trusted one."""
        trusted, current, left = tuple(trusted), self.certificate, list(self.intermediates)
        while not (current in trusted or any(_issued(current, each) for each in trusted)):
            following = next((each for each in left if _issued(current, each) and not not_valid_now(each, now)), None)
            if following is None:
                return False
            left.remove(following)
            current = following
        return True


def read_pair(path: Path) -> Pair:
    """Reads a file with a certificate and its key. Raises InputError, Refused."""
    content = read(path, private=True)
    first, *others = certificates(path, content)
    return Pair(path, first, tuple(others), key(path, content))


def read(path: Path, *, private: bool) -> bytes:
    """Reads a file. Raises InputError, and Refused if a private file is accessible to other users."""
    with opened(path, "certificate", "Run `quorate init` to create it.") as (descriptor, status):
        if private and status.st_mode & 0o077:
            raise Refused(
                f"other users can read or change this key (mode {stat.S_IMODE(status.st_mode):04o})",
                where=str(path),
                means="The key may have been copied or replaced.",
                todo=f"Replace certificate and key. If you are sure that they are safe: chmod 600 {path}",
            )
        return os.read(descriptor, LARGEST)


def certificates(path: Path, content: bytes) -> list[x509.Certificate]:
    """All certificates in a file's content, in order, at least one. Raises InputError."""
    try:
        return x509.load_pem_x509_certificates(content)
    except ValueError:
        raise InputError("this file has no certificate in PEM format", where=str(path), todo=PEM_CONTENT) from None


def key(path: Path, content: bytes) -> PrivateKeyTypes:
    """The key in a file's content, at any position. Raises InputError."""
    begin = content.find(b"-----BEGIN ")
    while begin >= 0:
        line = content[begin : content.find(b"\n", begin)]
        if line.rstrip().endswith(b"PRIVATE KEY-----"):
            with contextlib.suppress(ValueError, TypeError):
                return serialization.load_pem_private_key(content[begin:], password=None)
        begin = content.find(b"-----BEGIN ", begin + 1)
    what = "this file has no key in PEM format that can be read without a password"
    raise InputError(what, where=str(path), todo=PEM_CONTENT)


PEM_CONTENT = "The file must contain the certificate, its intermediates and the key, all in PEM format."


def public_key(holder: PrivateKeyTypes | x509.Certificate) -> bytes:
    """The public key as DER, for comparison."""
    return holder.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)


def not_valid_now(certificate: x509.Certificate, now: datetime) -> str | None:
    """Why a certificate isn't valid at this time. None if it is."""
    if certificate.not_valid_after_utc < now:
        return f"has expired (on {date(certificate.not_valid_after_utc)})"
    if certificate.not_valid_before_utc > now:
        return f"isn't valid before {date(certificate.not_valid_before_utc)}, or this machine's clock is wrong"
    return None


def date(moment: datetime) -> str:
    """The date as shown in messages."""
    return f"{moment:%Y-%m-%d}"


def _issued(certificate: x509.Certificate, issuer: x509.Certificate) -> bool:
    with contextlib.suppress(ValueError, TypeError, InvalidSignature, x509.ExtensionNotFound):
        certificate.verify_directly_issued_by(issuer)
        return issuer.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
    return False
