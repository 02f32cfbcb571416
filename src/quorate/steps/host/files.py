"""Files on the hosts, including secrets. They are compared by hash and replaced as a whole."""

import hashlib
import itertools
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import ClassVar

from quorate import node
from quorate.credentials.rollover import ALL
from quorate.design import corosync
from quorate.errors import Refused
from quorate.hosts import Hosts, NewFile
from quorate.hosts.facts import Request
from quorate.hosts.pacemaker import COROSYNC
from quorate.progress import Say
from quorate.services.blocks import fingerprints
from quorate.services.database import database_settings, mariadb
from quorate.services.openstack import own_files
from quorate.services.parts import File, Secret, Verifying
from quorate.steps import marks
from quorate.steps.obstacle import Obstacle
from quorate.steps.step import Change, Phase, Planned, Step, View, is_active

DIFFERENT = "different content"
DRBD_FOLDER = "/etc/drbd.d/"
OWN_FILES = node.program("tasks/own_files")
TESTED = "/run/quorate-mariadb.cnf"
"""Settings of MariaDB while they are tested."""
TOLD_BY_MARK = (COROSYNC,)
"""Daemons that reload their files without systemd. Neither a start nor a reload of the unit shows that they did."""

READERS = {mariadb.CERTIFICATE: mariadb.UNIT}
"""Daemons that reload only this file without a restart."""
CERTIFICATE_VARIABLE = "ssl_cert"
"""MariaDB's variable with the path of its certificate."""


@dataclass(frozen=True)
class WriteFile:
    """One file on a host."""

    host: str
    path: str
    content: bytes = field(repr=False)
    mode: int = 0o644
    owner: str = "root"
    group: str = "root"
    reader: str | None = None
    """The daemon that must reload the file, announced by a mark: `drbd`, or the unit of Corosync or MariaDB. For all
    others see `restarts`.
    """
    phase: ClassVar[Phase] = Phase.FILES

    @property
    def title(self) -> str:
        return f"write {self.path}"

    def requests(self) -> Mapping[str, Request]:
        """The file's hash, owner and mode, and the state of its reader."""
        units = frozenset({self.reader} if self.reader and self.reader != "drbd" else ())
        return {self.host: Request(files=frozenset({self.path}), units=units)}

    def wanted(self, view: View) -> bytes:
        """The content for the hosts as they are."""
        return self.content

    def differs(self, view: View) -> str | None:
        """The difference, without the content, which may be secret."""
        found = view[self.host].files.get(self.path)
        if found is None:
            return "missing"
        if found.sha256 != hashlib.sha256(self.wanted(view)).hexdigest():
            return DIFFERENT
        if (found.mode, found.owner, found.group) != (self.mode, self.owner, self.group):
            wanted = f"{self.owner}:{self.group} {self.mode:04o}"
            return f"{found.owner}:{found.group} {found.mode:04o} instead of {wanted}"
        return None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Writes the file. If its reader runs, a mark is written first."""
        host, state = await hosts.host(self.host), view[self.host]
        if self.reader and (state.drbd if self.reader == "drbd" else is_active(self.reader, state)):
            await marks.make(host, marks.unread_files(self.reader))
        await host.put(self.path, self.wanted(view), mode=self.mode, owner=self.owner, group=self.group)


@dataclass(frozen=True)
class WriteFiles:
    """Several files on a host, in one transfer. Each transfer starts a program there, so one for each file is slow."""

    host: str
    files: tuple[WriteFile, ...]

    @property
    def title(self) -> str:
        return f"write {len(self.files)} files"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Writes the files."""
        files = [NewFile(each.path, each.wanted(view), each.mode, each.owner, each.group) for each in self.files]
        await (await hosts.host(self.host)).put_all(files)
        for each in self.files:
            say(f"{self.host}: {each.title}")


def in_transfers(row: Sequence[Planned]) -> Iterator[tuple[Change, list[Planned]]]:
    """The changes to run for the steps of a host, each with its steps. Consecutive files become one change."""

    def is_plain(planned: Planned) -> bool:
        step = planned.step
        return isinstance(step, WriteFile) and type(step).do is WriteFile.do and not step.reader

    for are_plain, group in itertools.groupby(row, is_plain):
        steps = list(group)
        files = tuple(each.step for each in steps if isinstance(each.step, WriteFile))
        if are_plain and len(files) > 1:
            yield WriteFiles(files[0].host, files), steps
        else:
            yield from ((each.step, [each]) for each in steps)


class WriteCorosyncConf(WriteFile):
    """corosync.conf. Nodes keep the IDs that they have in the running cluster."""

    def requests(self) -> Mapping[str, Request]:
        """Also the IDs in this host's file."""
        return {host: request | Request(cluster=frozenset({"links"})) for host, request in super().requests().items()}

    def wanted(self, view: View) -> bytes:
        """The content with the IDs in the hosts' files."""
        known = corosync.known_ids({host: state.corosync_nodes for host, state in view.items()})
        return corosync.keep_ids(self.content.decode(), known).encode()


class WriteList(WriteFile):
    """The list of a site's own files for a service. Files that have left it are removed first."""

    def differs(self, view: View) -> str | None:
        """The difference. An empty list may also be missing."""
        return None if not self.content and view[self.host].files.get(self.path) is None else super().differs(view)

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Replaces the list. The next steps write the files."""
        request = {"list": self.path, "paths": self.content.decode().splitlines()}
        await (await hosts.host(self.host)).python(OWN_FILES, request)


class WriteVariables(WriteFile):
    """A site's own settings of MariaDB. With a value that it doesn't accept, it wouldn't start in the next failover."""

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Tests the file with the server's program, and then writes it.

        Raises:
            Refused: MariaDB doesn't accept a setting.
        """
        host = await hosts.host(self.host)
        await host.put(TESTED, self.content)
        tested = await host.run("mariadbd", f"--defaults-file={TESTED}", "--help", "--verbose", check=False)
        await host.run("rm", "-f", "--", TESTED)
        if tested.status:
            errors = re.findall(r"\[ERROR\] (?:Buffered error: )?(?:\S*mariadbd: )?(.*)", tested.stderr)
            raise Refused(
                f"MariaDB doesn't accept its settings: {'; '.join(errors) or tested.stderr.strip()}",
                where=self.host,
                means="It wouldn't start with them. The running database isn't affected.",
                todo="Correct `settings` of the service `database`, and run `quorate apply` again.",
            )
        await super().do(hosts, view, say)


@dataclass(frozen=True)
class WriteSqlClient(WriteFile):
    """Settings of a service that verifies the database's certificate, if the running server has one.

    A server that an older release has started gets it with its next restart, for which an operator chooses the time.
    The next run then completes the settings.
    """

    unverified: bytes = field(default=b"", repr=False)
    """The content that works with any server."""

    def wanted(self, view: View) -> bytes:
        """The content for the running server. One that starts later has the certificate."""
        return self.unverified if lacks_certificate(view) else self.content


@dataclass(frozen=True)
class WriteFingerprint(WriteFile):
    """The fingerprint of a key of stored data."""

    kept: tuple[bytes, ...] = field(default=(), repr=False)
    """Those of all keys that the host gets. After a rotation, the replaced key is among them."""


def obstacles(all_steps: Sequence[Step], view: View) -> Iterator[Obstacle]:
    """Keys of stored data that would be replaced."""
    for step in all_steps:
        if isinstance(step, WriteFingerprint):
            found = view[step.host].files.get(step.path)
            if found and found.sha256 not in (hashlib.sha256(each).hexdigest() for each in (step.content, *step.kept)):
                yield Obstacle(
                    step.host,
                    f"the secret {step.path.removeprefix(fingerprints.FOLDER)} differs from the key in use, and "
                    "couldn't decrypt the stored data",
                    "Put the old key back into the state folder; `quorate backup extract` reads it from a backup. To "
                    f"give that data up instead, delete {step.path} on each host.",
                )


def lacks_certificate(view: View) -> bool:
    """Whether the running MariaDB was started without its certificate."""
    return any(host.sql is not None and host.sql.variables.get(CERTIFICATE_VARIABLE) == "" for host in view.values())


def write(host: str, file: File, secret: Callable[[str], bytes]) -> WriteFile:
    """The step for a file of the design. No other place reads the secrets in it."""
    pieces = [
        each.spell(secret(each.name)) if isinstance(each, Secret) else each.encode(errors="surrogateescape")
        for each in file.content
    ]
    marked = next((unit for unit in file.restarts if unit in TOLD_BY_MARK), None)
    reader = "drbd" if file.path.startswith(DRBD_FOLDER) else READERS.get(file.path, marked)
    step = WriteCorosyncConf if file.path == corosync.PATH else WriteFile
    if file.path.startswith(own_files.LISTS):
        step = WriteList
    elif file.path in (database_settings.DYNAMIC_PATH, database_settings.STATIC_PATH):
        step = WriteVariables
    written = (host, file.path, b"".join(pieces), file.mode, file.owner, file.group, reader)
    if key := next((each for each in file.content if isinstance(each, fingerprints.Fingerprint)), None):
        return WriteFingerprint(*written, kept=tuple(map(key.spell, secret(ALL + key.name).split())))
    if any(isinstance(each, Verifying) for each in file.content):
        others = (piece for piece, each in zip(pieces, file.content, strict=True) if not isinstance(each, Verifying))
        return WriteSqlClient(*written, unverified=b"".join(others))
    return step(*written)
