"""`quorate packages`: the site's lock of OpenStack's Python packages."""

from collections.abc import Callable
from dataclasses import asdict
from pathlib import Path
from typing import Annotated

import typer

from quorate import terminal
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Format, Output
from quorate.cluster.releases import RELEASES
from quorate.credentials.secrets import replace_file
from quorate.environments import collecting, contents, lock, resolving
from quorate.environments.contents import Environment
from quorate.environments.lock import Lock
from quorate.errors import InputError
from quorate.site import DEFAULT_FILE, Site
from quorate.site.locks import locked_locally

app = typer.Typer(help="List, renew and pin the Python packages of OpenStack. Changes no host.", no_args_is_help=True)


@app.command("list")
def show(file: ClusterFile = DEFAULT_FILE, output: Output = Format.TEXT) -> None:
    """List the locked packages that this site's services need."""
    packages = _needed(Site.open(file)).packages
    if output is Format.JSON:
        terminal.out_json([asdict(each) for each in packages])
    else:
        terminal.out(*(f"{each.name}=={each.version}{'  # pinned' * each.is_pinned}" for each in packages), sep="\n")


@app.command()
def renew(file: ClusterFile = DEFAULT_FILE) -> None:
    """Lock the newest services of the release, and the newest patch release of each library. Pins stay."""
    _change(file, resolving.renew)


@app.command()
def pin(
    versions: Annotated[list[str], typer.Argument(help="The packages.", metavar="NAME==VERSION...")],
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Lock these versions, also for later renewals."""
    _change(file, lambda old: resolving.pin(old, versions))


@app.command()
def unpin(
    names: Annotated[list[str], typer.Argument(help="The packages.", metavar="NAME...")],
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Return pinned packages to the versions of Quorate's own lock."""
    _change(file, lambda old: resolving.unpin(old, names))


@app.command()
def download(file: ClusterFile = DEFAULT_FILE) -> None:
    """Fill this machine's cache, so that `apply` and `upgrade` need no package index."""
    needed = _needed(Site.open(file))
    with progress().phase("Download the packages") as say:
        archives = collecting.collect(needed.lock, needed.packages, say)
    terminal.out(f"{archives[0].parent} has all {len(archives)} packages.")


def _needed(site: Site) -> Environment:
    """That of all hosts together. Raises InputError."""
    cluster, release = site.cluster, RELEASES[site.cluster.openstack]
    if not site.design.releases or not release.environment:
        todo = "`quorate upgrade` installs their updates, and `apt-mark hold` on the hosts pins one."
        raise InputError("all packages of this cluster are Debian's", where=str(site.path), todo=todo)
    projects = {each for name in cluster.all_hosts for each in contents.of_host(cluster, name, release).projects}
    return Environment(lock.of(cluster, release), tuple(sorted(projects)))


def _change(file: Path, resolve: Callable[[Lock], Lock]) -> None:
    """A lock that equals Quorate's own isn't kept, so that the site follows later versions of Quorate."""
    old = _needed(site := Site.open(file))
    with locked_locally(site), progress().phase("Resolve the versions"):
        new = resolve(old.lock)
        path = site.folder / lock.file_name(new.release)
        if new == lock.shipped(new.release):
            path.unlink(missing_ok=True)
        else:
            replace_file(path, new.text.encode())
    if changes := old.manifest.lines(Environment(new, old.projects).manifest):
        terminal.out(*changes, "`quorate upgrade` installs that on the hosts.", sep="\n")
    else:
        terminal.out("No package of this site's services has changed.")
