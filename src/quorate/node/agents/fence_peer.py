#!/usr/bin/python3 -IS
"""DRBD 8.4's fence-peer handler: decides whether a node may write without its peer.

    fence-peer fence SECONDS      the handler `fence-peer`: may this node continue, or be promoted, without its peer?
    fence-peer resync             the handler `before-resync-source`: ensures that decision before the peer is updated
    fence-peer unfence SECONDS    the handler `unfence-peer`: removes the decision

DRBD calls the last one after a resync, and so does the resource agent on a primary in sync.

The decision is a constraint in the CIB, one for each volume, with a fixed id. It forbids the promotion of all nodes but
one, the holder. DRBD suspends writes until the handler returns (`fencing resource-and-stonith`).

The invariant: a write that is on one replica only is acknowledged by no node but the holder of a constraint that a
majority of the cluster knows, and while such a write exists no other node is promoted. The only exception is a peer
whose own disk is marked as outdated or inconsistent: DRBD refuses its promotion, so no constraint is needed until a
resync starts. Four rules ensure the invariant:

1. A node continues alone only after it has created the constraint in its favour, which fails if there is one, or has
   renewed its own. Then other members must confirm the constraint, until a majority is known to have it. The query to a
   member passes through Corosync's total order, so it can't overtake the constraint. Every later partition with quorum
   contains one of these members. A node that is cut off gets no confirmation, and its writes stay suspended.
2. A secondary is promoted only if its disk is UpToDate and its peer certainly isn't primary. That is so if the peer was
   fenced or shut down and hasn't been accepted by the cluster since, or if it is a full member and not promoted. A
   fenced peer that has rebooted still counts as fenced: the cluster accepts it only after all running actions, so this
   promotion can't wait for it.
3. Only its holder removes the constraint, and only the version that it read before it saw DRBD connected and both disks
   UpToDate. Each version has a random number. If the connection breaks later, DRBD calls the handler again. That renews
   the constraint under another number, and a removal of the old version has no effect. The peer's view would not be
   sufficient, as it may not know yet that the connection is broken. So DRBD's `after-resync-target`, which runs on the
   peer, isn't used.
4. No resync starts before its source holds the constraint. During a resync DRBD regards the peer as inconsistent. If
   the connection breaks, the source continues at once, without a call of the handler. But the peer may have completed
   the resync just before, and then it could be promoted without all later writes. The source may be a secondary, as it
   can be promoted during the resync.

A source without a majority waits, and the resync waits with it. That does no harm: the peer stays outdated, and a
primary continues to write. An error would be worse, because DRBD would disconnect for good. If the peer holds the
constraint, it has acknowledged writes that may have been lost with its disk. Then an operator must decide whether the
data of this node is used. Only a peer that is primary works with this node's data already.

If the situation is unclear (no quorum, an unreadable answer, a peer that is leaving), the handler waits. A primary
waits without limit: its writes are suspended, and nothing is lost. A promotion fails after SECONDS, with a reason.

A primary that is cut off must not even try to write the constraint. That would make its own copy of the CIB newer, and
the copy might replace the others' when the node returns. So a primary first checks that a majority has quorum.

If one node reaches two others that don't reach each other, Corosync forms ring after ring and none lasts: a node that
is left out of a ring reports it at once, and the node in the middle receives the report. No node can be fenced during
that time, because all messages of the cluster need a ring. So a primary that has waited through several rings kills its
own Corosync. The others then form a ring without it, fence this node and take over. Before that it checks whether the
latest ring lasts for two of Corosync's timeouts. A ring that has become stable in the meantime, with the peer fenced,
must not be left.

A primary without quorum for longer than fencing takes restarts itself. In that case fencing has failed, or a BMC has
wrongly reported success, or no node is left to request it. The node acknowledges no writes, but it stays primary,
because processes that use the suspended volume can't be stopped. Once the nodes reach each other again, there might be
two primaries, and DRBD would separate the replicas for good. The node restarts at once, as by its reset button: an
orderly restart would wait for the suspended volume. No watchdog is needed for that. A watchdog also restarts a node
with a hung kernel, but later.

The constraint also has the time since which its holder writes alone, for operators: the other replica may miss all
later writes. A renewal keeps this time, unless the replicas have been in sync since.

`quorate recover` gives the constraint to another node, after an operator has given up the holder's data.

`drbdadm primary --force`, entered by an operator, bypasses all of this. It can cause a split brain. DRBD then discards
no data, and `quorate status` shows it.

Environment (drbd.conf(5), "handlers"): DRBD_RESOURCE, DRBD_MINOR, DRBD_PEERS. The answer is the exit status.
"""

import contextlib
import os
import re
import subprocess
import sys
import syslog
import time
import xml.etree.ElementTree as ET

from quorate.node.shared import proc_drbd

PEER_OUTDATED = 4
"""DRBD marks the peer's data as outdated, so it can't be promoted."""
OUTDATE_MYSELF = 6
"""The peer has newer data, and DRBD marks this node's as outdated."""
PEER_FENCED = 7
NO_ANSWER = 1
"""Not a status of DRBD's protocol: writes stay suspended, a promotion fails."""

# DRBD's connection states below the handshake.
DISCONNECTED = (
    *("StandAlone", "Disconnecting", "Unconnected", "Timeout", "BrokenPipe", "NetworkFailure"),
    *("ProtocolError", "TearDown", "WFConnection"),
)
IN_SYNC = "/run/quorate-in-sync"
"""Start of the names of files, one for each volume, with the number of the latest constraint that should be removed."""
CALL_TIMEOUT = 5
"""Seconds for one call of cibadmin."""
POLL = 0.2
RESYNC_POLL = 1
"""As `POLL`, for a resync, which may have to wait for hours."""
SAVED_CIB = "/var/lib/pacemaker/cib/cib.xml"
"""Pacemaker's copy on disk, for the time when Pacemaker doesn't run."""
UNSTABLE = 5
"""New rings during the wait of a primary: more than a single failure and its repair cause."""
ISOLATED = 20
"""Seconds without quorum until a primary restarts itself. Fencing takes 2 s, and 10 s with a slow BMC."""
SYSRQ = "/proc/sysrq-trigger"
# 1 in the CIB; `true` in the scheduler's copies of it, and maybe in later releases.
QUORATE = "/cib[@have-quorum='1' or @have-quorum='true']/configuration/crm_config"


class Unreadable(Exception):
    """Information that the decision needs isn't available."""


class Unmanaged(Exception):
    """Pacemaker doesn't manage the volume: `quorate apply` is still filling it with its first data."""


class View:
    """The part of the CIB that the decision needs."""

    def __init__(
        self,
        quorate: bool,
        nodes: dict[str, str],
        promoted: set[str],
        clone: str,
        holder: str | None,
        number: str | None,
    ) -> None:
        self.quorate = quorate
        self.nodes = nodes
        """By name: `member`, `down` (certainly), or `unclear`."""
        self.promoted = promoted
        """Nodes on which the volume is or may be primary."""
        self.clone = clone
        self.holder = holder
        """The node that may be promoted; empty if the constraint has an unknown form, None if there is none."""
        self.number = number
        """Unique for each version of the constraint: the time for `alone_since`, a dash, and a random number."""


class Decision:
    """An action (`hold`, `remove`, `wait`, `refuse`, `leave`), its reason, and the exit status.

    `quorate.drill.report.events` reads the action from the journal.
    """

    def __init__(self, what: str, why: str, status: int = NO_ANSWER) -> None:
        self.what, self.why, self.status = what, why, status


def decide_fence(me: str, peer: str, volumes: list[proc_drbd.Device], view: View) -> Decision:
    """Whether this node may continue without its peer. `hold`: yes, once it holds the constraint."""
    primary = any(volume.role == "Primary" for volume in volumes)
    peer_state = view.nodes.get(peer, "unclear")
    if me not in view.nodes or me == peer:
        return Decision("refuse", f"the cluster has no node {me!r} with the peer {peer!r}")
    if view.nodes[me] != "member" or not view.quorate:
        return Decision("wait", "this node isn't in a partition with quorum")
    if view.holder is not None and view.holder != me:
        if primary:
            return Decision("wait", f"{view.holder or 'another node'} holds the constraint, and this node is primary")
        return Decision("refuse", f"{view.holder or 'another node'} holds the constraint", OUTDATE_MYSELF)
    if not volumes or any(volume.disk != "UpToDate" for volume in volumes):
        return Decision("refuse", "the disk of this node isn't UpToDate")
    if any(volume.connection not in DISCONNECTED for volume in volumes):
        return Decision("refuse", "the peer is connected again, so DRBD needs no answer")
    if primary:
        return Decision("hold", f"this node is primary, and the state of {peer} is: {peer_state}", PEER_OUTDATED)
    if peer_state == "down":
        return Decision("hold", f"{peer} is fenced or shut down", PEER_FENCED)
    if peer_state != "member":
        return Decision("wait", f"{peer} is neither a full member nor certainly down")
    if peer in view.promoted:
        return Decision("refuse", f"{peer} is primary")
    return Decision("hold", f"{peer} is a member and not primary", PEER_OUTDATED)


def decide_resync(me: str, volumes: list[proc_drbd.Device], view: View) -> Decision:
    """Whether the peer can be updated from this node. `hold`: yes, once it holds the constraint."""
    if all(volume.connection in DISCONNECTED for volume in volumes):
        return Decision("leave", "the peer is disconnected again, so there is no resync", 0)
    if view.nodes.get(me) != "member" or not view.quorate:
        return Decision("wait", "this node isn't in a partition with quorum")
    if view.holder not in (None, me) and any(volume.peer_role != "Primary" for volume in volumes):
        holder = view.holder or "another node"
        return Decision("wait", f"{holder} holds the constraint, so it may have had writes that this node never got")
    return Decision("hold", "the peer is about to be updated from this node", 0)


def decide_unfence(me: str, volumes: list[proc_drbd.Device], view: View) -> Decision:
    """Whether the constraint can be removed. `volumes` must have been read after `view`."""
    if view.holder is None:
        return Decision("leave", "there is no constraint", 0)
    if view.holder != me:
        return Decision("leave", f"{view.holder or 'another node'} holds the constraint", 0)
    for volume in volumes:
        if (volume.connection, volume.disk, volume.peer_disk) != ("Connected", "UpToDate", "UpToDate"):
            return Decision("leave", "the replicas aren't in sync", 0)
    if not volumes:
        return Decision("leave", "the volume isn't running here", 0)
    return Decision("remove", "both replicas are UpToDate", 0)


def fence_id(resource: str) -> str:
    """The constraint's id. With one id for each volume, only one node can hold it."""
    return f"quorate-fence-{resource}"


def constraint(resource: str, clone: str, holder: str, number: str) -> str:
    """The constraint, in XML: it forbids the promotion of all nodes except the holder."""
    location = ET.Element("rsc_location", id=fence_id(resource), rsc=clone)
    rule_id = f"{fence_id(resource)}-{number}"
    rule = ET.SubElement(location, "rule", id=rule_id, role="Promoted", score="-INFINITY")
    node = {"id": f"{rule_id}-node", "attribute": "#uname", "operation": "ne", "value": holder}
    ET.SubElement(rule, "expression", node)
    return ET.tostring(location, encoding="unicode")


def alone_since(rule: str) -> int | None:
    """The time since which the constraint's holder writes alone, in seconds since 1970, from the id of its rule.

    None if it is unknown: the first release saved no time, and a renewal of its constraints adds none.
    """
    found = re.fullmatch(r"quorate-fence-.+-(\d{10,})-[0-9a-f]{8}", rule)
    return int(found[1]) if found else None


def new_number(resource: str, old: str | None) -> str:
    """The number of a new version of the constraint; `old` is that of the present one."""
    since: int | None = int(time.time())
    if old is not None and old != read_if_exists(f"{IN_SYNC}-{resource}"):
        since = alone_since(f"{fence_id(resource)}-{old}")
    return "-".join([*([str(since)] if since else []), os.urandom(4).hex()])


def read_cib(document: str, resource: str) -> View:
    """Reads a CIB of Pacemaker 2.0 to 3.0."""
    try:
        cib = ET.fromstring(document)  # noqa: S314  trusted input, from Pacemaker
    except ET.ParseError as error:
        raise Unreadable(f"the CIB isn't valid XML: {error}") from None
    primitive, clone = _find_clone(cib, resource)
    holder, number = _find_holder(cib, resource)
    states = {str(state.get("uname")): state for state in cib.iterfind("status/node_state")}
    members = (node for node in cib.iterfind("configuration/nodes/node") if node.get("type", "member") == "member")
    names = [str(node.get("uname")) for node in members]
    promoted = {name for name in names if name in states and _promoted(states[name], primitive)}
    nodes = {name: _node_state(states.get(name), name in promoted) for name in names}
    return View(cib.get("have-quorum") in ("1", "true"), nodes, promoted, clone, holder, number)


def _find_clone(cib: ET.Element, resource: str) -> tuple[str, str]:
    for clone in cib.iterfind("configuration/resources//clone"):
        for primitive in clone.iterfind("primitive"):
            for pair in primitive.iterfind("instance_attributes/nvpair[@name='drbd_resource']"):
                if pair.get("value") == resource:
                    return str(primitive.get("id")), str(clone.get("id"))
    raise Unreadable(f"the CIB has no clone of the DRBD resource {resource}")


def _find_holder(cib: ET.Element, resource: str) -> tuple[str | None, str | None]:
    wanted = fence_id(resource)
    for location in cib.iterfind("configuration/constraints/rsc_location"):
        if location.get("id") == wanted:
            rule = location.find("rule")
            node = location.find("rule/expression[@attribute='#uname'][@operation='ne']")
            if rule is None or node is None:
                return "", None
            return node.get("value", ""), rule.get("id", "").removeprefix(f"{wanted}-")
    return None, None


def _node_state(state: ET.Element | None, promoted: bool) -> str:
    """A node's state, `member`, `down` or `unclear`, by the rules of Pacemaker's scheduler (lib/pengine/unpack.c).

    `in_ccm` and `crmd` are true/false and online/offline up to feature set 3.17. Since 3.18 (Pacemaker 2.1.7) they are
    the time since when, or 0.

    A node that was fenced or shut down is `down` until the cluster accepts it again, even if its daemons run. Nothing
    is started there before. If it crashed during an orderly shutdown, its history may still contain a promoted
    resource; then its state is `unclear`.
    """
    if state is None or state.get("in_ccm") is None:
        return "unclear"
    member, online = (state.get(name, "0") not in ("0", "false", "offline") for name in ("in_ccm", "crmd"))
    expected, join = state.get("expected"), state.get("join")
    if member and online and expected == join == "member":
        return "member"
    if expected == "down" and (not (member or online) or (join == "down" and not promoted)):
        return "down"
    return "unclear"


def _promoted(state: ET.Element, primitive: str) -> bool:
    """Whether the resource is or may be promoted on a node, by its latest operation there."""
    latest, outcome = -1, False
    for history in state.iterfind("lrm/lrm_resources/lrm_resource"):
        if history.get("id", "").partition(":")[0] != primitive:
            continue
        for operation in history.iterfind("lrm_rsc_op"):
            name, result = operation.get("operation"), operation.get("rc-code")
            if name == "promote" and operation.get("op-status") == "-1":
                return True  # still running: it gets its number with the result
            number = int(operation.get("call-id", "-1"))
            if number > latest:
                latest = number
                outcome = name == "promote" or (name == "demote" and result != "0") or result in ("8", "9")
    return outcome


def cibadmin(*arguments: str) -> str:
    """Runs cibadmin and returns its output. Raises `Unreadable` if it fails."""
    try:
        done = subprocess.run(
            ["cibadmin", "--timeout", str(CALL_TIMEOUT), *arguments],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=2 * CALL_TIMEOUT,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise Unreadable(f"cibadmin: {error}") from None
    if done.returncode != 0:
        raise Unreadable(f"cibadmin {arguments[0]} failed with {done.returncode}: {done.stderr.strip()}")
    return done.stdout


def xpath(resource: str, number: str) -> str:
    """An XPath that matches the constraint only with this number."""
    return f"//rsc_location[@id='{fence_id(resource)}'][rule/@id='{fence_id(resource)}-{number}']"


def write_constraint(resource: str, me: str, view: View) -> str:
    """Creates or renews the constraint and returns its number. Raises `Unreadable` if it has changed since `view`."""
    number = new_number(resource, view.number)
    new = constraint(resource, view.clone, me, number)
    if view.number is None:
        cibadmin("--create", "--scope", "constraints", "--xml-text", new)
    else:
        cibadmin("--replace", "--xpath", xpath(resource, view.number), "--xml-text", new)
    return number


class Claim:
    """The constraint in this node's favour, as one call of the handler creates or renews it."""

    def __init__(self, resource: str, me: str, peer: str) -> None:
        self.resource, self.me, self.peer = resource, me, peer
        self.number = ""

    def ensure(self, view: View) -> None:
        """Creates or renews the constraint once. Raises `Unreadable` until a majority knows it."""
        if not self.number or view.number != self.number:
            self.number = write_constraint(self.resource, self.me, view)
        self.require_majority(xpath(self.resource, self.number), view)

    def require_majority(self, query: str, view: View) -> None:
        """Raises `Unreadable` unless an XPath matches in the CIBs of a majority. This node's counts without a query."""
        confirmed = 1
        # The peer last, as it is probably unreachable.
        for member in sorted(view.nodes, key=lambda name: name == self.peer):
            if 2 * confirmed > len(view.nodes):
                return
            if member != self.me and view.nodes[member] == "member":
                try:
                    cibadmin("--query", "--node", member, "--xpath", query)
                    confirmed += 1
                except Unreadable as error:
                    log(f"{member} doesn't confirm {query}: {error}")
        if 2 * confirmed <= len(view.nodes):
            raise Unreadable(f"only {confirmed} of {len(view.nodes)} nodes confirm {query}")


def fence(resource: str, me: str, peer: str, minors: list[str], patience: float) -> int:
    """Waits for a decision and carries it out. Returns the exit status."""
    started = time.monotonic()
    first_ring = 0  # the number of rings at the beginning; not for a promotion, which has no time for it
    isolated_since = None  # when this node first had no quorum
    claim = Claim(resource, me, peer)
    logged = ""
    while True:
        primary = False
        try:
            volumes = volumes_now(minors)
            primary = any(volume.role == "Primary" for volume in volumes)
            if primary:
                first_ring = first_ring or rings()
            view = read_cib(cibadmin("--query"), resource)
            decision = decide_fence(me, peer, volumes, view)
            isolated_since = None if view.quorate else isolated_since or time.monotonic()
            if decision.what == "hold":
                if primary:
                    claim.require_majority(QUORATE, view)
                claim.ensure(view)
        except Unreadable as error:
            decision = Decision("wait", str(error))
        if decision.what != "wait":
            log(f"{resource}: {decision.what}: {decision.why} (status {decision.status})")
            return decision.status
        if decision.why != logged:
            log(f"{resource}: waiting: {decision.why}")
            logged = decision.why
        if primary and isolated_since and time.monotonic() - isolated_since > ISOLATED:
            log(f"{resource}: no quorum for {ISOLATED} s, and not fenced: restarting this node")
            restart()
        if primary and rings() >= first_ring + UNSTABLE:
            if not ring_lasts():
                log(f"{resource}: {UNSTABLE} new rings, and none lasts: killing Corosync, so that the others form one")
                kill_corosync()
            first_ring = rings()
        if not primary and time.monotonic() - started > patience:
            log(f"{resource}: refused after {patience:.0f} s: {decision.why}")
            return NO_ANSWER
        time.sleep(POLL)


def before_resync(resource: str, me: str, peer: str, minors: list[str]) -> int:
    """Waits until this node holds the constraint, or there is no resync. Returns the exit status."""
    claim = Claim(resource, me, peer)
    logged = ""
    while True:
        try:
            volumes = volumes_now(minors)
            view = read_cib(cib_of(resource), resource)
            decision = decide_resync(me, volumes, view)
            if decision.what == "hold":
                claim.require_majority(QUORATE, view)
                claim.ensure(view)
        except Unmanaged as error:
            decision = Decision("leave", str(error), 0)
        except Unreadable as error:
            decision = Decision("wait", str(error))
        if decision.what != "wait":
            log(f"{resource}: {decision.what}: {decision.why}")
            return decision.status
        if decision.why != logged:
            log(f"{resource}: the resync waits: {decision.why}")
            logged = decision.why
        time.sleep(RESYNC_POLL)


def cib_of(resource: str) -> str:
    """The CIB. Raises `Unmanaged` if Pacemaker doesn't manage the volume, whether Pacemaker runs or not."""
    pair = f".//nvpair[@name='drbd_resource'][@value='{resource}']"
    try:
        document = cibadmin("--query")
    except Unreadable:
        saved = read_if_exists(SAVED_CIB)
        if saved and ET.fromstring(saved).find(pair) is not None:  # noqa: S314  trusted input, from Pacemaker
            raise
        document = "<cib/>"
    if ET.fromstring(document).find(pair) is None:  # noqa: S314  the same
        raise Unmanaged("the cluster doesn't use this volume yet")
    return document


def ring_lasts() -> bool:
    """Whether the present ring, whose age is unknown, outlasts the time in which Corosync would replace it."""
    before = rings()
    time.sleep(2 * corosync("runtime.config.totem.consensus") / 1000)  # milliseconds, corosync.conf(5)
    return rings() == before


def rings() -> int:
    """The number of rings that Corosync has formed with this node."""
    return corosync("stats.srp.operational_entered", "-m", "stats")


def corosync(key: str, *options: str) -> int:
    """A numeric key of Corosync (cmap_keys(7)); 0 if it can't be read."""
    argv = ["corosync-cmapctl", *options, "-g", key]
    try:
        done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=CALL_TIMEOUT)
        return int(done.stdout.rpartition("=")[2])
    except (OSError, ValueError, subprocess.TimeoutExpired):
        return 0


def kill_corosync() -> None:
    """Kills Corosync. An orderly stop would wait for Pacemaker, which waits for the suspended volume."""
    subprocess.run(["systemctl", "kill", "--signal=SIGKILL", "corosync.service"], stdin=subprocess.DEVNULL)


def restart() -> None:
    """Restarts this node at once (proc(5), "sysrq-trigger"), after writing the journal to disk if possible."""
    with contextlib.suppress(OSError, subprocess.TimeoutExpired):  # the disk may hang
        subprocess.run(["journalctl", "--sync"], stdin=subprocess.DEVNULL, timeout=CALL_TIMEOUT)
    with open(SYSRQ, "w", encoding="ascii") as trigger:
        trigger.write("b")


def unfence(resource: str, me: str, minors: list[str], patience: float) -> int:
    """Removes the constraint if possible. Returns the exit status.

    It runs in a child process: after a resync DRBD's worker waits for the handler, and writes wait for the worker.
    """
    if os.fork():
        return 0
    deadline = time.monotonic() + patience
    while True:
        try:
            view = read_cib(cibadmin("--query"), resource)
            decision = decide_unfence(me, volumes_now(minors), view)
            if decision.what == "remove" and view.number is not None:
                with contextlib.suppress(OSError), open(f"{IN_SYNC}-{resource}", "w", encoding="ascii") as file:
                    file.write(view.number)
                cibadmin("--delete", "--xpath", xpath(resource, view.number))
                log(f"{resource}: constraint removed: {decision.why}")
            return decision.status
        except Unreadable as error:
            if time.monotonic() > deadline:
                log(f"{resource}: constraint not removed: {error}")
                return NO_ANSWER
        time.sleep(RESYNC_POLL)


def volumes_now(minors: list[str]) -> list[proc_drbd.Device]:
    """The present state of the volumes. drbdsetup would block: DRBD holds a lock while the handler runs."""
    try:
        with open(proc_drbd.PATH, encoding="ascii") as proc:
            return [device for minor, device in proc_drbd.devices(proc.read()).items() if minor in minors]
    except OSError as error:
        raise Unreadable(f"{proc_drbd.PATH}: {error.strerror}") from None


def read_if_exists(path: str) -> str:
    """The text of a small file; empty if there is none."""
    try:
        with open(path, encoding="utf-8") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def log(message: str) -> None:
    """Writes a message to the journal. DRBD discards the output of handlers."""
    syslog.syslog(syslog.LOG_NOTICE, message)


def main() -> int:
    """Reads the arguments and DRBD's environment, and returns the exit status."""
    syslog.openlog("quorate-fence-peer", syslog.LOG_PID, syslog.LOG_DAEMON)
    try:
        action = sys.argv[1]
        resource, minors = os.environ["DRBD_RESOURCE"], os.environ["DRBD_MINOR"].split()
        me = os.uname().nodename
        if action == "unfence":
            return unfence(resource, me, minors, patience=float(sys.argv[2]))
        (peer,) = os.environ["DRBD_PEERS"].split()
        if action == "resync":
            return before_resync(resource, me, peer, minors)
        return fence(resource, me, peer, minors, patience=float(sys.argv[2]))
    except (LookupError, ValueError) as error:
        log(f"invalid arguments or environment: {error!r}")
        return NO_ANSWER


if __name__ == "__main__":
    sys.exit(main())
