#!/usr/bin/python3
"""Makes OVN's load balancers equal to Octavia's. Run it as Octavia's user, on a host with the driver agent.

The provider's own tool ends before its thread has restored the floating IPs, and deletes no load balancer.
"""

from importlib import import_module

tool = import_module("ovn_octavia_provider.cmd.octavia_ovn_db_sync_util")
clients = import_module("ovn_octavia_provider.common.clients")
OF_OCTAVIA = "neutron:vip_port_id"
"""A label. Neutron's port forwardings are in the same table."""


def main() -> None:
    """Reads Octavia's configuration."""
    tool.logging.setup(tool.setup_conf(), "octavia")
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
