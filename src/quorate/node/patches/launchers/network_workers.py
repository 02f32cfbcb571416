#!/usr/bin/python3
"""Neutron's work without clients: periodic checks, and the worker that keeps OVN's databases equal to Neutron's.

Neutron has a program for each of the two. Both load the whole plugin, which takes 150 MB and several seconds of
processor time. Here it is loaded once, and each worker is a process that is made of it.
"""

import gc
from importlib import import_module
from typing import Any

from quorate.node.patches.corrections import guest_resolvers, newer_routers
from quorate.node.patches.targets import install, release, wraps

programs = import_module({"2025.1": "neutron.cmd.eventlet.server", "2026.1": "neutron.cmd.server"}[release()])
"""Also prepares Python for eventlet or for threads, which must happen before anything else is loaded."""
manager = import_module("neutron.manager")
service = import_module("neutron.service")
extensions = import_module("neutron.api.extensions")
attributes = import_module("neutron_lib.api.attributes")


@wraps(
    "neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb.maintenance",
    "DBInconsistenciesPeriodics.__init__(self, ovn_client)",
    only="2026.1",
)
def one_thread(begin: Any, self: Any, client: Any) -> None:
    """The original writes to OVN while the connection's own thread may do so. That breaks TLS."""
    with client._nb_idl.ovsdb_connection.lock:
        begin(self, client)


def work() -> None:
    """Loads the plugins, and runs their workers until a signal ends them."""
    manager.init()
    extensions.PluginAwareExtensionManager.get_instance().extend_resources("2.0", attributes.RESOURCES)
    gc.freeze()  # otherwise the first garbage collection in a process would copy the program (`shared_memory`)
    service.start_plugins_workers().wait()


install(one_thread, guest_resolvers, newer_routers)
programs.server.boot_server(work)
