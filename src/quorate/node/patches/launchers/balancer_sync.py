#!/usr/bin/python3
"""Makes OVN's load balancers equal to Octavia's. Run it as Octavia's user, on a host with the driver agent.

The provider's own tool ends before its thread has restored the floating IPs, and deletes no load balancer.
In 2025.1, it also fails after it has created one, because it nests the results.
"""

from importlib import import_module
from typing import Any

from quorate.node.patches.targets import install, wraps

tool = import_module("ovn_octavia_provider.cmd.octavia_ovn_db_sync_util")
clients = import_module("ovn_octavia_provider.common.clients")
OF_OCTAVIA = "neutron:vip_port_id"
"""A label. Neutron's port forwardings are in the same table."""


def flattened(status: dict[str, Any]) -> dict[str, list[Any]]:
    """The results by kind of object. An entry without an ID is a whole status itself."""
    found: dict[str, list[Any]] = {}
    for kind, entries in status.items():
        for entry in filter(None, entries):
            for name, own in ({kind: [entry]} if "id" in entry else flattened(entry)).items():
                found.setdefault(name, []).extend(own)
    return found


@wraps("ovn_octavia_provider.helper", "OvnProviderHelper._update_status_to_octavia(self, status)", only="2025.1")
def report_flat(report: Any, self: Any, status: dict[str, Any]) -> Any:
    """Reports results as Octavia expects them."""
    return report(self, flattened(status))


@wraps("ovn_octavia_provider.helper", "OvnProviderHelper._find_ovn_lbs_with_retry(self, ...)")
def find_at_once(_original: Any, self: Any, *arguments: Any, **options: Any) -> Any:
    """The original waits 30 s for each missing load balancer."""
    return self._find_ovn_lbs(*arguments, **options)


def main() -> None:
    """Reads Octavia's configuration."""
    tool.logging.setup(tool.setup_conf(), "octavia")
    install(report_flat, find_at_once)
    driver = tool.driver.OvnProviderDriver()
    helper = driver._ovn_helper
    rows = helper.ovn_nbdb_api.db_list("Load_Balancer").execute(check_error=True)  # first, so that new ones stay
    known = {each.id for each in clients.get_octavia_client().load_balancers()}
    for row in rows:
        if OF_OCTAVIA in row["external_ids"] and row["name"] not in known:
            helper.ovn_nbdb_api.lb_del(row["_uuid"], if_exists=True).execute(check_error=True)
    driver.do_sync(provider="ovn")
    helper.shutdown()
    helper.helper_thread.join()


if __name__ == "__main__":
    main()
