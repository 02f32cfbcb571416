"""Finds out what a file is by its content, whatever its name, encoding, compression or surroundings."""

import bz2
import enum
import gzip
import io
import lzma
import re
from typing import IO, cast

from quorate.cluster.text.encoding import decode
from quorate.proof.evidence.documents import LARGEST, EvidenceError, Text

_TAR = slice(257, 262)
"""The place of `ustar` in the first block of an archive."""
ZIP = b"PK\x03\x04"
"""The first bytes of a ZIP archive."""
_ZSTANDARD = b"\x28\xb5\x2f\xfd"
PROMPT = re.compile(
    r"^([$%] [^\n]+"
    r"|\[?[\w.-]+@[\w.-]++[^\n]*?[#$](?: [^\n]*)?"
    r"|[\w.-]+:[~/][^\s{]* ?[#$>] ?(?:sudo|cat|drbdadm|corosync)\b[^\n]*)$",
    re.MULTILINE,
)
"""The line of a shell before an output: `$ drbdadm dump`, `root@n1:~# ...`, `[root@n1 ~]# ...` or `n1:~ # ...`."""
_XML = re.compile(r"^[ \t]*<[?!\w]", re.MULTILINE)
_INVISIBLE = re.compile(r"\x1b(\[[\d;?]*[A-Za-z]|\(B)|[\x00-\x08\x0b-\x1f\u200b\ud800-\udfff\ufeff\ufffe\uffff]")


class Kind(enum.StrEnum):
    """The kind of a file, as messages name it."""

    XML = "an XML document"
    COROSYNC = "a corosync.conf"
    DRBD = "DRBD's configuration"
    SBD = "SBD's settings file"
    CLUSTER_FILE = "a cluster file"
    CRM = "the output of `crm configure show`"
    PCS = "the output of `pcs config`"
    STATUS = "the output of `crm_mon` or `pcs status`"
    CMAP = "the output of `corosync-cmapctl`"
    DRBD_STATUS = "the output of `drbdadm status`"
    EMPTY = "empty"
    UNKNOWN = "of an unknown kind"


_SIGNS = {
    Kind.CLUSTER_FILE: r"^cluster\s*:",
    Kind.CRM: r"^[ \t]*(primitive [\w.-]+ +[\w@:./-]+ *(\\|$|params |op |meta |\S+=)|node (\d+: [\w.-]+ *\\?$|\$id=)"
    r"|(property|rsc_defaults|op_defaults) +([\w.-]+:|[\w$-]+=|\\)|xml <\w)",
    Kind.PCS: r"^[ \t]*((Cluster Name|Cluster Properties|Stonith Devices|Pacemaker Nodes):(?!\s+Online:)"
    r"|Resource: \S+ \(class=)",
    Kind.COROSYNC: r"^[ \t]*(totem|nodelist|quorum|logging|service)\s*\{",
    Kind.STATUS: r"^[ \t]*(\* )?(Current DC|Last updated|Cluster Summary|Full List of Resources|Node List):",
    Kind.CMAP: r"^(totem|nodelist|runtime)\.\S+ \(\w+\) = ",
    Kind.DRBD_STATUS: r"^(\S+ role:(Primary|Secondary)|version: \S+ \(api:)",
    Kind.DRBD: r"^[ \t]*((skip\s+)?resource\s+\S+\s*\{|(common|global)\s*\{|include\s+\S+;|resource\s+\S+\s*$)",
    Kind.SBD: r"^[ \t]*(export[ \t]+)?SBD_[A-Z_]+=",
}
_TODO = {
    Kind.SBD: "Pass all files without an option: `quorate check cib.xml corosync.conf sbd`.",
    Kind.STATUS: "It lacks the configuration. Run `cibadmin --query > cib.xml` on a node.",
    Kind.CMAP: "Copy /etc/corosync/corosync.conf from a node.",
    Kind.DRBD_STATUS: "It lacks the configuration. Run `drbdadm dump > drbd.txt` on a node.",
    Kind.CRM: "Pass it with `--cib`.",
    Kind.PCS: "Pass it with `--cib`.",
    Kind.COROSYNC: "Pass it with `--corosync`.",
    Kind.DRBD: "Pass it with `--drbd`.",
    Kind.CLUSTER_FILE: "Pass it with `--file`.",
    Kind.XML: "Pass a CIB with `--cib`.",
}


def kind_of(text: str) -> Kind:
    """The kind of a text."""
    stripped = text.strip()
    if not stripped:
        return Kind.EMPTY
    if stripped.startswith("<"):
        return Kind.XML
    forms = dict.fromkeys((Kind.CRM, Kind.PCS), plain(text))  # only their readers accept quoted text
    found = (kind for kind, sign in _SIGNS.items() if re.search(sign, forms.get(kind, text), re.MULTILINE))
    return next(found, Kind.UNKNOWN)


def plain(text: str) -> str:
    """A pasted text without colours, invisible characters and the `>` of quoted mail. Lines keep their numbers."""
    text = re.sub(r"[^\S\n\t ]", " ", _INVISIBLE.sub("", text))
    return re.sub(r"(?m)^(?: *>)+", "", re.sub(r"[\u201c\u201d]", '"', text))


def expect(text: Text, wanted: Kind, todo: str) -> Text:
    """Returns the text if it is of this kind. Raises EvidenceError with its actual kind and what to do."""
    kind = kind_of(text.content)
    if kind is wanted:
        return text
    raise refusal(text, str(wanted), todo)


def refusal(text: Text, wanted: str, todo: str) -> EvidenceError:
    """The error for a text of another kind than the wanted one."""
    kind = kind_of(text.content)
    what = f"the file is {kind}" if kind in (Kind.EMPTY, Kind.UNKNOWN) else f"this is {kind}"
    return EvidenceError(f"{what}, not {wanted}", where=text.source, todo=_TODO.get(kind, todo))


def is_archive(content: bytes) -> bool:
    """Whether this is the beginning of a ZIP archive, or of a tar archive, compressed or not."""
    if content.startswith(ZIP):
        return True
    try:
        with opened(io.BytesIO(content)) as stream:
            return stream.read(512)[_TAR] == b"ustar"
    except (OSError, EOFError, ValueError, lzma.LZMAError):
        return False


def opened(stream: IO[bytes]) -> IO[bytes]:
    """The stream, decompressed if it is compressed."""
    first = stream.read(6)
    stream.seek(0)
    if first.startswith(b"BZh"):
        return bz2.BZ2File(stream)
    if first.startswith(b"\x1f\x8b"):
        return cast(IO[bytes], gzip.GzipFile(fileobj=stream))
    return lzma.LZMAFile(stream) if first.startswith(b"\xfd7zXZ\0") else stream


def text(content: bytes, source: str) -> Text:
    """A document from the bytes of a file. Raises EvidenceError for broken compression and too large content."""
    if content.startswith(_ZSTANDARD):
        raise EvidenceError("the file is compressed with Zstandard", where=source, todo="Decompress it with `unzstd`.")
    try:
        with opened(io.BytesIO(content)) as stream:
            plain = stream.read(LARGEST + 1)
    except (OSError, EOFError, ValueError, lzma.LZMAError) as error:
        raise EvidenceError(f"the file can't be decompressed: {error}", where=source, todo="Copy it again.") from None
    if len(plain) > LARGEST:
        raise EvidenceError(f"the file has more than {LARGEST:,} bytes", where=source, todo="Name a smaller one.")
    return Text(source, _without_prompts(decode(plain, "replace")))


def _without_prompts(content: str) -> str:
    """The text without a shell's lines before and after it. The other lines keep their numbers."""
    if (start := _XML.search(content)) and kind_of(content[: start.start()]) in (Kind.EMPTY, Kind.UNKNOWN):
        before, after = content[: start.start()], content[start.start() :]
        return "\n" * before.count("\n") + after[: after.rfind(">") + 1]
    return PROMPT.sub("", content)
