"""Finds the documents in a report: of `crm report`, `pcs config backup`, sosreport or supportconfig.

A report is an archive, or a folder with the same files. A report about several nodes has a folder for each; the first
node with a file counts. Only SBD's settings are taken from all nodes, as each node has its own watchdog.
"""

import io
import lzma
import re
import tarfile
import zipfile
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import PurePosixPath
from typing import IO

from quorate.cluster.text.encoding import decode
from quorate.proof.evidence.documents import LARGEST, Documents, EvidenceError, Text
from quorate.proof.evidence.drbd import with_included
from quorate.proof.evidence.recognition import ZIP, Kind, kind_of, text

MOST_FILES = 1_000_000
"""A sosreport has some 80,000."""
MOST_DRBD = 2_000
MOST_SBD = 200
TODO = "Name a report of `crm report`, `pcs config backup`, sosreport or supportconfig."
_SECTION = re.compile(r"^#==\[ .+? \]=+#[ \t]*\n# (.*)\n", re.MULTILINE)
"""How supportconfig separates files and the outputs of commands within one text."""


@dataclass(frozen=True)
class Entry:
    """A file in a report, which `read` reads."""

    path: str
    size: int
    read: Callable[[], bytes]


def read(content: bytes | IO[bytes], source: str) -> Documents:
    """Finds the documents in an archive. Raises EvidenceError."""
    stream = io.BytesIO(content) if isinstance(content, bytes) else content
    is_zip = stream.read(len(ZIP)) == ZIP
    stream.seek(0)
    try:
        if is_zip:
            with zipfile.ZipFile(stream) as packed:
                return collect(_in_zip(packed), source)
        with tarfile.open(fileobj=stream, mode="r:*") as archive:
            return collect(_members(archive), source)
    except (tarfile.TarError, zipfile.BadZipFile, OSError, EOFError, ValueError, lzma.LZMAError, RuntimeError) as error:
        why = str(error).partition("\n")[0].rstrip(":")
        raise EvidenceError(f"this archive can't be read: {why}", where=source, todo=TODO) from None


def _in_zip(archive: zipfile.ZipFile) -> Iterator[Entry]:
    for member in archive.infolist():
        if not member.is_dir():
            yield Entry(member.filename, member.file_size, partial(archive.read, member))


def _members(archive: tarfile.TarFile) -> Iterator[Entry]:
    for member in archive:
        if member.isfile():

            def content(member: tarfile.TarInfo = member) -> bytes:
                stream = archive.extractfile(member)
                return stream.read() if stream else b""

            yield Entry(member.name, member.size, content)


def collect(entries: Iterable[Entry], source: str) -> Documents:
    """Finds the documents among the files of a report by their names. Raises EvidenceError."""
    cib: Text | None = None
    conf: Text | None = None
    drbd: dict[str, Text] = {}
    sbd: dict[str, Text] = {}
    for count, entry in enumerate(entries):
        if count > MOST_FILES:
            raise EvidenceError(f"the report has more than {MOST_FILES:,} files", where=source, todo=TODO)
        if entry.size > LARGEST or not _is_wanted(entry.path):
            continue
        for path, found in _documents(entry, source):
            name = PurePosixPath(path).name
            if name == "cib.xml":
                # The copy on a node's disk has no status; the output of `cibadmin --query` has one.
                if cib is None or (_has_status(found) and not _has_status(cib)):
                    cib = found
            elif name == "corosync.conf":
                conf = conf or found
            elif name == "sbd":  # also the name of the program, and of its init script
                if len(sbd) < MOST_SBD and _is_sbd(found):
                    sbd.setdefault(found.source, found)
            elif len(drbd) < MOST_DRBD:
                drbd.setdefault(path, found)
    if cib is None and conf is None and not drbd:
        what = "there is neither a cib.xml nor a corosync.conf in this report"
        raise EvidenceError(what, where=source, todo=TODO)
    return Documents(cib=cib, corosync=conf, drbd=_of_one_node(drbd), sbd=tuple(sbd.values()))


def has_sections(content: str) -> bool:
    """Whether this is a text of supportconfig, with several files in it."""
    return _SECTION.match(content.lstrip()) is not None


def _is_sbd(found: Text) -> bool:
    return not found.content.startswith(("#!", "\x7fELF")) and kind_of(found.content) is Kind.SBD


def _has_status(cib: Text) -> bool:
    return "<node_state" in cib.content


def _is_wanted(path: str) -> bool:
    name = PurePosixPath(path).name
    return name in ("cib.xml", "corosync.conf", "sbd", "ha.txt", "drbd.txt") or _is_drbd(path)


def _is_drbd(path: str) -> bool:
    return re.search(r"(^|/)drbd\.conf$|\.res$|(^|/)drbd\.d/[^/]+\.conf$", path) is not None


def _documents(entry: Entry, source: str) -> Iterator[tuple[str, Text]]:
    """The document in a file of a report, or all documents in a text of supportconfig, each with its path."""
    where = f"{source}:{entry.path}"
    if not entry.path.endswith(".txt"):
        yield entry.path, text(entry.read(), where)
        return
    _, *sections = _SECTION.split(decode(entry.read(), "replace"))
    for title, content in zip(sections[::2], sections[1::2], strict=True):
        path = title.split(" - ")[0].strip()
        if re.search(r"\bcibadmin (-Q|--query)\b", title):
            path = "cib.xml"
        if content.strip() and _is_wanted(path):
            yield path, text(content.encode(), f"{where} ({title})")


def _of_one_node(found: dict[str, Text]) -> tuple[Text, ...]:
    """DRBD's files of the first node that has any: drbd.conf with what it includes, or all files without it."""
    folders: dict[str, dict[str, Text]] = {}
    for path, each in found.items():
        folder, inner = re.fullmatch(r"(.*?)((?:drbd\.d/)?[^/]+)", path, re.DOTALL).groups()  # type: ignore[union-attr]
        folders.setdefault(folder, {})[inner] = each
    first = next(iter(folders.values()), {})
    if "drbd.conf" not in first:
        return tuple(first.values())

    def matching(pattern: str) -> list[Text]:
        wanted = pattern.removeprefix("/etc/")
        return [each for path, each in first.items() if PurePosixPath("/" + path).match("/" + wanted)]

    return with_included(first["drbd.conf"], matching)
