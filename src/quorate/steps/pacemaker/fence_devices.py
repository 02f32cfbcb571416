"""Tests new and changed fence devices, before their settings replace those that may work.

The test needs the agents, so it follows the packages. Unchanged devices are left to Pacemaker's monitors: they cost
`apply` no time, and a dead BMC doesn't prevent other changes. Neither does a compute node that is off or unplugged.
"""

import asyncio
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate import node
from quorate.design import evacuation
from quorate.design.model import Design, FenceDesign
from quorate.errors import Refused
from quorate.hosts import Hosts, pacemaker
from quorate.hosts.facts import Request
from quorate.progress import Say
from quorate.services.parts import Secret
from quorate.steps.host.files import WriteFile
from quorate.steps.pacemaker.cluster import WriteInitialConfiguration
from quorate.steps.step import ClusterStep, Phase, Step, View

TIMEOUT = 150.0
"""Seconds for two calls of an agent with the longest `timeout`."""
SILENT = ("unreachable", "name")
PROBLEMS = {
    "login": ("rejects the log-in", "Check the user in {key}, and write the right password into {secrets}."),
    "privilege": ("denies the privilege", "Write `privilege: operator` in {key}, or give the user more rights."),
    "cipher": ("rejects the cipher suite", "Write one that it supports in {key}: `cipher: 17` or `cipher: 3`."),
    "certificate": (
        "has a certificate that isn't trusted",
        "Write its CA's certificate, or its self-signed one, into secrets/ca-NAME, and `ca: NAME` beside `redfish`. "
        "Use a name or address that the certificate has. `verify: false` accepts any certificate.",
    ),
    "name": ("has a name that can't be resolved", "Correct it in {key}, or add it to /etc/hosts on all nodes."),
    "unreachable": (
        "doesn't answer",
        "Check the address and port in {key}, the route, and that the protocol is enabled. Some devices are also "
        "silent if the user or {secrets} is wrong.",
    ),
    "off": (
        'reports "off"',
        "If the node runs, it may belong to another machine. Correct the address or `plug` in {key}, or switch it on.",
    ),
    "agent": ("has an agent that isn't installed, or can't run", "Correct `agent` or `package` in {key}."),
    "option": ("has options that its agent doesn't know", "Correct them in {key}. The agent's manual page lists all."),
    "other": ("doesn't report the power state", "Check {key} and {secrets}."),
}
"""By result of `node/inspection/fence_device.py`: the problem and its solution."""


@dataclass(frozen=True)
class CheckFenceDevices(ClusterStep):
    """Asks each new or changed device for the power state, from another node."""

    design: Design
    files: Mapping[tuple[str, str], WriteFile]
    """By host and path."""
    phase: ClassVar[Phase] = Phase.FENCING
    title: ClassVar[str] = "log in to the fence devices"

    @classmethod
    def before(cls, steps: Iterable[Step], design: Design) -> "CheckFenceDevices":
        """The test of the files that these steps write."""
        return cls(design, {(each.host, each.path): each for each in steps if isinstance(each, WriteFile)})

    def requests(self) -> Mapping[str, Request]:
        """Nothing more than the steps that write the files and the CIB."""
        return {}

    def differs(self, view: View) -> str | None:
        """The devices to test."""
        due = self._due(view)
        return f"new or changed: {', '.join(each.resource.id for each in due)}" if due else None

    def _due(self, view: View) -> list[FenceDesign]:
        is_new, status = WriteInitialConfiguration(self.design).differs(view), pacemaker.quorate_status(view)

        def is_written(path: str, device: FenceDesign) -> bool:
            # A new node lacks the files of all devices, which changes none of them.
            return all(self.files[host, path].differs(view) for host in self._users(device))

        def has_changed(device: FenceDesign) -> bool:
            if status and status.cib is not None and _configured(device, status) != device.resource.parameters:
                return True
            return any(is_written(file.path, device) for file in device.files)

        due = [each for each in self.design.fence_devices if self._users(each) and (is_new or has_changed(each))]
        others = self.design.compute_fence_devices
        if others and is_written(evacuation.SETTINGS, others[0]):  # it has the parameters of all of them
            return [*due, *others]
        return due + [each for each in others if any(is_written(file.path, each) for file in each.files)]

    def _users(self, device: FenceDesign) -> list[str]:
        return [host for host in self.design.hosts if host != device.target]

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Raises Refused with the problems of all devices."""
        turns: dict[str, asyncio.Lock] = defaultdict(asyncio.Lock)

        async def problem(device: FenceDesign) -> str:
            async with turns[_address(device.resource.parameters)]:  # many PDUs accept one session at a time
                host, result, detail = await self._ask(hosts, device)
            if result == "on":
                return ""
            if device.target in self.design.hosts:
                words = _words(device, "nodes", host, result, detail)
                is_tolerated = result in SILENT and _is_no_worse(device, pacemaker.quorate_status(view))
            else:
                words = _words(device, "compute-nodes", host, result, detail)
                is_tolerated = result in (*SILENT, "off")
            if is_tolerated:
                say(f"Warning: {words}")
                return ""
            return f"\n  {words}"

        if problems := "".join(await asyncio.gather(*map(problem, self._due(view)))):
            raise Refused(
                f"fencing wouldn't work{problems}",
                where="the cluster",
                means="The services of a node that can't be fenced don't fail over. No service was changed.",
            )

    async def _ask(self, hosts: Hosts, device: FenceDesign) -> tuple[str, str, str]:
        """The host that asked, the result, and its detail. A refusal isn't repeated, as it could lock the account."""
        for name in self._users(device)[:2]:
            files = {each.path: self.files[name, each.path].content.decode() for each in device.files}
            request = {"parameters": device.resource.parameters, "files": files}
            host = await hosts.host(name)
            answer = await host.python(node.program("inspection/fence_device"), request, timeout=TIMEOUT)
            if answer["result"] not in SILENT:
                break
        return name, answer["result"], answer["detail"]


def _configured(device: FenceDesign, status: pacemaker.ClusterStatus) -> dict[str, str]:
    """The device's parameters in the running cluster."""
    path = f"configuration/resources/primitive[@id='{device.resource.id}']/instance_attributes/nvpair"
    pairs = status.cib.iterfind(path) if status.cib is not None else ()
    return {str(pair.get("name")): str(pair.get("value")) for pair in pairs}


def _address(parameters: Mapping[str, str]) -> str:
    return parameters.get("ip", parameters.get("ipaddr", ""))


def _is_no_worse(device: FenceDesign, status: pacemaker.ClusterStatus | None) -> bool:
    """Whether the cluster has this device already, and it doesn't work with its present settings either."""
    return bool(status and _configured(device, status) and not status.active_on(device.resource.id))


def _words(device: FenceDesign, section: str, host: str, result: str, detail: str) -> str:
    what, todo = PROBLEMS[result]
    name, key = "the BMC", f"{section}.{device.target}.bmc"
    if device.outlet:
        name, key = f"outlet {device.outlet}", f"{key}.outlets.{device.outlet}"
    secrets = [f"secrets/{each.name}" for file in device.files[:1] for each in file.content if isinstance(each, Secret)]
    where = f"{_address(device.resource.parameters) or device.resource.id}, asked from {host}"
    todo = todo.format(key=f"`{key}`", secrets=" and ".join(secrets) or "its secret")
    return f"{name} of {device.target} ({where}) {what}{detail and ': '}{detail}\n    -> {todo}"
