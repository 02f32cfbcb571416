"""Takes the hosts through the stages of a rotation. Each stage is an ordinary `apply` with other secrets.

A stage is complete only if all hosts have its files, and all programs have read them. Otherwise the next stage would
lock some of them out.
"""

import asyncio
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from quorate.backup.site_settings import save_if_outdated
from quorate.cloud import applying, keys
from quorate.cloud.rotating import choice, state
from quorate.cloud.rotating.state import Rotation
from quorate.credentials.rollover import Stage
from quorate.errors import Refused
from quorate.hosts import Hosts, pacemaker
from quorate.hosts.facts import Request
from quorate.hosts.inspection import inspect_host
from quorate.live import releases
from quorate.operations import rekeying, routine
from quorate.progress import Progress, Say
from quorate.site import Site, clouds, gateways, holders
from quorate.site.locks import only_one
from quorate.steps.pacemaker.managed import managed
from quorate.steps.pacemaker.restarts import RestartManaged, restart_at_once
from quorate.steps.removal import departed, departed_compute_nodes
from quorate.steps.step import View

TITLES = {
    Stage.TRUST: "all hosts accept the new secrets too",
    Stage.SWITCH: "all hosts use the new secrets",
    Stage.REVOKE: "all hosts reject the old secrets",
}


def pending(site: Site, names: tuple[str, ...]) -> Rotation:
    """The unfinished rotation, or a new one. Raises Refused if the unfinished one lacks some of these secrets."""
    found = state.record(site).read()
    if found and not {*names} <= {*found.names}:
        what = f"the rotation of {', '.join(found.names)} is unfinished"
        raise Refused(what, means="Nothing was changed.", todo="Finish it first: `quorate rotate`, without names.")
    return found or Rotation(names)


def run(site: Site, names: tuple[str, ...], shown: Progress, proceed: Callable[[Stage], bool]) -> Stage:
    """Begins or continues a rotation, and returns its last complete stage. `proceed` is asked between two stages.

    Raises QuorateError.
    """
    with only_one(site):
        rotation = pending(site, names)
        site.run(lambda hosts: releases.require(hosts, site.cluster, site.design))
        if not state.record(site).read():
            with shown.phase("Compare the hosts with the cluster file"):
                _require_applied(asyncio.run(applying.preview(site)))
        while True:
            stage = rotation.stage
            shown.note(f"Stage {stage} of {len(Stage)}: {TITLES[stage]}")
            state.prepare(site, rotation)
            save_if_outdated(site, shown)  # before any data depends on a new key
            clouds.write(site)
            gateways.write(site)
            site.run(partial(_stage, site, rotation, shown))
            if stage is Stage.REVOKE:
                holders.note(site, rotation.names)
                state.record(site).path.unlink()
            else:
                state.record(site).write(rotation := replace(rotation, stage=Stage(stage + 1)))
            if stage is Stage.REVOKE or not proceed(rotation.stage):
                save_if_outdated(site, shown)
                return stage


def _require_applied(preview: applying.Preview) -> None:
    """Other changes would have effects that weren't announced. The removal of an unreachable host stays due."""
    removals = (departed.__name__, departed_compute_nodes.__name__)
    due = [each.planned.step.title for each in preview.prospects if type(each.planned.step).__module__ not in removals]
    if due or preview.would_fail:
        raise Refused(
            f"the hosts differ from the cluster file, or some can't be checked: {[*due, *preview.warnings][0]}",
            means="Nothing was changed. All hosts must take part in a rotation.",
            todo="Remove lost hosts from the cluster file. Run `quorate apply`, and then this command again.",
        )


async def _stage(site: Site, rotation: Rotation, shown: Progress, hosts: Hosts) -> None:
    names, stage = rotation.names, rotation.stage
    with shown.phase("Prepare the hosts") as say:
        await rekeying.before_apply(site, hosts, stage, names, say)
    if stage is Stage.SWITCH:
        await keys.renew(site, hosts, names, shown)
    outcome = await applying.bring_about(site, shown)
    with shown.phase("Complete the stage") as say:
        if reasons := applying.failures(outcome.compute_failures) or await _restart_the_rest(site, hosts, names, say):
            listed = "".join(f"\n  - {each}" for each in (*reasons, *outcome.notices))
            raise Refused(
                f"stage {stage} of the rotation isn't complete:{listed}",
                means="The cloud keeps working. Old secrets may still be valid.",
                todo="Solve this. Then continue: quorate rotate",
            )
        await rekeying.after_apply(site, hosts, stage, names, say)
        if stage is Stage.REVOKE and (database := choice.restarted_at_last(site, names)):
            await (await routine.restart(hosts, site.design, database)).do(say)
            await routine.wait_for_services(hosts, site.design, say)


async def _restart_the_rest(site: Site, hosts: Hosts, names: tuple[str, ...], say: Say) -> list[str]:
    """Does the announced restarts that `apply` leaves to the operator. Returns the impossible ones."""
    units = choice.units(site, names)
    programs = [each for each in managed(site.design) if each.unit in units]
    paths = frozenset(path for each in programs for files in each.files.values() for path in files)
    request = Request(files=paths, units=frozenset(each.unit for each in programs)) | pacemaker.STATUS_AND_CIB

    async def look() -> View:
        return {name: await inspect_host(hosts, name, request) for name in site.design.hosts}

    view = await look()
    for each in programs:
        if (due := each.outage_hosts(view)) and not each.postponed(view):
            say(f"restarting {each.resource}")
            if each.is_cloned:
                await RestartManaged(each).restart(hosts, due, say)
            else:
                await restart_at_once(await hosts.host(due[0]), each.resource)
            await routine.wait_for_services(hosts, site.design, say)
            view = await look()
    return [f"{each.unit} on {host} hasn't restarted." for each in programs for host in each.outdated(view)]
