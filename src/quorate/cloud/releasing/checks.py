"""What precedes an upgrade, and all of its dry run.

The checks are the new release's own code, so its environment is installed first. No service uses it yet.
"""

import asyncio
import os
import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field, replace
from functools import partial

from quorate.backup import failures
from quorate.cloud import applying, health
from quorate.cloud.releasing.present import with_releases
from quorate.cloud.releasing.stages import Route, Stage
from quorate.cloud.rotating import state
from quorate.converge import Phase
from quorate.converge.apply import run
from quorate.design.model import Design
from quorate.errors import Refused
from quorate.hosts import Hosts, Result
from quorate.hosts.inspection import inspect_host
from quorate.hosts.turns import in_turns
from quorate.live import effects
from quorate.live.effects import Effect, Kind
from quorate.live.releases import Standing
from quorate.progress import Progress
from quorate.services.blocks import node_programs
from quorate.services.compute import hypervisor
from quorate.services.network import chassis
from quorate.services.parts import Schema
from quorate.site import Site
from quorate.steps.data.migrations import Migrate
from quorate.steps.host import environment, own_settings
from quorate.steps.pacemaker.together import RestartTogether
from quorate.steps.removal import departed, departed_compute_nodes

INCLUDED = (
    *(Phase.NETWORKS, Phase.SETTINGS, Phase.FENCING, Phase.STORES),
    *(Phase.FILES, Phase.UNITS, Phase.ADDRESSES, Phase.IDENTITY, Phase.RESTARTS, Phase.OFFERINGS),
)
"""Other changes that an upgrade can include: tests, and files with their restarts."""
CONFIGURATIONS = {
    name: f"/etc/{name}/{name}.conf"
    for name in ("keystone", "placement", "cinder", "barbican", "nova", "neutron", "octavia", "heat")
} | {"glance": "/etc/glance/glance-api.conf"}
"""By project with a command `NAME-status`. Its database has the same name."""
ROW = re.compile(r"Check: (.*?) Result: (\w+) Details: (.*?) \+--")
IRRELEVANT = ("Worker counts configured", "OVN support for BM provisioning over IPv6 check")
"""Checks of Neutron that warn in every cloud. uWSGI has its own number of processes, and there is no Ironic."""
TIMEOUT = 900.0
MIGRATION = 20.0
"""Expected seconds for the migration of small tables."""
FIRST_START = {hypervisor.COMPUTE: 45.0, chassis.METADATA: 45.0}
"""Expected seconds for the restart of a compute node's programs, which load the new release side by side."""


@dataclass
class Findings:
    """Blockers and warnings are sentences."""

    blockers: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    effects: list[Effect] = field(default_factory=list)


async def examine(
    site: Site, route: Route, standing: Standing, backup_hosts: Collection[str], shown: Progress, hosts: Hosts
) -> Findings:
    """Raises QuorateError."""
    found = Findings()
    if not standing.goal:
        with shown.phase("Compare the hosts with the cluster file"):
            found.blockers += await _unready(with_releases(site, route.old.name, {}), hosts)
    for name in () if standing.is_final else backup_hosts:
        if missing := " ".join(await failures.missing_programs(await hosts.host(name))):
            found.blockers.append(f"{name}: the backup needs `apt install {missing}` there. Or add `--no-backup`.")
    if found.blockers:
        return found
    special = (name for name, each in site.cluster.compute_nodes.items() if each.settings)
    names = dict.fromkeys((*site.design.hosts, *special))
    await install(site, names, shown, hosts)
    with shown.phase(f"Run the checks of OpenStack {route.new.name}") as say:
        await in_turns(hosts, names, partial(_settings, site, hosts, found))
        schemas = enumerate(each for each in site.design.schemas if each.name in CONFIGURATIONS)
        places = [(each.hosts[number % len(each.hosts)], each) for number, each in schemas]

        async def on(name: str) -> None:
            for schema in (each for host, each in places if host == name):
                say(f"{schema.name}: {judge(schema.name, await _status(hosts, name, schema), found)}")

        await asyncio.gather(*map(on, site.design.hosts))
    with shown.phase("Predict the effects"):
        preview = await applying.preview(site, partial(route.steps, Stage(tuple(site.design.releases))))
    services = [service for stage in route.remaining(site.design, standing) for service in stage.services]
    found.effects = effects.by_service(site.design, _effects(site.design, route, services, preview))
    return found


async def install(site: Site, names: Collection[str], shown: Progress, hosts: Hosts) -> None:
    """Installs the software of the cluster file's release beside the present one."""

    async def one(name: str) -> None:
        role = site.design.hosts.get(name) or site.design.compute_hosts[name]
        for step in environment.steps(site.cluster, site.design, role):
            view = {name: await inspect_host(hosts, name, step.requests()[name])}
            if step.differs(view):
                await run(step, hosts, view, say)

    with shown.phase(f"Install OpenStack {site.cluster.openstack} beside the present release") as say:
        await in_turns(hosts, names, one)


async def _unready(old: Site, hosts: Hosts) -> list[str]:
    first = f"With `openstack: {old.cluster.openstack}` in the cluster file, run"
    if state.record(old).read():
        return [f"A rotation of secrets is unfinished. {first} `quorate rotate` first."]
    if missing := (await health.look(old, hosts, twice=True)).missing:
        return missing
    preview = await applying.preview(old)
    removals = (departed.__name__, departed_compute_nodes.__name__)  # that of an unreachable host stays due
    for step in (each.planned.step for each in preview.prospects):
        if step.phase not in INCLUDED and type(step).__module__ not in removals:
            return [f"Another change is due: {step.title}. {first} `quorate apply` first."]
    return preview.warnings if preview.would_fail else []


async def _settings(site: Site, hosts: Hosts, found: Findings, name: str) -> None:
    def warn(line: str) -> None:
        found.warnings.append(line.removeprefix(f"{name}: warning: "))

    for step in own_settings.steps(site.design.all_hosts[name], site.secret):
        # `apply` tolerates a value that the present file has. Here that proves nothing.
        as_new = replace(step.file, request={**step.file.request, "path": os.devnull})
        try:
            await replace(step, file=as_new).do(hosts, {}, warn)
        except Refused as error:
            found.blockers.append(f"{step.file.path}: {error.what}. Correct `settings` in the cluster file.")


async def _status(hosts: Hosts, name: str, schema: Schema) -> Result:
    command = (f"{schema.name}-status", "--config-file", CONFIGURATIONS[schema.name], "upgrade", "check")
    under = ("env", "--chdir=/", *node_programs.as_user(schema.user, schema.release), "LANGUAGE=C")
    return await (await hosts.host(name)).run(*command, under=under, timeout=TIMEOUT, check=False)


def judge(project: str, done: Result, found: Findings) -> str:
    """Adds the results of `PROJECT-status upgrade check`, and returns a summary.

    Not all of these tools print JSON. And their exit status 1 may be a warning or a crash.
    """
    if not (rows := ROW.findall(" ".join(done.stdout.replace("|", " ").split()))):
        last = (done.stdout.strip() or done.stderr.strip()).rpartition("\n")[2]
        found.blockers.append(f"`{project}-status upgrade check` has failed with status {done.status}: {last}")
        return "no result"
    rows = [row for row in rows if row[0] not in IRRELEVANT]
    problems = [row for row in rows if row[1] != "Success"]
    for check, result, details in problems:
        (found.warnings if result == "Warning" else found.blockers).append(f"{project}: {check}: {details}")
    return f"{len(rows) - len(problems)} of {len(rows)} checks passed"


def of_restarts(design: Design, services: Collection[str], stopped: Collection[str] = ()) -> Iterator[Effect]:
    """The effects of a new start of these services. `stopped` has resources that stop on all hosts."""
    units = {unit for name in services for unit in design.services[name].units}
    for each in RestartTogether(design, ()).programs:
        if each.unit in units:
            is_rolling = each.is_cloned and not each.filesystem and each.resource not in stopped
            yield from effects.of_restart(design, each.primitive, is_rolling=is_rolling)


def _effects(design: Design, route: Route, services: Collection[str], preview: applying.Preview) -> Iterator[Effect]:
    stopped: list[str] = []
    for each in preview.prospects:
        if isinstance(step := each.planned.step, Migrate) and each.effects:
            stopped += step.schema.clones
            why = "its tables change, which takes longer for large ones"
            yield from (replace(effect, seconds=MIGRATION, why=why) for effect in each.effects)
        else:
            yield from (replace(one, seconds=FIRST_START.get(one.service, one.seconds)) for one in each.effects)
    yield from of_restarts(design, services, stopped)
    yield from (Effect(name, Kind.ROLLING_RESTART, why=why) for name, why in route.remarks.items() if name in services)
