"""`quorate keys`: compare and rotate the keys for Identity's tokens and stored credentials on all hosts."""

import asyncio
import time
from typing import Annotated, Any

import typer
from rich.table import Table

from quorate import terminal
from quorate.backup.site_settings import save_if_outdated
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Format, Output
from quorate.credentials.keyring import STAGED, KeyRing, fingerprint
from quorate.errors import InputError
from quorate.hosts import Hosts
from quorate.hosts.facts import KeysState
from quorate.operations import rotation
from quorate.progress import Progress, Silent
from quorate.services import identity
from quorate.services.parts import KeyRepository
from quorate.site import DEFAULT_FILE, Site
from quorate.site.locks import only_one
from quorate.steps.data import keys
from quorate.terminal.styled import Screen, red

app = typer.Typer(help="Compare and rotate the keys of the Identity service.", no_args_is_help=True)


Names = Annotated[
    list[str] | None, typer.Argument(help="The key repositories to rotate. Default: all.", metavar="[NAME]...")
]


@app.command()
def show(file: ClusterFile = DEFAULT_FILE, output: Output = Format.TEXT) -> None:
    """Compare the keys on all hosts with the operator's copy, by hash.

    Exit status 0: the keys are the same on all hosts.
    1: at least one host differs.
    """
    site = Site.open(file).enter()
    repositories = _chosen(site, None)

    async def look() -> list[dict[str, KeysState | None]]:
        async with site.hosts() as hosts:
            return [await rotation.inspect_repository(hosts, repository) for repository in repositories]

    found = [
        _compared(repository, _ring(site, repository), view)
        for repository, view in zip(repositories, asyncio.run(look()), strict=True)
    ]
    if output is Format.JSON:
        terminal.out_json(found)
    else:
        console = Screen()
        for each in found:
            console.print(_table(each))
    whole = all(standing == keys.Comparison.EQUAL.value for each in found for standing in each["hosts"].values())
    raise typer.Exit(0 if whole else 1)


@app.command()
def rotate(names: Names = None, file: ClusterFile = DEFAULT_FILE, output: Output = Format.TEXT) -> None:
    """Make the staged key the primary key and stage a new one. All tokens stay valid on all hosts."""
    site = Site.open(file)
    repositories = _chosen(site, names)
    shown = Silent() if output is Format.JSON else progress()

    async def turn() -> list[dict[str, Any]]:
        async with site.enter().hosts() as hosts:
            return [await _rotated(site, hosts, repository, shown) for repository in repositories]

    with only_one(site):
        done = asyncio.run(turn())
        save_if_outdated(site, shown)
    if output is Format.JSON:
        terminal.out_json(done)
        return
    for each in done:
        what = "completed an interrupted rotation" if each["resumed"] else "rotated"
        terminal.out(f"{each['name']}: {what}; key {each['primary']} is the primary key on {', '.join(each['hosts'])}")


@app.command()
def revoke(file: ClusterFile = DEFAULT_FILE, output: Output = Format.TEXT) -> None:
    """Replace all keys for tokens at once, because one may have leaked. Every user has to log in again."""
    site = Site.open(file)
    (repository,) = _chosen(site, [identity.TOKEN_KEYS])
    shown = Silent() if output is Format.JSON else progress()

    def save(ring: KeyRing) -> None:
        site.secrets.replace(repository.secret, ring.render())

    async def replace() -> KeyRing:
        async with site.enter().hosts() as hosts:
            with shown.phase(f"Replace all keys of {repository.name}") as say:
                return await rotation.revoke(hosts, repository, _ring(site, repository), save, say)

    with only_one(site):
        ring = asyncio.run(replace())
        save_if_outdated(site, shown)
    if output is Format.JSON:
        terminal.out_json({"name": repository.name, "primary": ring.primary, "hosts": list(repository.hosts)})
    else:
        terminal.out(
            f"{repository.name}: all keys are new on {', '.join(repository.hosts)}. Every user has to log in again."
        )


async def _rotated(site: Site, hosts: Hosts, repository: KeyRepository, shown: Progress) -> dict[str, Any]:
    def save(ring: KeyRing) -> None:
        site.secrets.replace(repository.secret, ring.render())

    with shown.phase(f"Rotate {repository.name}") as say:
        done = await rotation.rotate(hosts, repository, _ring(site, repository), save, time.time(), say)
    return {
        "name": repository.name,
        "resumed": done.resumed,
        "primary": done.ring.primary,
        "removed": list(done.removed),
        "hosts": list(repository.hosts),
    }


def _chosen(site: Site, names: list[str] | None) -> list[KeyRepository]:
    known = {repository.name: repository for repository in site.design.keys}
    for name in names or ():
        if name not in known:
            todo = f"name one of: {', '.join(known)}" if known else "the cluster file has no service with keys"
            raise InputError(f"there is no key repository `{name}`", where=str(site.path), todo=todo)
    return [known[name] for name in names or known]


def _ring(site: Site, repository: KeyRepository) -> KeyRing:
    return KeyRing.parse(site.secrets.read(repository.secret))


def _compared(repository: KeyRepository, ring: KeyRing, view: dict[str, KeysState | None]) -> dict[str, Any]:
    """One repository on all hosts: each key, by number and hash, with the hosts that have it."""
    hosts = {name: {n: key.sha256 for n, key in found.keys.items()} if found else {} for name, found in view.items()}
    wanted = ring.hashes()
    pairs = sorted({*wanted.items(), *(pair for held in hosts.values() for pair in held.items())})
    return {
        "name": repository.name,
        "path": repository.path,
        "keys": [
            {
                "number": number,
                "use": _use(number, ring),
                "hash": fingerprint(sha256),
                "operator": wanted.get(number) == sha256,
                "hosts": [name for name, held in hosts.items() if held.get(number) == sha256],
            }
            for number, sha256 in pairs
        ],
        "hosts": {name: keys.compare(ring, found).value for name, found in view.items()},
    }


def _use(number: int, ring: KeyRing) -> str:
    if number == STAGED:
        return "staged"
    return "primary" if number == ring.primary else "reads"


def _table(found: dict[str, Any]) -> Table:
    table = Table("Key", "Use", "SHA-256", "Operator", "Hosts", box=None, title=f"{found['name']}: {found['path']}")
    for key in found["keys"]:
        operator = "yes" if key["operator"] else red("no")
        everywhere = len(key["hosts"]) == len(found["hosts"])
        hosts = ", ".join(key["hosts"]) or "none"
        shown = hosts if everywhere and key["operator"] else red(hosts)
        table.add_row(str(key["number"]), key["use"], key["hash"], operator, shown)
    return table
