"""Modules that have moved. Programs that import one by its old name get the module at its new place.

`MOVED` lists them, without the leading `quorate.`. Add a line when you move a module. `quorate/__init__.py` installs
the finder last in `sys.meta_path`, so it costs nothing until a name isn't found.
"""

import importlib
import sys
from collections.abc import Sequence
from importlib.abc import InspectLoader, MetaPathFinder
from importlib.machinery import ModuleSpec
from importlib.util import find_spec, spec_from_loader
from types import CodeType, ModuleType

MOVED = {
    "cli.ending": "cli.signals",
    "cli.ordering": "cli.drill_options",
    "cluster.authority": "credentials.authority",
    "cluster.certificates": "credentials.certificates",
    "cluster.keyring": "credentials.keyring",
    "cluster.secrets": "credentials.secrets",
    "cluster.spelling": "cluster.writing",
    "cluster.written": "cluster.schema",
    "cluster.written_base": "cluster.schema_base",
    "cluster.written_facility": "cluster.schema_facility",
    "converge.said": "hosts.pacemaker",
    "drill.breaking": "drill.run.breaking",
    "drill.evidence": "drill.run.diagnostics",
    "drill.faults.stranger": "drill.faults.duplicate_address",
    "drill.guard": "drill.run.guard",
    "drill.judgement.course": "drill.prediction.recovery",
    "drill.judgement.expectation": "drill.prediction.expectation",
    "drill.judgement.forecast": "drill.prediction.forecast",
    "drill.judgement.holding": "drill.judgement.durability",
    "drill.lasting": "drill.run.lasting",
    "drill.naming": "drill.run.detection",
    "drill.order": "drill.spec",
    "drill.probes.probed": "drill.probes.by_service",
    "drill.regression": "drill.run.saved",
    "drill.report.drawing": "drill.report.rendering",
    "drill.report.showing": "drill.report.terminal",
    "drill.runner": "drill.run.runner",
    "drill.sequences.chance": "drill.sequences.random_faults",
    "drill.sequences.sequencing": "drill.sequences.series",
    "drill.targets": "drill.faults.targets",
    "drill.waiting": "hosts.waiting",
    "drill.wiring": "drill.faults.wiring",
    "lab.stranger": "lab.duplicate_address",
    "live.foresight": "live.scheduler",
    "node.backing_disk": "node.agents.backing_disk",
    "node.backup": "node.backups.backup",
    "node.binary_log": "node.backups.binary_log",
    "node.broker_failover": "node.patches.broker_failover",
    "node.catalogue": "node.tasks.catalogue",
    "node.ceph_access": "node.inspection.ceph_access",
    "node.changes": "node.backups.changes",
    "node.clock": "node.faults.clock",
    "node.compute_api": "node.patches.compute_api",
    "node.compute_identity": "node.patches.compute_identity",
    "node.compute_node": "node.patches.compute_node",
    "node.compute_services": "node.tasks.compute_services",
    "node.compute_workers": "node.patches.compute_workers",
    "node.database_plugin": "node.patches.database_plugin",
    "node.diagnostics": "node.inspection.diagnostics",
    "node.disk": "node.faults.disk",
    "node.domains": "node.inspection.domains",
    "node.drain_address": "node.agents.drain_address",
    "node.environment": "node.tasks.environment",
    "node.evidence": "node.inspection.diagnostics",
    "node.exchange": "node.backups.exchange",
    "node.fence_peer": "node.agents.fence_peer",
    "node.files": "node.shared.files",
    "node.final_copy": "node.backups.final_copy",
    "node.find_peer": "node.units.find_peer",
    "node.firewall": "node.units.firewall",
    "node.galera_arbitrator": "node.galera.arbitrator",
    "node.galera_aside": "node.galera.aside",
    "node.galera_eviction": "node.galera.eviction",
    "node.galera_server": "node.agents.galera_server",
    "node.galera_servers": "node.galera.servers",
    "node.galera_start": "node.galera.start",
    "node.galera_state": "node.galera.state",
    "node.guest_resolvers": "node.patches.guest_resolvers",
    "node.hang_timer": "node.patches.hang_timer",
    "node.identity_api": "node.patches.identity_api",
    "node.image_api": "node.patches.image_api",
    "node.images": "node.backups.images",
    "node.impostor": "node.faults.impostor",
    "node.inspect": "node.inspection.host",
    "node.inspect_disks": "node.inspection.disks",
    "node.inspect_files": "node.inspection.files",
    "node.inspect_sql": "node.inspection.sql",
    "node.installations": "node.backups.installations",
    "node.iscsi_targets": "node.agents.iscsi_targets",
    "node.keys": "node.tasks.keys",
    "node.links": "node.agents.links",
    "node.logins": "node.inspection.logins",
    "node.logs": "node.backups.logs",
    "node.lost_builds": "node.patches.lost_builds",
    "node.mariadb": "node.agents.mariadb",
    "node.marks": "node.backups.marks",
    "node.network_api": "node.patches.network_api",
    "node.network_caches": "node.tasks.network_caches",
    "node.network_workers": "node.patches.network_workers",
    "node.neutron_retries": "node.patches.neutron_retries",
    "node.ocf": "node.agents.ocf",
    "node.openstack_api": "node.agents.openstack_api",
    "node.ovn_database": "node.units.ovn_database",
    "node.ovn_sync": "node.patches.ovn_sync",
    "node.own_files": "node.tasks.own_files",
    "node.owner": "node.shared.owner",
    "node.process_group": "node.galera.process_group",
    "node.rabbitmq": "node.agents.rabbitmq",
    "node.rclone": "node.backups.rclone",
    "node.replay": "node.backups.replay",
    "node.retention": "node.backups.retention",
    "node.schedule": "node.backups.schedule",
    "node.scheduled_backup": "node.backups.scheduled_backup",
    "node.scheduled_images": "node.backups.scheduled_images",
    "node.scheduled_logs": "node.backups.scheduled_logs",
    "node.scratch": "node.backups.scratch",
    "node.shared_memory": "node.patches.shared_memory",
    "node.snapshot_locations": "node.patches.snapshot_locations",
    "node.sql_socket": "node.galera.sql_socket",
    "node.survey": "node.inspection.survey",
    "node.transactions": "node.patches.transactions",
    "node.turns": "node.backups.turns",
    "node.verification": "node.backups.verification",
    "node.watchdog": "node.units.watchdog",
    "proof.cards": "proof.dependencies.adapters",
    "proof.course": "proof.scheduler.steps",
    "proof.cutsets": "proof.dependencies.cutsets",
    "proof.damage": "proof.dependencies.damage",
    "proof.downtime": "proof.dependencies.downtime",
    "proof.examination": "proof.check",
    "proof.faulttree": "proof.dependencies.faulttree",
    "proof.fixes": "proof.dependencies.fixes",
    "proof.foreseen": "proof.prediction_findings",
    "proof.hardware": "proof.dependencies.hardware",
    "proof.healthy": "proof.scheduler.healthy",
    "proof.outside": "proof.lint.external",
    "proof.picture": "proof.dependencies.picture",
    "proof.simulation": "proof.scheduler.simulation",
    "proof.topology": "proof.dependencies.topology",
    "proof.topology_rules": "proof.dependencies.topology_rules",
    "proof.transition": "proof.scheduler.transition",
    "proof.tree": "proof.dependencies.tree",
    "proof.votes": "proof.scheduler.votes",
    "proof.why": "proof.dependencies.why",
}


class Finder(MetaPathFinder, InspectLoader):
    """Finds a moved module, and loads the one at the new place: both names give the same module object."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Knows the names in `MOVED`, and no others."""
        return spec_from_loader(fullname, self) if _new_name(fullname) else None

    def exec_module(self, module: ModuleType) -> None:
        """Puts the module at the new place under the old name."""
        sys.modules[module.__name__] = importlib.import_module(_new_name(module.__name__))

    def get_source(self, fullname: str) -> None:
        """None: the source is found by the new name."""

    def get_code(self, fullname: str) -> CodeType | None:
        """The code for `python -m OLDNAME`."""
        spec = find_spec(_new_name(fullname))
        assert spec and isinstance(spec.loader, InspectLoader), "a module of this package has its source"
        return spec.loader.get_code(spec.name)


def _new_name(fullname: str) -> str:
    package, _, old = fullname.partition(".")
    return f"{package}.{MOVED[old]}" if old in MOVED else ""
