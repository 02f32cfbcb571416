"""Lets Nova's API refuse consoles and diagnostics at once, with 409, if it counts the compute node as down.

Each process handles one request at a time. Such a request waits a minute for a dead node, so a few of them would occupy
the whole API. The API's own methods can't be replaced instead: its controllers have taken them while they loaded.
"""

from importlib import import_module
from typing import Any

from quorate.node.patches.targets import wraps


@wraps(
    "nova.compute.rpcapi",
    "ComputeAPI.get_vnc_console(self, ctxt, instance, ...)",
    "ComputeAPI.get_console_output(self, ctxt, instance, ...)",
    "ComputeAPI.get_diagnostics(self, ctxt, instance, ...)",
    "ComputeAPI.get_instance_diagnostics(self, ctxt, instance, ...)",
)
def _if_host_is_up(call: Any, self: Any, context: Any, instance: Any, *arguments: Any, **options: Any) -> Any:
    if instance.host:
        service = import_module("nova.objects").Service.get_by_compute_host(context.elevated(), instance.host)
        if not import_module("nova.servicegroup").API().service_is_up(service):
            raise import_module("nova.exception").InstanceNotReady(instance_id=instance.uuid)
    return call(self, context, instance, *arguments, **options)
