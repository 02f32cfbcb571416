"""What services write into their tables only at their start. Migrated data of an earlier release lacks it."""

from collections.abc import Collection

from quorate.design.model import Design
from quorate.reconcile.evacuations import SERVICES
from quorate.reconcile.records import Sql, literal
from quorate.steps.pacemaker.managed import managed

RESTARTED = ("placement", "network")
"""Placement adds the standard traits, without which it rejects the reports of compute nodes. Neutron converts old data
in tasks that run once."""
VERSION = "UPDATE nova.services SET version = {} WHERE host = {} AND `binary` = {} AND deleted = 0;"


def resources(design: Design, migrated: Collection[str]) -> list[str]:
    """Those that need a restart after the migration of these services."""
    units = {unit for name in RESTARTED if name in migrated for unit in design.services[name].units}
    return [each.resource for each in managed(design) if each.is_cloned and each.unit in units]


async def keep_versions(live: Sql, restored: Sql) -> None:
    """Gives Nova's programs their present versions in the restored data. Nova turns features off for older ones."""
    rows = await live.rows(SERVICES, "version, host, `binary`", "deleted = 0")
    await restored.run("\n".join(VERSION.format(int(version), *map(literal, names)) for version, *names in rows))
