"""Lets Nova repeat a request that Neutron answers with 503. HAProxy has then passed it to no server.

Nova has the options for that in `[neutron]`, but doesn't give them to its client. So one such answer fails a build.
"""

from importlib import import_module
from typing import Any


def install() -> None:
    """Call this after the program has prepared Python for eventlet."""
    neutron: Any = import_module("nova.network.neutron")
    get_client = neutron.get_client

    def repeating(*arguments: Any, **options: Any) -> Any:
        client = get_client(*arguments, **options)
        client.httpclient.status_code_retries = neutron.CONF.neutron.status_code_retries
        client.httpclient.status_code_retry_delay = neutron.CONF.neutron.status_code_retry_delay
        return client

    neutron.get_client = repeating
