"""Controllers in memory, with their files, units and bans: enough to interrupt an upgrade at each of its commands."""

import contextlib
import hashlib
import itertools
import re
from dataclasses import dataclass

from quorate.hosts import Result
from quorate.hosts.facts import CommandOutput, FileState, HostState, UnitState
from quorate.live.releases import MARKS
from quorate.services.openstack.programs import UWSGI
from quorate.steps.host.files import write
from quorate.steps.pacemaker.managed import managed

from .settled import MONITOR, secret

UNITS = "/etc/systemd/system/"
BAN = '<rsc_location id="cli-ban-{1}-on-{0}"><rule><date_expression/></rule></rsc_location>'
BANNED = re.compile(r"cli-ban-([\w-]+)-on-(\w+)['\"]")


class Killed(Exception):
    pass


def file_steps(design):
    units = {unit for name in design.releases for unit in design.services[name].units}
    files = ((name, file) for name, host in design.hosts.items() for file in host.files)
    return [
        write(name, file, secret)
        for name, file in files
        if file.path.startswith(UWSGI) or file.path.removeprefix(UNITS) in units
    ]


class Cloud:
    """In place of `Hosts`."""

    def __init__(self, design):
        self.names, self.clock = tuple(design.hosts), itertools.count(1)
        self.files = {(each.host, each.path): (each.content, 0) for each in file_steps(design)}
        self.resources = {each.id: each for each in design.resources if each.id.startswith(tuple(design.releases))}
        self.running, self.bans, self.ran = {}, set(), []
        self.broken, self.unreachable, self.changes_left = "", "", -1
        self.haproxy = "healthy"
        self.backends = {(host, each.unit): own for each in managed(design) for host, own in each.backends.items()}
        for host, resource in itertools.product(self.names, self.resources):
            if host == self.names[0] or "clone-max" not in self.resources[resource].meta:
                self.start(host, *self.units(resource))

    def units(self, resource):
        parameters = self.resources[resource].primitive.parameters
        return [parameters["unit"], *parameters.get("workers", "").split()]

    def start(self, host, *units):
        for unit in units:
            release = "2026.1" if b"2026.1" in self.files[host, UNITS + unit][0] else "2025.1"
            if (unit, release) != (self.broken, "2026.1"):
                self.running[host, unit] = (release, next(self.clock))

    def releases(self, unit=""):
        return {release for (_, name), (release, _) in self.running.items() if name.startswith(unit)}

    def changed(self):
        assert all(self.releases(self.units(each)[0]) for each in self.resources), "an outage"
        assert "2026.1" not in self.releases("nova-api") or "2025.1" not in self.releases("nova-conductor")
        self.changes_left -= 1
        if not self.changes_left:
            raise Killed

    async def inspect(self, _hosts, name, request):
        files = {path: each for (host, path), each in self.files.items() if host == name}
        active = "".join(
            f'<resource id="{each.primitive.id}" role="Started"><node name="{host}"/></resource>'
            for host, each in itertools.product(self.names, self.resources.values())
            if (host, self.units(each.id)[0]) in self.running
        )
        bans = "".join(BAN.format(*each) for each in self.bans)
        started = {unit: self.running.get((name, unit), ("", 0))[1] for unit in request.units}
        return HostState(
            name,
            files={
                path: FileState(hashlib.sha256(text).hexdigest(), 0o644, "root", "root", time)
                for path, (text, time) in files.items()
            },
            texts={path: files[path][0].decode() for path in request.texts & files.keys()},
            pending=frozenset(path.removeprefix(f"{MARKS}/") for path in files if path.startswith(MARKS)),
            units={
                unit: UnitState("loaded", "", "active" if at else "failed", False, at) for unit, at in started.items()
            },
            outputs={
                "crm_mon": CommandOutput(0, MONITOR.replace("<resources/>", f"<resources>{active}</resources>"), ""),
                "cib": CommandOutput(
                    0, f"<cib><configuration><constraints>{bans}</constraints></configuration></cib>", ""
                ),
            },
        )

    async def host(self, name):
        return Controller(self, name)

    def connect(self):
        return contextlib.nullcontext(self)


@dataclass
class Controller:
    cloud: Cloud
    name: str

    async def put(self, path, content, **_):
        self.cloud.files[self.name, path] = (content, next(self.cloud.clock))
        self.cloud.changed()

    async def put_all(self, files):
        for each in files:
            await self.put(each.path, each.content)

    async def python(self, *_):
        """HAProxy's healthy servers. The new release of `unreachable` runs, but fails its checks."""
        cloud = self.cloud
        if cloud.haproxy != "healthy":
            return None
        return [
            server
            for (host, unit), (release, _) in cloud.running.items()
            if (unit, release) != (cloud.unreachable, "2026.1")
            for server in cloud.backends.get((host, unit), ())
        ]

    async def run(self, *argv, **options):
        cloud = self.cloud
        cloud.ran.append(argv)
        match argv:
            case ("cibadmin", "--modify", *_):
                for resource, host in BANNED.findall(options["input"].decode()):
                    cloud.bans.add((host, resource))
                    for unit in cloud.units(resource):
                        cloud.running.pop((host, unit), None)
            case ("cibadmin", "--delete-all", _, path):
                for resource, host in BANNED.findall(path):
                    cloud.bans.remove((host, resource))
                    cloud.start(host, *cloud.units(resource))
            case ("crm_resource", "--clear", _, resource, "--node", host):
                cloud.bans.remove((host, resource))
                cloud.start(host, *cloud.units(resource))
            case ("crm_resource", "--cleanup", _, resource):
                for host in cloud.names:
                    cloud.start(host, *(each for each in cloud.units(resource) if (host, each) not in cloud.running))
            case ("crm_resource", "--restart", _, resource, _):
                cloud.start(self.name, *cloud.units(resource))
            case ("systemctl", "restart", "--", *units):
                cloud.start(self.name, *units)
            case ("rm", "-f", "--", *paths):
                for path in paths:
                    cloud.files.pop((self.name, path), None)
            case ("systemctl", "is-active", "--quiet", "haproxy.service") if cloud.haproxy == "stopped":
                return Result(3, "", "", 0.0)
            case ("test", "-S", _) if cloud.haproxy == "without a socket":
                return Result(1, "", "", 0.0)
            case _:
                return Result(0, self.answer(argv), "", 0.0)
        cloud.changed()
        return Result(0, "", "", 0.0)

    def answer(self, argv):
        for each in (resource.primitive.parameters for resource in self.cloud.resources.values()):
            if each["url"] == argv[-1] and (self.name, each["unit"]) in self.cloud.running:
                return each["statuses"].split()[0]
        if argv[0].endswith("-status"):
            return "| Check: Any |\n| Result: Success |\n| Details: None |\n+---+"
        return "failed"
