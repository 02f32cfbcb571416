"""Certificates for servers of tests."""

import shutil
import ssl
from datetime import UTC, datetime
from ipaddress import IPv4Address
from pathlib import Path

from quorate.credentials.authority import Authority
from quorate.credentials.certificates import Names


def issue(folder: Path, *names: str) -> Path:
    """Creates a CA (`ca.pem`), and a certificate with its key for each name. Returns the CA's path.

    Each is also valid for the loopback address.
    """
    wanted = {name: Names((IPv4Address("127.0.0.1"),), (name,)) for name in names}
    authority = Authority(folder, wanted, datetime.now(UTC))
    authority.settle()
    return authority.ca


def of_server(certificate: Path) -> ssl.SSLContext:
    """The settings of a server with this certificate."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate)
    return context


def hand_in_public(tls: Path, name: str) -> None:
    """Gives a site a certificate for this name from another CA, for its public endpoints."""
    other = tls.parent / "other-ca"
    Authority(other, {"public": Names((), (name,))}, datetime.now(UTC), "public CA").settle()
    shutil.copy(other / "public.pem", tls / "public_api.pem")
    shutil.copy(other / "ca.pem", tls / "public_ca.pem")
