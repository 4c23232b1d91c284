/** The series about the storage, the history and the leases of a member. */
import type { NodeMetrics, NodeObserver, NodeStatus } from "@caucus/node";
import type { Registry } from "prom-client";
import { Series } from "./series.ts";

/** Declares the metrics of the disk. Returns the observer that feeds the histogram of fsyncs. */
export function declareStorageSeries(
  registry: Registry,
  metrics: NodeMetrics,
): NodeObserver["synced"] {
  const series = new Series(registry, "caucus_storage");
  // If this number is unavailable, for example because no file can be opened, still serve the other
  // metrics.
  series.gauge("disk_bytes", "Size of the database files; 0 if the storage is in memory.", () =>
    metrics.diskBytes().catch(() => Number.NaN),
  );
  series.gauge("waiting_bytes", "Bytes that are waiting to be written to the disk.", () => {
    return metrics.counts().storage?.bytesWaiting ?? 0;
  });
  series.counter(
    "writes_total",
    "Writes to the disk; each one combines everything that was waiting.",
    () => {
      return metrics.counts().storage?.groups ?? 0;
    },
  );
  series.counter("written_bytes_total", "Bytes written to the disk.", () => {
    return metrics.counts().storage?.bytesWritten ?? 0;
  });
  return series.durations(
    "fsync_duration_seconds",
    "Duration of one write to the database, including its fsync.",
  );
}

/** Declares the metrics of the watches of keys. */
export function declareWatchSeries(registry: Registry, metrics: NodeMetrics): void {
  const series = new Series(registry, "caucus_watches");
  series.gauge("open", "Open watches of keys.", () => metrics.counts().watches.open);
  series.gauge(
    "behind",
    "Of these, watches that are reading older events or whose client is slow.",
    () => metrics.counts().watches.behind,
  );
}

export function declareKvSeries(registry: Registry, status: () => NodeStatus): void {
  const series = new Series(registry, "caucus_kv");
  series.gauge(
    "revision",
    "Latest revision: each write that changes a key makes one.",
    () => status().revision,
  );
  series.gauge(
    "oldest_revision",
    "Oldest revision that can still be read.",
    () => status().history.oldestRevision,
  );
  series.gauge("history_revisions", "Revisions that are stored.", () => status().history.revisions);
  series.gauge(
    "history_bytes",
    "Size of the events and replaced values that are stored.",
    () => status().history.bytes,
  );
  series.gauge(
    "open_deletion_revision",
    "Revision of the large deletion that is under way; 0 if there is none.",
    () => status().deletion?.revision ?? 0,
  );
  series.gauge(
    "open_deletion_keys",
    "Keys that the large deletion which is under way has deleted so far.",
    () => status().deletion?.keys ?? 0,
  );
}

/** Declares the number of leases, and what the members have found out by comparing their data. */
export function declareKvCounts(registry: Registry, metrics: NodeMetrics): void {
  const series = new Series(registry, "caucus_kv");
  series.gauge("leases", "Leases that have not ended.", () => metrics.counts().leases ?? 0);
  series.gauge(
    "consul_sessions",
    "Sessions of Consul's API that have not ended.",
    () => metrics.counts().consulSessions ?? 0,
  );
  series.gauge(
    "chosen_history_bytes",
    "Limit of the history's size in a chosen retention; 0 for no limit, and NaN for the default retention.",
    () => metrics.counts().chosenHistoryBytes ?? Number.NaN,
  );
  series.gauge(
    "differs",
    "1 if the data of this node is not that of most members; 0 otherwise.",
    () => (metrics.counts().isDataSuspect ? 1 : 0),
  );
  series.gauge(
    "compared_revision",
    "Latest revision at which another member held the same data.",
    () => metrics.counts().comparedRevision,
  );
  new Series(registry, "caucus_table").gaugeBy(
    "usage_ratio",
    "How full each replicated table is, from 0 to 1.",
    "table",
    () => metrics.tableRatios() ?? [],
  );
}
