"""Parts outside the nodes that quorum and fencing depend on: the quorum device's host and SBD's shared disks."""

import re

from quorate.proof.evidence import Corosync, Evidence
from quorate.proof.evidence.pacemaker import Primitive, value
from quorate.proof.lint.fence_devices import devices, uses_shared_disk, watchdog_fencing_active
from quorate.proof.lint.quorum import ignores_quorum
from quorate.proof.lint.sbd_settings import has_disk, setting


def parts(evidence: Evidence) -> tuple[str, ...]:
    """The names of all these parts."""
    host = device_host(evidence.corosync)
    return (*([host] if host else ()), *disks(evidence))


def device_host(conf: Corosync | None) -> str | None:
    """The host of corosync-qnetd. None without a quorum device, or if it runs on a node of the cluster."""
    host = (conf.device.one("net").get("host") or "the quorum device") if conf and conf.has_device else None
    return None if conf and host and conf.member(host) else host


def disks(evidence: Evidence) -> tuple[str, ...]:
    """SBD's shared disks, from the fence devices or else from SBD's settings on the nodes."""
    pacemaker = evidence.pacemaker
    by_disk = [each for each in devices(pacemaker) if uses_shared_disk(each)] if pacemaker else []
    return tuple(dict.fromkeys(disk for device in by_disk for disk in disks_of(device, evidence)))


def disks_of(device: Primitive, evidence: Evidence) -> tuple[str, ...]:
    """The shared disks of one fence device. Empty if they aren't known."""
    texts = [value(device.parameters, "devices", "sbd_device") or ""]
    texts += [each.value for each in setting(evidence, "SBD_DEVICE")]
    return next((found for text in texts if (found := tuple(re.split(r"[;,\s]+", text.strip(" ;,")))) != ("",)), ())


def fences_itself(evidence: Evidence) -> bool:
    """Whether a node without quorum is reset by its own watchdog: SBD without a disk, sbd(8)."""
    pacemaker = evidence.pacemaker
    if pacemaker is None or not watchdog_fencing_active(pacemaker) or has_disk(pacemaker):
        return False
    return not ignores_quorum(pacemaker)
