import type { BackupStatus } from "@caucus/node";
import type { Registry } from "prom-client";
import { Series } from "./series.ts";

/** These come from the replicated state, so all members report the same. */
export function declareBackupSeries(registry: Registry, status: () => BackupStatus): void {
  const series = new Series(registry, "caucus_backup");
  series.gauge(
    "last_success_timestamp_seconds",
    "When the last good scheduled backup began; 0: never.",
    () => status().succeededAtMs / 1_000,
  );
  series.gauge(
    "last_download_timestamp_seconds",
    "When the last download of a backup began that was recorded or confirmed; 0: never.",
    () => status().downloadedAtMs / 1_000,
  );
  series.gauge(
    "last_verified_timestamp_seconds",
    "When a scheduled backup was last read back intact; 0: never.",
    () => status().verifiedAtMs / 1_000,
  );
  series.gauge(
    "interval_seconds",
    "Interval of scheduled backups; 0 if there never were any.",
    () => status().everyMs / 1_000,
  );
  series.gauge("last_size_bytes", "Size of the last good scheduled backup.", () => status().bytes);
  series.gauge("failing", "1 from a failure until the next good scheduled backup.", () =>
    Number(status().error !== ""),
  );
  series.counter(
    "failures_total",
    "Scheduled backups that could not be made or read back.",
    () => status().failures,
  );
}
