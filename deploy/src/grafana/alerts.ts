/**
 * The alert rules for Prometheus. They expect one job for each cluster, with `caucus` in its name.
 * Each has an entry in docs/operating/runbook.md, and fires in a test with real nodes.
 */

export interface Alert {
  readonly name: string;
  /** `critical` should wake somebody; `warning` can wait for the morning. */
  readonly severity: "critical" | "warning";
  readonly expression: string;
  /** How long the expression must hold. */
  readonly minutes: number;
  readonly summary: string;
}

const UP = 'up{job=~".*caucus.*"}';
const NODE = "{{ $labels.instance }}";
const CLUSTER = "{{ $labels.job }}";

/** Leaves out probes and scrapes: followers answer `/leader` with 503 all day. */
export const OF_CLIENTS = 'route!~"/(livez|healthz?|readyz|leader|metrics.*)|Health/.*"';

/** Scheduled or downloaded. Both are 0, which is long ago, if there never was a backup. */
const LAST_BACKUP =
  '{__name__=~"caucus_backup_last_success_timestamp_seconds|caucus_backup_last_download_timestamp_seconds"}';
/** That of the schedule, or else a day. */
const BACKUP_INTERVAL =
  "caucus_backup_interval_seconds > 0 or caucus_backup_interval_seconds + 86400";

/** `increase` alone misses what was counted between the start of a node and its first scrape. */
function countedLately(counter: string): string {
  return `increase(${counter}[10m]) > 0 or (${counter} > 0 and on (job, instance) process_uptime_seconds < 600)`;
}

/** Each port has its own share, or a busy one would hide the failures of the other. */
function failing(counter: string): string {
  const requests = (labels: string): string =>
    `sum by (job, instance) (rate(${counter}{${labels}}[5m]))`;
  return `${requests(`${OF_CLIENTS},status="5xx"`)} / ${requests(OF_CLIENTS)} > 0.05`;
}

export const ALERTS: readonly Alert[] = [
  {
    name: "CaucusNoLeader",
    severity: "critical",
    // Begins with the targets, because dead nodes have no metrics.
    expression: `count by (job) (${UP}) unless on (job) caucus_raft_has_leader == 1`,
    minutes: 1,
    summary: `No node of ${CLUSTER} knows a leader. Nothing can be written.`,
  },
  {
    name: "CaucusNoTargets",
    severity: "critical",
    expression: `absent(${UP})`,
    minutes: 5,
    summary: "Prometheus knows no node of Caucus, so no other alert can fire.",
  },
  {
    name: "CaucusNodeDown",
    severity: "warning",
    expression: `${UP} == 0`,
    minutes: 2,
    summary: `${NODE} can't be scraped.`,
  },
  {
    name: "CaucusMemberAway",
    severity: "warning",
    // Only a leader has this metric. Looking back keeps an election from beginning the wait anew.
    expression: "max by (job, peer) (max_over_time(caucus_raft_peer_silence_seconds[1m])) > 5",
    minutes: 3,
    summary: `The leader of ${CLUSTER} does not hear from node {{ $labels.peer }}.`,
  },
  {
    name: "CaucusNotReady",
    severity: "warning",
    expression: "caucus_ready == 0",
    minutes: 10,
    summary: `${NODE} runs, but is not ready.`,
  },
  {
    name: "CaucusLeaderUnstable",
    severity: "warning",
    // A rolling restart of five nodes can change the leader five times.
    expression: "max by (job) (increase(caucus_raft_leader_changes_total[15m])) > 6",
    minutes: 0,
    summary: `The leader of ${CLUSTER} has changed more than 6 times in 15 minutes.`,
  },
  {
    name: "CaucusRequestsFailing",
    severity: "critical",
    expression: `${failing("caucus_http_requests_total")} or ${failing("caucus_etcd_requests_total")}`,
    minutes: 10,
    summary: `{{ $value | humanizePercentage }} of the requests to ${NODE} fail.`,
  },
  {
    name: "CaucusConnectionsRefused",
    severity: "warning",
    expression: countedLately('caucus_connections_refused_total{kind=~"http|etcd"}'),
    minutes: 0,
    summary: `${NODE} has turned clients away, because all its connections were in use.`,
  },
  {
    name: "CaucusDataDiffers",
    severity: "critical",
    expression: "caucus_kv_differs == 1",
    minutes: 0,
    summary: `The data of ${NODE} differs from that of other members.`,
  },
  {
    name: "CaucusStandbyLags",
    severity: "warning",
    expression: "caucus_raft_standby_lag_seconds > 10",
    minutes: 2,
    summary: `Standby {{ $labels.peer }} is {{ $value | humanizeDuration }} behind ${NODE}.`,
  },
  {
    name: "CaucusClockWrong",
    severity: "warning",
    expression: "caucus_raft_clock_error_seconds != 0",
    minutes: 5,
    summary: `The clock of ${NODE} is off by {{ $value | humanizeDuration }}.`,
  },
  {
    name: "CaucusCertificateExpires",
    severity: "warning",
    // With `unless`, it also works for nodes that do not tell the lifetime.
    expression:
      "caucus_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400 unless caucus_tls_certificate_expiry_timestamp_seconds - time() > caucus_tls_certificate_lifetime_seconds / 6",
    minutes: 0,
    summary: `The {{ $labels.use }} certificate of ${NODE} expires in {{ $value | humanizeDuration }}.`,
  },
  {
    name: "CaucusCredentialExpires",
    severity: "warning",
    expression: "caucus_auth_credentials_expiring > 0",
    minutes: 5,
    summary: `{{ $value }} credentials that clients use at ${NODE} expire soon.`,
  },
  {
    name: "CaucusDiskSlow",
    severity: "warning",
    // A write that hangs is not in the histogram yet.
    expression:
      "histogram_quantile(0.99, rate(caucus_storage_fsync_duration_seconds_bucket[5m])) > 0.25 or caucus_raft_disk_wait_seconds > 3",
    minutes: 10,
    summary: `The disk of ${NODE} takes {{ $value | humanizeDuration }} for a write.`,
  },
  {
    name: "CaucusDiskLow",
    severity: "warning",
    expression: 'caucus_disk_state{state="low"} == 1',
    minutes: 5,
    summary: `The disk of ${NODE} is running out of room.`,
  },
  {
    name: "CaucusDiskFull",
    severity: "critical",
    // Without the label `state`, or each change between these would begin the wait anew.
    expression:
      'max by (job, instance) (caucus_disk_state{state=~"full|exhausted|unwritable"}) == 1',
    minutes: 1,
    summary: `The disk of ${NODE} is full or read-only.`,
  },
  {
    name: "CaucusWritesRefused",
    severity: "critical",
    expression: "max by (job) (caucus_disk_refusing_writes) == 1",
    minutes: 0,
    summary: `${CLUSTER} refuses puts, because its disks are full.`,
  },
  {
    name: "CaucusBackupFailing",
    severity: "warning",
    expression: "max by (job) (caucus_backup_failing) == 1",
    minutes: 15,
    summary: `Scheduled backups of ${CLUSTER} fail.`,
  },
  {
    name: "CaucusBackupOld",
    severity: "warning",
    expression: `time() - max by (job) (${LAST_BACKUP}) > 2 * max by (job) (${BACKUP_INTERVAL})`,
    minutes: 60,
    summary: `${CLUSTER} has no recent backup.`,
  },
  {
    name: "CaucusRegistryCutOff",
    severity: "warning",
    // Other alerts tell of a cluster without a leader, and of a member that is not ready.
    expression:
      "(caucus_registry_cut_off == 1 or caucus_registry_loaded == 0) and on (job) caucus_raft_has_leader == 1 unless on (job, instance) caucus_ready == 0",
    minutes: 5,
    summary: `${NODE} has no current copy of the service registry.`,
  },
  {
    name: "CaucusRegistryBraking",
    severity: "critical",
    expression: "max by (job) (caucus_registry_braking) == 1",
    minutes: 1,
    summary: `Most nodes of ${CLUSTER} are silent, and their instances still get traffic.`,
  },
  {
    name: "CaucusTableNearlyFull",
    severity: "warning",
    expression:
      'max by (job, table) (caucus_table_usage_ratio or label_replace(caucus_gossip_table_usage_ratio, "table", "gossip", "", "")) > 0.8',
    minutes: 5,
    summary: `The table {{ $labels.table }} of ${CLUSTER} is over 80% full.`,
  },
  {
    name: "CaucusChecksOverdue",
    severity: "warning",
    expression: "caucus_registry_checks_overdue > 0",
    minutes: 5,
    summary: `${NODE} runs health checks too late, so their status may be old.`,
  },
];

export const RULES: object = {
  groups: [
    {
      name: "caucus",
      rules: ALERTS.map(({ expression, minutes, name, severity, summary }) => ({
        alert: name,
        expr: expression,
        for: `${minutes}m`,
        labels: { severity },
        annotations: { summary, runbook: `docs/operating/runbook.md#${name.toLowerCase()}` },
      })),
    },
  ],
};
