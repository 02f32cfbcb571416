"""Tickets of a cluster with several sites: only the site that holds one runs its resources."""

from quorate.proof.evidence.pacemaker import Element, Pacemaker, is_true
from quorate.proof.lint.relations import Relations


def waiting(pacemaker: Pacemaker, cib: Element) -> dict[str, set[str]]:
    """For each ticket that isn't granted in this CIB: the primitives that need it, also through other resources."""
    states = cib.iterfind("status/tickets/ticket_state")
    held = {each.get("id") for each in states if is_true(each.get("granted")) and not is_true(each.get("standby"))}
    relations = Relations(pacemaker)
    found: dict[str, set[str]] = {}
    for ticket, id_, _ in pacemaker.tickets:
        if ticket not in held:
            found.setdefault(ticket, set()).update(relations.with_dependents(id_))
    return found
