"""The steps that finish or undo an interrupted move (`moves`). Each is idempotent."""

import contextlib
from importlib import import_module
from typing import Any

from quorate.node.interrupted import attachments, copies, outcome
from quorate.node.interrupted.in_nova import errors, objects

SNAPSHOT = "nova-resize"
"""Nova's snapshot of a root disk in Ceph, for a revert."""


def domain(manager: Any, server: Any) -> str:
    """Its state on this node."""
    power = import_module("nova.compute.power_state")
    try:
        state = manager.driver.get_info(server, use_cache=False).state
    except errors().InstanceNotFound:
        return outcome.ABSENT
    names = {power.RUNNING: outcome.RUNNING, power.PAUSED: outcome.PAUSED}
    return (names | dict.fromkeys((power.SHUTDOWN, power.CRASHED), outcome.OFF)).get(state, outcome.UNKNOWN)


def assign(manager: Any, context: Any, server: Any, record: Any, host: str) -> None:
    """Gives the server this host in Nova and Placement. The task stays, and keeps users' requests away."""
    task, is_undone = server.task_state, host == record.source_compute
    if server.host != host:
        if is_undone:
            manager._update_bdm_for_swap_to_finish_resize(context, server, confirm=False)
            manager._set_instance_info(server, server.old_flavor)
            server.revert_migration_context()
            server.task_state = task if task == outcome.REVERTING else outcome.LEAVING
        else:
            server.apply_migration_context()
        node = objects().ComputeNode.get_first_node_by_host_for_old_compat(context, host)
        server.host, server.node, server.compute_id = host, node.hypervisor_hostname, node.id
    zones = import_module("nova.availability_zones")
    server.availability_zone = zones.get_host_availability_zone(context, host)
    server.save(expected_task_state=[task])
    if is_undone:
        if manager.reportclient.get_allocations_for_consumer(context, record.uuid):
            manager._revert_allocation(context, server, record)
        request = objects().RequestSpec.get_by_instance_uuid(context, server.uuid)
        if request.flavor.id != server.flavor.id:  # the scheduler would use it for the next move
            request.flavor = server.flavor
            request.numa_topology = import_module("nova.virt.hardware").numa_get_constraints(
                server.flavor, server.image_meta
            )
            request.save()
    elif task not in (outcome.ARRIVING, outcome.STARTING):  # the source keeps its room until the confirmation
        manager._delete_allocation_after_move(context, server, record)


def leave(manager: Any, context: Any, server: Any, record: Any) -> None:
    """The part of a node that isn't the server's host."""
    if server.host == manager.host or server.task_state in (outcome.ARRIVING, outcome.STARTING):
        return
    if server.vm_state == "resized" and not server.task_state:
        manager.driver.confirm_migration(context, record, server, server.get_network_info())
    else:
        copies.remove(manager, context, server)
        manager.network_api.setup_networks_on_host(context, server, manager.host, teardown=True)


def arrive(manager: Any, context: Any, server: Any, record: Any) -> None:
    """The part of the server's host. If that is fenced, another node does enough of it for an evacuation."""
    task, is_here = server.task_state, server.host == manager.host
    is_running = is_here and domain(manager, server) == outcome.RUNNING
    _connect(manager, context, server, record)
    if task in (outcome.ARRIVING, outcome.STARTING):
        _finish_resize(manager, context, server, record, is_running=is_running)
        return
    if is_here and not is_running and task in (outcome.LEAVING, outcome.REVERTING):
        copies.take_back(server)
        _drop_snapshot(manager, server, roll_back=task == outcome.REVERTING)
    if server.vm_state == "resized":
        was_stopped = server.system_metadata.get("old_vm_state") == "stopped"
        server.vm_state = "stopped" if was_stopped else "active"
    must_start = is_here and server.vm_state == "active" and not is_running
    server.drop_migration_context()
    server.old_flavor = server.new_flavor = None
    server.system_metadata.pop("old_vm_state", None)
    server.task_state, server.progress = None, 0
    if is_here:
        server.power_state = manager._get_power_state(server)
    if must_start:  # if that fails, the server is stopped, and its user can start it
        server.vm_state, server.task_state = "stopped", "powering-on"
    server.save(expected_task_state=[task])
    if must_start:
        manager.start_instance(context, instance=server)


def _connect(manager: Any, context: Any, server: Any, record: Any) -> None:
    """Moves the ports and volumes to the server's host."""
    other = record.dest_compute if server.host == record.source_compute else record.source_compute
    way = objects().Migration(source_compute=other, dest_compute=server.host, migration_type="live-migration")
    manager.network_api.migrate_instance_start(context, server, way)
    manager.network_api.migrate_instance_finish(context, server, way, provider_mappings=None)
    manager.network_api.setup_networks_on_host(context, server, other, teardown=True)
    attachments.follow(manager, context, server)


def _finish_resize(manager: Any, context: Any, server: Any, record: Any, *, is_running: bool) -> None:
    """Nova's own function can't be repeated. As there, a server that doesn't start gets the state ERROR."""
    manager._update_bdm_for_swap_to_finish_resize(context, server)
    manager._set_instance_info(server, server.new_flavor)
    server.apply_migration_context()
    task, server.task_state = server.task_state, outcome.STARTING
    server.save(expected_task_state=[task])
    if not is_running:
        ports = manager.network_api.get_instance_nw_info(context, server)
        devices = manager._get_instance_block_device_info(context, server)
        room = manager.reportclient.get_allocations_for_consumer(context, server.uuid)
        starts = server.system_metadata.get("old_vm_state") != "stopped"
        _drop_snapshot(manager, server, roll_back=False)  # Nova makes a new one
        try:
            manager.driver.finish_migration(
                context, record, server, "[]", ports, server.image_meta, True, room, devices, starts
            )
        except Exception:
            manager._set_instance_obj_error_state(server, clean_task_state=True)
            raise
    record.status = "finished"
    record.save()
    server.vm_state, server.task_state, server.power_state = "resized", None, manager._get_power_state(server)
    server.save(expected_task_state=[outcome.STARTING])


def _drop_snapshot(manager: Any, server: Any, *, roll_back: bool) -> None:
    if (disk := manager.driver.image_backend.by_name(server, "disk")).exists():
        if roll_back:
            with contextlib.suppress(errors().SnapshotNotFound):  # that was done before the interruption
                disk.rollback_to_snap(SNAPSHOT)
        disk.remove_snap(SNAPSHOT, ignore_errors=True)
