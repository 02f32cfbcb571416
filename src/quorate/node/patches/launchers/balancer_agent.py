#!/usr/bin/python3
"""Octavia's driver agent, which ends with any of its processes, so that systemd starts it again.

Octavia replaces none. Without the one for results, each change through this host would stay pending.
"""

import os
from importlib import import_module
from typing import Any, NoReturn

from quorate.node.patches.targets import wraps

LISTENERS = 3
"""Its processes besides those of providers."""

agent = import_module("octavia.cmd.driver_agent")


@wraps("octavia.cmd.driver_agent", "_start_provider_agents(exit_event)")
def supervise(start_last: Any, ending: object) -> NoReturn:
    """Starts the last processes, and waits for the end of any."""
    start_last(ending)
    if len(agent.multiprocessing.active_children()) == len(agent.PROVIDER_AGENT_PROCESSES) + LISTENERS:
        os.wait()
    os._exit(1)


supervise.install()
agent.main()
