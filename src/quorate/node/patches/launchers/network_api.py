"""Neutron's API as a WSGI application whose processes share the loaded program.

Neutron's own entry point also connects to OVN. Its connections belong to the process that has made them. So each
process has to load the whole program itself (`lazy-apps`), which takes 150 MB and several seconds of processor time.
Here the program is loaded once, and each process only makes its connections.
"""

from importlib import import_module
from typing import Any

from quorate.node.patches.corrections import guest_resolvers, newer_routers
from quorate.node.patches.savings import idle_threads, policy_checks, warm_start
from quorate.node.patches.targets import install, sets, wraps

callbacks = import_module("neutron_lib.callbacks.registry")
events = import_module("neutron_lib.callbacks.events")
resources = import_module("neutron_lib.callbacks.resources")
database = import_module("neutron_lib.db.api")
server = import_module("neutron.server")
worker = import_module("neutron.api.wsgi").WorkerService
"""Tells Neutron's plugins that the process is one of the API."""
LOADER = sets("neutron.common.wsgi_utils", "FIRST_WORKER_ID", to=0, only="2026.1")
"""The plugin `network_segment_range` creates its default ranges only if this process of uWSGI loads it."""


@wraps("neutron.plugins.ml2.drivers.ovn.mech_driver.mech_driver", "OVNMechanismDriver._setup_hash_ring(self)")
def join_anew(join: Any, self: Any) -> None:
    """A killed process leaves its entry in the hash ring. Its successor has the same ID, and would never connect."""
    self._remove_node_from_hash_ring()
    join(self)


def load() -> Any:
    """Loads the application, and lets the plugins prepare what all processes share."""
    loaded = import_module("neutron.common.config").load_paste_app("neutron")
    callbacks.publish(resources.PROCESS, events.BEFORE_SPAWN, worker)
    warm_start.prepare("neutron")
    return loaded


def connect() -> None:
    """Makes the connections of a new process. Those to the database are its parent's."""
    share()
    database.get_context_manager().dispose_pool()
    callbacks.publish(resources.PROCESS, events.AFTER_INIT, worker)


uwsgi: Any = import_module("uwsgi")
share = uwsgi.post_fork_hook  # `quorate.node.patches.savings.shared_memory`
install(LOADER, join_anew, guest_resolvers, newer_routers, idle_threads, policy_checks)
application = server.boot_server(load)
uwsgi.post_fork_hook = connect
