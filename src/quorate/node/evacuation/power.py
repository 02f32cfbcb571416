"""A compute node's BMC and outlets, through the fence agents that Pacemaker uses for controllers."""

import subprocess
from collections.abc import Mapping, Sequence
from typing import Any

Device = Mapping[str, Any]
"""The `program` of its agent, its `options`, and the `limit` of an action in seconds."""
IS_OFF = 2
"""An exit status of the action "status" (FenceAgentAPI.md in fence-agents)."""


def switch(devices: Sequence[Device], action: str) -> str:
    """Switches a node "off" or "on". Returns an error, or nothing if the state is confirmed. The BMC comes first."""
    bmc, *outlets = devices
    if action == "on":  # the BMC needs power
        return next(filter(None, [call(each, action) for each in (*outlets, bmc)]), "")
    if (error := call(bmc, action)) and outlets:
        return next(filter(None, (call(each, action) for each in outlets)), "")
    return error


def switch_controller(name: str, action: str) -> str:
    """The same for a controller. Pacemaker reboots it, so its return doesn't depend on Nova.

    Pacemaker's own fencing is no proof. It came before nova-compute was barred, so the node may have resumed servers.
    """
    if action == "on":
        return ""
    done = subprocess.run(["stonith_admin", "--reboot", name], capture_output=True, errors="replace")
    return (
        (" ".join(done.stderr.split()) or f"stonith_admin has ended with {done.returncode}") if done.returncode else ""
    )


def call(device: Device, action: str) -> str:
    """Returns an error, or nothing after a success."""
    lines = "".join(f"{name}={value}\n" for name, value in {**device["options"], "action": action}.items())
    try:
        done = subprocess.run(  # `timeout` also ends the agent's children, which could still switch the node
            ["timeout", str(device["limit"]), device["program"]], input=lines, capture_output=True, errors="replace"
        )
    except OSError as error:
        return str(error)
    if action == "status" and done.returncode == IS_OFF:
        return 'its device reports "off" while the node runs, so it may belong to another machine'
    said = [line.rpartition("ERROR: ")[2] for line in done.stderr.splitlines() if line and "for usage" not in line]
    return (said or [f"its agent has ended with {done.returncode}"])[-1].rstrip(".") if done.returncode else ""
