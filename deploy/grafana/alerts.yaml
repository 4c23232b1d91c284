# Written by "npm run fix" from deploy/src. Make your changes there.
groups:
  - name: caucus
    rules:
      - alert: CaucusNoLeader
        expr: count by (job) (up{job=~".*caucus.*"}) unless on (job) caucus_raft_has_leader == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No node of {{ $labels.job }} knows a leader. Nothing can be written.
          runbook: docs/operating/runbook.md#caucusnoleader
      - alert: CaucusNoTargets
        expr: absent(up{job=~".*caucus.*"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Prometheus knows no node of Caucus, so no other alert can fire.
          runbook: docs/operating/runbook.md#caucusnotargets
      - alert: CaucusNodeDown
        expr: up{job=~".*caucus.*"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} can't be scraped."
          runbook: docs/operating/runbook.md#caucusnodedown
      - alert: CaucusMemberAway
        expr: max by (job, peer) (max_over_time(caucus_raft_peer_silence_seconds[1m])) > 5
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: The leader of {{ $labels.job }} does not hear from node {{ $labels.peer }}.
          runbook: docs/operating/runbook.md#caucusmemberaway
      - alert: CaucusNotReady
        expr: caucus_ready == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} runs, but is not ready."
          runbook: docs/operating/runbook.md#caucusnotready
      - alert: CaucusLeaderUnstable
        expr: max by (job) (increase(caucus_raft_leader_changes_total[15m])) > 6
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: The leader of {{ $labels.job }} has changed more than 6 times in 15 minutes.
          runbook: docs/operating/runbook.md#caucusleaderunstable
      - alert: CaucusRequestsFailing
        expr: sum by (job, instance) (rate(caucus_http_requests_total{route!~"/(livez|healthz?|readyz|leader|metrics.*)|Health/.*",status="5xx"}[5m])) / sum by (job, instance) (rate(caucus_http_requests_total{route!~"/(livez|healthz?|readyz|leader|metrics.*)|Health/.*"}[5m])) > 0.05 or sum by (job, instance) (rate(caucus_etcd_requests_total{route!~"/(livez|healthz?|readyz|leader|metrics.*)|Health/.*",status="5xx"}[5m])) / sum by (job, instance) (rate(caucus_etcd_requests_total{route!~"/(livez|healthz?|readyz|leader|metrics.*)|Health/.*"}[5m])) > 0.05
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail."
          runbook: docs/operating/runbook.md#caucusrequestsfailing
      - alert: CaucusConnectionsRefused
        expr: increase(caucus_connections_refused_total{kind=~"http|etcd"}[10m]) > 0 or (caucus_connections_refused_total{kind=~"http|etcd"} > 0 and on (job, instance) process_uptime_seconds < 600)
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has turned clients away, because all its connections were in use."
          runbook: docs/operating/runbook.md#caucusconnectionsrefused
      - alert: CaucusDataDiffers
        expr: caucus_kv_differs == 1
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: The data of {{ $labels.instance }} differs from that of other members.
          runbook: docs/operating/runbook.md#caucusdatadiffers
      - alert: CaucusStandbyLags
        expr: caucus_raft_standby_lag_seconds > 10
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Standby {{ $labels.peer }} is {{ $value | humanizeDuration }} behind {{ $labels.instance }}.
          runbook: docs/operating/runbook.md#caucusstandbylags
      - alert: CaucusClockWrong
        expr: caucus_raft_clock_error_seconds != 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}.
          runbook: docs/operating/runbook.md#caucusclockwrong
      - alert: CaucusCertificateExpires
        expr: caucus_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400 unless caucus_tls_certificate_expiry_timestamp_seconds - time() > caucus_tls_certificate_lifetime_seconds / 6
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: The {{ $labels.use }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          runbook: docs/operating/runbook.md#caucuscertificateexpires
      - alert: CaucusCredentialExpires
        expr: caucus_auth_credentials_expiring > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} credentials that clients use at {{ $labels.instance }} expire soon."
          runbook: docs/operating/runbook.md#caucuscredentialexpires
      - alert: CaucusDiskSlow
        expr: histogram_quantile(0.99, rate(caucus_storage_fsync_duration_seconds_bucket[5m])) > 0.25 or caucus_raft_disk_wait_seconds > 3
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a write.
          runbook: docs/operating/runbook.md#caucusdiskslow
      - alert: CaucusDiskLow
        expr: caucus_disk_state{state="low"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} is running out of room.
          runbook: docs/operating/runbook.md#caucusdisklow
      - alert: CaucusDiskFull
        expr: max by (job, instance) (caucus_disk_state{state=~"full|exhausted|unwritable"}) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} is full or read-only.
          runbook: docs/operating/runbook.md#caucusdiskfull
      - alert: CaucusWritesRefused
        expr: max by (job) (caucus_disk_refusing_writes) == 1
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} refuses puts, because its disks are full."
          runbook: docs/operating/runbook.md#caucuswritesrefused
      - alert: CaucusBackupFailing
        expr: max by (job) (caucus_backup_failing) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Scheduled backups of {{ $labels.job }} fail.
          runbook: docs/operating/runbook.md#caucusbackupfailing
      - alert: CaucusBackupOld
        expr: time() - max by (job) ({__name__=~"caucus_backup_last_success_timestamp_seconds|caucus_backup_last_download_timestamp_seconds"}) > 2 * max by (job) (caucus_backup_interval_seconds > 0 or caucus_backup_interval_seconds + 86400)
        for: 60m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} has no recent backup."
          runbook: docs/operating/runbook.md#caucusbackupold
      - alert: CaucusRegistryCutOff
        expr: (caucus_registry_cut_off == 1 or caucus_registry_loaded == 0) and on (job) caucus_raft_has_leader == 1 unless on (job, instance) caucus_ready == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has no current copy of the service registry."
          runbook: docs/operating/runbook.md#caucusregistrycutoff
      - alert: CaucusRegistryBraking
        expr: max by (job) (caucus_registry_braking) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Most nodes of {{ $labels.job }} are silent, and their instances still get traffic.
          runbook: docs/operating/runbook.md#caucusregistrybraking
      - alert: CaucusTableNearlyFull
        expr: max by (job, table) (caucus_table_usage_ratio or label_replace(caucus_gossip_table_usage_ratio, "table", "gossip", "", "")) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The table {{ $labels.table }} of {{ $labels.job }} is over 80% full.
          runbook: docs/operating/runbook.md#caucustablenearlyfull
      - alert: CaucusChecksOverdue
        expr: caucus_registry_checks_overdue > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} runs health checks too late, so their status may be old."
          runbook: docs/operating/runbook.md#caucuschecksoverdue
