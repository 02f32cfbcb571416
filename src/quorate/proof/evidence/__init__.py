"""One model of a Pacemaker cluster, from any documents: Quorate's own design, files, or a running cluster.

documents   the input: texts, and facts about each host
pacemaker   Pacemaker's configuration as data
pacemaker_options  its options, by version, and the values that it refuses
kinds       resource agents that manage the same kind of resource
conditions  evaluates the rules of defaults for some agents or operations
cib         reads Pacemaker's configuration from a CIB
cib_constraints  reads its constraints
cib_elements     finds its elements, by section or by ID
listings    turns the text of `crm configure show` or `pcs config` into a CIB
history     reads recorded failures from the status section of a CIB
corosync    reads corosync.conf; its options are in corosync_options
corosync_options  the options of corosync.conf, by version
corosync_combinations  options that Corosync refuses together
corosync_syntax   its sections, keys, and lines that Corosync refuses
drbd        reads DRBD's configuration
drbd_options  its options, and what drbdadm refuses
drbd_hosts    what drbdadm refuses about the hosts of its resources
drbd_syntax   its blocks and statements
designed    creates the documents of a design, as `apply` would install them
archive     finds the documents in a report: `crm report`, `pcs config backup`, sosreport or supportconfig
recognition finds out what a file is by its content

The readers accept everything that the cluster's own tools accept. They skip unknown parts and list them in `unknown`.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field

from quorate.proof.evidence import cib, corosync, drbd, listings
from quorate.proof.evidence.corosync import Corosync
from quorate.proof.evidence.documents import Documents, EvidenceError, HostFacts, HostFile, Spot, Text
from quorate.proof.evidence.drbd import Drbd
from quorate.proof.evidence.pacemaker import Pacemaker

__all__ = ["Corosync", "Documents", "Drbd", "Evidence", "EvidenceError", "HostFacts", "HostFile", "Pacemaker", "Spot"]
__all__ += ["Text", "read"]


@dataclass(frozen=True)
class Evidence:
    """The known facts about a cluster. A part without a document is None."""

    name: str = ""
    pacemaker: Pacemaker | None = None
    corosync: Corosync | None = None
    drbd: Drbd | None = None
    hosts: Mapping[str, HostFacts] = field(default_factory=dict)
    notes: tuple[str, ...] = ()
    """Problems with the input, each as a sentence without a full stop."""
    sbd: tuple[Text, ...] = ()
    """SBD's settings, from /etc/sysconfig/sbd or /etc/default/sbd. A report may have one for each node."""

    @property
    def nodes(self) -> tuple[str, ...]:
        """The names of all nodes that run Corosync, from its configuration or else from Pacemaker's."""
        if self.corosync and self.corosync.members:
            return tuple(member.name for member in self.corosync.members)
        return self.pacemaker.members if self.pacemaker else ()


def read(documents: Documents) -> Evidence:
    """Reads all documents. Raises EvidenceError for an invalid CIB."""
    pacemaker = cib.read(documents.cib) if documents.cib else None
    known = pacemaker.document.iterfind("configuration/nodes/node") if pacemaker else ()
    names = {str(node.get("id")): str(node.get("uname") or "") for node in known if node.get("type") != "remote"}
    release = _corosync_release(documents, pacemaker)
    conf = corosync.read(documents.corosync, names, release) if documents.corosync else None
    replicated = drbd.read(documents.drbd) if documents.drbd else None
    notes = [*documents.notes]
    if pacemaker:
        notes += [f"{pacemaker.source}: not understood: {what}" for what in pacemaker.unknown]
    if conf:
        notes += [f"{conf.source}: not understood: {what}" for what in conf.unknown]
    if replicated:
        notes += [f"not understood: {what}" for what in replicated.unknown]
    name = documents.name or (conf.totem.get("cluster_name") if conf else None)
    name = name or (pacemaker.property("cluster-name") if pacemaker else None) or ""
    evidence = Evidence(name, pacemaker, conf, replicated, documents.hosts, tuple(notes), documents.sbd)
    listings.expect_nodes(documents.cib, evidence.nodes)
    return evidence


def _corosync_release(documents: Documents, pacemaker: Pacemaker | None) -> tuple[int, ...]:
    """The version of Corosync: from its package, or 2 for Pacemaker 1, with which no distribution ships Corosync 3."""
    for host in documents.hosts.values():
        if match := re.match(r"(?:\d+:)?(\d+)\.(\d+)", host.packages.get("corosync", "")):
            return int(match[1]), int(match[2])
    return (2, 4) if pacemaker and pacemaker.is_before_2 else ()
