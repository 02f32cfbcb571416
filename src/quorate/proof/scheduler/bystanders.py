"""The CIB for a question about lost nodes, in which placeholders replace all resources that stay where they are.

Such a resource influences others in one way only: of equally good nodes, Pacemaker takes the one to which it has
assigned the fewest resources so far. A placeholder counts in the same way, at the same point of the order. It is
unmanaged, so the scheduler neither compares nodes for it nor plans actions. That halves the time of a question.
"""

import copy
from collections.abc import Collection, Iterable
from itertools import count
from xml.sax.saxutils import quoteattr

from lxml import etree

from quorate.proof.evidence.pacemaker import Element
from quorate.proof.scheduler.parts import Parts, histories, names_in, only
from quorate.proof.scheduler.simulation import Running

_KIND = 'class="ocf" provider="pacemaker" type="Dummy"'
_KEY = "1:0:0:00000000-0000-0000-0000-000000000000"


class Bystanders:
    """Writes the CIB of one healthy cluster with only some of its resources, and placeholders for the others."""

    def __init__(self, cib: Element, parts: Parts, running: Running) -> None:
        """`cib` is that of the healthy cluster, where all resources run as in `running`."""
        self._frame = only(cib, ())
        found = {str(each.get("id")): each for each in cib.iterfind("configuration/resources/*[@id]")}
        self._real = {top: etree.tostring(found[top], with_tail=False) for top in parts.tops}
        self._ids = {top: {str(each.get("id")) for each in found[top].iter("*")} for top in parts.tops}
        # The frame has those with a pattern or a template.
        framed = {each.get("id") for each in self._frame.iterfind("configuration/constraints/*")}
        self._constraints = [
            (names_in(each), etree.tostring(each, with_tail=False))
            for each in cib.iterfind("configuration/constraints/*")
            if each.get("id") not in framed
        ]
        self._histories: dict[str, dict[str, bytes]] = {top: {} for top in parts.tops}
        for node, id_, history in histories(cib):
            if (known := self._histories.get(parts.top(id_))) is not None:
                known[node] = known.get(node, b"") + etree.tostring(history, with_tail=False)
        self._placeholders: dict[str, bytes] = {}
        self._counted: dict[str, dict[str, bytes]] = {}
        numbers = count()
        for top in parts.tops:
            names = [
                (f"quorate-{next(numbers)}", node)
                for each in parts.assigned_with(top)
                if each not in parts.spread  # these add the same to all nodes
                for id_ in parts.members_of(each)
                for node in running.on.get(id_, ())
            ]
            self._placeholders[top] = "".join(_placeholder(name) for name, _ in names).encode()
            self._counted[top] = {}
            for name, node in names:
                self._counted[top][node] = self._counted[top].get(node, b"") + _history(name, node).encode()

    def cib(self, real: Collection[str]) -> Element:
        """The CIB with these resources, which must be whole parts, and with placeholders for all others."""
        cib = copy.deepcopy(self._frame)
        kept = {id_ for top in real for id_ in self._ids[top]}
        resources = (self._real[top] if top in real else text for top, text in self._placeholders.items())
        _fill(cib, "configuration/resources", resources)
        _fill(cib, "configuration/constraints", (text for names, text in self._constraints if names & kept))
        known = [(self._histories if top in real else self._counted)[top] for top in self._placeholders]
        for state in cib.iterfind("status/node_state"):
            node = str(state.get("uname"))
            _fill(state, "lrm/lrm_resources", (each[node] for each in known if node in each))
        return cib


def _fill(holder: Element, path: str, texts: Iterable[bytes]) -> None:
    section = holder.find(path)
    if section is not None:
        section.extend(etree.fromstring(b"<all>" + b"".join(texts) + b"</all>"))


def _placeholder(name: str) -> str:
    pair = f'<nvpair id="{name}-managed" name="is-managed" value="false"/>'
    return f'<primitive id="{name}" {_KIND}><meta_attributes id="{name}-meta">{pair}</meta_attributes></primitive>'


def _history(name: str, node: str) -> str:
    """The history of a placeholder that has started. Without a digest, its parameters aren't compared."""
    return (
        f'<lrm_resource id="{name}" {_KIND}><lrm_rsc_op id="{name}_last_0" operation="start" '
        f'operation_key="{name}_start_0" on_node={quoteattr(node)} crm_feature_set="3.15.0" transition-key="{_KEY}" '
        f'transition-magic="0:0;{_KEY}" call-id="1" rc-code="0" op-status="0" interval="0"/></lrm_resource>'
    )
