"""Octavia's API as a WSGI application, with one driver per process.

Octavia makes a driver at its start, and another for each request. The first would wait for the driver agent, which
starts after the API, and its connection to OVN wouldn't survive the fork. Each of the others would ask OVN's servers
for their schema in a fixed order, and so wait for a dead one.

The client that acts for a user would ask Neutron's versioned URL for the list of versions, and fail.
"""

import threading
from importlib import import_module
from typing import Any

from quorate.node.patches.targets import adds, install, wraps

app = import_module("octavia.api.app")
conf = import_module("oslo_config.cfg").CONF
unset = import_module("wsme.types").UnsetType
drivers: dict[str, Any] = {}
lock = threading.Lock()


@wraps("octavia.api.drivers.driver_factory", "get_driver(provider)")
def get_driver(make: Any, provider: Any) -> Any:
    """The driver of this process."""
    name = conf.api_settings.default_provider_driver if isinstance(provider, unset) else provider
    with lock:
        if name not in drivers:
            drivers[name] = make(name)
        return drivers[name]


@wraps("octavia.api.app", "_init_drivers()")
def init_drivers(_original: Any) -> None:
    """Makes none."""


import_module("ovn_octavia_provider.driver")
install(get_driver, init_drivers, adds("openstack.network.v2._proxy", "Proxy", skip_discovery=True))
application = app.setup_app(argv=["octavia-api"])
