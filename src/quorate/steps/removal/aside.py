"""Data that isn't in use any more. It is set aside, and only `quorate clean` deletes it.

A logical volume is set aside if Quorate has created it, and its host isn't one of the volume's hosts. A database is set
aside if it has the comment `ASIDE`, which it gets when its service has left. Whatever is in the cluster file never
counts. A Galera server sets a copy aside by itself (`node/galera/aside.py`).
"""

from collections.abc import Mapping
from dataclasses import dataclass

from quorate.design.model import Design
from quorate.hosts import Host, Hosts
from quorate.hosts.facts import Request
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.node.galera import aside as galera_aside
from quorate.node.inspection.sql import ASIDE
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Say
from quorate.services.database import mariadb
from quorate.steps.data import databases
from quorate.steps.step import View
from quorate.steps.storage import volumes
from quorate.steps.storage.devices import GROUP

REQUEST = Request(volume_group=GROUP, variables=frozenset({"version"}))


@dataclass(frozen=True, order=True)
class Aside:
    """A database; or a logical volume or a folder on a host."""

    name: str
    host: str = ""
    """Empty for a database."""
    size: int = 0
    """The size of a logical volume or a folder in bytes."""
    needed: str = ""
    """Why it can't be deleted yet; or empty."""

    @property
    def kind(self) -> str:
        """One of `database`, `volume` and `folder`."""
        return "folder" if self.name.startswith(galera_aside.FOLDER) else "volume" if self.host else "database"

    def __str__(self) -> str:
        if not self.host:
            return f"database {self.name}"
        return f"{self.kind} {self.name} on {self.host}, {self.size / 1024**3:.1f} GiB"


def find(design: Design, view: View) -> list[Aside]:
    """Everything that is set aside on these hosts. Pure."""
    sql = databases.sql_state(view) if "database" in design.services else None
    in_use = {schema.name for schema in design.schemas}
    found = [Aside(name) for name in sorted((sql.aside if sql else frozenset()) - in_use)]
    hosts = {volume.name: volume.hosts for volume in design.volumes}
    for host, state in view.items():
        group = state.lvm.groups.get(GROUP) if state.lvm else None
        for name, volume in sorted(group.volumes.items()) if group else ():
            if volumes.OURS in volume.tags and host not in hosts.get(name, ()):
                found.append(Aside(name, host, volume.bytes, _needed(design, name, view)))
        for name, size in state.galera_aside.items():
            found.append(Aside(f"{galera_aside.FOLDER}/{name}", host, size, _needed(design, mariadb.NAME, view)))
    return found


def _needed(design: Design, name: str, view: View) -> str:
    """Why an old copy is still needed: until all others are current, it is the last resort."""
    for volume in design.volumes:
        if volume.name == name:
            sides = [view[host].drbd.get(volume.minor) if host in view else None for host in volume.hosts]
            if not all(side and side.disk == side.peer_disk == "UpToDate" for side in sides):
                return f"{' and '.join(volume.hosts)} don't both have a current copy"
    if name == mariadb.NAME and mariadb.NAME in design.services:  # its data is in a Galera cluster now
        states = {host: view[host].galera if host in view else None for host in design.services[name].servers}
        if lacking := [host for host, state in states.items() if state is None or not state.healthy]:
            return f"MariaDB on {' and '.join(lacking)} doesn't have all data"
    return ""


async def look(hosts: Hosts, design: Design, names: tuple[str, ...]) -> list[Aside]:
    """Everything that is set aside on the hosts with these names, as far as they answer."""
    servers = design.services[mariadb.NAME].servers if mariadb.NAME in design.services else {}
    answers = await inspect_hosts(hosts, {name: REQUEST | Request(galera=servers.get(name, "")) for name in names})
    return find(design, states_of(answers))


async def set_aside(server: Host, names: list[str]) -> None:
    """Marks databases of a service that has left."""
    existing = set((await server.run(*CLIENT, "--execute=SHOW DATABASES")).stdout.split())
    marks = [f"ALTER DATABASE `{name}` COMMENT = '{ASIDE}';\n" for name in names if name in existing]
    await server.run(*CLIENT, input="".join(marks))


async def delete(hosts: Hosts, design: Design, found: list[Aside], say: Say) -> None:
    """Deletes data for good. LVM refuses a volume that is in use. Raises HostError."""
    for each in found:
        if each.kind == "folder":
            await (await hosts.host(each.host)).run("rm", "--recursive", "--force", "--one-file-system", each.name)
        elif each.host:
            await volumes.run_locked(await hosts.host(each.host), "lvremove", "--yes", f"{GROUP}/{each.name}")
        else:
            server = await databases.wait_for_server(hosts, design.services["database"].hosts, say)
            name = each.name.replace("`", "``")
            await server.run(*CLIENT, input=f"DROP DATABASE IF EXISTS `{name}`;\n")
        say(f"deleted: {each}")


def as_json(each: Aside) -> Mapping[str, object]:
    """For `status --output json`."""
    return {each.kind: each.name} | ({"node": each.host} if each.host else {})
