"""Keeps the servers of a fenced compute node from running twice (`evacuation.recovery`). Others are unaffected."""

import time
from importlib import import_module
from typing import Any

from quorate.node.evacuation import stages
from quorate.node.interrupted import tasks
from quorate.node.interrupted.in_nova import errors, log, objects
from quorate.node.patches.safety import evacuation_records
from quorate.node.patches.targets import wraps

INTERVAL = 3


@wraps("nova.compute.manager", "ComputeManager.init_host(self, service_ref)")
def bar_start(start: Any, self: Any, service: Any) -> None:
    """Lets nova-compute wait before it resumes servers. The node may get power again during its evacuation."""
    stored = service
    while stored and stored.disabled_reason in stages.BARRED:
        log().warning("Waiting while this service is disabled as %r. See `quorate status`.", stored.disabled_reason)
        time.sleep(INTERVAL)
        stored = objects().Service.get_by_compute_host(import_module("nova.context").get_admin_context(), self.host)
    start(self, service)


@wraps("nova.compute.api", "API.evacuate(self, context, instance, ...)")
def guard_evacuation(evacuate: Any, self: Any, context: Any, instance: Any, *arguments: Any, **options: Any) -> Any:
    """Lets the API refuse a request that is early or late, or repeats an evacuation that may still succeed."""
    stage = instance.host and evacuation_records.stage_of(context, instance.host)
    if stage not in stages.ALL:
        return evacuate(self, context, instance, *arguments, **options)
    if stage not in stages.STOPPED:
        raise errors().ComputeServiceInUse(host=instance.host)
    task, save = instance.task_state, instance.save
    conflict = errors().InstanceInvalidState(
        instance_uuid=instance.uuid, attr="task_state", state="rebuilding", method="evacuate"
    )
    if not evacuation_records.revoke_stalled(context, instance):
        raise conflict
    evacuation_records.release_targets(context, instance, self.placementclient)
    instance.save = lambda **_: save(expected_task_state=[task])  # of two concurrent requests, one fails here
    try:
        result = evacuate(self, context, instance, *arguments, **options)
    except errors().UnexpectedTaskStateError:
        raise conflict from None
    finally:
        del instance.save
    if task in tasks.SNAPSHOTS:
        tasks.drop_snapshot(self.image_api, context, instance)
    return result
