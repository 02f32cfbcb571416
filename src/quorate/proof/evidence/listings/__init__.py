"""Turns a listing, the text of `crm configure show` or `pcs config`, into a CIB.

paste       the lines and words of a text, without what terminals, mail and browsers add
schema      the attributes and values that Pacemaker accepts
builder     collects the elements of the CIB, and the lines that aren't understood
rules       the expressions of rules, in the notations of both tools
crm         reads the statements of crmsh
crm_constraints  its constraints
outline     the tree in the indented text of pcs
pcs         reads the sections of pcs 0.9 to 0.12
pcs_constraints  their constraints

Neither tool is needed. pcs can't read its own text, and crmsh keeps no line numbers.
"""

from quorate.proof.evidence.documents import EvidenceError, Text
from quorate.proof.evidence.listings import crm, paste, pcs
from quorate.proof.evidence.listings.builder import Builder, NotUnderstood
from quorate.proof.evidence.pacemaker import Element
from quorate.proof.evidence.recognition import Kind, kind_of

_READERS = {Kind.CRM: crm.read, Kind.PCS: pcs.read}
_TODO = "Pass the whole output unchanged, or save a CIB with `cibadmin --query`."


def read(text: Text) -> tuple[Element, list[str]] | None:
    """The CIB with the text's line numbers, and all that isn't understood. None for a text of another kind."""
    kind = kind_of(text.content)
    if kind not in _READERS:
        return None
    cib = Builder()
    try:
        _READERS[kind](cib, paste.lines(text.content))
    except NotUnderstood as error:
        raise EvidenceError(f"{kind} can't be read: {error}", where=text.source, todo=_TODO) from None
    return cib.finish()


def expect_nodes(text: Text | None, nodes: tuple[str, ...]) -> None:
    """Raises EvidenceError for a listing of a cluster without known nodes: nothing would seem to run."""
    if text and not nodes and (kind := kind_of(text.content)) in _READERS:
        todo = f"{_TODO} Or also pass corosync.conf."
        raise EvidenceError(f"this part of {kind} names no cluster node", where=text.source, todo=todo)
