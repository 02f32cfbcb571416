#!/usr/bin/python3
"""Nova's conductor and scheduler, loaded once for all their processes.

Nova has a program for each of the two. Both load nearly the same modules, which takes 100 MB and several seconds of
processor time. Here they are loaded once, and each process is made of that.

Both log in to Placement when they start. If that is unreachable they continue, and try again when they need it. But if
HAProxy answers that Placement or Identity has no server yet (503), they end. While a node or the whole cluster starts,
they would end and start again and again, and keep the others from starting. So here 503 counts as unreachable, too.
"""

import gc
import os
import sys
from importlib import import_module
from typing import Any

from quorate.node.patches.corrections import apparmor, lost_builds, neutron_retries
from quorate.node.patches.launchers import hang_timer
from quorate.node.patches.safety import evacuation_records
from quorate.node.patches.targets import install, wraps

os.environ["OS_NOVA_DISABLE_EVENTLET_PATCHING"] = "false"  # in 2026.1, only the scheduler would use threads
commands = {name: import_module(f"nova.cmd.{name}") for name in ("conductor", "scheduler")}
"""The first one also prepares Python's standard library for eventlet, which must happen before others are loaded."""
conf = import_module("nova.conf").CONF
config = import_module("nova.config")
log = import_module("oslo_log.log")
objects = import_module("nova.objects")
service = import_module("nova.service")
launchers = import_module("oslo_service.service")
login = import_module("keystoneauth1.exceptions")
sdk = import_module("openstack.exceptions")


@wraps("nova.scheduler.client.report", "report_client_singleton()")
def placement(log_in: Any) -> Any:
    """The client of Placement. Raises ConnectFailure if it has no server."""
    try:
        return log_in()
    # The second one is for Placement itself: without an answer, the client knows no version of it.
    except (login.ServiceUnavailable, sdk.NotSupported) as error:
        raise login.ConnectFailure(str(error)) from error


@wraps("nova.service", "Service.stop(self)", only="2026.1")
def stop_if_started(stop: Any, self: Any) -> None:
    """The parent process also stops its own copy. It would fail there, and its children would lose their work."""
    if self.rpcserver:
        stop(self)


install(placement, stop_if_started)
config.parse_args(sys.argv)
log.setup(conf, "nova")
objects.register_all()
objects.Service.enable_min_version_cache()
install(hang_timer, lost_builds, evacuation_records, apparmor.guard_migrations, neutron_retries)
gc.freeze()  # otherwise the first garbage collection in a process would copy the program (`shared_memory`)
# By default it looks after its processes a hundred times a second.
launcher = launchers.ProcessLauncher(conf, wait_interval=1.0, restart_method="mutate")
for name, command in commands.items():
    server = service.Service.create(binary=f"nova-{name}", topic=command.rpcapi.RPC_TOPIC)
    launcher.launch_service(server, workers=conf[name].workers)
launcher.wait()
