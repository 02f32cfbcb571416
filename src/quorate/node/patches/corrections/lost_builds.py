"""A periodic task of Nova's conductor: gives servers whose creation was interrupted the state ERROR, with the reason.

A conductor acknowledges a message before it does the work. If its node fails then, no other conductor continues, and
the server would have the state BUILD for ever. Nova's `instance_build_timeout` covers only servers on a compute node.

Nova first has a build request. The conductor then creates the server in a cell, notes that cell, deletes the request,
and sends a message to the compute node. The failure can be between any two of these steps.
"""

from importlib import import_module
from typing import Any

from quorate.node.interrupted.in_nova import errors, objects
from quorate.node.patches.targets import requires, wraps

INTERVAL = 60
REQUEST_LIMIT = 600
"""Seconds for the conductor's steps. They usually take one or two."""
QUEUE_LIMIT = 1800
"""Seconds until a compute node begins. If it was only busy with other servers, it still builds this one afterwards."""
REASON = "The creation of this server was interrupted, probably by the failure of a host. Delete it, and try again."

CALLED = requires(
    "nova.conductor.manager",
    "ComputeTaskManager._bury_in_cell0(self, context, request_spec, exc, ..., build_requests, tags)",
    "ComputeTaskManager._set_vm_state_and_notify(self, context, instance_uuid, method, updates, ex, request_spec)",
)


@wraps("nova.conductor.manager", "ConductorManager.__init__(self, ...)")
def _add_task(create: Any, self: Any, *arguments: Any, **options: Any) -> None:
    create(self, *arguments, **options)
    self.add_periodic_task(import_module("oslo_service.periodic_task").periodic_task(spacing=INTERVAL)(end_lost_builds))


def end_lost_builds(manager: Any, context: Any) -> None:
    """The task. All conductors run it, so another one may have been faster."""
    times, log = import_module("oslo_utils.timeutils"), import_module("oslo_log.log").getLogger("nova-conductor")
    for request in objects().BuildRequestList.get_all(context):
        if times.is_older_than(request.created_at, REQUEST_LIMIT):
            try:
                _end_request(manager.compute_task_mgr, context, request)
            except Exception:  # one request must not block the others
                log.exception("The lost build of %s couldn't be ended", request.instance_uuid)
    building = {"vm_state": "building", "deleted": False}
    for server in objects().InstanceList.get_by_filters(context, building, expected_attrs=[]):
        limit = QUEUE_LIMIT if server.task_state else REQUEST_LIMIT  # without a task, it is in no queue
        if not server.host and times.is_older_than(server.updated_at or server.created_at, limit):
            _fail(manager.compute_task_mgr, context, server.uuid)


def _end_request(tasks: Any, context: Any, request: Any) -> None:
    uuid = request.instance_uuid
    if cell := _cell_of(context, uuid):
        mapping = objects().InstanceMapping.get_by_instance_uuid(context, uuid)
        mapping.cell_mapping = cell
        mapping.save()
        with import_module("nova.context").target_cell(context, cell) as in_cell:
            _fail(tasks, in_cell, uuid)
        request.destroy()
    else:
        # With its volumes, so that the server's deletion releases them.
        parts = {"block_device_mapping": request.block_device_mappings, "tags": request.tags}
        spec = objects().RequestSpec.get_by_instance_uuid(context, uuid)
        tasks._bury_in_cell0(context, spec, errors().NovaException(REASON), build_requests=[request], **parts)
    tasks.report_client.delete_allocation_for_instance(context, uuid, force=True)


def _cell_of(context: Any, uuid: str) -> Any:
    """The cell in which the server was created; None if it wasn't."""
    for cell in objects().CellMappingList.get_all(context):
        with import_module("nova.context").target_cell(context, cell) as in_cell:
            if objects().InstanceList.get_by_filters(in_cell, {"uuid": uuid, "deleted": False}, expected_attrs=[]):
                return cell
    return None


def _fail(tasks: Any, context: Any, uuid: str) -> None:
    state = {"vm_state": "error", "task_state": None}
    spec = objects().RequestSpec.get_by_instance_uuid(context, uuid)
    tasks._set_vm_state_and_notify(context, uuid, "build_instances", state, errors().NovaException(REASON), spec)
