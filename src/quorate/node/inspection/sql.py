"""Queries to the SQL server of a node, for `host`."""

from __future__ import annotations

import json
import re

from quorate.node.backups import releases

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterable
    from typing import Any


ASIDE = "quorate: set aside"
"""The comment of a database whose service has left the cluster file."""
UNFINISHED = "quorate_unfinished"
"""A table that a database has during its first migration. Its comment has the target revisions. MariaDB's transactions
don't cover DDL: an interrupted migration fails when it is run again, because its tables exist already."""
REVISIONS = {"alembic_version": "version_num", "django_migrations": "name"}
"""The tables in which Alembic and Django store a database's revisions, and the column with them."""
FILLED = {"glance": "metadef_resource_types"}
"""By database: a table that is empty until the standard content is loaded. Users can't delete its rows."""
DOWN_AFTER = 60
"""Seconds without a report after which Nova and Cinder count a service as down (`service_down_time`)."""
DECLARED = "quorate:declared"
"""The extra spec of the volume types that `apply` has created."""
ABSENT = re.compile(r"ERROR (1049|1146) ")  # unknown database, unknown table: valid answers
EXEMPTIONS = ("1000", "1001", "1002", "1004")
"""Keystone's IDs of the user options `ignore_change_password_upon_first_use`, `ignore_password_expiry`,
`ignore_lockout_failure_attempts` and `ignore_user_inactivity`."""
PROJECTS = "('admin', 'service', 'quorate-canary')"
SECOND = "created_at_int = 1"
"""Finds the second passwords in Keystone's table (`quorate.node.patches.corrections.second_passwords`)."""


def accounts(catalogue: str) -> str:
    """A table of the users with a role in Quorate's projects or for their own domain: id, name and domain."""
    return (
        "(SELECT DISTINCT who.user_id AS id, who.name, IF(home.id = 'default', '', home.name) AS domain"  # noqa: S608
        f" FROM `{catalogue}`.local_user AS who JOIN `{catalogue}`.project AS home ON home.id = who.domain_id"
        f" JOIN `{catalogue}`.assignment ON actor_id = who.user_id JOIN `{catalogue}`.project ON project.id = target_id"
        f" WHERE project.id = home.id OR project.name IN {PROJECTS}) AS account"
    )


def queries(
    schemas: Iterable[str],
    catalogue: str,
    cells: Iterable[str],
    variables: Iterable[str] = (),
    hypervisors: Iterable[str] = (),
    cinder: str = "",
) -> str:
    """SQL queries for schemas, Identity's catalogue, Nova's cells and compute nodes, Cinder's programs, and the
    server's variables. Each row of the results is a JSON array.
    """
    names, settings = (", ".join(f"'{name}'" for name in ("", *asked)) for asked in (schemas, variables))
    granted = " AND ".join(f"{word}_priv = 'Y'" for word in ("Select", "Insert", "Update", "Delete", "Create", "Alter"))
    rows = [
        f"'database', SCHEMA_NAME) FROM information_schema.SCHEMATA WHERE SCHEMA_NAME IN ({names})",
        f"'aside', SCHEMA_NAME) FROM information_schema.SCHEMATA WHERE SCHEMA_COMMENT = '{ASIDE}'",
        "'account', User, JSON_VALUE(Priv, '$.plugin'), JSON_VALUE(Priv, '$.authentication_string'))"
        f" FROM mysql.global_priv WHERE Host = '%' AND User IN ({names})",
        "'old', User, JSON_EXTRACT(Priv, '$.auth_or[*].authentication_string'))"
        f" FROM mysql.global_priv WHERE Host = '%' AND User IN ({names})",
        "'encrypted', User) FROM mysql.global_priv"
        f" WHERE Host = '%' AND User IN ({names}) AND JSON_VALUE(Priv, '$.ssl_type') > 0",
        f"'grant', User, REPLACE(Db, '\\\\', '')) FROM mysql.db WHERE Host = '%' AND User IN ({names}) AND {granted}",
        "'unfinished', TABLE_SCHEMA) FROM information_schema.TABLES"
        f" WHERE TABLE_NAME = '{UNFINISHED}' AND TABLE_SCHEMA IN ({names})",
        f"'release', name, openstack) FROM {releases.NAME}",
        "'variable', VARIABLE_NAME, COALESCE(VARIABLE_VALUE, '')) FROM information_schema.GLOBAL_VARIABLES"
        f" WHERE VARIABLE_NAME IN ({settings})",
        *(
            f"'revision', '{name}', {column}) FROM `{name}`.{table}"
            for name in schemas
            for table, column in REVISIONS.items()
        ),
        *(
            f"'unfilled', '{name}') FROM DUAL WHERE NOT EXISTS (SELECT * FROM `{name}`.{FILLED[name]})"  # noqa: S608
            for name in schemas
            if name in FILLED
        ),
    ]
    if catalogue:
        rows += [
            f"'region', id) FROM `{catalogue}`.region",
            f"'service', id, type, JSON_VALUE(extra, '$.name'), enabled) FROM `{catalogue}`.service",
            f"'endpoint', service_id, interface, region_id, url, enabled) FROM `{catalogue}`.endpoint",
            f"'project', name) FROM `{catalogue}`.project WHERE domain_id = 'default' AND name IN ('admin', 'service')",
            "'mapping', idp_id, protocol.id, remote_id, JSON_UNQUOTE(rules))"  # Keystone encodes them twice
            f" FROM `{catalogue}`.federation_protocol AS protocol"
            f" JOIN `{catalogue}`.idp_remote_ids USING (idp_id) JOIN `{catalogue}`.mapping ON mapping.id = mapping_id"
            f" JOIN `{catalogue}`.identity_provider AS provider ON provider.id = idp_id AND enabled",
            # The roles of enabled accounts in Quorate's projects.
            f"'role', who.name, project.name, role.name) FROM `{catalogue}`.assignment AS given"
            f" JOIN `{catalogue}`.local_user AS who ON who.user_id = given.actor_id AND who.domain_id = 'default'"
            f" JOIN `{catalogue}`.user ON user.id = given.actor_id AND user.enabled"
            f" JOIN `{catalogue}`.project ON project.id = given.target_id AND project.domain_id = 'default'"
            f" JOIN `{catalogue}`.role ON role.id = given.role_id"
            " WHERE given.type = 'UserProject' AND NOT given.inherited"
            f" AND project.name IN {PROJECTS}",
            # The accounts with roles for their own domain. A domain is a row of `project`.
            f"'administrator', who.name, domain.name, role.name) FROM `{catalogue}`.assignment AS given"
            f" JOIN `{catalogue}`.local_user AS who ON who.user_id = given.actor_id AND who.domain_id = given.target_id"
            f" JOIN `{catalogue}`.user ON user.id = given.actor_id AND user.enabled"
            f" JOIN `{catalogue}`.project AS domain ON domain.id = given.target_id AND domain.enabled"
            f" JOIN `{catalogue}`.role ON role.id = given.role_id"
            " WHERE given.type = 'UserDomain' AND NOT given.inherited",
            f"'second password', account.name, domain, password_hash) FROM {accounts(catalogue)}"
            f" JOIN `{catalogue}`.local_user AS who ON user_id = account.id JOIN `{catalogue}`.password"
            f" ON local_user_id = who.id AND {SECOND} AND expires_at_int IS NULL",
            f"'not exempt', name, domain) FROM {accounts(catalogue)} WHERE {len(EXEMPTIONS)} >"  # noqa: S608
            f" (SELECT COUNT(*) FROM `{catalogue}`.user_option WHERE user_id = account.id"
            f" AND option_id IN {EXEMPTIONS} AND option_value = 'true')",
        ]
    # Cells made by `apply` contain templates, which stay. Passwords in other cells are removed.
    masked = "REGEXP_REPLACE({}, ':[^:@/{{}}]*@', ':*@')".format
    for schema in cells:
        cell = f"'cell', '{schema}', name, uuid, {masked('database_connection')}, {masked('transport_url')}"
        rows.append(f"{cell}) FROM `{schema}`.cell_mappings")
    # The API database lists the hosts that the scheduler knows, and each cell's database its services.
    for schema in hypervisors:
        seen = "COALESCE(last_seen_up, created_at)"  # UTC
        is_up = f"NOT forced_down AND ABS(TIMESTAMPDIFF(SECOND, {seen}, UTC_TIMESTAMP())) <= {DOWN_AFTER}"
        rows += [
            f"'mapped', host) FROM `{schema}`.host_mappings",
            f"'zone', host, value) FROM `{schema}`.aggregate_hosts JOIN `{schema}`.aggregate_metadata "
            "USING (aggregate_id) WHERE `key` = 'availability_zone'",
            f"'hypervisor', host, {is_up}) FROM `{schema}`.services WHERE `binary` = 'nova-compute' AND NOT deleted",
            f"'reported', host, {seen}) FROM `{schema}`.services WHERE `binary` = 'nova-compute' AND NOT deleted",
            f"'servers', host, COUNT(*)) FROM `{schema}`.instances WHERE host <> '' AND NOT deleted GROUP BY host",
        ]
    if cinder:
        is_up = f"report_count > 0 AND ABS(TIMESTAMPDIFF(SECOND, updated_at, UTC_TIMESTAMP())) <= {DOWN_AFTER}"
        of_pool = "host LIKE '%@quorate-%'"
        program = f"IF({of_pool}, CONCAT(`binary`, '@', SUBSTRING_INDEX(host, '@', -1)), `binary`)"
        has_volume = f"EXISTS (SELECT * FROM `{cinder}`.volumes AS v WHERE NOT v.deleted AND {{}})".format  # noqa: S608
        types = f"FROM `{cinder}`.volume_types AS t"
        specs = f"{types} JOIN `{cinder}`.volume_type_extra_specs AS s ON s.volume_type_id = t.id AND NOT s.deleted"
        rows += [
            f"'cinder', {program}) FROM `{cinder}`.services WHERE {is_up} AND NOT deleted",
            f"'volume type', name, value) {specs} WHERE `key` = 'volume_backend_name'",
            f"'declared type', name) {specs} WHERE `key` = '{DECLARED}'",
            f"'used type', name) {types} WHERE NOT deleted AND {has_volume('v.volume_type_id = t.id')}",
            f"'idle backend', host) FROM `{cinder}`.services AS s WHERE {of_pool} AND NOT deleted AND NOT "
            + has_volume("SUBSTRING_INDEX(v.host, '#', 1) = s.host"),
        ]
    return "".join(f"SELECT JSON_ARRAY({row};\n" for row in rows)


def answer(result: dict[str, Any]) -> dict[str, Any]:
    """The rows from the SQL server, or its error. A missing database or table is no error, and gives no rows."""
    errors = [line for line in result["stderr"].splitlines() if line.startswith("ERROR") and not ABSENT.match(line)]
    if errors or result["status"] not in (0, 1):
        return {"error": errors[0] if errors else f"mariadb ended with status {result['status']}"}
    return {"rows": [json.loads(line) for line in result["stdout"].splitlines()]}
