"""Keeps a running nova-compute in agreement with its record in Nova's database, through the loss of all controllers.

nova-compute remembers the row numbers of its node and its service. In the empty database of new controllers it would
create another record. After the restore, it would write to a missing row or to that of another host, and every new
server would fail.

So it keeps the old record and waits. If it has started with the empty database, which Nova permits only without
servers, it ends after the restore, and systemd starts it again. `restore` restarts none itself: at its start,
nova-compute resumes the unfinished operations in the database, and those of a backup are out of date.
"""

import os
import signal
from typing import Any

from quorate.node.patches.targets import wraps


@wraps("nova.compute.resource_tracker", "ResourceTracker.clean_compute_node_cache(self, compute_nodes_in_db)")
def _compare(clean: Any, self: Any, records: Any) -> None:
    """The first step of nova-compute's periodic report. An exception skips that report."""
    stored = {each.uuid: (each.id, each.created_at) for each in records}
    for own in self.compute_nodes.values():
        if own.uuid not in stored:
            raise LookupError("Nova has no record of this node. Restore its database, or restart nova-compute.")
        if stored[own.uuid] != (own.id, own.created_at):
            os.kill(os.getpid(), signal.SIGTERM)
            raise LookupError("Nova has another record of this node, so nova-compute restarts.")
    clean(self, records)
