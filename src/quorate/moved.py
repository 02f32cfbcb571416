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

_REGROUPED = {
    ("cli", "cli.backups"): "backup backup_extract backup_site restore",
    ("cli", "cli.changing"): "clean converge effects keys plan_output recover routine upgrade",
    ("cli", "cli.checking"): "check check_input check_output check_topology check_why explain",
    ("cli", "cli.files"): "cluster discover examples",
    ("cli", "cli.testing"): "demo drill drill_sequences drill_table lab report verify",
    ("cli", "cli.watching"): "audit logs monitoring status",
    ("cli", "site"): "clouds lab_bmcs lab_spec locks own_files",
    ("cluster", "cluster.checking"): "bmc_checks checks facility_checks provider_network_checks service_checks",
    ("cluster", "cluster.filling"): "bmc defaults facility_defaults host_defaults provider_networks worked",
    ("cluster", "cluster.keys"): (
        "backup_places json_schema schema schema_base schema_bmc schema_facility service_settings stores values"
    ),
    ("cluster", "cluster.text"): "characters document encoding ranges short_forms syntax writing",
    ("cluster", "cluster.twins"): "twin twin_bmcs twin_hosts",
    ("cluster", "credentials"): "authority certificates keyring secrets",
    ("converge", "operations"): "moving recovery rotation to_galera",
    ("converge", "steps"): "locks marks obstacle step",
    ("converge", "steps.data"): "brokers databases encryption first identity keys migrations",
    ("converge", "steps.host"): "files hypervisors interfaces packages programs units users",
    ("converge", "steps.pacemaker"): "agents balancing cluster managed restarts staging",
    ("converge", "steps.removal"): "aside departed departed_compute_nodes leftovers",
    ("converge", "steps.storage"): "ceph_access devices replication stores volume_stores volumes",
    ("drill", "drill.faults"): "targets wiring",
    ("drill", "drill.run"): "breaking guard lasting runner",
    ("drill.judgement", "drill.prediction"): "expectation forecast",
    ("monitoring", "cloud"): "health last_survey",
    ("node", "node.agents"): (
        "backing_disk drain_address fence_peer galera_server iscsi_targets links mariadb ocf openstack_api rabbitmq"
    ),
    ("node", "node.backups"): (
        "backup binary_log changes exchange final_copy images installations logs marks rclone replay retention "
        "schedule scheduled_backup scheduled_images scheduled_logs scratch turns verification"
    ),
    ("node", "node.faults"): "clock disk impostor",
    ("node", "node.galera"): "process_group sql_socket",
    ("node", "node.inspection"): "ceph_access diagnostics domains logins survey",
    ("node", "node.patches"): (
        "broker_failover compute_api compute_identity compute_node compute_workers database_plugin guest_resolvers "
        "hang_timer identity_api image_api lost_builds network_api network_workers neutron_retries ovn_sync "
        "shared_memory snapshot_locations transactions"
    ),
    ("node", "node.shared"): "files owner",
    ("node", "node.tasks"): "catalogue compute_services environment keys network_caches own_files",
    ("node", "node.units"): "find_peer firewall ovn_database watchdog",
    ("node.patches", "node.patches.corrections"): (
        "apparmor broker_failover compute_identity crashed_servers guest_resolvers lost_builds neutron_retries "
        "paused_servers snapshot_locations tls_errors transactions"
    ),
    ("node.patches", "node.patches.launchers"): (
        "balancer_agent balancer_api balancer_sync compute_api compute_node compute_workers hang_timer identity_api "
        "image_api libraries metadata_agent network_api network_workers ovn_sync volume_backups"
    ),
    ("node.patches", "node.patches.safety"): (
        "compute_record evacuation_records evacuation_target failed_cells fenced_nodes server_folders shared_disks "
        "stale_calls"
    ),
    ("node.patches", "node.patches.savings"): ("entry_points known_passwords shared_memory warm_start"),
    ("proof", "proof.dependencies"): (
        "cutsets damage downtime faulttree fixes hardware picture topology topology_rules tree why"
    ),
    ("proof", "proof.scheduler"): "healthy simulation transition votes",
    ("reconcile", "operations"): "broker_recovery ovn_recovery",
    ("services", "services.block_storage"): "initiator iscsi_targets volume_backups",
    ("services", "services.blocks"): (
        "agents backup_schedule backup_target before_stop ceph external_stores floating_address links node_programs "
        "only_on own_settings replicated_filesystem slow_nodes watchdog"
    ),
    ("services", "services.compute"): "console hypervisor migration",
    ("services", "services.database"): "database_settings galera galera_eviction galera_members mariadb_variables",
    ("services", "services.messaging"): "rabbitmq rabbitmq_settings",
    ("services", "services.network"): "chassis ovn",
    ("services", "services.openstack"): (
        "database_plugin memcached oslo oslo_options own_files programs volume_placement"
    ),
}
"""Modules that went from one package to another and kept their names."""
MOVED = {
    **{f"{old}.{name}": f"{new}.{name}" for (old, new), names in _REGROUPED.items() for name in names.split()},
    "cli.backup_extras": "backup.extras",
    "cli.backup_settings": "backup.site_settings",
    "cli.backup_target": "backup.opening",
    "cli.backup_warnings": "backup.warnings",
    "cli.checking.check_input": "cloud.check_input",
    "cli.drill_backups": "drill.tools.backups",
    "cli.drill_options": "drill.run.ordering",
    "cli.drill_rebuilding": "drill.tools.rebuilding",
    "cli.drill_tools": "drill.tools.of_site",
    "cli.ending": "cli.signals",
    "cli.facility": "drill.tools.facility",
    "cli.first_server": "drill.server.in_lab",
    "cli.ordering": "drill.run.ordering",
    "cli.restore_cloud": "backup.cloud",
    "cli.terminal": "terminal",
    "cluster.spelling": "cluster.text.writing",
    "cluster.written": "cluster.keys.schema",
    "cluster.written_base": "cluster.keys.schema_base",
    "cluster.written_facility": "cluster.keys.schema_facility",
    "converge.restored_accounts": "reconcile.restored_accounts",
    "converge.said": "hosts.pacemaker",
    "drill.evidence": "drill.run.diagnostics",
    "drill.faults.stranger": "drill.faults.duplicate_address",
    "drill.judgement.course": "drill.prediction.recovery",
    "drill.judgement.holding": "drill.judgement.durability",
    "drill.naming": "drill.run.detection",
    "drill.order": "drill.spec",
    "drill.probes.probed": "drill.probes.by_service",
    "drill.regression": "drill.run.saved",
    "drill.report.drawing": "drill.report.rendering",
    "drill.report.showing": "drill.report.terminal",
    "drill.sequences.chance": "drill.sequences.random_faults",
    "drill.sequences.sequencing": "drill.sequences.series",
    "drill.server.cloud": "openstack_api.client",
    "drill.tools.standby": "operations.standby",
    "drill.waiting": "hosts.waiting",
    "lab.stranger": "lab.duplicate_address",
    "live.foresight": "live.scheduler",
    "node.evidence": "node.inspection.diagnostics",
    "node.galera_arbitrator": "node.galera.arbitrator",
    "node.galera_aside": "node.galera.aside",
    "node.galera_eviction": "node.galera.eviction",
    "node.galera_servers": "node.galera.servers",
    "node.galera_start": "node.galera.start",
    "node.galera_state": "node.galera.state",
    "node.inspect": "node.inspection.host",
    "node.inspect_disks": "node.inspection.disks",
    "node.inspect_files": "node.inspection.files",
    "node.inspect_sql": "node.inspection.sql",
    "node.patches.import_hook": "node.patches.targets",
    "proof.cards": "proof.dependencies.adapters",
    "proof.course": "proof.scheduler.steps",
    "proof.examination": "proof.check",
    "proof.foreseen": "proof.prediction_findings",
    "proof.outside": "proof.lint.external",
    "services.plain_servers": "services.front.plain_servers",
}
"""Modules with a new path. That may be an old one again."""
SPLIT = {
    "drill.judgement.replicas": "operations.switching",
    "cli.backups.backup_site": "backup.site",
    "cli.testing.drill_sequences": "cli.moment",
    "cli.site": "site",
    "cli.changing.converge": "cloud.applying",
    "cli.changing.recover": "operations.copies",
    "cli.testing.lab": "site.lab_spec",
    "cluster.filling.defaults": "cluster.filling.bmc",
    "cluster.text.document": "cluster.text.syntax",
    "cluster.twins.twin": "cluster.twins.twin_bmcs",
    "proof.lint.resources": "proof.lint.queries",
    "services.database": "services.database.mariadb",
}
"""Modules that have given names to another one."""
RENAMED = {
    "backup.images.PATIENCE": "STALL_TIMEOUT",
    "backup.targets.PATIENCE": "IO_TIMEOUT",
    "cloud.applying.PATIENCE": "SETTLE_TIMEOUT",
    "cloud.applying.converge": "apply",
    "cli.testing.demo.CLOUD_PATIENCE": "CLOUD_READY_TIMEOUT",
    "converge.compute_nodes.PATIENCE": "UP_TIMEOUT",
    "converge.obstacles.of_compute_node": "of_host",
    "node.agents.backing_disk.PATIENCE": "STALL_TIMEOUT",
    "node.agents.galera_server.PATIENCE": "START_WAIT",
    "node.agents.links.PATIENCE": "WATCHER_TIMEOUT",
    "node.agents.ocf.Failed": "ActionFailed",
    "node.agents.rabbitmq.PATIENCE": "START_WAIT",
    "node.backups.changes.Part": "Segment",
    "node.backups.final_copy.PATIENCE": "CUT_OFF_TIMEOUT",
    "node.backups.scheduled_images.PATIENCE": "TARGET_TIMEOUT",
    "node.backups.scheduled_logs.PATIENCE": "TARGET_TIMEOUT",
    "node.faults.impostor.PATIENCE": "HANDSHAKE_TIMEOUT",
    "node.galera.arbitrator.PATIENCE": "SILENCE_TIMEOUT",
    "node.galera.state.CLIENT_PATIENCE": "REQUEST_TIMEOUT",
    "node.galera.state.PATIENCE": "ANSWER_TIMEOUT",
    "node.patches.database_plugin.PATIENCE": "RETRY_FOR",
    "node.patches.launchers.image_api.PATIENCE": "UPLOAD_STALL_TIMEOUT",
    "openstack_api.client.PATIENCE": "STALL_TIMEOUT",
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
    new = f"{package}.{MOVED[old]}" if package == "quorate" and old in MOVED else ""
    return new and (_new_name(new) or new)
