"""Lets Nova repeat a request that Neutron answers with 503. HAProxy has then passed it to no server.

Nova has the options for that in `[neutron]`, but doesn't give them to its client. So one such answer fails a build.
"""

from importlib import import_module
from typing import Any

from quorate.node.patches.targets import wraps


@wraps("nova.network.neutron", "get_client")
def _repeating(get_client: Any, *arguments: Any, **options: Any) -> Any:
    client, wanted = get_client(*arguments, **options), import_module("nova.conf").CONF.neutron
    client.httpclient.status_code_retries = wanted.status_code_retries
    client.httpclient.status_code_retry_delay = wanted.status_code_retry_delay
    return client
