"""SBD's settings file, and the conditions under which a watchdog fences a node in time (sbd(8))."""

import re
from collections.abc import Iterator

from quorate.proof.evidence import Evidence, Pacemaker, Spot, Text
from quorate.proof.evidence.pacemaker import Pair, is_true, seconds
from quorate.proof.lint.fence_devices import devices, uses_shared_disk
from quorate.proof.lint.rule import Hit

SBD_SETTINGS = ("/etc/default/sbd", "/etc/sysconfig/sbd")
"""On Debian, and on SUSE and Red Hat."""
SBD_WATCHDOG = 5.0
"""Default of SBD_WATCHDOG_TIMEOUT in seconds."""
MSGWAIT = 10.0
"""Seconds until a message on SBD's disk counts as delivered: the default of `sbd create`, twice `SBD_WATCHDOG`."""
SYNC_TIMEOUT = 30_000
"""Default of a quorum device in milliseconds, corosync-qdevice(8)."""


def setting(evidence: Evidence, name: str) -> Iterator[Pair]:
    """The value in each known settings file; empty where it isn't set. The last assignment counts."""
    on_hosts = (
        Text(f"{path} on {host.name}", file.text)
        for host in evidence.hosts.values()
        for path in SBD_SETTINGS
        if (file := host.files.get(path)) and file.text is not None
    )
    for text in (*evidence.sbd, *on_hosts):
        found = Pair("", Spot(text.source, 0, name))
        for number, line in enumerate(text.content.splitlines(), 1):
            if match := re.match(rf"\s*(?:export\s+)?{name}\s*=\s*[\"']?([^\"'#]*)", line):
                found = Pair(match[1].strip(), Spot(text.source, number, name))
        yield found


def watchdogs(evidence: Evidence) -> list[tuple[Spot, float]]:
    """The watchdog's time-out in seconds, from each known settings file."""
    return [(each.spot, seconds(each.value) or SBD_WATCHDOG) for each in setting(evidence, "SBD_WATCHDOG_TIMEOUT")]


def watchdog_wait(pacemaker: Pacemaker, evidence: Evidence) -> float:
    """Seconds that the cluster waits for a lost node's watchdog, 0 if it doesn't rely on one."""
    written = (pacemaker.property("stonith-watchdog-timeout") or "").strip()
    if written.startswith("-"):  # Pacemaker then uses twice SBD's time-out
        return 2 * max((fires for _, fires in watchdogs(evidence)), default=SBD_WATCHDOG)
    return seconds(written) or 0.0


def has_disk(pacemaker: Pacemaker) -> bool:
    """Whether the cluster fences through a disk of SBD."""
    return any(map(uses_shared_disk, devices(pacemaker)))


def disabling(pacemaker: Pacemaker, evidence: Evidence) -> Iterator[Hit]:
    """Settings with which SBD doesn't reset a lost node."""
    for each in setting(evidence, "SBD_WATCHDOG_DEV"):
        if each.value == "/dev/null":
            yield Hit(each.spot, "SBD has no watchdog", "Set `SBD_WATCHDOG_DEV=/dev/watchdog`.")
    if has_disk(pacemaker):
        for disks, options in zip(setting(evidence, "SBD_DEVICE"), setting(evidence, "SBD_OPTS"), strict=True):
            if not disks.value and "-d" not in options.value:
                yield Hit(disks.spot, "SBD reads no disk", "List the fence device's disks in `SBD_DEVICE`.")
        return
    for each in setting(evidence, "SBD_PACEMAKER"):
        if not is_true(each.value, default=True):
            yield Hit(each.spot, "SBD monitors neither a disk nor Pacemaker", "Set `SBD_PACEMAKER=yes`.")


def late_quorum(pacemaker: Pacemaker, evidence: Evidence) -> Iterator[Hit]:
    """A quorum device that may need longer for its vote than SBD without a disk allows."""
    conf = evidence.corosync
    if conf is None or not conf.has_device or has_disk(pacemaker):
        return
    sync = conf.device.number("sync_timeout", SYNC_TIMEOUT) // 1000
    limits = [("SBD_WATCHDOG_TIMEOUT", fires) for _, fires in watchdogs(evidence)]
    waits = seconds(pacemaker.property("stonith-watchdog-timeout"))
    for name, limit in limits or ([("stonith-watchdog-timeout", waits)] if waits else []):
        if limit < sync:
            what = f"the quorum device's `sync_timeout` is {sync} s, but `{name}` is {limit:g} s"
            todo = f"Set `stonith-watchdog-timeout={2 * (sync + 5)}s`, then `SBD_WATCHDOG_TIMEOUT={sync + 5}`."
            yield Hit(conf.at(conf.device, "sync_timeout"), what, todo)
