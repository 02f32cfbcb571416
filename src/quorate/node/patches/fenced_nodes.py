"""Keeps the servers of a fenced compute node from running twice (`evacuation.recovery`). Others are unaffected."""

import time
from importlib import import_module
from typing import Any

from quorate.node.evacuation import stages

INTERVAL = 3


def bar_start() -> None:
    """Lets nova-compute wait before it resumes servers. The node may get power again during its evacuation."""
    manager, objects = import_module("nova.compute.manager").ComputeManager, import_module("nova.objects")
    log, start = import_module("oslo_log.log").getLogger("nova-compute"), manager.init_host

    def init_host(self: Any, service: Any) -> None:
        stored = service
        while stored and stored.disabled_reason in stages.BARRED:
            log.warning("Waiting while this service is disabled as %r. See `quorate status`.", stored.disabled_reason)
            time.sleep(INTERVAL)
            stored = objects.Service.get_by_compute_host(import_module("nova.context").get_admin_context(), self.host)
        start(self, service)

    manager.init_host = init_host


def guard_evacuation() -> None:
    """Lets the API refuse a request that is early, late or repeated. Nova would rebuild a server on two targets."""
    api, objects = import_module("nova.compute.api").API, import_module("nova.objects")
    errors, evacuate = import_module("nova.exception"), api.evacuate

    def guarded(self: Any, context: Any, instance: Any, *arguments: Any, **options: Any) -> Any:
        stage = instance.host and objects.Service.get_by_compute_host(context, instance.host).disabled_reason
        if stage not in stages.ALL:
            return evacuate(self, context, instance, *arguments, **options)
        if stage not in stages.STOPPED:
            raise errors.ComputeServiceInUse(host=instance.host)
        task, save = instance.task_state, instance.save
        conflict = errors.InstanceInvalidState(
            instance_uuid=instance.uuid, attr="task_state", state="rebuilding", method="evacuate"
        )
        if task and task.startswith("rebuild"):
            raise conflict
        instance.save = lambda **_: save(expected_task_state=[task])  # of two concurrent requests, one fails here
        try:
            return evacuate(self, context, instance, *arguments, **options)
        except errors.UnexpectedTaskStateError:
            raise conflict from None
        finally:
            del instance.save

    api.evacuate = guarded
