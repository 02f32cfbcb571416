"""`keys`: compares, rotates and revokes the keys of a site. The results are data for JSON."""

import time
from collections.abc import Sequence
from functools import partial
from typing import Any

from quorate.backup.site_settings import save_if_outdated
from quorate.cloud.releasing import present
from quorate.credentials.keyring import STAGED, KeyRing, fingerprint
from quorate.credentials.rollover import OTHER
from quorate.errors import InputError
from quorate.hosts import Hosts
from quorate.hosts.facts import KeysState
from quorate.operations import rotation
from quorate.progress import Progress
from quorate.services import identity
from quorate.services.parts import KeyRepository
from quorate.site import Site
from quorate.site.locks import only_one
from quorate.steps.data import keys


def compare(site: Site) -> list[dict[str, Any]]:
    """All key repositories on all hosts, beside the operator's copy."""

    async def look(hosts: Hosts) -> list[dict[str, Any]]:
        views = [(each, await rotation.inspect_repository(hosts, each)) for each in _chosen(site, ())]
        return [_compared(each, _ring(site, each), view) for each, view in views]

    return site.enter().run(look)


def are_equal(compared: Sequence[dict[str, Any]]) -> bool:
    """Whether all hosts have the operator's keys, by the result of `compare`."""
    return all(standing == keys.Comparison.EQUAL.value for each in compared for standing in each["hosts"].values())


def rotate(site: Site, names: Sequence[str], shown: Progress) -> list[dict[str, Any]]:
    """Rotates these repositories; without names, all of them."""
    _chosen(site, names)  # refuses a wrong name before any connection

    async def turn(hosts: Hosts) -> list[dict[str, Any]]:
        running = await present.read(site, hosts)
        return [await _rotated(running, hosts, each, shown) for each in _chosen(running, names)]

    with only_one(site.enter()):
        done = site.run(turn)
        save_if_outdated(site, shown)
    return done


def revoke(site: Site, shown: Progress) -> dict[str, Any]:
    """Replaces all keys for tokens."""
    (repository,) = _chosen(site, [identity.TOKEN_KEYS])
    save = partial(_save, site, repository)

    async def replace(hosts: Hosts) -> KeyRing:
        with shown.phase(f"Replace all keys of {repository.name}") as say:
            return await rotation.revoke(hosts, repository, _ring(site, repository), save, say)

    with only_one(site.enter()):
        ring = site.run(replace)
        save_if_outdated(site, shown)
    return {"name": repository.name, "primary": ring.primary, "hosts": list(repository.hosts)}


async def renew(site: Site, hosts: Hosts, secrets: Sequence[str], shown: Progress) -> None:
    """For `quorate rotate`: rotates until the primary key is new. That takes two turns, as the staged key is old."""
    for each in (each for each in site.design.keys if each.secret in secrets):
        old = KeyRing.parse(site.secret(OTHER + each.secret)).keys.values()
        while True:
            ring, view = _ring(site, each), await rotation.inspect_repository(hosts, each)
            if ring.keys[ring.primary] not in old and are_equal([_compared(each, ring, view)]):
                break
            await _rotated(site, hosts, each, shown)


async def _rotated(site: Site, hosts: Hosts, repository: KeyRepository, shown: Progress) -> dict[str, Any]:
    save = partial(_save, site, repository)
    with shown.phase(f"Rotate {repository.name}") as say:
        done = await rotation.rotate(hosts, repository, _ring(site, repository), save, time.time(), say)
    return {
        "name": repository.name,
        "resumed": done.resumed,
        "primary": done.ring.primary,
        "removed": list(done.removed),
        "hosts": list(repository.hosts),
    }


def _chosen(site: Site, names: Sequence[str]) -> list[KeyRepository]:
    known = {repository.name: repository for repository in site.design.keys}
    for name in names:
        if name not in known:
            todo = f"name one of: {', '.join(known)}" if known else "the cluster file has no service with keys"
            raise InputError(f"there is no key repository `{name}`", where=str(site.path), todo=todo)
    return [known[name] for name in names or known]


def _ring(site: Site, repository: KeyRepository) -> KeyRing:
    return KeyRing.parse(site.secrets.read(repository.secret))


def _save(site: Site, repository: KeyRepository, ring: KeyRing) -> None:
    site.secrets.replace(repository.secret, ring.render())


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
