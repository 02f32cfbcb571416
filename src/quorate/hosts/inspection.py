"""The state of many hosts. `node/inspection/host.py` runs on each, in parallel, and collects all requested facts in one
round trip.
"""

import asyncio
import dataclasses
import json
import re
from collections.abc import Iterable, Mapping
from typing import Any

from quorate import node
from quorate.errors import HostError
from quorate.hosts.errors import NotRoot, PythonMissing
from quorate.hosts.facts import (
    Clock,
    CommandOutput,
    DeviceState,
    DrbdState,
    FileState,
    GaleraState,
    HostState,
    KeysState,
    LogicalVolume,
    Login,
    Lvm,
    OwnFile,
    Release,
    Request,
    Revisions,
    SqlState,
    SystemIds,
    UnitState,
    VolumeGroup,
)
from quorate.hosts.ssh import Host, Hosts

PROGRAM = node.program("inspection/host")
ALWAYS = ("hostname", "free", "boot", "packages", "addresses", "modules")
"""The fields of `HostState` that each answer has in their final form. An answer may lack those of `OPTIONAL`."""
OPTIONAL = (
    *("interfaces", "listeners", "unreachable", "corosync_nodes", "routed_to", "time"),
    *("mounted", "folders", "texts", "reports", "reserves", "galera_aside"),
)


def states_of(answers: Mapping[str, HostState | HostError]) -> dict[str, HostState]:
    """The answers of `inspect_hosts` without its errors."""
    return {name: answer for name, answer in answers.items() if isinstance(answer, HostState)}


async def inspect_hosts(hosts: Hosts, requests: Mapping[str, Request]) -> dict[str, HostState | HostError]:
    """Inspects all hosts in `requests` in parallel. A failed inspection gives its HostError."""

    async def one(name: str, request: Request) -> HostState | HostError:
        try:
            return await inspect_host(hosts, name, request)
        except HostError as error:
            return error

    answers = await asyncio.gather(*(one(name, request) for name, request in requests.items()))
    return dict(zip(requests, answers, strict=True))


async def inspect_host(hosts: Hosts, name: str, request: Request) -> HostState:
    """Inspects one host. Without python3 on it, the state has only `python` and `release`.

    Raises:
        HostError: the host can't be reached, the user isn't root, or the inspection failed.
    """
    host = await hosts.host(name)
    try:
        answer, logins = await asyncio.gather(
            host.python(PROGRAM, request.as_json()), _try_logins(host, sorted(request.logins))
        )
    except PythonMissing:
        text = (await host.run("cat", "/etc/os-release", check=False)).stdout
        pairs = dict(line.replace('"', "").partition("=")[::2] for line in text.splitlines())
        found = Release(pairs.get("ID", ""), pairs.get("VERSION_ID", ""), pairs.get("PRETTY_NAME", ""))
        return HostState(name, python=False, release=found)
    if answer["uid"] != 0:
        raise NotRoot(name)
    return dataclasses.replace(host_state(name, answer), logins=logins)


async def _try_logins(host: Host, logins: list[Login]) -> dict[tuple[str, str], bool | str]:
    """Tests passwords. A separate program gets them and runs beside the inspection, because services answer slowly."""
    if not logins:
        return {}
    program = node.program("inspection/logins")
    answers = await host.python(program, [dataclasses.asdict(login) for login in logins])
    return {
        (login.service, login.name): answer for login, answer in zip(logins, answers, strict=True) if answer is not None
    }


def host_state(host: str, answer: Mapping[str, Any]) -> HostState:
    """Converts a node's answer."""
    return HostState(
        host,
        **{name: answer[name] for name in ALWAYS},
        **{name: answer[name] for name in OPTIONAL if name in answer},
        release=Release(**answer["release"]),
        files={path: FileState(**found) if found else None for path, found in answer["files"].items()},
        units={name: UnitState(**found) for name, found in answer["units"].items()},
        devices={path: _device(found) if found else None for path, found in answer["devices"].items()},
        lvm=_lvm(answer["lvm"]) if answer["lvm"] is not None else None,
        drbd_version=answer["drbd"]["version"],
        drbd={int(minor): DrbdState(**found) for minor, found in answer["drbd"]["devices"].items()},
        drbd_hosts={name: frozenset(hosts) for name, hosts in answer.get("drbd_hosts", {}).items()},
        pending=frozenset(answer["pending"]),
        outputs={word: CommandOutput(**found) for word, found in answer["said"].items()},
        corosync_addresses={name: tuple(each) for name, each in answer.get("corosync_addresses", {}).items()},
        sql=_sql(answer["sql"]) if answer.get("sql") is not None else None,
        revisions={
            folder: Revisions(frozenset(found["known"]), frozenset(found["beneath"]))
            for folder, found in answer.get("revisions", {}).items()
        },
        keys={path: _keys(found) if found else None for path, found in answer.get("keys", {}).items()},
        clock=Clock(**answer["clock"]) if answer.get("clock") else None,
        lines=frozenset((path, pattern) for path, pattern in answer.get("lines", ())),
        members=tuple(sorted(answer.get("members", ()))),
        streams=tuple(answer.get("streams", ())),
        leaderless=answer.get("leaderless", 0),
        broker_users=answer.get("broker_users"),
        galera=_galera(answer["galera"]) if answer.get("galera") else None,
        numbers=SystemIds(**answer.get("numbers", {})),
        own={
            path: OwnFile(_names(each["sql"]), _names(each["identity"]), _names(each["domains"]))
            for path, each in answer.get("own", {}).items()
        },
    )


def _galera(found: Mapping[str, Any]) -> GaleraState:
    waits, unknown = found.get("waits", ""), tuple(found.get("unknown", ()))
    position = (found.get("cluster", ""), found.get("change"))
    return GaleraState(found["healthy"], found["state"], waits, unknown, found.get("members", 0), *position)


def _keys(found: Mapping[str, Any]) -> KeysState:
    keys = {int(number): FileState(**key) for number, key in found["keys"].items() if key}
    return KeysState(found["mode"], found["owner"], found["group"], keys)


def _names(found: Iterable[str]) -> tuple[str, ...]:
    """Names of accounts. They become part of SQL statements, so a compromised host must not choose them freely."""
    return tuple(name for name in found if re.fullmatch(r"\w+", name))


def _sql(found: Mapping[str, Any]) -> SqlState:
    if "error" in found:
        return SqlState(error=found["error"])
    rows: dict[str, list[list[Any]]] = {}
    for word, *values in found["rows"]:
        rows.setdefault(word, []).append(values)
    revisions: dict[str, set[str]] = {}
    for schema, revision in rows.get("revision", ()):
        revisions.setdefault(schema, set()).add(revision)
    return SqlState(
        databases=frozenset(name for (name,) in rows.get("database", ())),
        aside=frozenset(name for (name,) in rows.get("aside", ())),
        accounts={name: (plugin, hash_) for name, plugin, hash_ in rows.get("account", ())},
        old_passwords={name: tuple(hashes) for name, hashes in rows.get("old", ()) if hashes},
        encrypted=frozenset(name for (name,) in rows.get("encrypted", ())),
        grants=frozenset((account, schema) for account, schema in rows.get("grant", ())),
        revisions={schema: frozenset(known) for schema, known in revisions.items()},
        unfinished=frozenset(name for (name,) in rows.get("unfinished", ())),
        variables={name.lower(): value for name, value in rows.get("variable", ())},
        regions=frozenset(region for (region,) in rows.get("region", ())),
        services={id_: (type_, name or "", bool(on)) for id_, type_, name, on in rows.get("service", ())},
        endpoints=frozenset(
            (service, interface, region, url)
            for service, interface, region, url, enabled in rows.get("endpoint", ())
            if enabled
        ),
        mappings={(id_, kind, issuer): json.loads(rules) for id_, kind, issuer, rules in rows.get("mapping", ())},
        projects=frozenset(name for (name,) in rows.get("project", ())),
        roles=frozenset((account, project, role) for account, project, role in rows.get("role", ())),
        administrators=frozenset((account, domain, role) for account, domain, role in rows.get("administrator", ())),
        not_exempt=frozenset((account, domain) for account, domain in rows.get("not exempt", ())),
        second_passwords={(name, domain): hash_ for name, domain, hash_ in rows.get("second password", ())},
        cells={
            (schema, name or ""): (id_, database, transport)
            for schema, name, id_, database, transport in rows.get("cell", ())
        },
        hypervisors={host: bool(is_up) for host, is_up in rows.get("hypervisor", ())},
        reported=dict(rows.get("reported", ())),
        servers=dict(rows.get("servers", ())),
        cinder=frozenset(program for (program,) in rows.get("cinder", ())),
        volume_types=dict(rows.get("volume type", ())),
        declared_types=frozenset(name for (name,) in rows.get("declared type", ())),
        used_types=frozenset(name for (name,) in rows.get("used type", ())),
        idle_backends=frozenset(host for (host,) in rows.get("idle backend", ())),
        releases={row[0]: row[1] for row in rows.get("release", ())},
        unfilled=frozenset(name for (name,) in rows.get("unfilled", ())),
        zones=dict(rows.get("zone", ())),
        mapped=frozenset(host for (host,) in rows.get("mapped", ())),
    )


def _device(found: Mapping[str, Any]) -> DeviceState:
    fields: dict[str, Any] = {key: tuple(each) if isinstance(each, list) else each for key, each in found.items()}
    return DeviceState(**fields)


def _lvm(found: Mapping[str, Any]) -> Lvm:
    if "error" in found:
        return Lvm(error=found["error"])
    return Lvm(
        groups={
            name: VolumeGroup(
                tags=frozenset(group["tags"]),
                free=group["free"],
                volumes={
                    volume: LogicalVolume(each["bytes"], frozenset(each["tags"]), each["active"])
                    for volume, each in group["volumes"].items()
                },
            )
            for name, group in found["groups"].items()
        },
    )
