"""Makes Nova's record of an evacuation a permit that one target can claim (`evacuation.recovery`).

An unclaimed record can be revoked at any time, so a late message starts no server. A claimed one ends when its target
has removed the server (`evacuation_target`), or is fenced.
"""

from importlib import import_module
from typing import Any

from quorate.node.evacuation import stages
from quorate.node.evacuation.stages import CLAIMED, FAILED, REQUESTED
from quorate.node.patches.targets import wraps


def stage_of(context: Any, host: str) -> str:
    """The reason for which a compute node is disabled."""
    return str(import_module("nova.objects").Service.get_by_compute_host(context, host).disabled_reason)


def evacuations(context: Any, *states: str, **filters: str) -> list[Any]:
    """The records in these states."""
    wanted = {"migration_type": "evacuation", "status": list(states), **filters}
    return list(import_module("nova.objects").MigrationList.get_by_filters(context, wanted))


@wraps("nova.db.main.api", "migration_update(context, migration_id, values)")
def guard_claims(update: Any, context: Any, id_: int, values: dict[str, Any]) -> Any:
    """Lets the conductor refuse a claim of a revoked record, and a second claim for a server."""
    database = import_module("nova.db.main.api")

    def guarded(context: Any) -> Any:
        if values.get("status") == CLAIMED:
            _check_claim(context, database.migration_get(context, id_), values.get("dest_compute"))
        return update.__wrapped__(context, id_, values)  # a deadlock must repeat the whole transaction

    repeated = import_module("oslo_db.api").wrap_db_retry(max_retries=5, retry_on_deadlock=True)
    return repeated(database.pick_context_manager_writer(guarded))(context)


def _check_claim(context: Any, own: Any, target: str | None) -> None:
    if own.migration_type != "evacuation":
        return
    tables = import_module("nova.db.main.models")
    records = context.session.query(tables.Migration).filter_by(instance_uuid=own.instance_uuid, deleted=0)
    records = records.filter_by(migration_type="evacuation").populate_existing().with_for_update().all()
    rivals = {(each.id, each.dest_compute) for each in records if each.status == CLAIMED} - {(own.id, target)}
    host = context.session.query(tables.Instance.host).filter_by(uuid=own.instance_uuid).with_for_update().scalar()
    is_taken = rivals or host != own.source_compute
    if own.status == FAILED or (is_taken and stage_of(context, own.source_compute) in stages.ALL):
        raise import_module("nova.exception").InvalidMigrationState(
            migration_id=own.id, instance_uuid=own.instance_uuid, state=own.status, method="evacuate"
        )


def revoke_stalled(context: Any, instance: Any) -> bool:
    """Ends the evacuations of a server that can't continue. Returns whether none is under way any more."""
    database, is_older = import_module("nova.db.main.api"), import_module("oslo_utils.timeutils").is_older_than

    def revoke(context: Any, record: Any) -> int:
        rows = context.session.query(import_module("nova.db.main.models").Migration)
        return int(rows.filter_by(id=record.id, status=record.status).update({"status": FAILED}))

    def is_stalled(record: Any) -> bool:
        if record.status == REQUESTED:
            return bool(is_older(record.created_at, stages.CLAIM_LIMIT))
        return stage_of(context, record.dest_compute) in stages.STOPPED

    records = evacuations(context, REQUESTED, CLAIMED, instance_uuid=instance.uuid, source_compute=instance.host)
    if not records and (instance.task_state or "").startswith("rebuild"):  # the API sets the task first
        return bool(is_older(instance.updated_at, stages.CLAIM_LIMIT))
    return all(is_stalled(each) and database.pick_context_manager_writer(revoke)(context, each) for each in records)


def release_targets(context: Any, instance: Any, placement: Any) -> None:
    """Frees the room that interrupted attempts have reserved on other nodes."""
    if evacuations(context, FAILED, instance_uuid=instance.uuid, source_compute=instance.host):
        providers = list(placement.get_allocations_for_consumer(context, instance.uuid))
        for node in import_module("nova.objects").ComputeNodeList.get_all_by_uuids(context, providers):
            if node.host != instance.host:
                placement.remove_provider_tree_from_instance_allocation(context, instance.uuid, node.uuid)
