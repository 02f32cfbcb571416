#!/usr/bin/python3
"""nova-compute, which waits until Placement and Identity have a server.

It logs in to Placement when it starts, and ends if that fails. While the controllers start, systemd would start it
again and again, and each start takes several seconds of processor time. So here only the login is repeated.

It also gets libvirt's events, such as the end of a killed QEMU. Only connections that are made after the event loop
deliver them, and Nova 2025.1 makes one before it, to check the host's identity.
"""

import os
import sys
import time
from importlib import import_module
from typing import Any

from quorate.node.interrupted import lost_answers, rounds
from quorate.node.patches.corrections import (
    apparmor,
    compute_identity,
    crashed_servers,
    neutron_retries,
    paused_servers,
    snapshot_locations,
)
from quorate.node.patches.safety import (
    compute_record,
    evacuation_target,
    fenced_nodes,
    server_folders,
    shared_disks,
    stale_calls,
)
from quorate.node.patches.savings import unused_allocations
from quorate.node.patches.targets import install, wraps

os.environ["OS_NOVA_DISABLE_EVENTLET_PATCHING"] = "false"  # with threads, the safety rules would need locks
command = import_module("nova.cmd.compute")
"""Also prepares Python's standard library for eventlet, which must happen before others are loaded."""
log = import_module("oslo_log.log").getLogger("nova-compute")
login = import_module("keystoneauth1.exceptions")
sdk = import_module("openstack.exceptions")

INTERVAL = 5
"""Seconds between two logins."""

has_logged_in = False


@wraps("nova.scheduler.client.report", "SchedulerReportClient.__init__(self, ...)")
def await_placement(log_in: Any, *arguments: Any, **options: Any) -> None:
    """Makes the client of Placement as soon as that has a server. Later clients are made without waiting."""
    global has_logged_in
    while True:
        try:
            log_in(*arguments, **options)
        # The last one is for Placement itself: without an answer, the client knows no version of it.
        except (login.HttpServerError, login.ConnectFailure, login.ConnectTimeout, sdk.NotSupported) as error:
            if has_logged_in:
                raise
            log.warning("Waiting for Placement: %s", error)
            time.sleep(INTERVAL)
        else:
            has_logged_in = True
            return


@wraps("nova.virt.libvirt.host", "Host.get_connection(self)", only="2025.1")
def connect_with_events(connect: Any, self: Any) -> Any:
    """The connection to libvirt, after the start of the event loop."""
    self.initialize()
    return connect(self)


install(await_placement, connect_with_events, neutron_retries, compute_identity, compute_record, snapshot_locations)
install(shared_disks, stale_calls, apparmor.report, server_folders, paused_servers, rounds, fenced_nodes.bar_start)
install(lost_answers, unused_allocations)
if os.environ.get("QUORATE_EVACUATE"):
    install(evacuation_target, crashed_servers)
sys.exit(command.main())
