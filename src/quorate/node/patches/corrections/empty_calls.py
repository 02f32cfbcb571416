"""Lets Horizon run an empty list of parallel calls.

It would fail to create a pool without threads. That happens in the dialog "Launch Instance", for each type of resource
without metadata definitions.
"""

from typing import Any

from quorate.node.patches.targets import wraps


@wraps("openstack_dashboard.utils.futurist_utils", "call_functions_parallel", only="2026.1")
def permit_none(call_all: Any, *calls: Any) -> Any:
    """The results of the calls."""
    return call_all(*calls) if calls else ()
