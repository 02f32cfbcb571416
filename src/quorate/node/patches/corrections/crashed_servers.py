"""Lets nova-compute restart a server whose QEMU has crashed. One that has shut itself down stays off."""

import time
from importlib import import_module
from typing import Any

from quorate.node.evacuation.properties import has_opted_out
from quorate.node.interrupted.in_nova import log, objects
from quorate.node.patches.targets import wraps

MOST, PERIOD = 3, 600
"""After so many restarts within so many seconds, a server stays off."""

_restarts: dict[str, list[float]] = {}


@wraps(
    "nova.compute.manager",
    "ComputeManager._stop_unexpected_shutdown_instance(self, context, vm_state, db_instance, orig_db_power_state)",
)
def _restart_or_stop(stop: Any, self: Any, context: Any, state: str, instance: Any, power: int) -> None:
    libvirt, now = import_module("libvirt"), time.monotonic()
    crashed = [libvirt.VIR_DOMAIN_SHUTOFF, libvirt.VIR_DOMAIN_SHUTOFF_CRASHED]
    recent = [each for each in _restarts.get(instance.uuid, ()) if now - each < PERIOD]
    if len(recent) < MOST and list(self.driver._host._get_domain(instance).state()) == crashed:
        details = ["metadata", "system_metadata", "info_cache", "flavor"]
        existing = context.elevated(read_deleted="no")
        whole = objects().Instance.get_by_uuid(existing, instance.uuid, expected_attrs=details)
        if not has_opted_out(whole.metadata):
            log().warning("QEMU has crashed. Restarting the server.", instance=instance)
            _restarts[instance.uuid] = [*recent, now]
            self.compute_api.reboot(import_module("nova.context").get_admin_context(), whole, "HARD")
            return
    stop(self, context, state, instance, power)
