"""Lets Neutron 2025.1 work with the routers that 2026.1 has written to OVN: during an upgrade, and after a return."""

from typing import Any

from quorate.node.patches.targets import wraps

ROUTER, PREFIX = "neutron:router_name", "neutron-"


@wraps(
    "neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb.ovn_client",
    "OVNClient.delete_router_port(self, context, port_id, ...)",
    only="2025.1",
)
def with_plain_id(delete: Any, self: Any, context: Any, port_id: str, *arguments: Any, **options: Any) -> Any:
    """2026.1 puts a prefix before the ID of a port's router. The original wouldn't find it, and leave the port."""
    port = self._nb_idl.lookup("Logical_Router_Port", f"lrp-{port_id}", default=None)
    if port and (router := port.external_ids.get(ROUTER, "")).startswith(PREFIX):
        label = ("external_ids", {ROUTER: router.removeprefix(PREFIX)})
        self._nb_idl.db_set("Logical_Router_Port", port.uuid, label).execute(check_error=True)
    return delete(self, context, port_id, *arguments, **options)


@wraps(
    "neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb.ovsdb_monitor",
    "HAChassisGroupRouterEvent.match_fn(self, event, row, old)",
    only="2025.1",
)
def is_of_router(matches: Any, self: Any, event: str, row: Any, old: Any) -> bool:
    """2026.1 also names the router in a network's group of chassis. The original would pin it to one gateway."""
    return "neutron:network_id" not in row.external_ids and bool(matches(self, event, row, old))
