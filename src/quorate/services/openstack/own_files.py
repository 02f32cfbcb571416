"""A site's own files for an OpenStack service: policies, certificates, logos, settings of Keystone's domains.

They go into the service's folder in `/etc`. Each host has a list of them, and of the files that have nothing but own
settings. So `apply` knows which files to remove when they have left the cluster file (`quorate.node.tasks.own_files`).
"""

from collections.abc import Container, Iterable, Iterator, Mapping

from quorate.cluster.findings import Path, Problem, quoted
from quorate.cluster.model import Api
from quorate.services.parts import File

LISTS = "/etc/quorate/files/"
"""The folder with the lists, one for each service."""
STATIC = "/var/lib/openstack-dashboard/static"
FOLDERS = {"horizon": ("/etc/openstack-dashboard", {"static/": f"{STATIC}/"})}
"""By project: its folder, and others by the beginning of the path. For all other projects it is `/etc/PROJECT`."""


def place(project: str, name: str) -> str:
    """The path of an own file on the hosts."""
    folder, others = FOLDERS.get(project, (f"/etc/{project}", {}))
    for beginning, other in others.items():
        if name.startswith(beginning):
            return other + name.removeprefix(beginning)
    return f"{folder}/{name}"


def files(
    name: str, service: Api, project: str, units: tuple[str, ...], taken: Container[str]
) -> tuple[tuple[File, ...], tuple[Problem, ...]]:
    """The files for each host, and the problems of those that can't be installed. `taken` are Quorate's own paths."""
    places = {place(project, each): content for each, content in service.contents.items()}
    problems = tuple(_refused(("services", name, "files"), places, taken))
    found = (
        # Any bytes, as text.
        File(path, (content.decode(errors="surrogateescape"),), 0o640, units, group=project)
        for path, content in places.items()
    )
    return () if problems else tuple(found), problems


def listing(name: str, own: Iterable[File], units: tuple[str, ...]) -> File:
    """The list of a service's own files. It must be written before them. Without any, hosts need none."""
    return File(f"{LISTS}{name}", ("".join(f"{file.path}\n" for file in own),), restarts=units)


def _refused(path: Path, places: Mapping[str, bytes], taken: Container[str]) -> Iterator[Problem]:
    for each in places:
        if each in taken or "/fernet-keys/" in each or "/credential-keys/" in each:
            what = f"a file in this folder would replace {quoted(each, 100)}, which Quorate writes itself"
            yield Problem("taken-file", path, what, todo="Remove it from the folder, and use `settings` instead.")
