/** Metrics of the process from Node and the operating system, under the names that dashboards expect. */
import { takeLags } from "@caucus/base";
import { collectDefaultMetrics, Registry } from "prom-client";
import { Series } from "./series.ts";

/** Each takes the lags in ascending order. */
const LAG_STATISTICS: Readonly<Record<string, (lags: readonly number[]) => number | undefined>> = {
  min: (lags) => lags[0],
  max: (lags) => lags.at(-1),
  mean: meanOf,
  stddev(lags) {
    const mean = meanOf(lags);
    return Math.sqrt(meanOf(lags.map((lag) => (lag - mean) ** 2)));
  },
  p50: (lags) => lags[Math.ceil(0.5 * lags.length) - 1],
  p90: (lags) => lags[Math.ceil(0.9 * lags.length) - 1],
  p99: (lags) => lags[Math.ceil(0.99 * lags.length) - 1],
};

/** `prom-client` can't do without a timer that samples the lag, so this one practically never fires. */
const UNUSED_SAMPLE_MS: number = 2 ** 31 - 1;

let shared: Registry | undefined;

/**
 * All servers of the process share one registry, because its observers of garbage collection and the
 * event loop never stop. They begin with the first scrape, so a node that nobody scrapes has none.
 */
export function processRegistry(): Registry {
  if (shared !== undefined) return shared;
  const registry = new Registry();
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: UNUSED_SAMPLE_MS });
  const series = new Series(registry, "process");
  countCpuFromStart(registry, series);
  describeLag(registry);
  series.gauge("uptime_seconds", "Time since the process started.", () => process.uptime());
  shared = registry;
  return registry;
}

/** `prom-client` counts from the moment at which it was asked to. */
function countCpuFromStart(registry: Registry, series: Series): void {
  for (const [name, what, parts] of [
    ["cpu_user_seconds_total", "user", ["user"]],
    ["cpu_system_seconds_total", "system", ["system"]],
    ["cpu_seconds_total", "user and system", ["user", "system"]],
  ] as const) {
    registry.removeSingleMetric(`process_${name}`);
    series.counter(name, `Total ${what} CPU time spent in seconds.`, () => {
      const usage = process.cpuUsage();
      return parts.map((part) => usage[part]).reduce((sum, micros) => sum + micros) / 1e6;
    });
  }
}

/** Each scrape tells of the time since the last one. The first has no samples, nor has a quick second. */
function describeLag(registry: Registry): void {
  const series = new Series(registry, "nodejs_eventloop_lag");
  let lags: readonly number[] = [];
  for (const [name, statistic] of Object.entries(LAG_STATISTICS)) {
    registry.removeSingleMetric(`nodejs_eventloop_lag_${name}_seconds`);
    series.gauge(`${name}_seconds`, `How late timers have fired: the ${name}.`, () => {
      // A scrape collects the series in this order.
      if (name === "min") lags = takeLags();
      return (statistic(lags) || 0) / 1_000;
    });
  }
}

function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
