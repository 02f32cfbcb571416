"""The certificates of a site: Quorate's own CA with the certificates that it issues, or certificates of the operator.

In `FILE.quorate/tls/`, and on the hosts under /etc/quorate/tls:

    ca.pem      the CA certificates that clients trust, one or more
    ca.key      the key of one of them, only on this machine; missing if the operator supplied ca.pem
    front.pem   the front's certificate, intermediates and key
    public_api.pem
                the same for the public name or address of the APIs
    public_ca.pem
                its CA, if the operator supplied it; only on this machine. It isn't in ca.pem, because OVN's databases
                accept every certificate of those CAs
    NODE.pem    the same for the message broker on a node
    ovn_databases.pem
                the same for servers and clients of OVN's databases
    NAME.earlier/
                the certificates for earlier names or addresses; only on this machine

Existing certificates are used unchanged. They are checked each time before they are copied to a host, because an
expired or mismatched certificate would disconnect all clients at once. `settle` alone renews certificates, and only
those that Quorate issued.

The CA certificate has no name constraints (RFC 5280, 4.2.1.10). Names and addresses change with the cluster file, and
each change would need a new CA on all clients.
"""

import secrets
import shutil
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from quorate.cluster.model import Cluster
from quorate.credentials import rollover
from quorate.credentials.certificates import (
    PEM_CONTENT,
    Names,
    Pair,
    certificates,
    date,
    key,
    not_valid_now,
    public_key,
    read,
    read_pair,
)
from quorate.credentials.secrets import replace_file, write_new
from quorate.errors import InputError

PREFIX = "tls-"
"""The prefix of certificates among the secrets of a design: `tls-ca`, `tls-front`, `tls-NODE`."""
FRONT = "front"
PUBLIC, PUBLIC_CA = "public_api", "public_ca.pem"
OVN = "ovn_databases"
"""Servers and clients of OVN's databases check each other's CA, and no names. No node can have this name."""
CA, CA_KEY, EARLIER = "ca.pem", "ca.key", ".earlier"

CA_LIFE = timedelta(days=3652)
LEAF_LIFE = timedelta(days=825)
"""The longest lifetime of a server certificate that common clients accept (Apple's since 2019)."""
RENEWAL = timedelta(days=30)
SKEW = timedelta(days=1)
"""Certificates are valid from a day before their creation, because a client's clock may be behind."""
MAKER = "Quorate"
"""The organisation in certificates that Quorate issues. It identifies them later."""


def certificates_of(cluster: Cluster) -> dict[str, Names]:
    """The certificates that a cluster needs: for the front, each node with a message broker, and OVN's databases."""
    services, wanted = cluster.services, {}
    if set(services.declared()) - {"database", "messaging"}:
        wanted[FRONT] = Names((cluster.front.ip,), (cluster.internal_name,) if cluster.internal_name else ())
    if cluster.public_name:
        wanted[PUBLIC] = Names((), (cluster.public_name,), for_clients=False)
    elif cluster.public_front:
        wanted[PUBLIC] = Names((cluster.public_front.ip,), for_clients=False)
    if broker := services.messaging:
        floating = (broker.vip.ip,) if broker.vip else ()
        # After a failover, kombu still expects the first broker's address in the certificate of the next one
        # (`server_hostname` in transport/pyamqp.py). So each certificate has the addresses of all brokers.
        everyone = tuple(cluster.internal_address(node) for node in broker.on)
        for node in broker.on:
            wanted[node] = Names((cluster.internal_address(node), *floating), (node,), also=everyone)
    if services.network:
        wanted[OVN] = Names((), also=tuple(cluster.internal_address(node) for node in cluster.nodes))
    return wanted


@dataclass(frozen=True)
class Settled:
    """The changes that `settle` made."""

    made: tuple[str, ...] = ()
    """New files."""
    renewed: Mapping[str, str] = field(default_factory=dict)
    """Renewed files, with the reason for each."""


class Authority:
    """The certificates in one folder. The object itself holds no key."""

    def __init__(self, folder: Path, wanted: Mapping[str, Names], now: datetime, title: str = "CA") -> None:
        """`wanted` has the required names of each certificate, by file name without `.pem`. `now` needs a time zone.
        A new CA is named after the site, with this title.
        """
        self.folder, self._wanted, self._now, self._title = folder, wanted, now, title
        self.ca = folder / CA
        """The file with the CA certificates that clients trust."""

    @property
    def public_ca(self) -> Path:
        """The same as `ca`, for the public endpoints."""
        own = self.folder / PUBLIC_CA
        return own if PUBLIC in self._wanted and own.exists() else self.ca

    def read(self, name: str) -> bytes:
        """Checks and returns a file for a host: `ca`, or a certificate with its key.

        Raises:
            InputError: the file is missing or unusable: unreadable, expired, or for another key, name or CA.
            Refused: other users can read the key.
        """
        if name == "ca":
            return self._read_ca()
        path = self.folder / f"{name}.pem"
        self._check(read_pair(path), self._wanted[name])
        return read(path, private=True)

    def settle(self) -> Settled:
        """Creates missing certificates, and renews Quorate's own if they expire soon or are for other names.

        Raises:
            InputError: the folder can't be created or written, or the CA's key is needed and missing.
        """
        try:
            return self._settle() if self._wanted else Settled()
        except OSError as error:
            what = f"can't create certificates: {error.strerror}"
            raise InputError(what, where=str(error.filename or self.folder)) from None

    def expired(self, name: str) -> bytes:
        """A certificate for the same names, with its key, that expired an hour ago. Only for drills.

        Raises:
            InputError: the CA's key is missing, or the CA certificate is unusable.
        """
        return self._issue(name, self._wanted[name], -timedelta(hours=1))

    def is_own(self) -> bool:
        """Whether Quorate has made the CA and its certificates, and so can replace them. Raises InputError, Refused."""
        self._read_ca()
        if not (self.folder / CA_KEY).exists():
            return False
        _, issuer = self._issuer("ca", Names(()))
        pairs = (read_pair(self.folder / f"{name}.pem") for name in self._wanted)
        issued = (each.certificate for each in pairs if each.leads_to([issuer], self._now))
        return all(map(_is_issued_by_quorate, (issuer, *issued)))

    def roll(self, stage: rollover.Stage) -> None:
        """Takes the CA to a stage of its replacement. Other CAs in ca.pem stay. Raises InputError, Refused, OSError."""
        path = self.folder / CA_KEY
        coming, previous = rollover.beside(path)
        if stage is rollover.Stage.REVOKE and previous.exists():
            old = self._certificates_for(previous)
            self._trust([each for each in self._trusted() if each not in old])
        rollover.roll(path, stage, lambda: _pem(ec.generate_private_key(ec.SECP256R1())))
        if coming.exists() and not self._certificates_for(coming):
            private = key(coming, read(coming, private=True))
            assert isinstance(private, ec.EllipticCurvePrivateKey)
            # Some libraries find an issuer by its name alone.
            self._trust([*self._trusted(), self._self_signed(private, f"{self._title} {secrets.token_hex(3)}")])
        if stage is rollover.Stage.SWITCH:
            self._settle()

    def _certificates_for(self, path: Path) -> list[x509.Certificate]:
        """The trusted certificates for the key in a file."""
        wanted = public_key(key(path, read(path, private=True)))
        return [each for each in self._trusted() if public_key(each) == wanted]

    def _trust(self, trusted: list[x509.Certificate]) -> None:
        replace_file(self.ca, b"".join(each.public_bytes(serialization.Encoding.PEM) for each in trusted))
        self.ca.chmod(0o644)

    def _settle(self) -> Settled:
        for folder in (self.folder.parent, self.folder):
            folder.mkdir(mode=0o700, exist_ok=True)
        made: list[str] = []
        renewed: dict[str, str] = {}
        if not self.ca.exists():
            self._make_ca()
            made += [CA, CA_KEY]
        for name, names in self._wanted.items():
            path = self.folder / f"{name}.pem"
            if not path.exists():
                _forget_earlier(path)  # the operator wants a new key
                write_new(path, self._issue(name, names))
                made.append(path.name)
            elif why := self._outdated(path, names):
                self._renew(path, names)
                renewed[path.name] = why
        return Settled(tuple(made), renewed)

    def _renew(self, path: Path, names: Names) -> None:
        """Replaces a certificate. If its names have changed, it is kept for a return to the earlier names.

        The hosts still have it after `plan` or a refused `apply`. A new one would be a change, with restarts.
        """
        folder, present = path.with_suffix(EARLIER), read_pair(path).certificate
        if names.complete.missing_in(present):
            folder.mkdir(mode=0o700, exist_ok=True)
            replace_file(folder / f"{present.serial_number:x}.pem", read(path, private=True))
        else:
            _forget_earlier(path)
        if usable := [each for each in folder.glob("*.pem") if not self._outdated(each, names)]:
            max(usable, key=lambda each: each.stat().st_mtime_ns).replace(path)
        else:
            replace_file(path, self._issue(path.stem, names))

    def _outdated(self, path: Path, names: Names) -> str | None:
        """Why a certificate needs renewal. None if it doesn't, or if Quorate didn't issue it."""
        if not (self.folder / CA_KEY).exists() or (path.stem == PUBLIC and self.public_ca != self.ca):
            return None
        pair = read_pair(path)
        if not _is_issued_by_quorate(pair.certificate):
            return None
        until = pair.certificate.not_valid_after_utc
        if until - RENEWAL < self._now:
            return f"it {'expired' if until < self._now else 'expires'} on {date(until)}"
        if missing := names.complete.missing_in(pair.certificate):
            return f"it isn't valid for {missing}"
        if public_key(pair.key) != public_key(pair.certificate):
            return "its key doesn't match"
        _, previous = rollover.beside(self.folder / CA_KEY)
        if previous.exists() and pair.leads_to(self._certificates_for(previous), self._now):
            return "its CA has been replaced"
        return None if pair.leads_to(self._trusted(), self._now) else "it was issued by another CA"

    def _make_ca(self) -> None:
        private = ec.generate_private_key(ec.SECP256R1())
        # The key comes first: ca.pem without a key would look like the operator's own.
        replace_file(self.folder / CA_KEY, _pem(private))
        self._trust([self._self_signed(private, self._title)])

    def _self_signed(self, private: ec.EllipticCurvePrivateKey, title: str) -> x509.Certificate:
        name = _name(f"{self.folder.parent.stem[:40]} {title}")
        return (
            self._begin(name, name, private, CA_LIFE)
            .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
            .add_extension(_usage(key_cert_sign=True, crl_sign=True), critical=True)
            .sign(private, hashes.SHA256())
        )

    def _issue(self, name: str, names: Names, life: timedelta = LEAF_LIFE) -> bytes:
        """A new certificate with its key. Raises InputError if the CA's key is missing."""
        issuing, issuer = self._issuer(name, names)
        private = ec.generate_private_key(ec.SECP256R1())
        alternatives = [*map(x509.IPAddress, names.complete.addresses), *map(x509.DNSName, names.names)]
        usages = [ExtendedKeyUsageOID.SERVER_AUTH, *([ExtendedKeyUsageOID.CLIENT_AUTH] if names.for_clients else [])]
        identifier = x509.AuthorityKeyIdentifier.from_issuer_public_key(issuing.public_key())
        life = min(life, issuer.not_valid_after_utc - self._now)
        certificate = (
            self._begin(_name(name), issuer.subject, private, life)
            .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
            .add_extension(_usage(digital_signature=True), critical=True)
            .add_extension(x509.ExtendedKeyUsage(usages), critical=False)
            .add_extension(x509.SubjectAlternativeName(alternatives), critical=False)
            .add_extension(identifier, critical=False)
            .sign(issuing, hashes.SHA256())
        )
        return certificate.public_bytes(serialization.Encoding.PEM) + _pem(private)

    def _issuer(self, name: str, names: Names) -> tuple[ec.EllipticCurvePrivateKey, x509.Certificate]:
        """The CA's key, and the trusted certificate that matches it."""
        path = self.folder / CA_KEY
        if not path.exists():
            raise InputError(
                f"{name}.pem is missing, and Quorate can't issue it without {CA_KEY}",
                where=str(self.folder),
                means=f"The certificate must be valid for {names}.",
                todo=f"Get one from your CA and save it as {self.folder / name}.pem (mode 0600). {PEM_CONTENT}",
            )
        issuing = key(path, read(path, private=True))
        for issuer in self._trusted():
            if public_key(issuer) == public_key(issuing) and isinstance(issuing, ec.EllipticCurvePrivateKey):
                if why := not_valid_now(issuer, self._now):
                    break
                return issuing, issuer
        else:
            why = f"doesn't match {CA_KEY}, or that file has no EC key"
        raise InputError(
            f"the CA's certificate {why}",
            where=str(self.ca),
            means="Quorate can't issue certificates with it.",
            todo=_NEW_CA,
        )

    def _begin(
        self, subject: x509.Name, issuer: x509.Name, private: ec.EllipticCurvePrivateKey, life: timedelta
    ) -> x509.CertificateBuilder:
        return (
            x509.CertificateBuilder()
            .subject_name(subject)
            .issuer_name(issuer)
            .public_key(private.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(self._now - SKEW)
            .not_valid_after(self._now + life)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(private.public_key()), critical=False)
        )

    def _trusted(self) -> list[x509.Certificate]:
        return certificates(self.ca, read(self.ca, private=False))

    def _read_ca(self) -> bytes:
        for certificate in self._trusted():
            if why := not_valid_now(certificate, self._now):
                means, todo = "Clients would reject all services.", f"Replace the file with a valid one. {_NEW_CA}"
                raise InputError(f"the CA's certificate {why}", where=str(self.ca), means=means, todo=todo)
        return read(self.ca, private=False)

    def _check(self, pair: Pair, names: Names) -> None:
        """Raises InputError with the first defect of a certificate."""
        what, means = "", "All clients would refuse the connection."
        todo = f"Replace the file with a valid one. {PEM_CONTENT}"
        is_public = pair.path.stem == PUBLIC
        ca = self.public_ca if is_public else self.ca
        if _is_issued_by_quorate(pair.certificate) and (self.folder / CA_KEY).exists() and ca == self.ca:
            todo = "Run `quorate init` to renew it."
        if why := not_valid_now(pair.certificate, self._now):
            what = f"this certificate {why}"
        elif public_key(pair.key) != public_key(pair.certificate):
            what, means = "the key in this file doesn't match the certificate", "The service couldn't start with it."
        elif missing := names.missing_in(pair.certificate):
            what = f"this certificate isn't valid for {missing} (subject alternative names)"
        elif not pair.leads_to(certificates(ca, read(ca, private=False)), self._now):
            what = f"this certificate has no chain to a CA in {ca}"
            todo += f" The certificate of its CA must be in {PUBLIC_CA if is_public else CA}."
        if what:
            raise InputError(what, where=str(pair.path), means=means, todo=todo)


_NEW_CA = f"For a new CA, remove {CA} and {CA_KEY} and run `quorate init`. All clients then need the new {CA}."


def _forget_earlier(path: Path) -> None:
    if (folder := path.with_suffix(EARLIER)).exists():
        shutil.rmtree(folder)


def _is_issued_by_quorate(certificate: x509.Certificate) -> bool:
    """Whether Quorate issued the certificate, which is then for the organisation `Quorate`."""
    found = certificate.subject.get_attributes_for_oid(NameOID.ORGANIZATION_NAME)
    return any(each.value == MAKER for each in found)


def _pem(private: ec.EllipticCurvePrivateKey) -> bytes:
    return private.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


def _name(common: str) -> x509.Name:
    return x509.Name(
        [x509.NameAttribute(NameOID.ORGANIZATION_NAME, MAKER), x509.NameAttribute(NameOID.COMMON_NAME, common)]
    )


def _usage(*, digital_signature: bool = False, key_cert_sign: bool = False, crl_sign: bool = False) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=digital_signature,
        key_cert_sign=key_cert_sign,
        crl_sign=crl_sign,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )
