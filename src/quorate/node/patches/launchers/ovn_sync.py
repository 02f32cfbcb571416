"""Makes OVN's northbound database equal to Neutron's after a restore. Run it as Neutron's user, with its Python.

Neutron's own tool creates and deletes objects, but doesn't update them. And Neutron drops each update of an object
whose revision in OVN is higher than its own. So such objects get a still higher revision in Neutron's database, and
are then updated. After an interruption, Neutron's periodic check does the last step.
"""

from importlib import import_module
from typing import Any
from unittest import mock

from quorate.node.patches.corrections import guest_resolvers
from quorate.node.patches.targets import install, requires

tool = import_module("neutron.cmd.ovn.neutron_ovn_db_sync_util")
contexts = import_module("neutron_lib.context")
database = import_module("neutron_lib.db.api")
directory = import_module("neutron_lib.plugins.directory")
maintenance = import_module("neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb.maintenance")
Revision = import_module("neutron.db.models.ovn").OVNRevisionNumbers
Attributes = import_module("neutron_lib.db.standard_attr").StandardAttribute

UPDATED = ("networks", "subnets", "routers", "ports", "router_ports", "floatingips")
"""The kinds of objects that have a revision in OVN, in the order of their updates."""
CALLED = requires(
    "neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb.maintenance",
    "DBInconsistenciesPeriodics._fix_create_update(self, context, row)",
    "DBInconsistenciesPeriodics._fix_create_update_subnet(self, context, row)",
)


def revision_in_ovn(tasks: Any, kind: str, identity: str) -> int:
    """-1 if OVN has none."""
    if kind == "subnets":
        found = tasks._nb_idl.get_subnet_dhcp_options(identity)["subnet"]
    else:
        found = tasks._resources_func_map[kind]["ovn_get"](identity)
    labels = found.get("external_ids", {}) if isinstance(found, dict) else getattr(found, "external_ids", {})
    return int(labels.get("neutron:revision_number", -1))


def main() -> None:
    """Reads Neutron's options from the command line."""
    install(guest_resolvers, CALLED)
    tool.main()
    client = directory.get_plugin().mechanism_manager.mech_drivers["ovn"].obj._ovn_client
    with mock.patch.object(client._nb_idl.idl, "set_lock"):  # Neutron's own worker has that lock
        tasks = maintenance.DBInconsistenciesPeriodics(client)
    context = contexts.get_admin_context()
    for kind in UPDATED:
        with database.CONTEXT_READER.using(context):
            columns = (Revision.resource_uuid, Revision.resource_type, Attributes.id, Attributes.revision_number)
            query = context.session.query(*columns).join(Attributes, Attributes.id == Revision.standard_attr_id)
            rows = query.filter(Revision.resource_type == kind).all()
        for row in rows:
            if (revision := revision_in_ovn(tasks, kind, row.resource_uuid)) > row.revision_number:
                with database.CONTEXT_WRITER.using(context):
                    context.session.query(Attributes).filter_by(id=row.id).update({"revision_number": revision + 1})
                (tasks._fix_create_update_subnet if kind == "subnets" else tasks._fix_create_update)(context, row)


if __name__ == "__main__":
    main()
