"""The running servers that the failure of their compute node would leave down."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from quorate.node.evacuation import servers
from quorate.node.evacuation.nova import Nova, Record, is_left_alone
from quorate.node.evacuation.pings import Pings

AT_ONCE = 8
"""Fence agents."""


def survey(settings: Record, nova: Nova, pings: Pings, test: Callable[[str], str]) -> dict[str, Any]:
    """The number of `running` servers, the `unprotected` ones, and the errors of `fencing`. Raises Failed."""
    services, running = nova.services(), nova.servers(vm_state="active")  # first, so a retry logs in to no BMC
    answering = [name for name in pings.missed if pings.answers(name)]
    with ThreadPoolExecutor(AT_ONCE) as pool:
        errors = dict(zip(answering, pool.map(test, answering), strict=True))
    errors = {name: error for name, error in errors.items() if error and pings.answers(name)}
    targets = {name for name, each in services.items() if (each["status"], each.get("state")) == ("enabled", "up")}

    def of_node(name: str) -> str:
        if name not in pings.missed or name not in services:
            return "node not in the cluster file"
        if is_left_alone(services[name]):
            return "node disabled"
        if name not in pings.seen:
            return "node answers no ping"
        if name in errors:
            return "fencing fails"
        return "no other node is up" if targets <= {name} else ""

    reasons = {
        each["id"]: servers.Server(each, settings["shared_disks"]).obstacle or of_node(each[servers.HOST])
        for each in running
    }
    return {
        "running": len(reasons),
        "unprotected": {id_: why for id_, why in reasons.items() if why},
        "fencing": errors,
    }
