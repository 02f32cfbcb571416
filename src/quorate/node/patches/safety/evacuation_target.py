"""Lets nova-compute end each evacuation that it begins, with the server either complete here, or gone.

Nova alone reports a failure while the server may run, for example after a lost answer of a conductor. Another attempt
would start it twice. And after a restart, Nova ignores the evacuations that were interrupted.
"""

import time
from collections.abc import Callable
from importlib import import_module
from typing import Any

from quorate.node.evacuation.stages import CLAIMED, FAILED
from quorate.node.interrupted import attachments, copies
from quorate.node.interrupted.in_nova import errors, log, objects
from quorate.node.patches.safety.evacuation_records import evacuations
from quorate.node.patches.targets import wraps

INTERVAL = 3

_begun: set[str] = set()  # not by row number: a restore lets the database use those again


@wraps("nova.compute.manager", "ComputeManager.rebuild_instance(self, context, ..., instance, recreate, migration)")
def _rebuild_instance(rebuild: Any, self: Any, context: Any, **options: Any) -> None:
    record = options["migration"]
    if not options["recreate"]:
        rebuild(self, context, **options)
    elif record and record.uuid not in _begun:  # without a record, it was revoked before a conductor read it
        _begun.add(record.uuid)
        try:
            record.status, record.dest_compute = CLAIMED, self.host
            record.save()
            server = objects().Instance.get_by_uuid(context.elevated(), record.instance_uuid)
            if server.host != self.host:  # a failed resize leaves a domain, and Nova refuses such a target
                _remove(self, context.elevated(), server)
            attachments.before_evacuation(self, context.elevated(), options["instance"])
            rebuild(self, context, **options)
        except errors().InvalidMigrationState as error:
            log().warning("Ignoring an evacuation that was revoked or claimed: %s", error)
        finally:
            _insist(lambda: _conclude(self, context.elevated(), uuid=record.uuid))


@wraps("nova.compute.manager", "ComputeManager._set_migration_status(migration, status)")
def _set_migration_status(set_status: Any, record: Any, status: str) -> None:
    if not record or record.migration_type != "evacuation":  # `_conclude` does it when the server is gone
        set_status(record, status)


@wraps("nova.compute.manager", "ComputeManager._destroy_evacuated_instances(self, context, node_cache)")
def _destroy_evacuated_instances(clean: Any, self: Any, context: Any, nodes: Any) -> Any:
    _conclude(self, context, host=self.host)
    revoked = {it.instance_uuid for it in evacuations(context, FAILED, host=self.host) if it.dest_compute == self.host}
    for instance in self._get_instances_on_driver(context) if revoked else ():
        # Not the source or target of a migration, which also has a server of another host.
        is_migrating = instance.vm_state == "resized" or (instance.task_state or "").startswith(("migr", "resize"))
        if instance.uuid in revoked and instance.host != self.host and not is_migrating:
            _remove(self, context, instance)
    import_module("nova.utils").spawn(_start_helpers)
    return clean(self, context, nodes)


def _conclude(manager: Any, context: Any, **filters: str) -> None:
    """Ends the claims of this node. Includes deleted ones: the deletion of a server also deletes its records."""
    context = context.elevated(read_deleted="yes")
    for record in evacuations(context, CLAIMED, **filters):
        if record.dest_compute != manager.host:
            continue
        instance = objects().Instance.get_by_uuid(context, record.instance_uuid)
        if instance.deleted or instance.host != manager.host:
            _remove(manager, context, instance)
            if not instance.deleted and (instance.task_state or "").startswith("rebuild"):
                manager._set_instance_obj_error_state(instance, clean_task_state=True)
        # With "done", the source removes its copy when it returns.
        record.status = "done" if instance.deleted or instance.host == manager.host else FAILED
        record.save()


def _remove(manager: Any, context: Any, instance: Any) -> None:
    """Stops and undefines this node's copy of a server. Its disks stay, unless it is deleted."""
    if manager.driver.instance_exists(instance):
        log().warning("Removing the copy from an interrupted evacuation or move", instance=instance)
        copies.remove(manager, context, instance)


def _start_helpers() -> None:
    """The privileged processes for ports and volumes. Each would delay the first evacuation by seconds."""
    for helper in (import_module("vif_plug_ovs.privsep").vif_plug, import_module("os_brick.privileged").default):
        helper.start()


def _insist(work: Callable[[], None]) -> None:
    while True:
        try:
            return work()
        except Exception as error:  # of a broker, the database or libvirt
            log().warning("An evacuation can't be concluded yet: %r", error)
            time.sleep(INTERVAL)
