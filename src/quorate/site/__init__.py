"""A site: its cluster file, the folder with its secrets and drills, and the connection to its hosts.

own_files  the folders with a site's own files for services
holders    which hosts have got which secrets
locks      locks for commands that must not run twice at once
trail      records those commands in the audit trail
clouds     clouds.yaml for OpenStack clients
gateways   the settings for the site's RADOS Gateways
lab_spec   the lab for a cluster file, and its start
lab_ceph   the Ceph of that lab
lab_bmcs   the BMCs and outlets of that lab
lab_openid its provider of OpenID Connect
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import cached_property
from pathlib import Path
from typing import TypeVar

from quorate import terminal
from quorate.cluster import loading
from quorate.cluster.findings import Finding, Severity
from quorate.cluster.loading import Loaded, read
from quorate.cluster.model import Cluster
from quorate.cluster.text.document import LARGEST
from quorate.credentials import authority, derived, internal, rollover
from quorate.credentials.authority import Authority, Settled
from quorate.credentials.secrets import Secrets, write_new
from quorate.design import health, secret_names, work_out
from quorate.design.model import Design
from quorate.design.pacemaker import AUTHKEY
from quorate.environments import lock
from quorate.errors import InputError
from quorate.hosts import Endpoint, Hosts
from quorate.lab import Lab
from quorate.node.health.exchange import key_of
from quorate.services.blocks import backup_schedule
from quorate.services.identity import ADMIN_SECRET
from quorate.site import own_files

Result = TypeVar("Result")
DEFAULT_FILE = Path("examples/lab.yaml")
"""Used if it exists in the current folder: in a checkout, or after `quorate examples`."""
HOLDERS = "holders.json"
"""The record of `holders`. Only the state folders of earlier releases lack it."""


def read_file(path: Path) -> bytes:
    """The content of a cluster file, cut just above the size limit that `load` enforces. Raises InputError."""
    try:
        with path.open("rb") as file:
            return file.read(LARGEST + 1)
    except OSError as error:
        todo = "Name it with --file, or set QUORATE_FILE. `quorate examples` writes some to start from."
        if path == DEFAULT_FILE and isinstance(error, FileNotFoundError):
            raise InputError("no cluster file is named", todo=todo) from None
        raise InputError(f"the cluster file can't be read: {error.strerror}", where=str(path), todo=todo) from None


def load(path: Path) -> tuple[Loaded, Design]:
    """Reads a cluster file with the folders that it names, and computes the design.

    Raises InputError, also for own settings and files of a service that can't be used.
    """
    loaded = read(read_file(path), str(path))
    cluster, problems = own_files.with_contents(loaded.cluster, path.parent)
    cluster = cluster.model_copy(update={"package_locks": lock.texts_in(path.with_suffix(".quorate"))})
    design = work_out(cluster)
    for problem in (*problems, *design.problems):
        loaded.places.find(problem)
    if any(finding.severity is Severity.ERROR for finding in loaded.places.findings):
        raise loaded.places.fail()
    return replace(loaded, cluster=cluster, warnings=tuple(loaded.places.findings)), design


@dataclass(frozen=True)
class Site:
    """A cluster file with its design, secrets, certificates and lab."""

    path: Path
    cluster: Cluster
    design: Design
    warnings: tuple[Finding, ...] = ()
    """Warnings about the cluster file."""
    default_bmcs: tuple[str, ...] = ()
    """The nodes whose BMC has a default address."""

    @classmethod
    def open(cls, path: Path) -> "Site":
        """Reads the cluster file and computes the design. Raises InputError."""
        loaded, design = load(path)
        default_bmcs = tuple(
            name
            for name in loaded.cluster.nodes
            if loaded.origins.get(("nodes", name, "bmc", "ipmi"), "").startswith(loading.DEFAULT)
        )
        return cls(path, loaded.cluster, design, loaded.warnings, default_bmcs)

    def require_bmcs(self) -> None:
        """Requires that the addresses of all BMCs are written, except in the lab. Raises InputError."""
        if self.default_bmcs and not self.lab.exists():
            first = self.default_bmcs[0]
            raise InputError(
                f"the BMC address of {' and '.join(self.default_bmcs)} is missing",
                where=str(self.path),
                means="Fencing would log in to a default address, which may belong to another machine.",
                todo=f"Write it for each node: `nodes: {{{first}: {{bmc: {{ipmi: ADDRESS}}}}}}`. For a test on this "
                "machine, run `quorate lab up` first.",
            )

    def warn(self) -> None:
        """Prints the warnings about the cluster file."""
        for warning in self.warnings:
            terminal.note(warning)

    @property
    def folder(self) -> Path:
        """The folder next to the cluster file, for `lab.yaml` it is `lab.quorate/`.

        It has `secrets/`, `tls/`, `tls-internal/` and `drills/`, and for a lab also `lab/` and `ssh_config`.
        """
        return self.path.with_suffix(".quorate").absolute()

    @property
    def secrets(self) -> Secrets:
        """The site's secrets, created by `quorate init`."""
        return Secrets(self.folder / "secrets")

    @property
    def authority(self) -> Authority:
        """The site's certificates: created by `quorate init`, or provided by the operator."""
        return Authority(self.folder / "tls", authority.certificates_of(self.cluster), datetime.now(UTC))

    @cached_property
    def internal_authority(self) -> Authority:
        """The certificates between the cluster's own programs. Missing ones are created, and old ones renewed.

        Raises InputError.
        """
        return self._settled[internal.PREFIX]

    @cached_property
    def authorities(self) -> dict[str, Authority]:
        """All CAs, by the prefix of their secrets. It creates no file."""
        return {authority.PREFIX: self.authority, **internal.authorities(self.folder, self.cluster, datetime.now(UTC))}

    @cached_property
    def _settled(self) -> dict[str, Authority]:
        found = {prefix: each for prefix, each in self.authorities.items() if prefix != authority.PREFIX}
        for each in found.values():
            each.settle()
        return found

    def issuer(self, name: str) -> str:
        """The prefix of the CA of a certificate. Empty for a secret in the secrets folder."""
        return max((prefix for prefix in self.authorities if name.startswith(prefix)), key=len, default="")

    def secret(self, name: str) -> bytes:
        """The value of a `Secret` in a generated file: a secret or a certificate. Raises InputError, Refused."""
        if name.startswith(rollover.ALL):
            return derived.all_values(self.secrets, rollover.base(name))
        version = rollover.other if name.startswith(rollover.OTHER) else Path
        name = name.removeprefix(rollover.OTHER)
        if name.startswith(health.SECRET):  # derived, so that the state folders of all releases have it
            base = self.secrets.read(AUTHKEY, version(self.secrets.path(AUTHKEY)))
            key, host = key_of(health.SECRET, base.hex()), name.partition("@")[2]
            return (key_of(host, key) if host else key).encode()
        if name.startswith(internal.SSH):
            return internal.ssh_key(self.internal_authority, name, version)
        if name.startswith(internal.PREFIX):
            return self._settled[self.issuer(name)].read(name.removeprefix(self.issuer(name)))
        if name.startswith(authority.PREFIX):
            return self.authority.read(name.removeprefix(authority.PREFIX))
        if name.startswith(backup_schedule.PREFIX):
            return derived.read(self.secrets, name.removeprefix(backup_schedule.PREFIX))
        return self.secrets.read(name, version(self.secrets.path(name)))

    def make_secrets(self) -> tuple[list[str], Settled]:
        """Creates missing secrets and certificates, and returns the new ones. Raises InputError, Refused."""
        if made := self.secrets.create([AUTHKEY]):
            write_new(self.folder / HOLDERS, b"{}")
        return sorted(made + self.secrets.create(self.secret_names())), self.authority.settle()

    def secret_names(self) -> list[str]:
        """The names of all secrets in the secrets folder."""
        certificates = (authority.PREFIX, internal.PREFIX)
        names = {rollover.base(name) for name in secret_names(self.cluster)}
        names = {name for name in names if not name.startswith(certificates)}
        names = {derived.BASE if name.startswith(backup_schedule.PREFIX) else name for name in names}
        return sorted(names | ({ADMIN_SECRET} if self.cluster.services.identity else set()))

    @property
    def lab(self) -> Lab:
        """The site's lab on this machine, whether it exists or not."""
        return Lab(self.folder / "lab")

    def enter(self) -> "Site":
        """Moves this process into the network namespace of the lab, if there is one.

        There SSH, IPMI and the service addresses work as on a real site, without a proxy or port forwarding.
        """
        if self.lab.exists():
            self.lab.enter()
        return self

    def hosts(self) -> Hosts:
        """SSH connections to all hosts, with the site's own `ssh_config` if it exists, else the user's."""
        cluster = self.cluster
        endpoints = [Endpoint(name, str(cluster.ssh_address(name)), cluster.ssh_user) for name in cluster.all_hosts]
        config = self.folder / "ssh_config"
        return Hosts(endpoints, config if config.exists() else None)

    def run(self, work: Callable[[Hosts], Awaitable[Result]]) -> Result:
        """Runs work on the hosts in an event loop of its own, and closes the connections."""

        async def connected() -> Result:
            async with self.hosts() as hosts:
                return await work(hosts)

        return asyncio.run(connected())
