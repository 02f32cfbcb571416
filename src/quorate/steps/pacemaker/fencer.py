"""Makes Pacemaker's fencer read the devices that it has overlooked.

Such a device can fence only where it is started, and its start may wait for that fencing (`design.precedence`).
Pacemaker 3.0.0 overlooks devices in two cases:

- The fencer began without its own node in the CIB. Earlier versions of Quorate left that to chance (`cib.initial`).
- An operation was deleted from the device's resource.

The fencer reads all devices again when a constraint changes.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar

from lxml import etree

from quorate.design.model import Design
from quorate.hosts import Hosts, pacemaker
from quorate.hosts.facts import Request
from quorate.progress import Say
from quorate.steps.step import ClusterStep, Phase, View

CONSTRAINT = "quorate-register-fence-devices"


@dataclass(frozen=True)
class RegisterFenceDevices(ClusterStep):
    """Each node must be able to use the devices of all others, wherever these are started."""

    design: Design
    phase: ClassVar[Phase] = Phase.CONFIGURATION
    title: ClassVar[str] = "register the fence devices on all nodes"

    def requests(self) -> Mapping[str, Request]:
        """The status, and each fencer's devices."""
        return dict.fromkeys(self.design.hosts, pacemaker.STATUS | Request(cluster=frozenset({"fencer"})))

    def differs(self, view: View) -> str | None:
        """The devices that a fencer lacks."""
        return ", ".join(f"{host} lacks {device}" for host, device in self._missing(view)) or None

    def _missing(self, view: View) -> Iterator[tuple[str, str]]:
        """Pairs of a host and a device. A fencer rightly ignores a device that an operator has disabled or banned."""
        if not (status := pacemaker.quorate_status(view)):
            return
        enabled = {each.id for each in status.instances if not each.disabled}
        banned = {(each.node, each.resource) for each in status.bans}
        for host in filter(status.online.__contains__, self.design.hosts):
            if (listed := view[host].outputs.get("fencer")) and not listed.status:
                own = {each.resource.id for each in self.design.fence_devices if each.target != host}
                lacking = sorted((own & enabled) - {*listed.stdout.split()})
                yield from ((host, device) for device in lacking if (host, device) not in banned)

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Adds a constraint and deletes it. With the score 0, it moves nothing, even if an interruption leaves it."""
        name, device = next(self._missing(view))
        neutral = etree.tostring(etree.Element("rsc_location", id=CONSTRAINT, rsc=device, node=name, score="0"))
        host = await hosts.host(name)
        await host.run("cibadmin", "--modify", "--allow-create", "--scope=constraints", "--xml-pipe", input=neutral)
        await host.run("cibadmin", "--delete", "--scope=constraints", "--xml-pipe", input=neutral)
