"""Takes the hosts through the stages of an upgrade, or back. The hosts say where an interrupted run has stopped."""

import contextlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial

from quorate import live
from quorate.backup.site_settings import save_if_outdated
from quorate.cloud import applying, health
from quorate.cloud.releasing import checks
from quorate.cloud.releasing.stages import ROUTES, Route, Stage
from quorate.converge.apply import raise_any
from quorate.errors import HostError, QuorateError, Refused
from quorate.hosts import Hosts
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.hosts.waiting import Patience
from quorate.live import releases
from quorate.live.readiness import summary
from quorate.live.releases import BEGUN, FINAL, Standing
from quorate.live.settling import clean_up
from quorate.operations import data_migrations
from quorate.progress import Progress, without_repeats
from quorate.site import Site, holders
from quorate.steps import marks

HEALTH_TIMEOUT = 300.0


@dataclass(frozen=True)
class Upgrade:
    """A change of the release, for a caller that holds the lock. All methods raise QuorateError."""

    site: Site
    route: Route
    standing: Standing
    shown: Progress

    @classmethod
    def due(cls, site: Site, shown: Progress) -> "Upgrade | None":
        """None if the cloud has the release of its cluster file."""
        requests = {name: releases.request(site.design, name) for name in site.design.hosts if site.design.releases}
        answers = site.run(lambda hosts: inspect_hosts(hosts, requests))
        standing, wanted = releases.interpret(site.design, states_of(answers)), site.cluster.openstack
        if impossible := standing.impossible(wanted):
            raise impossible
        if not standing.refusal(wanted):
            return None
        raise_any(answers.values())  # a silent controller may be further than the others
        return cls(site, ROUTES[standing.goal or wanted], standing, shown)

    @property
    def goes_back(self) -> bool:
        """Whether the cluster file names the old release again."""
        return self.site.cluster.openstack == self.route.old.name

    def stages(self, *, reversible: bool) -> list[Stage]:
        """The remaining ones before the point of no return, or after it."""
        if reversible and self.standing.is_final:
            return []
        return [
            each for each in self.route.remaining(self.site.design, self.standing) if each.is_reversible == reversible
        ]

    def examine(self, backup_hosts: Sequence[str]) -> checks.Findings:
        """The dry run."""
        return self.site.run(partial(checks.examine, self.site, self.route, self.standing, backup_hosts, self.shown))

    def begin(self) -> None:
        """The stages before the point of no return."""

        async def work(hosts: Hosts) -> None:
            await self._mark(hosts, BEGUN + self.route.new.name)
            await self._advance(hosts, self.stages(reversible=True))

        if not self.standing.goal:
            self.site.run(partial(checks.install, self.site, self.site.design.all_hosts, self.shown))
        with _unfinished(f"To go back, write `openstack: {self.route.old.name}`, and run `quorate upgrade`."):
            self.site.run(work)

    def finish(self) -> list[str]:
        """Passes the point of no return, and completes the upgrade. Returns warnings."""
        site = self.site

        async def work(hosts: Hosts) -> list[str]:
            await self._mark(hosts, BEGUN + self.route.new.name, FINAL)
            await self._advance(hosts, self.stages(reversible=False))
            self.shown.note("Last stage: the compute nodes, and the remaining migrations")
            revise = partial(self.route.steps, Stage(tuple(site.design.releases)))
            outcome = await applying.bring_about(site, self.shown, revise=revise)
            if reasons := applying.failures(outcome.compute_failures):
                what = "\n  - ".join([f"some compute nodes don't run OpenStack {self.route.new.name}:", *reasons])
                raise Refused(what, todo="Remove lost hosts from the cluster file.")
            with self.shown.phase("Online data migrations") as say:
                await data_migrations.run(hosts, site.design, say)
            await self._await_health(site, hosts)
            await self._unmark(hosts)
            return outcome.notices + outcome.offering_failures

        with _unfinished("It can't go back."):
            notices = site.run(work)
        save_if_outdated(site, self.shown)
        return notices

    def take_back(self) -> None:
        """Returns all services to the old release. The new environment stays on the hosts."""
        services = self.standing.services(self.route.new.name)

        async def work(hosts: Hosts) -> None:
            await self._converge(self.site, hosts, Stage(tuple(services), is_reversible=True))
            await self._unmark(hosts)

        with _unfinished("Some services may still run the new release."):
            self.site.run(work)
        save_if_outdated(self.site, self.shown)

    async def _advance(self, hosts: Hosts, stages: Sequence[Stage]) -> None:
        for stage in stages:
            self.shown.note(f"Stage {self.route.of(self.site.design).index(stage) + 1}: {stage.title}")
            await self._converge(site := self.route.after(self.site, stage), hosts, stage)
            # The compute nodes follow the last one. An earlier run may have broken one, which must get its correction.
            if stage.is_reversible or stage != stages[-1]:
                await self._await_health(site, hosts)

    async def _converge(self, site: Site, hosts: Hosts, stage: Stage) -> None:
        if work := live.planned(site.design, await live.read(hosts, site.design)):
            raise Refused("\n  - ".join(["an upgrade needs all controllers in service:", *work]))
        holders.note(site)
        await (await applying.of_controllers(site, hosts, partial(self.route.steps, stage))).apply(self.shown)

    async def _await_health(self, site: Site, hosts: Hosts) -> None:
        """Failures from an interruption are cleared once. A program that fails again stops the upgrade."""
        is_cleared = False
        with self.shown.phase("Wait until the cloud is healthy") as report:
            say = without_repeats(report)
            async for _ in Patience(HEALTH_TIMEOUT, 3):
                if not (found := await health.look(site, hosts)).missing:
                    return
                say(summary(found.missing))
                if found.state.failed_actions and not is_cleared:
                    await clean_up(hosts, site.design, found.state)
                    is_cleared = True
            what = "\n  - ".join(["the cloud isn't healthy:", *found.missing])
            raise HostError(what, todo="`quorate status` shows what to do.")

    async def _mark(self, hosts: Hosts, *names: str) -> None:
        for name in self.site.design.hosts:
            await marks.make(await hosts.host(name), *names)

    async def _unmark(self, hosts: Hosts) -> None:
        for name in self.site.design.hosts:
            await marks.remove(host := await hosts.host(name), BEGUN + self.route.new.name, FINAL)
            await host.run("sync", marks.FOLDER)


@contextlib.contextmanager
def _unfinished(way_back: str) -> Iterator[None]:
    """The errors of steps name `apply`, which would refuse."""
    try:
        yield
    except QuorateError as error:
        what, todo = (each.replace("`quorate apply`", "`quorate upgrade`") for each in (error.what, error.todo))
        if "`quorate upgrade`" not in todo:
            todo = f"{todo or 'Solve that.'} Then run `quorate upgrade` again."
        raise QuorateError(what, where=error.where, means=f"The upgrade is unfinished. {way_back}", todo=todo) from None
