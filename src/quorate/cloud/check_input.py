"""Reads the files that `quorate check` gets, in any form, and works out what each of them is."""

import contextlib
import sys
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from quorate.errors import InputError
from quorate.proof.evidence import Documents, Text, archive, recognition
from quorate.proof.evidence.archive import Entry
from quorate.proof.evidence.documents import LARGEST
from quorate.proof.evidence.drbd import with_included
from quorate.proof.evidence.recognition import Kind

MOST_IN_FOLDER = 100
"""The maximum number of files in a folder that are recognised by their content alone."""
BEGINNING = 200_000
"""The number of characters by which they are recognised. A report has long logs."""


def documents(cib: Path | None, corosync: Path | None, drbd: Iterable[Path]) -> Documents:
    """The documents from files whose kind is given by an option."""
    return Documents(
        cib=_text(cib) if cib else None,
        corosync=_corosync(_text(corosync)) if corosync else None,
        drbd=tuple(text for path in drbd for text in _drbd(path)),
    )


def report(path: Path) -> Documents:
    """The documents in an archive, or in a folder with its files."""
    if path.is_dir():
        return archive.collect(_entries(path), str(path))
    if str(path) == "-":
        return archive.read(content_of(path), str(path))
    try:
        with path.open("rb") as stream:
            return archive.read(stream, str(path))
    except OSError as error:
        raise _unreadable(path, error) from None


def recognised(paths: Iterable[Path]) -> Documents | Path:
    """The documents in files of any kind. For a cluster file: its path. Raises InputError."""
    found = Documents()
    paths = tuple(paths)
    for path in paths:
        more = _recognised(path)
        if isinstance(more, Path):
            if len(paths) > 1:
                raise InputError("a cluster file can't be combined with other files", where=str(path))
            return more
        for what, one, other in (("CIB", found.cib, more.cib), ("corosync.conf", found.corosync, more.corosync)):
            if one and other:
                raise InputError(f"this is a second {what}; the first is {one.source}", where=other.source)
        cib, corosync = found.cib or more.cib, found.corosync or more.corosync
        found = replace(found, cib=cib, corosync=corosync, drbd=(*found.drbd, *more.drbd), sbd=(*found.sbd, *more.sbd))
    return found


def _recognised(path: Path) -> Documents | Path:
    if path.is_dir():
        return _in_folder(path)
    content = content_of(path, limited=False)
    if recognition.is_archive(content):
        return archive.read(content, str(path)) if str(path) == "-" else report(path)
    text = recognition.text(content, str(path))
    match recognition.kind_of(text.content):
        case Kind.XML | Kind.CRM | Kind.PCS:
            return Documents(cib=text)
        case Kind.COROSYNC:
            return Documents(corosync=text)
        case Kind.DRBD:
            return Documents(drbd=(text,) if str(path) == "-" else _drbd(path))
        case Kind.SBD:
            return Documents(sbd=(text,))
        case Kind.CLUSTER_FILE:
            return path
        case _:
            raise recognition.refusal(text, "a CIB, a corosync.conf, a DRBD resource or a cluster file", archive.TODO)


def _in_folder(folder: Path) -> Documents:
    """The documents in a folder: by their names as in a report, or else by their content."""
    loose = _by_kind(folder)
    listings = [*loose[Kind.CRM], *loose[Kind.PCS]]  # they count only without a CIB, which has more
    try:
        found = report(folder)
    except InputError:
        known = [*(loose[Kind.XML] or listings), *loose[Kind.COROSYNC], *loose[Kind.DRBD], *loose[Kind.SBD]]
        if not known:
            raise
        return documents_of(recognised(known))
    if found.cib is None and listings:
        found = replace(found, cib=documents_of(recognised(loose[Kind.XML] or listings)).cib)
    return replace(found, sbd=(*found.sbd, *(_text(each) for each in loose[Kind.SBD] if each.name != "sbd")))


def _by_kind(folder: Path) -> dict[Kind, list[Path]]:
    """The readable files directly in a folder."""
    found: dict[Kind, list[Path]] = {kind: [] for kind in Kind}
    for path in sorted(each for each in folder.glob("*") if each.is_file())[:MOST_IN_FOLDER]:
        with contextlib.suppress(InputError):
            content = _text(path).content
            if not archive.has_sections(content):
                found[recognition.kind_of(content[:BEGINNING])].append(path)
    return found


def documents_of(found: Documents | Path) -> Documents:
    """The documents. Raises InputError for a cluster file."""
    if isinstance(found, Path):
        raise InputError("this is a cluster file", where=str(found), todo="Pass it with `--file`.")
    return found


def _corosync(text: Text) -> Text:
    return recognition.expect(text, Kind.COROSYNC, "Pass a copy of /etc/corosync/corosync.conf.")


def _drbd(path: Path) -> tuple[Text, ...]:
    """A DRBD file with all that it includes, or all files of a folder like /etc/drbd.d."""
    if path.is_dir():
        files = sorted(each for each in path.iterdir() if each.suffix in (".res", ".conf"))
        if not files:
            raise InputError("the folder has no file `*.res` or `*.conf`", where=str(path))
        return tuple(text for each in files for text in _drbd(each))
    todo = "Pass a file of /etc/drbd.d, or the output of `drbdadm dump`."
    text = recognition.expect(_text(path), Kind.DRBD, todo)
    folder = path.resolve().parent

    def matching(pattern: str) -> Iterator[Text]:
        inner = pattern.removeprefix("/etc/").removeprefix(f"{folder}/")
        if inner.startswith("/") or ".." in inner:
            return  # only files beside the given one are read
        for each in sorted(path.parent.glob(inner)):
            if each.is_file() and each.resolve().is_relative_to(folder):
                yield _text(each)

    return with_included(text, matching)


def _entries(folder: Path) -> Iterator[Entry]:
    for path in sorted(folder.rglob("*")):
        if path.is_file() and not path.is_symlink():
            yield Entry(f"{folder.name}/{path.relative_to(folder)}", path.stat().st_size, path.read_bytes)


def _text(path: Path) -> Text:
    return recognition.text(content_of(path), str(path))


def content_of(path: Path, *, limited: bool = True) -> bytes:
    """The content of a file, or of the standard input for `-`. Raises InputError.

    Args:
        path: the file.
        limited: refuse a larger file than `LARGEST`. Otherwise return its beginning.
    """
    try:
        if str(path) == "-":
            content = sys.stdin.buffer.read(LARGEST + 1)
        else:
            with path.open("rb") as stream:
                content = stream.read(LARGEST + 1)
    except OSError as error:
        raise _unreadable(path, error) from None
    if limited and len(content) > LARGEST:
        todo = "Name a CIB, an archive or a cluster file."
        raise InputError(f"the file is larger than {LARGEST:,} bytes", where=str(path), todo=todo)
    return content


def _unreadable(path: Path, error: OSError) -> InputError:
    return InputError(f"can't read the file: {error.strerror}", where=str(path))
