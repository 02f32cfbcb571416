"""A converged cluster with API services, as its inspection would find it. Tests change one thing in it."""

import dataclasses
from collections.abc import Mapping

from quorate.cluster.loading import load
from quorate.cluster.model import REGION, Cluster
from quorate.converge import plan
from quorate.converge.plan import steps
from quorate.credentials.keyring import KeyRing
from quorate.design import work_out
from quorate.design.model import Design
from quorate.hosts.facts import CommandOutput, FileState, HostState, KeysState, Revisions, SqlState, UnitState
from quorate.services.parts import Account
from quorate.steps.data.databases import PLUGIN, password_hash
from quorate.steps.step import Phase, Step

from .settled import MONITOR

FILE = b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: , messaging: , identity: , image: }\n"
CLUSTER: Cluster = load(FILE, "lab.yaml")
DESIGN: Design = work_out(CLUSTER)
RING = KeyRing.new()
BEGUN, WRITTEN, STARTED, LATER = 1.0, 2.0, 3.0, 4.0
"""Moments: a file is written, then its unit started."""
OWN_PHASES = (Phase.SCHEMAS, Phase.MIGRATIONS, Phase.IDENTITY, Phase.CATALOGUE, Phase.RESTARTS)


def secret(name: str) -> bytes:
    return RING.render() if name.startswith("keys-") else f"the secret {name.removeprefix('other-')}".encode()


STEPS: tuple[Step, ...] = steps(DESIGN, secret)


def settled() -> dict[str, HostState]:
    sql = SqlState(
        databases=frozenset(schema.name for schema in DESIGN.schemas),
        accounts={schema.name: (PLUGIN, password_hash(secret(schema.secret))) for schema in DESIGN.schemas},
        grants=frozenset((schema.name, schema.name) for schema in DESIGN.schemas),
        revisions={schema.name: frozenset({"latest"}) for schema in DESIGN.schemas},
        regions=frozenset({REGION}),
        services={each.name: (each.type, each.name, True) for each in DESIGN.endpoints},
        endpoints=frozenset(
            (each.name, interface, REGION, url) for each in DESIGN.endpoints for interface, url in each.urls.items()
        ),
        projects=frozenset({"admin", Account.project}),
        roles=frozenset(
            {("admin", "admin", "admin")}
            | {(account.name, Account.project, role) for account in DESIGN.accounts for role in account.roles}
        ),
    )
    return {name: _host(name, sql if name == "ctl1" else None) for name in DESIGN.hosts}


def _host(name: str, sql: SqlState | None) -> HostState:
    host = DESIGN.hosts[name]
    folders = [folder for schema in DESIGN.schemas for folder in schema.revisions]
    keys = {number: FileState(hash_, 0o400, "keystone", "keystone") for number, hash_ in RING.hashes().items()}
    return HostState(
        name,
        files={file.path: FileState("", file.mode, file.owner, file.group, WRITTEN) for file in host.files},
        units={unit.name: UnitState("loaded", "enabled", "active", False, STARTED, LATER) for unit in host.units},
        outputs={"crm_mon": CommandOutput(0, MONITOR, "")},
        sql=sql,
        revisions=dict.fromkeys(folders, Revisions(frozenset({"first", "latest"}), frozenset({"first"}))),
        keys={each.path: KeysState(0o700, "keystone", "keystone", keys) for each in DESIGN.keys},
    )


def due(view: Mapping[str, HostState]) -> list[str]:
    """The steps that are due in the phases for API services."""
    return [
        f"{each.step.host or 'cluster'}: {each.step.title} ({each.why})"
        for phase in OWN_PHASES
        for each in plan.differing(STEPS, view, phase)
    ]


def with_file(host: str, path: str, written: float) -> dict[str, HostState]:
    view = settled()
    found = view[host].files[path]
    assert found
    files = {**view[host].files, path: dataclasses.replace(found, written=written)}
    return {**view, host: dataclasses.replace(view[host], files=files)}
