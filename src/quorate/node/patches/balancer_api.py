"""Octavia's API as a WSGI application, with one driver per process.

Octavia makes a driver at its start, and another for each request. The first would wait for the driver agent, which
starts after the API, and its connection to OVN wouldn't survive the fork. Each of the others would ask OVN's servers
for their schema in a fixed order, and so wait for a dead one.

The client that acts for a user would ask Neutron's versioned URL for the list of versions, and fail.
"""

import functools
import threading
from importlib import import_module
from typing import Any

app: Any = import_module("octavia.api.app")
factory: Any = import_module("octavia.api.drivers.driver_factory")
conf = import_module("oslo_config.cfg").CONF
unset = import_module("wsme.types").UnsetType
cached, lock = functools.cache(factory.get_driver), threading.Lock()


def get_driver(provider: Any) -> Any:
    """The driver of this process."""
    with lock:
        return cached(conf.api_settings.default_provider_driver if isinstance(provider, unset) else provider)


import_module("ovn_octavia_provider.driver")
network_client: Any = import_module("openstack.network.v2._proxy").Proxy
network_client.skip_discovery = True
factory.get_driver, app._init_drivers = get_driver, lambda: None
application = app.setup_app(argv=["octavia-api"])
