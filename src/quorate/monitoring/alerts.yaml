# Rules for the metrics of Quorate's exporter. A lost node is one alert: its links, replicas and instances are left out.
groups:
  - name: quorate
    interval: 15s
    rules:
      - record: quorate:survives_failure
        expr: min by (cluster) (quorate_ready or up{job="quorate"})
      - record: quorate:members_absent
        expr: sum by (cluster) (1 - min by (cluster, member) (quorate_member_online * quorate_member_in_service))
      - alert: QuorateNoQuorum
        expr: >-
          max by (cluster) (quorate_quorum or up{job="quorate"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No controller of {{ $labels.cluster }} reports quorum."
          runbook_url: docs/alerts.md#quoratenoquorum
      - alert: QuorateResourceDown
        expr: >-
          max by (cluster, resource) (quorate_resource_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.resource }} runs on no node."
          runbook_url: docs/alerts.md#quorateresourcedown
      - alert: QuorateNodeLost
        expr: >-
          max by (cluster, member) (quorate_member_online) == 0
          and max by (cluster, member) (quorate_member_in_service) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.member }} has left the cluster."
          runbook_url: docs/alerts.md#quoratenodelost
      - alert: QuorateFenceDeviceDown
        expr: >-
          max by (cluster, member, device) (quorate_fence_device_up) == 0
          and on (cluster, member) quorate_member_online == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.device }} can't fence {{ $labels.member }}."
          runbook_url: docs/alerts.md#quoratefencedevicedown
      - alert: QuorateDatabaseDown
        expr: >-
          max by (cluster) (quorate_galera_healthy) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No Galera server executes statements."
          runbook_url: docs/alerts.md#quoratedatabasedown
      # All controllers report each part. One without its links must not raise an alert alone.
      - alert: QuorateOutage
        expr: >-
          min by (cluster, kind, name, host) (quorate_part_outage unless quorate_part_unknown == 1) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Users aren't served: {{ $labels.kind }} {{ $labels.name }} {{ $labels.host }}"
          runbook_url: docs/alerts.md#quorateoutage
      - alert: QuoratePartFailed
        expr: >-
          max by (cluster, kind, name, host) (quorate_part_healthy + quorate_part_outage) == 0
          unless on (cluster, kind, host) (quorate_part_healthy{kind=~"monitor|broker"} and on (cluster, host)
          label_replace(quorate_member_online * quorate_member_in_service == 0, "host", "$1", "member", "(.*)"))
        for: 45s
        labels: {severity: warning}
        annotations:
          summary: "A part has failed, or is unknown: {{ $labels.kind }} {{ $labels.name }} {{ $labels.host }}"
          runbook_url: docs/alerts.md#quoratepartfailed
      - alert: QuorateStoreFills
        expr: >-
          max by (cluster, name) (quorate_store_used_bytes / (quorate_store_used_bytes + quorate_store_available_bytes))
          > 0.85
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The store {{ $labels.name }} is nearly full."
          runbook_url: docs/alerts.md#quoratestorefills
      - alert: QuorateComputeNodeFailed
        expr: >-
          max by (cluster) (quorate_compute_problems) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A compute node of {{ $labels.cluster }} has failed, or can't be fenced."
          runbook_url: docs/alerts.md#quoratecomputenodefailed
      - alert: QuorateServersUnprotected
        expr: >-
          max by (cluster) (quorate_servers_unprotected) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} servers would stop with their compute node."
          runbook_url: docs/alerts.md#quorateserversunprotected
      - alert: QuorateResourceDegraded
        expr: >-
          max by (cluster, resource) (quorate_resource_complete) == 0
          unless on (cluster) quorate:members_absent > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.resource }} lacks an instance, or isn't managed."
          runbook_url: docs/alerts.md#quorateresourcedegraded
      - alert: QuorateReplicaBehind
        expr: >-
          (quorate_replica_healthy == 0 or quorate_galera_healthy == 0)
          unless on (cluster) quorate:members_absent > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replication of {{ $labels.service }} is incomplete on {{ $labels.node }}."
          runbook_url: docs/alerts.md#quoratereplicabehind
      - alert: QuorateLinkDown
        expr: >-
          quorate_link_up == 0 and on (cluster, member) quorate_member_online == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} from {{ $labels.node }} to {{ $labels.member }} is down."
          runbook_url: docs/alerts.md#quoratelinkdown
      - alert: QuorateUnitDown
        expr: >-
          quorate_unit_active == 0 and on (cluster, node) quorate_quorum == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.unit }} doesn't run on {{ $labels.node }}."
          runbook_url: docs/alerts.md#quorateunitdown
      - alert: QuorateExporterDown
        expr: >-
          label_replace(up{job="quorate"}, "member", "$1", "node", "(.*)") == 0
          and on (cluster, member) quorate_member_online == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} is online, but sends no metrics."
          runbook_url: docs/alerts.md#quorateexporterdown
      - alert: QuorateLongMaintenance
        expr: >-
          max by (cluster, member) (quorate_member_in_service) == 0
        for: 4h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} is still in standby or maintenance."
          runbook_url: docs/alerts.md#quoratelongmaintenance
      - alert: QuorateBackupFailed
        expr: >-
          max by (cluster, task) (quorate_backup_attempt_timestamp_seconds and quorate_backup_failed == 1)
          == max by (cluster, task) (quorate_backup_attempt_timestamp_seconds{task!="changes"})
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The last backup task has failed: {{ $labels.task }}."
          runbook_url: docs/alerts.md#quoratebackupfailed
      - alert: QuorateBackupOld
        expr: >-
          time() - max by (cluster, task) (quorate_backup_success_timestamp_seconds{task="database"})
          > on (cluster) group_left 2 * max by (cluster) (quorate_backup_interval_seconds)
          or time() - max by (cluster, task) (quorate_backup_success_timestamp_seconds{task="changes"}) > 300
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A backup task is overdue: {{ $labels.task }}."
          runbook_url: docs/alerts.md#quoratebackupold
      - alert: QuorateCertificateExpires
        expr: >-
          min by (cluster, file) (quorate_certificate_expiry_timestamp_seconds) - time() < 30 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.file }} expires within 30 days."
          runbook_url: docs/alerts.md#quoratecertificateexpires
      - alert: QuorateFilesystemFills
        expr: >-
          quorate_filesystem_used_bytes / (quorate_filesystem_used_bytes + quorate_filesystem_available_bytes) > 0.85
          or predict_linear(quorate_filesystem_available_bytes[7d], 30 * 86400) < 0
          and quorate_filesystem_available_bytes offset 2d
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.mountpoint }} on {{ $labels.node }} is nearly full, or will be in 30 days."
          runbook_url: docs/alerts.md#quoratefilesystemfills
  # During a live migration, both nodes report the server for one scrape at most.
  - name: quorate-servers
    interval: 5s
    rules:
      - alert: QuorateServerRunsTwice
        expr: >-
          count by (cluster, server) (quorate_server_running) > 1
        for: 25s
        labels: {severity: critical}
        annotations:
          summary: "Server {{ $labels.server }} runs on {{ $value }} nodes."
          runbook_url: docs/alerts.md#quorateserverrunstwice
      - alert: QuorateHypervisorSilent
        expr: >-
          quorate_hypervisor_up == 0 or up{job="quorate-compute"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The servers on {{ $labels.node }} are unknown."
          runbook_url: docs/alerts.md#quoratehypervisorsilent
