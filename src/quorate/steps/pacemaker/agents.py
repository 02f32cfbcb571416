"""Gives running resources the agents of this release, without stopping them.

Pacemaker restarts a resource when its agent changes, which is an outage. So this happens in maintenance mode. There
Pacemaker starts and stops nothing, and this step makes it forget the resources' history. It then probes them with the
new agents, which find them running (`quorate.design.successors`).

During these seconds Pacemaker doesn't react to failures. The maintenance mode has an end (`LIFETIME`), in case `apply`
is interrupted. Another run continues where it stopped. Without one, Pacemaker restarts the remaining resources at that
time.
"""

import copy
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import ClassVar

from lxml import etree

from quorate.design.model import Design
from quorate.design.successors import SUCCESSORS, outdated, with_successors
from quorate.errors import HostError
from quorate.hosts import Hosts, pacemaker
from quorate.hosts.facts import Request
from quorate.hosts.idle import wait_until_idle
from quorate.progress import Say
from quorate.steps.pacemaker.cluster import APPLY_PATCH, IDLE_TIMEOUT, difference
from quorate.steps.step import ClusterStep, Phase, View

MAINTENANCE = "quorate-agents"
"""The id of the set of cluster properties with the maintenance mode."""
LIFETIME = timedelta(minutes=5)

Element = etree._Element


@dataclass(frozen=True)
class ExchangeAgents(ClusterStep):
    """Replaces the agents of running resources."""

    design: Design
    phase: ClassVar[Phase] = Phase.AGENTS
    title: ClassVar[str] = "replace resource agents"

    def requests(self) -> Mapping[str, Request]:
        """The CIB."""
        return dict.fromkeys(self.design.hosts, pacemaker.STATUS_AND_CIB)

    def differs(self, view: View) -> str | None:
        """The resources with outdated agents, and the effect."""
        status = pacemaker.quorate_status(view)
        if status is None or status.cib is None:
            return None
        if found := outdated(status.cib, self.design):
            what = f"{', '.join(found)}: they keep running"
        elif _is_unfinished(status.cib):
            what = "an earlier run was interrupted"
        else:
            return None
        return f"{what}; Pacemaker reacts to no failure for some seconds"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Changes the agents, and makes Pacemaker probe the resources."""
        status = pacemaker.quorate_status(view)
        if status is None or status.cib is None:
            raise HostError("no partition has quorum and a coordinator", where="the cluster")
        host = await hosts.host(status.host)
        await wait_until_idle(host, IDLE_TIMEOUT)
        wanted = in_maintenance(with_successors(status.cib, self.design), datetime.now(UTC) + LIFETIME)
        await host.run(*APPLY_PATCH, input=await difference(host, status.cib, wanted))
        agents = {successor.agent for successor in SUCCESSORS.values()}
        for resource in self.design.resources:
            if resource.primitive.agent in agents:
                await host.run("crm_resource", "--refresh", "--resource", resource.id)
        await wait_until_idle(host, IDLE_TIMEOUT)
        await host.run("cibadmin", "--delete", "--xpath", f"//cluster_property_set[@id='{MAINTENANCE}']")


def in_maintenance(cib: Element, end: datetime) -> Element:
    """A copy of the CIB with the maintenance mode until this time."""
    cib = copy.deepcopy(cib)
    options = cib.find("configuration/crm_config")
    assert options is not None, "Configure has written it"
    for old in options.findall(f"cluster_property_set[@id='{MAINTENANCE}']"):
        options.remove(old)
    # The first value counts. Tools that end the maintenance mode may leave `false`, which is the default.
    for properties in options.findall("cluster_property_set"):
        for pair in properties.findall("nvpair[@name='maintenance-mode'][@value='false']"):
            properties.remove(pair)
    until = f"{end.astimezone(UTC):%Y-%m-%d %H:%M:%SZ}"
    options.append(
        etree.fromstring(
            f'<cluster_property_set id="{MAINTENANCE}"><rule id="{MAINTENANCE}-rule" score="0">'
            f'<date_expression id="{MAINTENANCE}-end" operation="lt" end="{until}"/></rule>'
            f'<nvpair id="{MAINTENANCE}-maintenance-mode" name="maintenance-mode" value="true"/>'
            "</cluster_property_set>"
        )
    )
    return cib


def _is_unfinished(cib: Element) -> bool:
    return cib.find(f"configuration/crm_config/cluster_property_set[@id='{MAINTENANCE}']") is not None
