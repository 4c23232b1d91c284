/** What the dashboard shows. */
import { OF_CLIENTS } from "./alerts.ts";

export interface Panel {
  readonly type: "stat" | "timeseries";
  readonly title: string;
  /** As Grafana names it. */
  readonly unit: "none" | "s" | "bytes" | "ops" | "percentunit";
  readonly expression: string;
  /** The label that tells the lines apart. */
  readonly by?: string;
}

/** The series of a metric in the chosen cluster. */
function of(metric: string, ...labels: readonly string[]): string {
  return `${metric}{${['job="$job"', ...labels].join()}}`;
}

function stat(title: string, unit: Panel["unit"], expression: string): Panel {
  return { type: "stat", title, unit, expression };
}

function lines(title: string, unit: Panel["unit"], expression: string, by = "instance"): Panel {
  return { type: "timeseries", title, unit, expression, by };
}

function rate(title: string, series: string, by = "instance"): Panel {
  return lines(title, "ops", `sum by (${by}) (rate(${series}[$__rate_interval]))`, by);
}

function slowest(title: string, histogram: string): Panel {
  const expression = `histogram_quantile(0.99, rate(${of(`${histogram}_bucket`)}[$__rate_interval]))`;
  return lines(`${title}, 99th percentile`, "s", expression);
}

export const ROWS: Readonly<Record<string, readonly Panel[]>> = {
  Overview: [
    stat("Leaders", "none", `sum(${of("caucus_raft_is_leader")})`),
    stat("Ready nodes", "none", `sum(${of("caucus_ready")})`),
    stat("Voters", "none", `max(${of("caucus_raft_members", 'role="voter"')})`),
    stat("Versions in use", "none", `count(count by (version) (${of("caucus_info")}))`),
    stat(
      "Age of the scheduled backup",
      "s",
      `time() - max(${of("caucus_backup_last_success_timestamp_seconds")} > 0)`,
    ),
    stat(
      "Since a backup was read back",
      "s",
      `time() - max(${of("caucus_backup_last_verified_timestamp_seconds")} > 0)`,
    ),
  ],
  Clients: [
    rate("Writes", of("caucus_raft_proposals_total"), "outcome"),
    rate("Linearizable reads", of("caucus_raft_reads_total"), "outcome"),
    rate("Requests", of("caucus_http_requests_total", OF_CLIENTS), "status"),
    rate("Calls of the etcd API", of("caucus_etcd_requests_total", OF_CLIENTS), "status"),
    rate("Slow requests", of("caucus_http_slow_requests_total")),
  ],
  Consensus: [
    lines("Leader", "none", of("caucus_raft_is_leader")),
    slowest("Commit", "caucus_raft_commit_duration_seconds"),
    lines("Entries that a member lacks", "none", of("caucus_raft_peer_lag_entries"), "peer"),
    lines("Silence of a member", "s", of("caucus_raft_peer_silence_seconds"), "peer"),
  ],
  Storage: [
    slowest("Write to disk", "caucus_storage_fsync_duration_seconds"),
    lines("Free space", "bytes", of("caucus_disk_free_bytes")),
    lines("Database", "bytes", of("caucus_storage_disk_bytes")),
    lines("History", "bytes", of("caucus_kv_history_bytes")),
  ],
  Network: [
    lines(
      "Connections of clients",
      "none",
      `sum by (instance) (${of("caucus_connections_open", 'kind=~"http|etcd"')})`,
    ),
    lines("Watches", "none", of("caucus_watches_open")),
    lines("Live nodes in gossip", "none", of("caucus_gossip_live_nodes")),
    rate("Refused credentials", of("caucus_auth_failures_total"), "reason"),
  ],
  Services: [
    lines("Instances", "none", `max by (status) (${of("caucus_registry_instances")})`, "status"),
    lines(
      "Nodes of the registry",
      "none",
      `max by (state) (${of("caucus_registry_nodes")})`,
      "state",
    ),
    lines("Cut off from the registry", "none", of("caucus_registry_cut_off")),
    lines("Reads that wait for a change", "none", of("caucus_registry_reads_waiting")),
  ],
  Process: [
    lines("Processor", "percentunit", `rate(${of("process_cpu_seconds_total")}[$__rate_interval])`),
    lines("Memory", "bytes", of("process_resident_memory_bytes")),
    lines("Delay of the event loop, 99th percentile", "s", of("nodejs_eventloop_lag_p99_seconds")),
    lines("Time since the start", "s", of("process_uptime_seconds")),
  ],
};
