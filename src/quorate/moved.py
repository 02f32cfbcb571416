"""Old names of modules, and of the names in them. `quorate/__init__.py` installs the finder that keeps them working.

Add a line when you move or rename something. The tables leave out the leading `quorate.`.
"""

import importlib
import sys
from collections.abc import Sequence
from importlib.abc import InspectLoader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import find_spec, spec_from_loader
from types import CodeType, ModuleType

MOVED = {
    "cli.backup_extras": "backup.extras",
    "cli.backup_settings": "backup.site_settings",
    "cli.backup_target": "backup.opening",
    "cli.backup_warnings": "backup.warnings",
    "cli.ending": "cli.signals",
    "cli.locks": "site.locks",
    "cli.ordering": "cli.drill_options",
    "cli.own_files": "site.own_files",
    "cli.restore_cloud": "backup.cloud",
    "cluster.authority": "credentials.authority",
    "cluster.certificates": "credentials.certificates",
    "cluster.keyring": "credentials.keyring",
    "cluster.secrets": "credentials.secrets",
    "cluster.spelling": "cluster.writing",
    "cluster.written": "cluster.schema",
    "cluster.written_base": "cluster.schema_base",
    "cluster.written_facility": "cluster.schema_facility",
    "converge.agents": "steps.pacemaker.agents",
    "converge.aside": "steps.removal.aside",
    "converge.balancing": "steps.pacemaker.balancing",
    "converge.brokers": "steps.data.brokers",
    "converge.ceph_access": "steps.storage.ceph_access",
    "converge.cluster": "steps.pacemaker.cluster",
    "converge.databases": "steps.data.databases",
    "converge.departed": "steps.removal.departed",
    "converge.departed_compute_nodes": "steps.removal.departed_compute_nodes",
    "converge.devices": "steps.storage.devices",
    "converge.encryption": "steps.data.encryption",
    "converge.files": "steps.host.files",
    "converge.first": "steps.data.first",
    "converge.hypervisors": "steps.host.hypervisors",
    "converge.identity": "steps.data.identity",
    "converge.interfaces": "steps.host.interfaces",
    "converge.keys": "steps.data.keys",
    "converge.leftovers": "steps.removal.leftovers",
    "converge.locks": "steps.locks",
    "converge.managed": "steps.pacemaker.managed",
    "converge.marks": "steps.marks",
    "converge.migrations": "steps.data.migrations",
    "converge.moving": "operations.moving",
    "converge.obstacle": "steps.obstacle",
    "converge.packages": "steps.host.packages",
    "converge.programs": "steps.host.programs",
    "converge.recovery": "operations.recovery",
    "converge.replication": "steps.storage.replication",
    "converge.restarts": "steps.pacemaker.restarts",
    "converge.restored_accounts": "reconcile.restored_accounts",
    "converge.rotation": "operations.rotation",
    "converge.said": "hosts.pacemaker",
    "converge.staging": "steps.pacemaker.staging",
    "converge.step": "steps.step",
    "converge.stores": "steps.storage.stores",
    "converge.to_galera": "operations.to_galera",
    "converge.units": "steps.host.units",
    "converge.users": "steps.host.users",
    "converge.volume_stores": "steps.storage.volume_stores",
    "converge.volumes": "steps.storage.volumes",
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
    "drill.tools.standby": "operations.standby",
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
    "reconcile.broker_recovery": "operations.broker_recovery",
    "reconcile.ovn_recovery": "operations.ovn_recovery",
    "services.agents": "services.blocks.agents",
    "services.backup_schedule": "services.blocks.backup_schedule",
    "services.backup_target": "services.blocks.backup_target",
    "services.before_stop": "services.blocks.before_stop",
    "services.ceph": "services.blocks.ceph",
    "services.chassis": "services.network.chassis",
    "services.console": "services.compute.console",
    "services.database_plugin": "services.openstack.database_plugin",
    "services.database_settings": "services.database.database_settings",
    "services.external_stores": "services.blocks.external_stores",
    "services.floating_address": "services.blocks.floating_address",
    "services.galera": "services.database.galera",
    "services.galera_eviction": "services.database.galera_eviction",
    "services.galera_members": "services.database.galera_members",
    "services.hypervisor": "services.compute.hypervisor",
    "services.initiator": "services.block_storage.initiator",
    "services.iscsi_targets": "services.block_storage.iscsi_targets",
    "services.links": "services.blocks.links",
    "services.mariadb_variables": "services.database.mariadb_variables",
    "services.memcached": "services.openstack.memcached",
    "services.migration": "services.compute.migration",
    "services.node_programs": "services.blocks.node_programs",
    "services.only_on": "services.blocks.only_on",
    "services.oslo": "services.openstack.oslo",
    "services.oslo_options": "services.openstack.oslo_options",
    "services.ovn": "services.network.ovn",
    "services.own_files": "services.openstack.own_files",
    "services.own_settings": "services.blocks.own_settings",
    "services.plain_servers": "services.front.plain_servers",
    "services.programs": "services.openstack.programs",
    "services.rabbitmq": "services.messaging.rabbitmq",
    "services.rabbitmq_settings": "services.messaging.rabbitmq_settings",
    "services.replicated_filesystem": "services.blocks.replicated_filesystem",
    "services.slow_nodes": "services.blocks.slow_nodes",
    "services.volume_backups": "services.block_storage.volume_backups",
    "services.volume_placement": "services.openstack.volume_placement",
    "services.watchdog": "services.blocks.watchdog",
}
"""Modules with a new path."""
SPLIT = {
    "drill.judgement.replicas": "operations.switching",
    "cli.backup_site": "backup.site",
    "cli.drill_sequences": "cli.moment",
    "cli.site": "site",
    "cluster.defaults": "cluster.bmc",
    "cluster.document": "cluster.syntax",
    "cluster.twin": "cluster.twin_bmcs",
    "services.database": "services.database.mariadb",
}
"""Modules that have given names to another one."""
RENAMED = {
    "backup.images.PATIENCE": "STALL_TIMEOUT",
    "backup.making.SOURCE_PATIENCE": "SOURCE_TIMEOUT",
    "backup.targets.PATIENCE": "IO_TIMEOUT",
    "cli.converge.PATIENCE": "SETTLE_TIMEOUT",
    "cli.demo.CLOUD_PATIENCE": "CLOUD_READY_TIMEOUT",
    "converge.compute_nodes.PATIENCE": "UP_TIMEOUT",
    "converge.obstacles.of_compute_node": "of_host",
    "drill.server.cloud.PATIENCE": "STALL_TIMEOUT",
    "node.agents.backing_disk.PATIENCE": "STALL_TIMEOUT",
    "node.agents.galera_server.PATIENCE": "START_WAIT",
    "node.agents.links.PATIENCE": "WATCHER_TIMEOUT",
    "node.agents.ocf.Failed": "ActionFailed",
    "node.agents.rabbitmq.PATIENCE": "START_WAIT",
    "node.backups.changes.Part": "Segment",
    "node.backups.final_copy.PATIENCE": "CUT_OFF_TIMEOUT",
    "node.backups.schedule.PATIENCE": "STALL_TIMEOUT",
    "node.backups.scheduled_images.PATIENCE": "TARGET_TIMEOUT",
    "node.backups.scheduled_logs.PATIENCE": "TARGET_TIMEOUT",
    "node.faults.impostor.PATIENCE": "HANDSHAKE_TIMEOUT",
    "node.galera.arbitrator.PATIENCE": "SILENCE_TIMEOUT",
    "node.galera.state.CLIENT_PATIENCE": "REQUEST_TIMEOUT",
    "node.galera.state.PATIENCE": "ANSWER_TIMEOUT",
    "node.patches.database_plugin.PATIENCE": "RETRY_FOR",
    "node.patches.image_api.PATIENCE": "UPLOAD_STALL_TIMEOUT",
    "operations.to_galera.PATIENCE": "STALL_TIMEOUT",
    "proof.budget.Part": "Stage",
    "proof.dependencies.tree.Part": "Component",
    "services.messaging.PATIENCE": "START_WAIT",
    "services.openstack.PATIENCE": "RETRY_FOR",
    "steps.data.identity.PATIENCE": "TOKEN_TIMEOUT",
    "steps.storage.volume_stores.PATIENCE": "REPORT_TIMEOUT",
}
"""Names that have changed within their module, by its present path."""
_CHANGED = {f"quorate.{name}" for name in (*SPLIT, *(each.rpartition(".")[0] for each in RENAMED))}


class WithOldNames(SourceFileLoader):
    """Loads a module of `SPLIT` or `RENAMED`. Its own text has no old name, so the type checker refuses new uses."""

    def exec_module(self, module: ModuleType) -> None:
        """Adds `__getattr__`, which Python calls for unknown names."""
        path = module.__name__.removeprefix("quorate.")

        def old(name: str) -> object:
            if new := RENAMED.get(f"{path}.{name}"):
                return getattr(module, new)
            if path in SPLIT and not name.startswith("_"):
                return getattr(importlib.import_module(f"quorate.{SPLIT[path]}"), name)
            raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")

        super().exec_module(module)
        vars(module)["__getattr__"] = old


class Finder(MetaPathFinder, InspectLoader):
    """Finds a moved module, and loads the one at the new place: both names give the same module object."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Knows the names in the tables, and no others."""
        if fullname in _CHANGED and (spec := PathFinder.find_spec(fullname, path)) and spec.origin:
            spec.loader = WithOldNames(fullname, spec.origin)
            return spec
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
    return f"{package}.{MOVED[old]}" if package == "quorate" and old in MOVED else ""
