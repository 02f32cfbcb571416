"""The release of OpenStack that each controller has for each service, and whether an upgrade is unfinished.

The configuration of a service's API names its environment. Two marks on each controller have what no such file shows:
that an upgrade has work left, and that it has passed its point of no return. A mark on one controller is enough.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass

from quorate.cluster.model import Cluster
from quorate.cluster.releases import DEFAULT, ENVIRONMENTS, RELEASES
from quorate.design.model import Design
from quorate.errors import Refused
from quorate.hosts import Hosts
from quorate.hosts.facts import HostState, Request
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.services.openstack.programs import UWSGI

MARKS = "/var/lib/quorate/pending"
BEGUN = "upgrade:"
"""The name of the new release follows."""
FINAL = "upgraded-tables"
ENVIRONMENT = re.compile(rf"^virtualenv = {ENVIRONMENTS}/([\d.]+)$", re.MULTILINE)
UNCHANGED = "Nothing was changed."


@dataclass(frozen=True)
class Standing:
    """According to the controllers that have answered."""

    installed: Mapping[str, Mapping[str, str]]
    """By host and service. During an upgrade, a program may have yet to restart with it."""
    goal: str = ""
    """The new release of an unfinished upgrade."""
    is_final: bool = False
    """Whether that upgrade has passed its point of no return. Until then, all tables are those of the old release."""

    @property
    def names(self) -> set[str]:
        """All installed releases."""
        return {name for own in self.installed.values() for name in own.values()}

    def services(self, release: str) -> list[str]:
        """Those that have this release on any host."""
        return [*dict.fromkeys(each for own in self.installed.values() for each in own if own[each] == release)]

    def sentence(self, wanted: str) -> str:
        """The difference to the release of the cluster file, and what to do; empty without one."""
        refusal = self.refusal(wanted)
        return f"{refusal.what[0].upper()}{refusal.what[1:]}. {refusal.todo}" if refusal else ""

    def refusal(self, wanted: str) -> Refused | None:
        """For a command that needs the release of the cluster file on all hosts."""
        if impossible := self.impossible(wanted):
            return impossible
        if self.goal:
            what = f"the upgrade to OpenStack {self.goal} is unfinished"
            what += f" (it has reached {', '.join(self.services(self.goal)) or 'no service'})"
            todo = "continues it" if wanted == self.goal else f"takes it back to {wanted}"
            return Refused(what, means=UNCHANGED, todo=f"`quorate upgrade` {todo}.")
        if others := self.names - {wanted}:
            what = f"the cloud has OpenStack {min(others)}, and the cluster file names {wanted}"
            return Refused(what, means=UNCHANGED, todo="`quorate upgrade` changes the release. Begin with `--dry-run`.")
        return None

    def impossible(self, wanted: str) -> Refused | None:
        """Why no command can take the cloud to this release."""
        order, names = [*RELEASES], {*self.names, self.goal} - {""}
        if unknown := names.difference(order):
            what = f"the cloud has OpenStack {max(unknown)}, which this version of Quorate doesn't know"
            return Refused(what, means=UNCHANGED, todo="Use the version of Quorate that has installed it.")
        if not names:
            return None
        newest = max(map(order.index, names))
        oldest = newest - 1 if self.goal else min(map(order.index, names))
        if order.index(wanted) > oldest + 1:
            what = f"an upgrade from OpenStack {order[oldest]} to {wanted} would skip {order[oldest + 1]}"
            todo = f"Write `openstack: {order[oldest + 1]}`, and complete `quorate upgrade` with that first."
            return Refused(what, means=UNCHANGED, todo=todo)
        if order.index(wanted) < (oldest if self.goal and not self.is_final else newest):
            return Refused(
                f"the cluster file names OpenStack {wanted}, but the cloud's data is already that of {order[newest]}",
                means=f"OpenStack has no downgrade. {UNCHANGED}",
                todo=f"Write `openstack: {order[newest]}` in the cluster file.",
            )
        return None


def _files(design: Design, host: str) -> dict[str, str]:
    """By service: the configuration of its API."""
    of_units = {file.restarts[0]: file.path for file in design.hosts[host].files if file.path.startswith(UWSGI)}
    return {name: path for name in design.releases if (path := of_units.get(design.services[name].units[0]))}


def request(design: Design, host: str) -> Request:
    """What `interpret` needs of a controller."""
    return Request(texts=frozenset(_files(design, host).values()), pending=MARKS)


def interpret(design: Design, view: Mapping[str, HostState]) -> Standing:
    """A service that a host doesn't have yet is left out. Pure."""
    installed = {
        host: {
            service: found[1] if (found := ENVIRONMENT.search(view[host].texts[path])) else DEFAULT.name
            for service, path in _files(design, host).items()
            if path in view[host].texts
        }
        for host in design.hosts
        if host in view
    }
    marks = {mark for host in installed for mark in view[host].pending}
    goal = max((mark.removeprefix(BEGUN) for mark in marks if mark.startswith(BEGUN)), default="")
    standing = Standing(installed, goal, FINAL in marks)
    if not goal and len(standing.names) > 1:  # a host that was outside the cluster file has missed the upgrade
        return Standing(installed, max(standing.names), is_final=True)
    return standing


async def read(hosts: Hosts, design: Design) -> Standing:
    """Asks the controllers."""
    requests = {host: request(design, host) for host in design.hosts if design.releases}
    return interpret(design, states_of(await inspect_hosts(hosts, requests)))


async def require(hosts: Hosts, cluster: Cluster, design: Design) -> None:
    """Raises Refused if a controller has another release than the cluster file, or an upgrade is unfinished."""
    if refusal := (await read(hosts, design)).refusal(cluster.openstack):
        raise refusal
