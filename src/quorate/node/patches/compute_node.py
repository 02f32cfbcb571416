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

from quorate.node.interrupted import rounds
from quorate.node.patches import (
    apparmor,
    compute_identity,
    compute_record,
    crashed_servers,
    evacuation_target,
    fenced_nodes,
    neutron_retries,
    paused_servers,
    server_folders,
    shared_disks,
    snapshot_locations,
    stale_calls,
)

command = import_module("nova.cmd.compute")
"""Also prepares Python's standard library for eventlet, which must happen before others are loaded."""
report: Any = import_module("nova.scheduler.client.report")
host: Any = import_module("nova.virt.libvirt.host").Host
log = import_module("oslo_log.log").getLogger("nova-compute")
login = import_module("keystoneauth1.exceptions")
sdk = import_module("openstack.exceptions")

INTERVAL = 5
"""Seconds between two logins."""

log_in = report.SchedulerReportClient
connect = host.get_connection


def placement() -> Any:
    """The client of Placement, as soon as it has a server. Later clients are made without waiting."""
    while True:
        try:
            client = log_in()
        # The last one is for Placement itself: without an answer, the client knows no version of it.
        except (login.HttpServerError, login.ConnectFailure, login.ConnectTimeout, sdk.NotSupported) as error:
            log.warning("Waiting for Placement: %s", error)
            time.sleep(INTERVAL)
        else:
            report.SchedulerReportClient = log_in
            return client


def connection(self: Any) -> Any:
    """The connection to libvirt, after the start of the event loop."""
    self.initialize()
    return connect(self)


report.SchedulerReportClient = placement
host.get_connection = connection
for patch in (neutron_retries, compute_identity, compute_record, snapshot_locations, shared_disks, stale_calls):
    patch.install()
for patch in (apparmor, server_folders, paused_servers, rounds):
    patch.install()
fenced_nodes.bar_start()
if os.environ.get("QUORATE_EVACUATE"):
    evacuation_target.install()
    crashed_servers.install()
sys.exit(command.main())
