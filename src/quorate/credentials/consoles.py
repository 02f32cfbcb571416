"""The CA for the certificate that the consoles of servers present.

QEMU refuses to start unless it trusts the CA of its own certificate, and it doesn't check whether a client's
certificate is meant for clients. So the key of one console would open all others. A revocation list prevents that: QEMU
applies it only to its clients, and the console proxy doesn't get it.
"""

import hashlib
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from quorate.credentials.authority import Authority, Settled
from quorate.credentials.certificates import read, read_pair
from quorate.credentials.secrets import replace_file
from quorate.errors import InputError

SERVER, REVOKED = "server", "revoked"


class ConsoleAuthority(Authority):
    """It revokes each certificate that it issues. Each issuer has one file `*.crl`: GnuTLS ignores a second list."""

    def read(self, name: str) -> bytes:
        """Also `revoked`: all revocation lists. A replaced certificate would otherwise be valid again."""
        if name == REVOKED:
            return b"".join(read(path, private=False) for path in sorted(self.folder.glob("*.crl")))
        return super().read(name)

    def _settle(self) -> Settled:
        settled = super()._settle()
        own = read_pair(self.folder / f"{SERVER}.pem").certificate
        path = self.folder / f"{hashlib.sha256(own.issuer.public_bytes()).hexdigest()[:16]}.crl"
        entries, since = _entries(path), own.not_valid_before_utc
        if all(each.serial_number != own.serial_number for each in entries):
            key, _ = self._issuer(SERVER, self._wanted[SERVER])
            entries.append(x509.RevokedCertificateBuilder(own.serial_number).revocation_date(since).build())
            revoked = x509.CertificateRevocationListBuilder(own.issuer, revoked_certificates=entries)
            signed = revoked.last_update(since).next_update(own.not_valid_after_utc).sign(key, hashes.SHA256())
            replace_file(path, signed.public_bytes(serialization.Encoding.PEM))
        return settled


def _entries(path: Path) -> list[x509.RevokedCertificate]:
    try:
        return list(x509.load_pem_x509_crl(read(path, private=False))) if path.exists() else []
    except ValueError:
        todo = "Delete it, and run `quorate rotate internal-console-ca`."
        raise InputError("this revocation list is damaged", where=str(path), todo=todo) from None
