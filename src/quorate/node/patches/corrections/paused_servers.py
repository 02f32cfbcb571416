"""Lets a returning compute node start an active server whose QEMU was paused when the node failed.

QEMU pauses by itself, for example after an error of a disk. Nova notes that as the power state, and leaves the server
active. But after a boot it resumes only servers with the power state "running", and marks the others as stopped.
"""

from importlib import import_module
from typing import Any

from quorate.node.patches.targets import wraps


@wraps("nova.compute.manager", "ComputeManager._init_instance(self, context, instance)")
def _init_instance(initialise: Any, self: Any, context: Any, instance: Any) -> None:
    power = import_module("nova.compute.power_state")
    was_paused = (instance.vm_state, instance.task_state, instance.power_state) == ("active", None, power.PAUSED)
    if was_paused and instance.host == self.host and self._get_power_state(instance) == power.SHUTDOWN:
        instance.power_state = power.RUNNING
        instance.save()
    initialise(self, context, instance)
