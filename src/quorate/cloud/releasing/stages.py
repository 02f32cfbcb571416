"""The stages of an upgrade, its point of no return, and the steps of each stage. Pure.

Each new release needs a `Route`. It follows from that release's migrations and from the versions of its RPC objects.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from quorate.cloud.releasing.present import with_releases
from quorate.cluster.releases import EPOXY, GAZPACHO, Release
from quorate.design.model import Design
from quorate.live.releases import Standing
from quorate.site import Site
from quorate.steps.data.migrations import Migrate
from quorate.steps.pacemaker.restarts import RestartManaged
from quorate.steps.pacemaker.together import RestartTogether
from quorate.steps.step import Phase, Step


@dataclass(frozen=True)
class Stage:
    """Services that change their release together, one controller at a time."""

    services: tuple[str, ...]
    is_reversible: bool = False
    """Whether their new release works with the old tables, and stores nothing that the old one can't read."""
    prepares: tuple[str, ...] = ()
    """Services of a later stage whose old release must run with Quorate's present patches."""
    workers_first: tuple[str, ...] = ()
    """Units that must have the new release on all hosts before any API has it."""

    @property
    def title(self) -> str:
        """For the operator."""
        return ", ".join(self.services) or f"preparation of {', '.join(self.prepares)}"


@dataclass(frozen=True)
class Route:
    """The upgrade from one release to the next."""

    old: Release
    new: Release
    stages: tuple[Stage, ...]
    expanded: tuple[str, ...]
    """The databases that both releases can use during and after their migration. For any other, its service stops."""
    remarks: Mapping[str, str]
    """By service: what clients may notice while both releases answer."""

    def of(self, design: Design) -> list[Stage]:
        """The stages with the services that a site has."""
        own = (replace(each, services=tuple(s for s in each.services if s in design.releases)) for each in self.stages)
        return [each for each in own if each.services or design.releases.keys() & each.prepares]

    def remaining(self, design: Design, standing: Standing) -> list[Stage]:
        """From the last stage that has begun, because it may be incomplete."""
        stages, reached = self.of(design), {*standing.services(self.new.name)}
        return stages[max((n for n, each in enumerate(stages) if reached.intersection(each.services)), default=0) :]

    def after(self, site: Site, stage: Stage) -> Site:
        """The site whose controllers have completed a stage."""
        stages = self.of(site.design)
        if stage == stages[-1]:
            return site
        done = (service for each in stages[: stages.index(stage) + 1] for service in each.services)
        return with_releases(site, self.old.name, dict.fromkeys(done, self.new.name))

    def steps(self, stage: Stage, design: Design, usual: Sequence[Step]) -> list[Step]:
        """The steps of `apply`, changed for a stage."""
        restart = RestartTogether(design, (*stage.services, *stage.prepares), stage.workers_first)
        replaced = {each.resource for each in restart.programs}
        found: list[Step] = []
        for step in usual:
            if stage.is_reversible and step.phase is Phase.MIGRATIONS:
                continue
            if isinstance(step, Migrate):
                found.append(replace(step, only_expands=step.schema.name in self.expanded))
            elif not (isinstance(step, RestartManaged) and step.managed.resource in replaced):
                found.append(step)
        return [*found, restart]


ROUTES = {
    GAZPACHO.name: Route(
        EPOXY,
        GAZPACHO,
        (
            # Keystone's migrations only add indexes, so they can wait. The next four have none.
            Stage(("identity",), is_reversible=True),
            Stage(("image", "placement", "block-storage", "key-manager"), is_reversible=True, prepares=("network",)),
            # Nova 33 stores service versions and image properties that Nova 31 rejects. Its API attaches volumes
            # through a call that the old conductor lacks.
            Stage(("compute",), workers_first=("nova-conductor.service",)),
            Stage(("network", "load-balancer", "orchestration", "dashboard")),
        ),
        # Heat's migrations only expand too, but its engines of two releases must not share their queues.
        expanded=("keystone", "neutron"),
        remarks={
            "compute": "for some seconds, requests that include a new server can fail",
        },
    )
}
"""By the name of the new release."""
