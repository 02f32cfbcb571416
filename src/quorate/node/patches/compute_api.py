"""Nova's APIs as WSGI applications whose processes share the loaded program.

Nova runs on eventlet. Two things that it makes while it loads must not be shared:

- the event loop. The processes would wait at one epoll instance (epoll(7)), and change each other's entries there.
- the locks of the log. In a program with eventlet they are pipes (oslo_log/pipe_mutex.py), so one process would wait
  for another, forever if that one was killed while it wrote.

Each process handles one request at a time. A request for a console waits a minute for a dead compute node, so a few of
them would occupy the whole API. They are refused at once if Nova counts the node as down.
"""

import functools
import logging
import os
from collections.abc import Callable
from importlib import import_module
from typing import Any

from quorate.node.patches import failed_cells, fenced_nodes, neutron_retries, warm_start

application = import_module(os.environ["QUORATE_NOVA_API"]).application
hubs = import_module("eventlet.hubs")
calls = import_module("nova.compute.rpcapi")
service_group = import_module("nova.servicegroup")
errors = import_module("nova.exception")
objects = import_module("nova.objects")

QUESTIONS = ("get_vnc_console", "get_console_output", "get_diagnostics", "get_instance_diagnostics")


def if_host_is_up(method: Callable[..., Any]) -> Callable[..., Any]:
    """A call to a compute node that gives a 409 if the node is down.

    The API's own methods can't be replaced instead: its controllers have taken them while they loaded.
    """

    @functools.wraps(method)
    def checked(self: Any, context: Any, instance: Any, *arguments: Any, **options: Any) -> Any:
        if instance.host:
            service = objects.Service.get_by_compute_host(context.elevated(), instance.host)
            if not service_group.API().service_is_up(service):
                raise errors.InstanceNotReady(instance_id=instance.uuid)
        return method(self, context, instance, *arguments, **options)

    return checked


def separate() -> None:
    """Gives a new process an event loop and locks of its own."""
    share()
    hubs.use_hub()
    for handler in logging.getLogger().handlers:
        handler.createLock()


for name in QUESTIONS:
    setattr(calls.ComputeAPI, name, if_host_is_up(getattr(calls.ComputeAPI, name)))
neutron_retries.install()
failed_cells.install()
fenced_nodes.guard_evacuation()
if os.environ["QUORATE_NOVA_API"].endswith("osapi_compute"):
    warm_start.prepare("nova")
uwsgi: Any = import_module("uwsgi")
share = uwsgi.post_fork_hook  # `quorate.node.patches.shared_memory`
uwsgi.post_fork_hook = separate
