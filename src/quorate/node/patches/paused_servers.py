"""Lets a returning compute node start an active server whose QEMU was paused when the node failed.

QEMU pauses by itself, for example after an error of a disk. Nova notes that as the power state, and leaves the server
active. But after a boot it resumes only servers with the power state "running", and marks the others as stopped.
"""

from importlib import import_module
from typing import Any


def install() -> None:
    """Call this before the service starts."""
    manager, power = import_module("nova.compute.manager").ComputeManager, import_module("nova.compute.power_state")
    initialise = manager._init_instance

    def init_instance(self: Any, context: Any, instance: Any) -> None:
        was_paused = (instance.vm_state, instance.task_state, instance.power_state) == ("active", None, power.PAUSED)
        if was_paused and instance.host == self.host and self._get_power_state(instance) == power.SHUTDOWN:
            instance.power_state = power.RUNNING
            instance.save()
        initialise(self, context, instance)

    manager._init_instance = init_instance
