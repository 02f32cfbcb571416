"""The steps of a drill in which the first server leaves its compute node."""

import contextlib
import time
from dataclasses import replace

from quorate import live
from quorate.drill.audit import fencing
from quorate.drill.faults import Fencing
from quorate.drill.faults.targets import SERVER, Target
from quorate.drill.prediction.forecast import Fate, Forecast, Snapshot, predict
from quorate.drill.run.lasting import Steady
from quorate.drill.server.first import HOST, ROW
from quorate.drill.spec import Drill
from quorate.errors import Refused
from quorate.hosts.waiting import until
from quorate.live import State, protection
from quorate.openstack_api import Failed
from quorate.openstack_api.client import Cloud
from quorate.progress import Progress
from quorate.services import compute
from quorate.services.identity import ADMIN_SECRET

POWER_OFF = 5.0
"""Seconds in which a node loses its power after the request."""


async def located(drill: Drill, progress: Progress) -> Drill:
    """The drill with the present node of the first server."""
    if not (drill.server and drill.cluster.evacuation):
        return drill
    return replace(drill, server=replace(drill.server, host=await _host(drill, progress, 0)))


async def require_protected(drill: Drill, target: Target, state: State) -> None:
    """Raises Refused unless the first server is on the target, and `status` counts it as protected."""
    assert drill.server
    if target.nodes != (drill.server.host,):
        raise Refused(
            f"the first server is on {drill.server.host}", where=f"--on {drill.on}", todo=f"Use `--on {SERVER}`."
        )
    found = await protection.recount(drill.hosts, state.active.get(compute.NAME))
    if why := " ".join(found.missing) or found.unprotected.get(drill.server.id):
        raise Refused(f"the first server isn't protected: {why}", todo="docs/evacuation.md lists the conditions.")


def forecast(drill: Drill, target: Target, state: State) -> Forecast:
    """The graph's prediction for the services, with that for the node and its server."""
    found = predict(drill.cluster, drill.design, target.nodes, state.active)
    fates, why = (
        {**{name: found.fates[name] for name in drill.probed()}, ROW: Fate.MOVES},
        {**found.why, ROW: "takeover: it is evacuated"},
    )
    return replace(found, lost=target.nodes, fenced=target.nodes, fates=fates, why=why)


async def observe(drill: Drill, injected: float, steady: Steady, problems: list[str], progress: Progress) -> Snapshot:
    """Waits until the server answers on another node."""

    async def is_fenced() -> bool:
        return bool(fencing.requests_since(drill.bmcs, list(drill.design.all_hosts), injected))

    with progress.phase("The first server starts on another node") as say:
        # A server without its storage answers until then. Nova is asked last, because that would delay the server.
        if drill.fault.fencing is Fencing.REQUIRED:
            await until(is_fenced, drill.patience, every=1)
        await steady(time.time() + POWER_OFF, drill.patience, (ROW,))
        say(f"Nova has it on {(host := await _host(drill, progress, drill.patience))}")
        problems.extend(await steady(time.time(), drill.patience, (ROW, *drill.probed())))
    fenced = tuple(fencing.requests_since(drill.bmcs, list(drill.design.all_hosts), injected))
    active = (await live.read(drill.hosts, drill.design)).active
    return Snapshot(lost=fenced, fenced=fenced, serving={**active, ROW: host}, healed=time.time())


async def await_clean(drill: Drill, seen: Snapshot) -> list[str]:
    """Waits until the server's old node is enabled again. Returns a sentence if it isn't, or still has the server."""
    assert drill.server
    server = drill.server

    async def is_clean() -> bool:
        found = await protection.look(drill.hosts, seen.serving.get(compute.NAME))
        if found.missing or found.running is None:
            return False
        return (
            server.id
            not in (await (await drill.hosts.host(server.host)).run("virsh", "list", "--all", "--uuid")).stdout
        )

    if await until(is_clean, drill.patience, every=2):
        return []
    return [f"{server.host} wasn't enabled without the first server within {drill.patience:g} s"]


async def _host(drill: Drill, progress: Progress, patience: float) -> str:
    """The server's node in Nova, as soon as it is a new one. Otherwise the known one."""
    assert drill.server
    server, host = drill.server, drill.server.host
    cloud = Cloud(drill.design.services, drill.secret(ADMIN_SECRET), drill.authority, progress)

    async def has_moved() -> bool:
        nonlocal host
        with contextlib.suppress(Failed):
            host = (await cloud.once(compute.NAME, "GET", f"/v2.1/servers/{server.id}", 200))["server"][HOST]
        return host != server.host

    await (until(has_moved, patience, every=5) if patience else has_moved())
    return host
