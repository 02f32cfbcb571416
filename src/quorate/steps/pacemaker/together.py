"""The restarts of an upgrade: several OpenStack services together, one host at a time.

Unlike `restarts`, it includes those that are an outage, because the upgrade has announced them. And it expects that new
code may fail: the next host follows only when the APIs answer, and the first host's workers must keep running.
"""

import time
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import ClassVar

from quorate.design.model import Design
from quorate.errors import HostError, Refused
from quorate.hosts import Hosts, pacemaker
from quorate.hosts.facts import Request
from quorate.hosts.idle import wait_until_idle
from quorate.hosts.inspection import inspect_host
from quorate.hosts.waiting import Patience
from quorate.progress import Say
from quorate.steps.pacemaker.bans import RESTART_TIMEOUT, Restart
from quorate.steps.pacemaker.managed import Managed, managed, unread_files
from quorate.steps.pacemaker.restarts import RestartManaged, restart_at_once
from quorate.steps.step import ClusterStep, Phase, View

STEADY = 20.0
"""Seconds for which a worker must run. systemd starts a failing one again at once, so it is active most of the time."""
STATUS = """\
import http.client, sys
_, _, address, path = sys.argv[1].split("/", 3)
connection = http.client.HTTPConnection(address, timeout=30)
connection.request("GET", "/" + path)
print(connection.getresponse().status)
"""
"""Prints the HTTP status of a URL. Pacemaker reports an API as started while it still loads."""


@dataclass(frozen=True)
class RestartTogether(ClusterStep):
    """Restarts the outdated programs of some services. Those of other services restart only for a changed unit."""

    design: Design
    services: tuple[str, ...]
    workers_first: tuple[str, ...] = ()
    """Workers that can't serve a new API until they restart. The last host restarts them first, and works alone while
    all others restart. So old and new APIs also overlap for only seconds."""
    phase: ClassVar[Phase] = Phase.RESTARTS
    title: ClassVar[str] = "restart the services"

    @cached_property
    def programs(self) -> list[Managed]:
        """Those of all OpenStack services."""
        return [each for each in managed(self.design) if self._is_of(each, self.design.releases)]

    def _is_of(self, program: Managed, services: Collection[str]) -> bool:
        return any(program.unit in each.units for name, each in self.design.services.items() if name in services)

    def requests(self) -> Mapping[str, Request]:
        """The files, the units' states, and Pacemaker's status."""
        found = dict.fromkeys(self.design.hosts, pacemaker.STATUS_AND_CIB)
        for host, request in (pair for each in self.programs for pair in each.requests().items()):
            found[host] |= request
        return found

    def _due(self, program: Managed, view: View) -> list[str]:
        if self._is_of(program, self.services):
            return program.outdated(view)
        own = (f"/etc/systemd/system/{program.unit}",)
        return [host for host in program.files if unread_files(program.unit, own, view[host])]

    def _absent(self, program: Managed, view: View) -> list[str]:
        """The hosts without their instance, as after an interruption or a failed start."""
        status = pacemaker.quorate_status(view)
        active = status.active_on(program.primitive) if status else frozenset()
        return [host for host in program.files if host not in active and (program.is_cloned or not active)]

    def differs(self, view: View) -> str | None:
        """The programs that are outdated, or don't run."""
        return (
            ", ".join(each.primitive for each in self.programs if self._due(each, view) or self._absent(each, view))
            or None
        )

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Raises HostError if a program doesn't start. The remaining hosts then keep their processes."""
        await self._start_absent(hosts, view)
        clones = [each for each in self.programs if each.is_cloned and self._due(each, view)]
        due = {name: [each for each in clones if name in self._due(each, view)] for name in self.design.hosts}
        for name, own in due.items():  # those that an earlier run has restarted
            await self._await_apis(hosts, name, [each for each in clones if name in each.files and each not in own])
        names = [name for name in due if due[name]]
        batches = [[name] for name in names]
        if len(names) > 1 and (early := {*self.workers_first}.intersection(self._workers(due[names[-1]]))):
            await (await hosts.host(names[-1])).run("systemctl", "restart", "--", *early, timeout=RESTART_TIMEOUT)
            await _await_steady(hosts, names[-1], early, STEADY)
            say(f"{names[-1]}: {', '.join(early)} restarted")
            batches = [names[:-1], names[-1:]]
        for batch in batches:
            await self._restart(hosts, {name: due[name] for name in batch}, say)
            is_first = batch is batches[0] and not self.workers_first
            for name in batch:  # a worker may be an API too, and starts after its leader
                await _await_steady(hosts, name, self._workers(due[name]), STEADY if is_first else 0)
        for each in self.programs:
            if not each.is_cloned and (active := self._due(each, view)):
                await restart_at_once(await hosts.host(active[0]), each.resource)
                say(f"{each.primitive} restarted")

    async def _start_absent(self, hosts: Hosts, view: View) -> None:
        host = await hosts.host(next(iter(self.design.hosts)))
        for each in self.programs:
            await RestartManaged(each).clear_bans(hosts, view)
            if self._absent(each, view):
                await host.run("crm_resource", "--cleanup", "--resource", each.resource, timeout=RESTART_TIMEOUT)
        await wait_until_idle(host, RESTART_TIMEOUT)

    async def _restart(self, hosts: Hosts, batch: Mapping[str, Sequence[Managed]], say: Say) -> None:
        host = await hosts.host(next(iter(batch)))
        status = pacemaker.quorate_status({host.name: await inspect_host(hosts, host.name, pacemaker.STATUS)})
        instances = [(name, each) for name, own in batch.items() for each in own]
        for name, each in instances:
            if not status or self.design.hosts.keys() - status.online or status.active_on(each.primitive) <= {*batch}:
                what = f"{each.primitive} wasn't restarted: a controller is down, or no other one runs it"
                raise Refused(what, where=name, todo="`quorate status` shows the reason.")
        await (restart := Restart(hosts, instances)).do()
        for name, own in batch.items():
            await self._await_apis(hosts, name, own)
            say(f"{name}: {', '.join(each.primitive for each in own)} restarted")
        await restart.await_requests()

    async def _await_apis(self, hosts: Hosts, name: str, programs: Sequence[Managed]) -> None:
        host = await hosts.host(name)
        for each in programs:
            wanted = self._parameters(each)
            async for _ in Patience(RESTART_TIMEOUT, 1):
                answer = await host.run("python3", "-IS", "-c", STATUS, wanted["url"], check=False)
                if answer.stdout.strip() in wanted["statuses"].split():
                    break
                state = await host.run("systemctl", "is-active", "--", each.unit, check=False)
                if state.stdout.strip() in ("failed", "inactive"):
                    raise _failure(name, each.unit, "didn't start")
            else:
                raise _failure(name, each.unit, "doesn't answer")

    def _parameters(self, program: Managed) -> Mapping[str, str]:
        return next(each.primitive.parameters for each in self.design.resources if each.id == program.resource)

    def _workers(self, programs: Sequence[Managed]) -> list[str]:
        return [unit for each in programs for unit in self._parameters(each).get("workers", "").split()]


async def _await_steady(hosts: Hosts, name: str, units: Collection[str], seconds: float) -> None:
    since: dict[tuple[str, float], float] = {}
    async for _ in Patience(9 * STEADY, STEADY / 10):
        found, now = (await inspect_host(hosts, name, Request(units=frozenset(units)))).units, time.monotonic()
        young = [
            unit
            for unit in units
            if now - since.setdefault((unit, found[unit].started), now) < seconds or found[unit].active != "active"
        ]
        if not young:
            return
    raise _failure(name, young[0], "doesn't keep running")


def _failure(host: str, unit: str, what: str) -> HostError:
    return HostError(f"{unit} {what}", where=host, todo=f"`journalctl -u {unit}` on this host shows the reason.")
