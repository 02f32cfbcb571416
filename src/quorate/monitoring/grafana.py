"""A dashboard for Grafana, for all clusters in one Prometheus. Pure."""

import json

SOURCE = {"type": "prometheus", "uid": "${source}"}
CONDITION = {
    "color": {"mode": "fixed"},
    "mappings": [
        {"type": "value", "options": {"0": {"text": "no", "color": "red"}, "1": {"text": "yes", "color": "green"}}}
    ],
}
PANELS = (
    ("Survives one more failure", "quorate:survives_failure{%}", "{{cluster}}", ""),
    ("Controllers online", "max by (member) (quorate_member_online{%})", "{{member}}", ""),
    ("Resources complete", "max by (resource) (quorate_resource_complete{%})", "{{resource}}", ""),
    ("Replicas healthy", "quorate_replica_healthy{%} or quorate_galera_healthy{%}", "{{service}} {{node}}", ""),
    ("Fence devices up", "max by (device) (quorate_fence_device_up{%})", "{{device}}", ""),
    ("Parts healthy", "min by (kind) (max by (kind, name, host) (quorate_part_healthy{%}))", "{{kind}}", ""),
    ("Free space in stores", "min by (name) (quorate_store_available_bytes{%})", "{{name}}", "bytes"),
    ("Steps of the canary", "max by (name) (quorate_canary_step_seconds{%})", "{{name}}", "s"),
    ("Age of backups", "time() - (max by (task) (quorate_backup_success_timestamp_seconds{%}) > 0)", "{{task}}", "s"),
    (
        "Validity of certificates",
        "min by (file) (quorate_certificate_expiry_timestamp_seconds{%}) - time()",
        "{{file}}",
        "s",
    ),
    ("Free space", "quorate_filesystem_available_bytes{%}", "{{node}} {{mountpoint}}", "bytes"),
    ("Connections through HAProxy", "sum by (proxy) (haproxy_backend_current_sessions{%})", "{{proxy}}", "short"),
    ("Failed actions", "max(quorate_failed_actions{%})", "in Pacemaker's history", "short"),
)
"""Title, query, legend and unit. `%` selects the cluster. A panel without a unit shows conditions."""


def dashboard() -> str:
    """The dashboard's JSON."""
    panels = [
        {
            "id": index + 1,
            "title": title,
            "type": "timeseries" if unit else "state-timeline",
            "datasource": SOURCE,
            "gridPos": {"x": index % 2 * 12, "y": index // 2 * 8, "w": 12, "h": 8},
            "fieldConfig": {"defaults": {"unit": unit, "min": 0} if unit else CONDITION},
            "targets": [{"refId": "A", "expr": query.replace("%", 'cluster="$cluster"'), "legendFormat": legend}],
        }
        for index, (title, query, legend, unit) in enumerate(PANELS)
    ]
    clusters = 'label_values(up{job="quorate"}, cluster)'
    variables = [
        {"name": "source", "type": "datasource", "query": "prometheus"},
        {"name": "cluster", "type": "query", "datasource": SOURCE, "query": clusters, "refresh": 1},
    ]
    whole = {"uid": "quorate", "title": "Quorate", "schemaVersion": 39, "refresh": "30s"}
    return json.dumps({**whole, "templating": {"list": variables}, "panels": panels}, indent=2)
