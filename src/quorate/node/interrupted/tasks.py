"""A start, stop, reboot or snapshot that isn't executed anywhere, for example after the failure of a controller.

Nova ends such a task only at the next start of nova-compute. And it never removes the empty image of a snapshot, so
clients wait for it for ever.
"""

from typing import Any

from quorate.node.interrupted import outcome
from quorate.node.interrupted.in_nova import log

SNAPSHOTS = ("image_snapshot_pending", "image_snapshot", "image_pending_upload", "image_uploading")
REBOOTS = tuple(each + kind for each in ("rebooting", "reboot_pending", "reboot_started") for kind in ("", "_hard"))
BRIEF = ("powering-on", "powering-off", "pausing", "unpausing", *REBOOTS, *SNAPSHOTS, outcome.PREPARING, outcome.LIVE)
"""The tasks that need no clean-up. The last two are here for a move without a record."""


def end(manager: Any, context: Any, server: Any, domain: str) -> None:
    """Gives the server the state of its domain. The request isn't repeated: it may come from a restored database."""
    if domain not in (outcome.OFF, outcome.PAUSED, outcome.RUNNING):
        return
    log().warning("Ending the abandoned task %s", task := server.task_state, instance=server)
    if task in SNAPSHOTS:
        drop_snapshot(manager.image_api, context, server)
    if server.vm_state in ("active", "paused", "stopped"):
        server.vm_state = {outcome.RUNNING: "active", outcome.OFF: "stopped"}.get(domain, server.vm_state)
    server.task_state, server.power_state = None, manager._get_power_state(server)
    server.save(expected_task_state=[task])


def drop_snapshot(images: Any, context: Any, server: Any) -> None:
    """Deletes the image of the server's present snapshot, unless it is complete. `quorate audit` lists the rest."""
    try:
        found = images.get_all(context, filters={"instance_uuid": server.uuid}, sort_key="created_at", sort_dir="desc")
        if found and found[0]["status"] in ("queued", "saving"):
            log().warning("Deleting image %s of an interrupted snapshot", found[0]["id"], instance=server)
            images.delete(context, found[0]["id"])
    except Exception as error:  # the server must start without Glance
        log().warning("The image of an interrupted snapshot stays: %r", error, instance=server)
