"""DRBD: every acknowledged write must be on both disks, and none may be discarded."""

import re
from collections.abc import Iterator

from quorate.proof.evidence import Drbd, Evidence, Pacemaker
from quorate.proof.evidence.drbd import Resource
from quorate.proof.evidence.kinds import daemon_of
from quorate.proof.evidence.pacemaker import is_true, value
from quorate.proof.lint.agent_table import LOCK_MANAGERS
from quorate.proof.lint.hosts import spot
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, Missing, drbd_primitives, on_drbd, on_hosts

DISCARDING = re.compile(r"discard-(?!zero-changes)|violently|call-pri-lost|pri-lost")
"""Policies that discard one side's data after a split brain, drbd.conf(5). `discard-zero-changes` loses nothing."""
HANDLER_FIXED = (9, 28)
"""The first drbd-utils with a crm-fence-peer.sh for Pacemaker 2.1.7 and later."""
MEMBERSHIP_AS_TIME = (3, 18)
"""`crm_feature_set` of Pacemaker 2.1.7, the first release that writes membership as a time."""
FENCING_MOVED = (9, 29)
"""The first drbd-utils that moves `fencing` from `disk` to `net` for DRBD 9."""

CONNECTED = ("Connected", "VerifyS", "VerifyT")
"""States of a connection with current data on both sides. `drbdadm verify` compares them without a risk."""
VIRTUAL_MACHINES = ("ocf:heartbeat:VirtualDomain", "ocf:heartbeat:Xen")
"""Agents that can move a running machine. Its disk is then open on both nodes for a moment."""


def shares_disks(pacemaker: Pacemaker) -> bool:
    """Whether several nodes use a disk at the same time: with a cluster file system, or during a live migration."""
    return any(
        daemon_of(primitive.agent) in LOCK_MANAGERS
        or (primitive.agent in VIRTUAL_MACHINES and is_true(pacemaker.meta(primitive.id, "allow-migrate")))
        or (value(primitive.parameters, "fstype") or "").lower() in ("gfs2", "ocfs2")
        for primitive in pacemaker.primitives.values()
    )


def within_cluster(drbd: Drbd, evidence: Evidence) -> Iterator[Resource]:
    """The connections between replicas in the cluster. A copy elsewhere is a backup: no service fails over to it."""
    for each in drbd.connections:
        if each.is_distant or not each.has_two_disks:
            continue
        ends = set(each.between)
        if len(ends) < 2 or not evidence.nodes or ends <= set(evidence.nodes) or not ends & set(evidence.nodes):
            yield each


def module_version(evidence: Evidence, resource: Resource) -> int | None:
    """The major version of the DRBD module, 8 or 9. None if it is unknown."""
    for host in evidence.hosts.values():
        if match := re.match(r"(\d+)\.", host.drbd):
            return int(match[1])
    handler = resource.value("fence-peer") or ""
    return 9 if "crm-fence-peer.9" in handler else 8 if "fence-peer" in handler else None


def numbers(version: str) -> tuple[int, ...]:
    """A version as numbers: (9, 22, 0) for `9.22.0-1`."""
    return tuple(int(each) for each in re.findall(r"\d+", version.partition("-")[0])[:3])


def tool_versions(evidence: Evidence) -> set[str]:
    """The versions of drbd-utils on the hosts."""
    return {host.packages["drbd-utils"] for host in evidence.hosts.values() if host.packages.get("drbd-utils")}


@on_drbd("drbd-protocol", ERROR)
def writes_are_on_both_disks(drbd: Drbd, evidence: Evidence) -> Found:
    """DRBD replicates synchronously, with protocol C.

    With protocol A or B, DRBD acknowledges a write before it is on the other disk. A failover then loses the write
    without an error.

    Fix: Set `protocol C;` in the section `net`.
    """
    for resource in within_cluster(drbd, evidence):
        if (resource.value("protocol") or "C").upper() != "C":
            yield Hit(resource.at("protocol"), f"{resource} uses protocol {resource.value('protocol')}")


@on_drbd("drbd-two-primaries", ERROR)
def there_is_one_primary(drbd: Drbd, evidence: Evidence) -> Found:
    """DRBD allows only one primary.

    With two primaries, two nodes can mount the volume at the same time. That destroys any file system that isn't a
    cluster file system such as GFS2 or OCFS2.

    Fix: Delete `allow-two-primaries`.
    """
    shared = evidence.pacemaker is not None and shares_disks(evidence.pacemaker)
    for resource in drbd.connections if not shared else ():
        if (resource.value("allow-two-primaries") or "no") != "no":
            yield Hit(resource.at("allow-two-primaries"), f"{resource} allows two primaries")


@on_drbd("drbd-discards", ERROR)
def no_data_is_discarded(drbd: Drbd, _: Evidence) -> Found:
    """DRBD never discards data by itself after a split brain.

    The side that is older, smaller or secondary may have writes that were acknowledged to clients.

    Fix: In the section `net`, set `after-sb-0pri discard-zero-changes;` or `disconnect`, `after-sb-1pri disconnect;`
    and `after-sb-2pri disconnect;`.
    """
    for resource in drbd.connections:
        for name in ("after-sb-0pri", "after-sb-1pri", "after-sb-2pri", "rr-conflict"):
            if (text := resource.value(name)) and DISCARDING.search(text):
                yield Hit(resource.at(name), f"{resource} has `{name} {text}`")


@on_drbd("drbd-fencing", ERROR)
def a_lost_peer_is_fenced(drbd: Drbd, evidence: Evidence) -> Found:
    """A primary that loses its peer writes nothing until the peer can't be promoted.

    Without `fencing resource-and-stonith`, an isolated primary still acknowledges writes, while the other side is
    promoted without them. DRBD 9's `quorum` is an alternative: without a majority of the replicas it stops all writes.

    Fix: Set `fencing resource-and-stonith;` in the section `net`, for DRBD 8.4 in `disk`. Then configure a fence-peer
    handler.
    """
    for resource in within_cluster(drbd, evidence):
        if (resource.value("quorum") or "off") != "off":
            continue
        if (text := resource.value("fencing") or "dont-care") != "resource-and-stonith":
            yield Hit(resource.at("fencing"), f"{resource} has `fencing {text}`")


@on_drbd("drbd-fencing-section", ERROR)
def fencing_is_in_the_right_section(drbd: Drbd, evidence: Evidence) -> Found:
    """`fencing` is in the section that the DRBD module reads.

    If `fencing` is in the wrong section, drbdadm rejects the file. Older versions ignore the line, and DRBD then
    doesn't fence its peer. From 9.29 on, drbdadm moves the line to `net` itself.

    Fix: Move `fencing` to the section `disk` for DRBD 8.4, or to `net` for DRBD 9.
    """
    for resource in drbd.connections:
        found = resource.settings.get("fencing")
        version = module_version(evidence, resource)
        if found and version is None:
            yield Missing(f"the version of the DRBD module, for {resource.name}")
        elif found and found.section in ("disk", "net") and found.section != {8: "disk", 9: "net"}.get(version or 0):
            if version == 9 and not tool_versions(evidence):
                yield Missing(f"the version of drbd-utils, for `fencing` of {resource.name}")
            elif version != 9 or any(numbers(each) < FENCING_MOVED for each in tool_versions(evidence)):
                what = f"`fencing` of {resource} is in `{found.section}`, but the DRBD module is version {version}"
                yield Hit(found.spot, what)


@on_drbd("drbd-no-handler", ERROR)
def fencing_has_a_handler(drbd: Drbd, _: Evidence) -> Found:
    """DRBD has one handler that fences the peer and one that lifts the fencing.

    Without `fence-peer`, a primary that loses its peer stays frozen. Without `unfence-peer` or `after-resync-target`,
    the fencing constraint stays, and a failover isn't possible.

    Fix: In the section `handlers`, set `fence-peer "/usr/lib/drbd/crm-fence-peer.9.sh";` and `unfence-peer
    "/usr/lib/drbd/crm-unfence-peer.9.sh";` for DRBD 9. For DRBD 8.4 set `fence-peer "/usr/lib/drbd/crm-fence-peer.sh";`
    and `after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";`.
    """
    for resource in drbd.connections:
        if (resource.value("fencing") or "dont-care") == "dont-care":
            continue
        if not resource.value("fence-peer"):
            yield Hit(resource.spot, f"{resource.name} has no `fence-peer` handler")
        if not resource.value("unfence-peer") and not resource.value("after-resync-target"):
            yield Hit(resource.spot, f"{resource.name} has no handler that lifts the fencing after a resync")


@on_drbd("drbd-handler-version", ERROR)
def the_handler_is_for_the_module(drbd: Drbd, evidence: Evidence) -> Found:
    """The fence-peer handler matches the version of the DRBD module.

    `crm-fence-peer.9.sh` needs information that only DRBD 9 provides, and `crm-fence-peer.sh` needs DRBD 8.4. The wrong
    one waits until its time-out, and the failover fails.

    Fix: Use `crm-fence-peer.sh` for DRBD 8.4 and `crm-fence-peer.9.sh` for DRBD 9.
    """
    for resource in drbd.resources.values():
        handler = resource.value("fence-peer") or ""
        versions = {host.drbd for host in evidence.hosts.values() if host.drbd}
        if "crm-fence-peer" in handler and not versions:
            yield Missing(f"the version of the DRBD module, for {resource.name}")
        for version in versions:
            expected = 9 if "crm-fence-peer.9" in handler else 8
            if "crm-fence-peer" in handler and numbers(version)[:1] != (expected,):
                yield Hit(
                    resource.at("fence-peer"),
                    f"{resource.name} has a handler for DRBD {expected}, but the module is version {version}",
                )


@on_drbd("drbd-handler-outdated", ERROR)
def the_handler_supports_pacemaker(drbd: Drbd, evidence: Evidence) -> Found:
    """The fence-peer handler supports the installed version of Pacemaker.

    Since Pacemaker 2.1.7 the CIB has a node's membership as a time, not as `true`. Handlers of drbd-utils before 9.28
    don't recognize this. They wait until their time-out, 90 s at every failover.

    Fix: Install drbd-utils 9.28 or later. Until then use a patched handler or your own.
    """
    for resource in drbd.resources.values():
        if "crm-fence-peer" not in (resource.value("fence-peer") or ""):
            continue
        feature_set = numbers(evidence.pacemaker.feature_set) if evidence.pacemaker else ()
        if not tool_versions(evidence) or not feature_set:
            yield Missing(f"the versions of drbd-utils and Pacemaker, for the handler of {resource.name}")
        for version in sorted(tool_versions(evidence)):
            if numbers(version)[:2] < HANDLER_FIXED and feature_set >= MEMBERSHIP_AS_TIME:
                yield Hit(
                    resource.at("fence-peer"),
                    f"{resource.name} uses the handler of drbd-utils {version}, which is too old for this Pacemaker",
                )


@on_drbd("drbd-timeouts", WARNING)
def an_unresponsive_peer_is_dropped_in_time(drbd: Drbd, _: Evidence) -> Found:
    """DRBD's `timeout` is shorter than `ping-int` and `connect-int`.

    drbd.conf(5) requires this, but no tool checks it. `timeout` is in tenths of a second, the other two are in seconds.
    DRBD should drop an unresponsive peer before the next ping is due.

    Fix: Lower `timeout`, and raise `ko-count` so that their product stays the same. Or raise the other two.
    """
    for resource in drbd.connections:
        limit = _number(resource, "timeout") / 10
        for name in ("ping-int", "connect-int"):
            if limit >= (other := _number(resource, name)):
                where = resource.at("timeout" if resource.value("timeout") else name)
                yield Hit(where, f"{resource}: `timeout` is {limit:g} s, but `{name}` is only {other} s")


NET_DEFAULTS = {"timeout": 60, "ping-int": 10, "connect-int": 10}
"""Defaults from drbd.conf(5): `timeout` in tenths of a second, the others in seconds."""


def _number(resource: Resource, name: str) -> int:
    text = resource.value(name) or ""
    return int(text) if text.isdigit() else NET_DEFAULTS[name]


@on_drbd("drbd-flushes-off", ERROR)
def disks_are_flushed(drbd: Drbd, _: Evidence) -> Found:
    """DRBD flushes the disks' caches.

    Without flushes, a write that both nodes have acknowledged may exist only in two volatile caches. A power failure
    then loses it.

    Fix: Delete `disk-flushes no`, `md-flushes no`, `no-disk-flushes` and `no-md-flushes`. They are only for controllers
    with a battery.
    """
    for resource in drbd.resources.values():
        for name in ("disk-flushes", "md-flushes", "no-disk-flushes", "no-md-flushes"):
            text = resource.value(name)
            if text is not None and (name.startswith("no-") or text == "no"):
                yield Hit(resource.at(name), f"{resource.name} has `{name}{'' if text == 'yes' else ' ' + text}`")


@on_drbd("drbd-io-error", WARNING)
def a_failed_disk_is_detached(drbd: Drbd, _: Evidence) -> Found:
    """DRBD detaches a failed disk and uses the peer's disk.

    With `pass_on`, the file system gets the error and becomes read-only, although the peer has a good copy.

    Fix: Set `on-io-error detach;` in the section `disk`.
    """
    for resource in drbd.resources.values():
        if (text := resource.value("on-io-error")) and text not in ("detach",):
            yield Hit(resource.at("on-io-error"), f"{resource.name} has `on-io-error {text}`")


@on_drbd("drbd-not-verified", WARNING)
def replicas_can_be_compared(drbd: Drbd, _: Evidence) -> Found:
    """DRBD can compare its replicas block by block.

    `drbdadm verify` needs `verify-alg`. Without it, a corrupt block stays undetected until its disk has the only copy.

    Fix: Set `verify-alg crc32c;` in the section `net`, and run `drbdadm verify RESOURCE` every week.
    """
    for resource in drbd.connections:
        if resource.has_two_disks and not resource.value("verify-alg"):
            yield Hit(resource.spot, f"{resource} has no `verify-alg`")


@on_drbd("drbd-unresolved", ERROR)
def pacemaker_and_drbd_agree(drbd: Drbd, evidence: Evidence) -> Found:
    """Every DRBD resource that Pacemaker manages is in DRBD's configuration.

    The agent can't start a resource that drbdadm doesn't know.

    Fix: Correct the parameter `drbd_resource`, or add the resource file on both nodes.
    """
    pacemaker = evidence.pacemaker
    if drbd.missing:
        yield Missing(f"the files that DRBD's configuration includes ({', '.join(drbd.missing)})")
        return
    for id_, name in drbd_primitives(pacemaker).items() if pacemaker else ():
        if name and name not in drbd.resources:
            assert pacemaker is not None
            yield Hit(
                pacemaker.primitives[id_].spot,
                f"{id_} manages the DRBD resource {name}, which isn't in DRBD's configuration",
            )


@on_hosts("drbd-not-up-to-date", ERROR)
def both_disks_are_up_to_date(evidence: Evidence) -> Found:
    """Both DRBD disks are UpToDate and connected.

    Until both disks are UpToDate, only one copy of the data is current. DRBD refuses a failover, or the failover loses
    the writes that the other side lacks.

    Fix: Check `drbdadm status`. Reconnect with `drbdadm connect RESOURCE` and wait for the resync, or replace the disk.
    """
    names = evidence.drbd.resources.values() if evidence.drbd else ()
    for resource in names:
        for name in resource.hosts:
            host = evidence.hosts.get(name)
            tie_breaker = "Diskless" if name in resource.diskless else ""
            state = host.disks.get(resource.name) if host and host.disks is not None else None
            if host is None or host.disks is None:
                yield Missing(f"the disks of {resource.name} on {name}")
            elif state is None:
                yield Hit(spot(host, resource.name), f"{resource.name} isn't up on {name}")
            elif state.connection not in CONNECTED or state.disk not in ("UpToDate", tie_breaker):
                yield Hit(spot(host, resource.name), f"{resource.name} on {name} is {state.disk}, {state.connection}")


@on_drbd("drbd-unknown-host", ERROR)
def the_hosts_are_nodes(drbd: Drbd, evidence: Evidence) -> Found:
    """At least two hosts of a DRBD resource that Pacemaker manages are nodes of the cluster.

    drbdadm looks for the host's own name, as `uname -n` prints it, in `on NAME`. On any other host it doesn't find the
    resource, and the agent can't start it.

    Fix: Write the nodes' names into the resource file, as `uname -n` prints them.
    """
    pacemaker = evidence.pacemaker
    managed = set(drbd_primitives(pacemaker).values()) if pacemaker else set()
    for resource in drbd.resources.values():
        strangers = [name for name in resource.hosts if name not in evidence.nodes]
        if resource.name in managed and strangers and len(resource.hosts) - len(strangers) < 2:
            yield Hit(resource.spot, f"{resource.name} names hosts that aren't nodes: {', '.join(strangers)}")
