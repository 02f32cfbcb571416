"""Failures of facility parts (power feeds, racks, switches) in the lab, for `quorate lab fail` and for drills."""

import asyncio
import dataclasses
from collections.abc import Iterable, Sequence

from quorate.lab import DamageSpec, Lab
from quorate.proof.dependencies.damage import Damage, MachineGraph, machine_graph
from quorate.site import Site


class Twin:
    """The facility of a site as the lab simulates it, with its failed parts."""

    def __init__(self, site: Site) -> None:
        self._lab: Lab = site.lab
        self.standing: MachineGraph = machine_graph(site.design, site.cluster)

    @property
    def failed(self) -> tuple[str, ...]:
        """The parts that have failed."""
        return self._lab.damage.parts

    def let_fail(self, parts: Iterable[str]) -> Damage:
        """Adds failed parts. Returns the damage by all failed parts together. Raises LabError."""
        return self._suffer(dict.fromkeys([*self.failed, *parts]))

    def mend(self, parts: Iterable[str] | None = None) -> Damage:
        """Repairs these parts, or all. Returns the remaining damage. Raises LabError."""
        healed = self.failed if parts is None else tuple(parts)
        return self._suffer(part for part in self.failed if part not in healed)

    def _suffer(self, parts: Iterable[str]) -> Damage:
        failed = tuple(parts)
        damage = self.standing.damage(failed)
        self._lab.set_damage(DamageSpec(parts=failed, **dataclasses.asdict(damage)))
        return damage


class Parts:
    """Implements `faults.Facility` for drills."""

    def __init__(self, site: Site) -> None:
        self._twin = Twin(site)

    async def fail(self, parts: Sequence[str]) -> None:
        await asyncio.to_thread(self._twin.let_fail, parts)

    async def heal(self, parts: Sequence[str]) -> None:
        await asyncio.to_thread(self._twin.mend, parts)
