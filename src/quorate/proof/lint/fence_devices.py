"""Fence devices: what their agents can do, their targets, and the nodes that may use them."""

import re
from collections.abc import Collection, Iterator

from quorate.node.agents import fence_parameters
from quorate.proof.evidence import Pacemaker
from quorate.proof.evidence.pacemaker import Primitive, is_true, seconds, value

KDUMP, WATCHDOG = "fence_kdump", "fence_watchdog"
NEED_HELP = {
    **dict.fromkeys(("ssh", "external/ssh", "fence_ssh", "suicide"), "needs the help of the failed node"),
    **dict.fromkeys(("meatware", "fence_manual"), "waits for an operator"),
    **dict.fromkeys((KDUMP, "external/kdumpcheck"), "only succeeds while the node writes a crash dump"),
}
"""Agents that fail for a node that is dead or hangs, with the reason."""
FOR_TESTS = frozenset({"null", "external/null", "fence_null", "fence_dummy", "fence_true"})
WITHOUT_EFFECT = FOR_TESTS | {"fence_heuristics_ping", "fence_compute", "fence_evacuate", "external/stonith-helper"}
"""Agents that report success, but switch nothing off. Some are useful in one level with another device."""
RESERVATIONS = frozenset({"fence_scsi", "fence_mpath"})
"""Agents that remove a node's key from shared disks. Each node registers its own key, with the action `on`."""


def devices(pacemaker: Pacemaker) -> Iterator[Primitive]:
    """All fence devices that aren't disabled."""
    for primitive in pacemaker.primitives.values():
        stopped = (pacemaker.meta(primitive.id, "target-role") or "").lower() == "stopped"
        if primitive.is_fencing and not stopped:
            yield primitive


def agent_name(device: Primitive) -> str:
    """The agent without its class: `fence_ipmilan` for `stonith:fence_ipmilan`. For a wrapper, the one it runs."""
    return value(device.parameters, fence_parameters.AGENT) or device.agent.removeprefix("stonith:")


def targets(device: Primitive) -> frozenset[str] | None:
    """The nodes that a device is configured for. None if the configuration names none."""
    listed: set[str] = set()
    for name in ("pcmk_host_list", "hostlist", "hostname"):
        words = re.findall(r"[^\s,;]+", value(device.parameters, name) or "")
        listed |= {re.split("[:=]", word)[0] if name == "hostlist" else word for word in words}
    for pair in re.split(r"[\s;]+", value(device.parameters, "pcmk_host_map") or ""):
        if pair:
            listed.add(re.split(r"[:=]", pair)[0])
    return frozenset(listed) or None


def uses_shared_disk(device: Primitive) -> bool:
    """Whether a device fences through a shared disk: `external/sbd` or `fence_sbd`."""
    return "sbd" in agent_name(device)


def watchdog_fencing_configured(pacemaker: Pacemaker) -> bool:
    """Whether the cluster relies on the watchdog of a lost node to reset it (SBD without a disk)."""
    return bool(seconds((pacemaker.property("stonith-watchdog-timeout") or "0").lstrip("-")))


def watchdog_fencing_active(pacemaker: Pacemaker) -> bool:
    """Whether the cluster relies on watchdogs, and SBD runs on the nodes."""
    return watchdog_fencing_configured(pacemaker) and is_true(pacemaker.property("have-watchdog"), default=True)


def fencing_enabled(pacemaker: Pacemaker) -> bool:
    """Whether Pacemaker fences nodes."""
    return is_true(pacemaker.property("stonith-enabled"), default=True)


def _request(pacemaker: Pacemaker) -> str:
    """The action that Pacemaker asks of a device. Each action has its own parameters."""
    return "reboot" if (pacemaker.property("stonith-action") or "reboot").lower() == "reboot" else "off"


def time_limit(pacemaker: Pacemaker, device: Primitive) -> float:
    """Seconds until an attempt with this device counts as failed."""
    own = seconds(value(device.parameters, f"pcmk_{_request(pacemaker)}_timeout"))
    return own or seconds(pacemaker.property("stonith-timeout")) or 60.0


def agent_delays(device: Primitive) -> float:
    """Seconds that the agent itself waits. Unlike Pacemaker's delays, they count towards `time_limit`."""
    return sum(seconds(value(device.parameters, name)) or 0.0 for name in ("delay", "power_wait", "reboot_wait"))


def users(pacemaker: Pacemaker, device: Primitive, nodes: Collection[str]) -> set[str]:
    """Those of the nodes that may use a device."""
    return pacemaker.allowed(pacemaker.locations_of[device.id], nodes)


def cuts_off(pacemaker: Pacemaker, device: Primitive) -> bool:
    """Whether the success of a device means that the node is off, or has lost its disks."""
    action = value(device.parameters, f"pcmk_{_request(pacemaker)}_action")
    return agent_name(device) not in WITHOUT_EFFECT and action not in ("on", "list", "status", "monitor", "metadata")
