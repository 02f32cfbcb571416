"""What must hold when all work has ended. `Cloud.look_at_domains` has what must always hold."""

from nova.compute.power_state import RUNNING

from nova import context, objects
from quorate.node.interrupted import outcome


def unsettled(cloud):
    """Sentences about the records of the server that differ from its domain."""
    server, admin = cloud.record(), context.get_admin_context()
    if server.task_state or server.vm_state not in ("active", "stopped", "resized"):
        return [f"it is {server.vm_state}, with the task {server.task_state}"]
    if not (hypervisor := cloud.hypervisors[server.host]).has_power or server.uuid not in hypervisor.instances:
        return [f"{server.host} doesn't have it"]
    domain, is_resized = hypervisor.instances[server.uuid], server.vm_state == "resized"
    records = objects.MigrationList.get_by_filters(admin, {"instance_uuid": server.uuid})
    up = {name for name, each in cloud.hypervisors.items() if each.has_power}
    node = objects.ComputeNode.get_first_node_by_host_for_old_compat(admin, server.host)
    room = cloud.placement.get(f"/allocations/{server.uuid}").body["allocations"]
    attached = {each.volume_id: (each.host, each.status) for each in cloud.cinder.rows.values()}
    checks = {
        "its power": (
            (domain.state == RUNNING),
            server.vm_state == "active" or (is_resized and domain.state == RUNNING),
        ),
        "its domains": ({server.host} if is_resized else up.intersection(cloud.domains()), {server.host}),
        "its port": (cloud.neutron.show_port(cloud.neutron.port_1["id"])["port"]["binding:host_id"], server.host),
        "its memory": (room.get(node.uuid, {}).get("resources", {}).get("MEMORY_MB"), server.flavor.memory_mb),
        "its open moves": ([each.status for each in records if each.status in outcome.OPEN], []),
        "its volumes in Nova": ({each.volume_id for each in server.get_bdms() if each.volume_id}, domain.volumes),
        "its attachments": (attached, dict.fromkeys(domain.volumes, (server.host, "attached"))),
        "their IDs": ({each.attachment_id for each in server.get_bdms() if each.volume_id}, {*cloud.cinder.rows}),
        "volumes": (
            {it: state for it, state in cloud.cinder.states.items() if state != "available"},
            dict.fromkeys(domain.volumes, "in-use"),
        ),
    }
    return [f"{what}: {found}, not {wanted}" for what, (found, wanted) in checks.items() if found != wanted]
