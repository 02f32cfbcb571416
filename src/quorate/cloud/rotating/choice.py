"""Which secrets a rotation replaces, its effects, and what only the site can change. It needs no host."""

import difflib
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from fnmatch import fnmatchcase

from quorate.cloud.rotating import state
from quorate.credentials import authority, internal
from quorate.credentials.rollover import Stage
from quorate.credentials.secrets import maker
from quorate.errors import InputError
from quorate.live import effects
from quorate.operations import rekeying
from quorate.services.database import mariadb
from quorate.services.parts import ServiceDesign
from quorate.site import Site, holders
from quorate.steps.pacemaker.managed import RELOADED, managed

THEN = "write it into the secret's file, and run `quorate apply`."
OF_THE_SITE = {
    "bmc-*": f"Change the password in the BMC, {THEN}",
    "ceph-*": f"Change the key in Ceph, {THEN} Running servers keep the old key until they migrate or restart.",
    "backup-ssh-key": f"Add a new key on the SSH server, {THEN} Then remove the old key there.",
}
EFFECTS = {
    "tls-ca": "Clients need the new tls/ca.pem after stage 1. So do RADOS Gateways.",
    "identity-admin": "Clients of the user admin need the new clouds.yaml after stage 2.",
    "identity-object-store": "The RADOS Gateways need the new object-store.conf after stage 2.",
    "messaging-openstack": "Your own clients of RabbitMQ need the new password from stage 2 on.",
    "keys-identity-tokens": "The old keys still validate tokens. After a break-in, run `quorate keys revoke` too.",
}
DUE_BEFORE = {Stage.SWITCH: ("tls-ca",), Stage.REVOKE: ("identity-admin", "identity-object-store")}
"""The secrets whose effect is a task for the operator before a stage."""


@dataclass(frozen=True)
class Choice:
    """The secrets that were asked for."""

    names: tuple[str, ...]
    """Those that Quorate replaces."""
    left: Mapping[str, str]
    """The others, each with the way to change it."""


def choose(site: Site, names: Collection[str], nodes: Collection[str], *, everything: bool = False) -> Choice:
    """These secrets, and those that these hosts have had. Raises InputError."""
    known, had = holders.everything(site), holders.read(site)
    _require(names, known, "secret", "`quorate rotate --all --dry-run` lists them.")
    _require(nodes, had, "present or former host", "For a host that left before this release, use `--all`.")
    wanted = known if everything else known & {*names, *(name for node in nodes for name in had[node])}
    confidential = sorted(name for name in wanted if name in names or not name.startswith("ca-"))
    left = {name: why for name in confidential if (why := _left_to_the_site(site, name))}
    if "tls-ca" in wanted and site.authority.public_ca != site.authority.ca:
        left[authority.PREFIX + authority.PUBLIC] = "Get a new certificate from your CA, and revoke the old one."
    return Choice(tuple(name for name in confidential if name not in left), left)


def _require(names: Collection[str], known: Collection[str], noun: str, todo: str) -> None:
    for name in names:
        if name not in known:
            similar = "".join(f"Did you mean `{each}`? " for each in difflib.get_close_matches(name, known, 1))
            raise InputError(f"this cluster has no {noun} `{name}`", todo=similar + todo)


def _left_to_the_site(site: Site, name: str) -> str:
    if name.startswith(internal.PREFIX):
        return ""
    if name.startswith(authority.PREFIX):
        return "" if site.authority.is_own() else "Replace the certificates with new ones from your own CA."
    return _about(name, OF_THE_SITE | rekeying.FIXED) or ("" if maker(name) else f"Get a new value, {THEN}")


def _about(name: str, sentences: Mapping[str, str]) -> str:
    return next((text for pattern, text in sentences.items() if fnmatchcase(name, pattern)), "")


def remarks(names: Collection[str]) -> dict[str, str]:
    """By secret: what clients notice besides restarts."""
    return {name: text for name in names if (text := _about(name, EFFECTS | rekeying.EFFECTS))}


def units(site: Site, names: Collection[str]) -> set[str]:
    """The units that must read these secrets again."""
    files = (file for host in site.design.all_hosts.values() for file in host.files)
    changed = (f for f in files if any(holders.source(site, each) in names for each in holders.named_in([f])))
    return {unit for file in changed for unit in file.restarts}


def restarted_at_last(site: Site, names: Collection[str]) -> ServiceDesign | None:
    """Galera, if its CA changes: a reload adds CAs to those that it trusts, and removes none."""
    database = site.design.services.get(mariadb.NAME)
    return database if database and database.servers and f"{internal.PREFIX}ca" in names else None


def restarts(site: Site, names: Collection[str]) -> list[effects.Effect]:
    """The effects of the restarts on clients."""
    database = restarted_at_last(site, names)
    wanted = {*units(site, names), *(database.units if database else ())} - {*RELOADED}
    found: list[effects.Effect] = []
    for each in (each for each in managed(site.design) if each.unit in wanted):
        found += effects.of_restart(site.design, each.primitive, is_rolling=each.is_cloned and not each.filesystem)
    return effects.by_service(site.design, found)


def offers(site: Site) -> Iterator[str]:
    """The rotations that are due, each a sentence."""
    former = [name for name in holders.read(site) if name not in site.cluster.all_hosts]
    if state.record(site).read():
        yield "A rotation of secrets is unfinished, so the old ones may still be valid. Continue it: quorate rotate"
    elif due := [name for name in former if choose(site, (), [name]).names]:
        yield (
            f"The passwords and certificates that {' and '.join(due)} had in this cluster are still valid. "
            f"Replace them: quorate rotate {' '.join(f'--node {name}' for name in due)}"
        )
