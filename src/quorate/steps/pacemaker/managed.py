"""Systemd units that Pacemaker runs, and whether they run with outdated files.

A unit is outdated if one of its files was written after the unit last read them: at its start, or for HAProxy at its
last reload. This needs no record, and works however the unit was started. After a host's clock was set back, a restart
may come too early or too late; the hosts of a cluster have synchronised clocks.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from quorate.credentials import internal
from quorate.design.model import Design
from quorate.hosts import pacemaker
from quorate.hosts.facts import HostState, Request
from quorate.services import front
from quorate.services.blocks import own_settings
from quorate.services.openstack.programs import UWSGI
from quorate.services.parts import Clone, Secret, ServiceDesign
from quorate.steps.step import View, is_active

RELOADED = {front.UNIT: front.VALIDATOR}
"""Units of Pacemaker that can reload their files, with the command that validates them."""
LISTENS = re.compile(r"^https-socket = ([\d.:]+),(.+),", re.MULTILINE)
"""Where an API server listens by TLS, and its certificate, in uWSGI's configuration."""


@dataclass(frozen=True)
class Managed:
    """A systemd unit that Pacemaker runs."""

    unit: str
    resource: str
    """The clone; or the primitive, if there is none."""
    primitive: str
    is_cloned: bool
    """Several instances run."""
    files: Mapping[str, tuple[str, ...]]
    """The paths of the unit's files, by host."""
    filesystem: str = ""
    """The file system resource of its volume, if only the instance on the same node is active."""
    secret_files: frozenset[str] = frozenset()
    """All files of the design that contain passwords."""
    service: ServiceDesign | None = None
    """The service, if this is its only instance and listens at the service's address."""
    servers: Mapping[str, str] = field(default_factory=dict)
    """`ServiceDesign.servers`, if its instances copy data from each other after a start."""
    backends: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By host: ADDRESS:PORT of its API and those of its workers, if HAProxy sends requests to all instances."""
    balancers: tuple[str, ...] = ()
    """The hosts with HAProxy."""

    def requests(self) -> dict[str, Request]:
        """The files and the unit's state, by host."""
        return {
            host: Request(files=frozenset(paths), units=frozenset({self.unit})) for host, paths in self.files.items()
        }

    def outdated(self, view: View) -> list[str]:
        """The hosts on which it runs with outdated files."""
        return [host for host, paths in self.files.items() if unread_files(self.unit, paths, view[host])]

    def outage_hosts(self, view: View) -> list[str]:
        """The outdated hosts on which a restart would be an outage, because no other instance can take over.

        An instance whose file with passwords has changed isn't among them. Identity may reject its old password.
        """
        if not self.is_cloned:
            unreachable = self.unreachable_on(view)
            return [host for host in self.outdated(view) if host not in unreachable]
        status = pacemaker.quorate_status(view) if self.filesystem else None
        active = status.active_on(self.filesystem) if status else frozenset()
        return [
            host
            for host in self.outdated(view)
            if host in active and self.secret_files.isdisjoint(unread_files(self.unit, self.files[host], view[host]))
        ]

    def postponed(self, view: View) -> dict[str, str]:
        """By outdated host: the planned work that prevents a restart there, as a clause."""
        status = pacemaker.quorate_status(view)
        if status is None:
            return {}
        resting = [name for name in self.files if name in status.members and status.members[name].is_in_planned_work]
        are = "are" if len(resting) > 1 else "is"
        others = f"it runs on no other host while {' and '.join(resting)} {are} in standby or maintenance"
        if self.servers:
            others = (
                f"it may restart only while all others run, and {' and '.join(resting)} {are} in standby or maintenance"
            )
        found = {}
        for host in self.outdated(view):
            if status.is_in_maintenance(host):
                found[host] = "Pacemaker restarts nothing there in maintenance"
            elif self.is_cloned and resting and (self.servers or status.active_on(self.primitive) == {host}):
                found[host] = others
        return found

    def unreachable_on(self, view: View) -> list[str]:
        """The active node, if the only instance runs there but doesn't listen at the service's address and port."""
        status = pacemaker.quorate_status(view) if self.service else None
        if self.service is None or status is None:
            return []
        return [
            host
            for host in self.files
            if host in view
            and view[host].listeners.get(self.service.socket) is False
            and is_active(self.unit, view[host])
            and host in status.active_on(self.primitive)
        ]


def unread_files(unit: str, paths: tuple[str, ...], state: HostState) -> list[str]:
    """The files that were written after a running unit last read them. One that still starts may have read them."""
    found = state.units.get(unit)
    if found is None or found.active not in (("active",) if unit in RELOADED else ("active", "activating")):
        return []
    since = found.changed if unit in RELOADED else found.started
    return [path for path in paths if (file := state.files.get(path)) and file.written > since]


def _is_generated(piece: str | Secret) -> bool:
    """Whether Quorate generated this secret, and so changes it where it is accepted. A site's own secrets differ, and a
    certificate stays valid when it is renewed.
    """
    return isinstance(piece, Secret) and not piece.name.startswith((own_settings.SECRET, internal.PREFIX))


def managed(design: Design) -> Iterator[Managed]:
    """All units that Pacemaker runs. A resource has its unit in the parameter `unit`."""
    filesystems = {
        unit: each.active_resource
        for each in design.services.values()
        if each.volume and each.needs_volume
        for unit in each.units
    }
    files = (file for host in design.hosts.values() for file in host.files)
    secret_files = frozenset(file.path for file in files if any(map(_is_generated, file.content)))
    balancers = tuple(name for name, host in design.hosts.items() if host.files_of(front.UNIT))
    for resource in design.resources:
        unit = resource.primitive.parameters.get("unit")
        if unit is None:
            continue
        paths = {name: found for name, host in design.hosts.items() if (found := host.files_of(unit))}
        if paths:
            is_cloned = isinstance(resource, Clone) and len(paths) > 1 and resource.meta.get("clone-max") != "1"
            primitive = resource.primitive.id
            filesystem, service = filesystems.get(unit, ""), design.single_services.get(unit)
            servers = next((each.servers for each in design.services.values() if unit in each.units), {})
            own = Managed(unit, resource.id, primitive, is_cloned, paths, filesystem, secret_files, service, servers)
            yield replace(own, backends={} if filesystem else _backends(design, unit), balancers=balancers)


def _backends(design: Design, unit: str) -> dict[str, tuple[str, ...]]:
    found = {}
    for name, host in design.hosts.items():
        texts = (str(file.content[0]) for file in host.files if unit in file.restarts and file.path.startswith(UWSGI))
        if addresses := tuple(address for text in texts for address, _ in LISTENS.findall(text)):
            found[name] = addresses
    return found
