"""Lets nova-compute restart a server whose QEMU has crashed. One that has shut itself down stays off."""

import time
from importlib import import_module
from typing import Any

from quorate.node.evacuation.properties import has_opted_out

MOST, PERIOD = 3, 600
"""After so many restarts within so many seconds, a server stays off."""


def install() -> None:
    """Call this before the manager is created."""
    manager = import_module("nova.compute.manager").ComputeManager
    log, stop = import_module("oslo_log.log").getLogger("nova-compute"), manager._stop_unexpected_shutdown_instance
    restarts: dict[str, list[float]] = {}

    def restart_or_stop(self: Any, context: Any, state: str, instance: Any, power: int) -> None:
        libvirt, now = import_module("libvirt"), time.monotonic()
        crashed = [libvirt.VIR_DOMAIN_SHUTOFF, libvirt.VIR_DOMAIN_SHUTOFF_CRASHED]
        recent = [each for each in restarts.get(instance.uuid, ()) if now - each < PERIOD]
        if len(recent) < MOST and list(self.driver._host._get_domain(instance).state()) == crashed:
            whole = import_module("nova.objects").Instance.get_by_uuid(
                context.elevated(read_deleted="no"),
                instance.uuid,
                expected_attrs=["metadata", "system_metadata", "info_cache", "flavor"],
            )
            if not has_opted_out(whole.metadata):
                log.warning("QEMU has crashed. Restarting the server.", instance=instance)
                restarts[instance.uuid] = [*recent, now]
                self.compute_api.reboot(import_module("nova.context").get_admin_context(), whole, "HARD")
                return
        stop(self, context, state, instance, power)

    manager._stop_unexpected_shutdown_instance = restart_or_stop
