"""The journals of a site's hosts, for one service or request, or the audit trail."""

import re

from quorate.design.model import Design
from quorate.errors import InputError
from quorate.hosts.pacemaker import DAEMONS
from quorate.live import journal
from quorate.node.shared import trail
from quorate.site import Site

AUDIT = "audit"
BESIDE = {
    "cluster": DAEMONS,
    "database": ("quorate-galera-", "quorate-backup"),
    "compute": ("nova-", "libvirtd"),
    "network": ("neutron-", "ovn-", "ovs"),
}
"""The beginnings of the names of further units."""


def read(site: Site, service: str | None, request: str, seconds: float, most: int) -> journal.Merged:
    """At most `most` entries of the last seconds, with the ID of a request if there is one. Raises InputError."""
    search = [f"--grep={re.escape(request)}"] if request else []
    if service == AUDIT:
        controllers = dict.fromkeys(site.cluster.nodes, search)
        return site.enter().run(lambda hosts: journal.read(hosts, controllers, seconds, most, trail.WRITERS))
    filters = {
        host: [*(f"--unit={each}" for each in own), *search] for host, own in units(site.design, service).items()
    }
    return site.enter().run(lambda hosts: journal.read(hosts, filters, seconds, most))


def units(design: Design, service: str | None) -> dict[str, list[str]]:
    """By host: the units of a service. Without a service, all hosts with no units. Raises InputError."""
    if service is None:
        return {name: [] for name in design.all_hosts}
    own = design.services[service].units if service in design.services else (service, f"{service}.service")
    found = {
        name: [unit.name for unit in host.units if unit.name in own or unit.name.startswith(BESIDE.get(service, ()))]
        for name, host in design.all_hosts.items()
    }
    if not any(found.values()):
        todo = f"Choose one of {', '.join(design.services)} and cluster, or a unit of these, or {AUDIT}."
        raise InputError(f"there is no service or unit `{service}`", todo=todo)
    return {name: each for name, each in found.items() if each}
