"""Saves queries in Nova's list of servers. The answer stays the same."""

from functools import partial
from types import SimpleNamespace
from typing import Any

from quorate.node.patches.targets import wraps

NO_ZONE = object()


@wraps("nova.compute.instance_list", "InstanceLister.get_by_filters(self, ctx, filters, limit, marker)")
def until_last(read: Any, self: Any, ctx: Any, filters: Any, limit: int | None, marker: Any, **options: Any) -> Any:
    """A short batch is the last one of its cell. Nova would need four more queries to find an empty one."""
    ends = vars(self).setdefault("_last_servers", set())  # a lister makes one list
    if marker in ends:
        return []
    found = read(self, ctx, filters, limit, marker, **options)
    if found and (limit is None or len(found) < limit) and not any("tags" in name for name in filters):
        ends.add(found[-1]["uuid"])  # with a filter for tags, a server may have taken several rows of the batch
    return found


@wraps("nova.api.openstack.compute.views.servers", "ViewBuilder.show(self, ..., provided_az)", only="2025.1")
def mark_no_zone(show: Any, *arguments: Any, **options: Any) -> Any:
    """A list has read all pinned zones. But Nova takes None for "not read", and asks again for each such server."""
    if options.get("provided_az", "") is None:
        options["provided_az"] = NO_ZONE
    answer = show(*arguments, **options)
    if answer["server"].get("pinned_availability_zone") is NO_ZONE:
        answer["server"]["pinned_availability_zone"] = None
    return answer


@wraps("nova.network.security_group_api", "_get_ports_from_server_list(servers, neutron)")
def only_groups(read: Any, servers: Any, neutron: Any) -> Any:
    """Nova uses two fields of each port. Neutron would check its policy for all others, too."""
    narrow = partial(neutron.list_ports, fields=["device_id", "security_groups"])
    return read(servers, SimpleNamespace(list_ports=narrow))
