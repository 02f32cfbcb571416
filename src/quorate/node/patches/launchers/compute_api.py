"""Nova's APIs as WSGI applications whose processes share the loaded program.

Nova runs on eventlet. Two things that it makes while it loads must not be shared:

- the event loop. The processes would wait at one epoll instance (epoll(7)), and change each other's entries there.
- the locks of the log. In a program with eventlet they are pipes (oslo_log/pipe_mutex.py), so one process would wait
  for another, forever if that one was killed while it wrote.
"""

import logging
import os
from importlib import import_module
from typing import Any

from quorate.node.patches.corrections import dead_consoles, metadata_secrets, neutron_retries
from quorate.node.patches.safety import failed_cells, fenced_nodes
from quorate.node.patches.savings import server_lists, warm_start
from quorate.node.patches.targets import install

os.environ["OS_NOVA_DISABLE_EVENTLET_PATCHING"] = "false"  # 2026.1 would start threads, which a fork loses
application = import_module(os.environ["QUORATE_NOVA_API"]).application
hubs = import_module("eventlet.hubs")


def separate() -> None:
    """Gives a new process an event loop and locks of its own."""
    share()
    hubs.use_hub()
    for handler in logging.getLogger().handlers:
        handler.createLock()


install(dead_consoles, neutron_retries, failed_cells, fenced_nodes.guard_evacuation)
if os.environ["QUORATE_NOVA_API"].endswith("osapi_compute"):
    install(server_lists)
    warm_start.prepare("nova")
else:
    install(metadata_secrets)
uwsgi: Any = import_module("uwsgi")
share = uwsgi.post_fork_hook  # `quorate.node.patches.savings.shared_memory`
uwsgi.post_fork_hook = separate
