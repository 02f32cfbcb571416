"""The progress of a recovery. That of a compute node is the reason for which its service is disabled in Nova."""

FENCING = "quorate: fencing"
"""It is silent, but its servers may still run."""
FENCED = "quorate: fenced"
"""It is confirmed off. An operator may set this if the BMC is dead."""
SWITCHED_ON = "quorate: switched on"
"""It doesn't answer yet."""
RETURNING = "quorate: returning"
"""It answers, and removes its copies of the servers that have left."""

STOPPED = (FENCED, SWITCHED_ON)
"""None of its servers runs, so they may start elsewhere."""
BARRED = (FENCING, *STOPPED)
"""nova-compute must not start."""
ALL = (*BARRED, RETURNING)
SET = "openstack compute service set --disable --disable-reason '{}' {} nova-compute"
"""An operator's command, with the stage and the node."""

REQUESTED, CLAIMED, FAILED, NO_ROOM, SUCCEEDED = "accepted", "pre-migrating", "failed", "error", ("done", "completed")
"""The states of Nova's record of an evacuation."""
UNDER_WAY = (REQUESTED, CLAIMED)
CLAIM_LIMIT = 60
"""Seconds after which an evacuation that has reached no target may be repeated."""
OVERDUE = 12
"""Seconds after which a report of nova-compute is overdue. It sends one every 10 s, through any controller."""

ACCOUNT = ("nova", "service")
"""The user and the project that request automatic evacuations."""
SHARED_DISKS = "CUSTOM_QUORATE_SHARED_DISKS"
"""The trait of a node whose servers have no local disk (`patches.safety.shared_disks`)."""
APPARMOR = "CUSTOM_QUORATE_APPARMOR"
"""The trait of a node whose libvirt confines its servers (`patches.corrections.apparmor`)."""
