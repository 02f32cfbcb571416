"""Fencing: a device for each node's BMC, and one for each of its outlets. They run on the other nodes.

For IPMI the agent is `fence_ipmilan`, except that a node counts as fenced as soon as it is off
(`quorate/node/agents/fence_quorate.sh`). So the long time-outs that slow BMCs need don't delay a failover.

`fence_ipmilan` passes a BMC's password to ipmitool as an argument, which every process on the host can read. So the
agent gets no password. It runs our `ipmitool`, which reads the password from a file
(`quorate/node/agents/ipmitool.sh`).

All other agents run through `quorate/node/agents/fence_any.py`, which does the same for them.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from quorate import node
from quorate.cluster.model import Bmc, Cluster, FenceDevice
from quorate.design.model import FenceDesign
from quorate.node.agents import fence_parameters
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.own_settings import plain
from quorate.services.parts import File, Location, Operation, Part, Primitive, Secret

AGENT, ANY_AGENT = "fence_quorate", "fence_quorate_any"
OPTION_SECRET, CA_SECRET = "fence-", "ca-"
"""The beginnings of the names of secrets: for `{secret: NAME}` in options, and for `ca: NAME`."""
CALL = 3
"""Seconds that a slow BMC takes for one call of ipmitool. Most take less than one."""
IPMITOOL = "/usr/lib/quorate/ipmitool"
PASSWORDS = "/etc/quorate/bmc"


def secret(node: str) -> str:
    """The name of the secret with a node's BMC password."""
    return f"bmc-{node}"


def fencing(cluster: Cluster) -> Part:
    """The fence devices, and on every host the passwords of the other nodes' devices."""
    found = list(devices(cluster))
    return replace(
        agents(found, cluster),
        resources=tuple(each.resource for each in found),
        constraints=tuple(
            # A node that hangs can't fence itself, and a healthy one has no need to.
            Location(f"{each.resource.id}-not-on-{each.target}", each.resource.id, each.target, "-INFINITY")
            for each in found
        ),
    )


def agents(found: Sequence[FenceDesign], cluster: Cluster) -> Part:
    """What the controllers need to use these devices."""
    programs = [file for agent in dict.fromkeys(each.resource.agent for each in found) for file in _programs(agent)]
    return Part(
        packages=dict.fromkeys(cluster.nodes, tuple(dict.fromkeys(name for each in found for name in each.packages))),
        files={
            name: (*programs, *(file for each in found if each.target != name for file in each.files))
            for name in cluster.nodes
        },
    )


def devices(cluster: Cluster) -> Iterator[FenceDesign]:
    """Those of all controllers."""
    for name, target in cluster.nodes.items():
        yield from devices_of(name, target.bmc)


def devices_of(name: str, bmc: Bmc) -> Iterator[FenceDesign]:
    """The device of a host's BMC, then those of its outlets."""
    yield _ipmi(name, bmc) if bmc.ipmi else _redfish(name, bmc) if bmc.redfish else _any(name, "", bmc)
    yield from (_any(name, outlet, device) for outlet, device in bmc.outlets.items())


def device_id(target: str, outlet: str = "") -> str:
    """The id of the fence device for a node's BMC, or for one of its outlets."""
    return f"fence-{target}.{outlet}" if outlet else f"fence-{target}"


def _ipmi(target: str, bmc: Bmc) -> FenceDesign:
    """`power_timeout` is two limits at once (fencing.py): the seconds for each call of ipmitool, and the number of
    checks for "off", a second apart. `power_wait` passes before the first check.
    """
    ipmitool = IPMITOOL
    # The scripts name their files after `ip`, and several BMCs may have ports of one address.
    ip = f"{bmc.ipmi}:{bmc.port}" if bmc.port else str(bmc.ipmi)
    files = [File(f"{PASSWORDS}/{ip}", (Secret(secret(target)), "\n"), mode=0o600)]
    if bmc.port or bmc.privilege:
        # For ipmitool the last of each option counts. `ipmitool.sh` ignores a -H that is joined to its value.
        ipmitool = f"{PASSWORDS}/{device_id(target)}_ipmitool"
        last = f"-H{bmc.ipmi} -p {bmc.port or 623} -L {bmc.privilege or 'administrator'}"
        files.append(File(ipmitool, (f'#!/bin/sh\nexec {IPMITOOL} "$@" {last}\n',), mode=0o755))
    optional = {"cipher": bmc.cipher, "ipport": bmc.port, "privlvl": bmc.privilege}
    parameters = {
        "ip": ip,
        "username": bmc.user,
        "lanplus": "1",
        **{name: str(value) for name, value in optional.items() if value},
        # With `cycle` the agent may report success before the node is off (its documentation).
        "method": "onoff",
        "ipmitool_path": ipmitool,
    }
    switching = CALL + bmc.wait.seconds + bmc.timeout.seconds * (1 + CALL)
    resource = _resource(device_id(target), AGENT, target, bmc, parameters, switching)
    return FenceDesign(target, "", resource, ("fence-agents-ipmilan", "ipmitool"), tuple(files))


def _redfish(target: str, bmc: Bmc) -> FenceDesign:
    options: dict[str, Any] = {"ip": bmc.redfish, "ipport": bmc.port or 443, "ssl_insecure": not bmc.verify}
    options |= {"username": bmc.user, "password": Secret(secret(target)), **bmc.options}
    as_agent = {"agent": "fence_redfish", "package": "fence-agents-redfish", "options": options}
    return _any(target, "", bmc.model_copy(update=as_agent), bmc.ca)


def _any(target: str, outlet: str, device: FenceDevice, ca: str | None = None) -> FenceDesign:
    assert device.agent and device.package, "the cluster file has both"
    id_ = device_id(target, outlet)
    parameters = {fence_parameters.AGENT: device.agent, fence_parameters.DEVICE: id_}
    hidden: list[str | Secret] = []
    for name, value in device.options.items():
        if isinstance(value, dict | Secret):
            hidden += [f"{name}=", Secret(OPTION_SECRET + value["secret"]) if isinstance(value, dict) else value, "\n"]
        elif value is not False:  # agents take a flag with any value as set, even `ssl_insecure=false`
            parameters[name] = plain(value)
    files = (
        {fence_parameters.OPTIONS_FILE: File(f"{PASSWORDS}/{id_}_options", tuple(hidden), mode=0o600)} if hidden else {}
    )
    if ca:
        files[fence_parameters.CA_FILE] = File(f"{PASSWORDS}/{id_}_ca", (Secret(CA_SECRET + ca), "\n"), mode=0o600)
    parameters |= {name: file.path for name, file in files.items()}
    # "Off" may have to wait for an earlier "on".
    switching = CALL + 2 * fence_parameters.switching_limit(device.timeout.seconds, device.wait.seconds)
    resource = _resource(id_, ANY_AGENT, target, device, parameters, switching)
    return FenceDesign(target, outlet, resource, (device.package,), tuple(files.values()))


def _resource(
    id_: str, agent: str, target: str, device: FenceDevice, parameters: Mapping[str, str], switching: int
) -> Primitive:
    """Its time-outs follow from those of the device. `switching` is that for "off", in seconds."""
    timeout, wait = device.timeout.seconds, device.wait.seconds
    has_outlets = isinstance(device, Bmc) and device.outlets
    return Primitive(
        id_,
        f"stonith:{agent}",
        parameters={
            "pcmk_host_list": target,
            **parameters,
            # The number of attempts. A second one with a dead BMC would only delay the next level.
            **({"pcmk_reboot_retries": "1", "pcmk_off_retries": "1"} if has_outlets else {}),
            "power_wait": str(wait),
            # Under Pacemaker the agent ignores `power_timeout` by default (fencing.py, `--disable-timeout`). It would
            # then check forever whether a node with a dead power supply is on.
            "disable_timeout": "false",
            "power_timeout": str(timeout),
            "pcmk_reboot_timeout": str(switching),
            "pcmk_off_timeout": str(switching),
            "pcmk_monitor_timeout": str(timeout + 10),
            "pcmk_status_timeout": str(timeout + 10),
        },
        operations=(
            Operation("start", timeout=timeout + 10),
            Operation("monitor", timeout=timeout + 10, interval=60),
        ),
        # If a BMC is unreachable for longer than a start takes, its device stops on all nodes, and a stopped device
        # can't fence. So Pacemaker retries after this time, not after the five minutes of other resources.
        meta={"failure-timeout": "40s"},
    )


def _programs(agent: str) -> list[File]:
    if agent == f"stonith:{ANY_AGENT}":
        return [launcher(f"/usr/sbin/{ANY_AGENT}", "agents/fence_any")]
    programs = {IPMITOOL: "ipmitool.sh", f"/usr/sbin/{AGENT}": "fence_quorate.sh"}
    return [File(path, (node.source(f"agents/{name}"),), mode=0o755) for path, name in programs.items()]
