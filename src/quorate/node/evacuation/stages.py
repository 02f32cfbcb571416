"""A compute node's progress. It is stored as the reason for which the node's service is disabled in Nova."""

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
