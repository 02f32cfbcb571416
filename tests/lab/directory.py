"""A real LDAP server in the lab's network, with TLS and one user."""

import contextlib
import subprocess
from collections.abc import Iterator
from datetime import UTC, datetime
from ipaddress import IPv4Address
from pathlib import Path

from quorate.credentials.authority import Authority
from quorate.credentials.certificates import Names
from quorate.lab import Lab

from .conftest import Site, await_that

USER, PASSWORD, SEARCH_PASSWORD = "ada", "her-password", "for$earches"
CONFIGURATION = """\
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
pidfile {folder}/pid
TLSCertificateFile {folder}/ldap.pem
TLSCertificateKeyFile {folder}/ldap.pem
disallow bind_anon
database ldif
directory {folder}
suffix dc=example,dc=org
rootdn cn=keystone,dc=example,dc=org
rootpw {password}
"""
ENTRIES = f"""\
dn: dc=example,dc=org
objectClass: domain

dn: ou=people,dc=example,dc=org
objectClass: organizationalUnit

dn: uid={USER},ou=people,dc=example,dc=org
objectClass: inetOrgPerson
cn: {USER}
sn: {USER}
userPassword: {PASSWORD}
"""


@contextlib.contextmanager
def serving(site: Site, address: str, folder: Path) -> Iterator[Path]:
    """Yields the path of its CA."""
    authority = Authority(folder, {"ldap": Names((IPv4Address(address),))}, datetime.now(UTC))
    authority.settle()
    file = folder / "slapd.conf"
    file.write_text(CONFIGURATION.format(folder=folder, password=SEARCH_PASSWORD))
    subprocess.run(["slapadd", "-f", file], input=ENTRIES, text=True, check=True)
    command = Lab(site.state / "lab").namespace.argv("slapd", "-d", "none", "-f", file, "-h", f"ldaps://{address}")
    with subprocess.Popen(command) as server:
        try:
            await_that((folder / "pid").exists, "slapd starts", 30)
            yield authority.ca
        finally:
            server.kill()
