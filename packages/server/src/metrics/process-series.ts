/** Metrics of the process from Node and the operating system, under the names that dashboards expect. */
import { collectDefaultMetrics, Gauge, Registry } from "prom-client";
import { Series } from "./series.ts";

const LAG_STATISTICS = ["min", "max", "mean", "stddev", "p50", "p90", "p99"];

/** What an empty histogram gives as its minimum, 2^63 - 1 ns, is above this; in seconds. */
const NO_MINIMUM = 9e9;

/** Each sample of the lag wakes the process. At the default of 10 ms, those would be most wake-ups at rest. */
const LAG_SAMPLE_MS = 100;

let shared: Registry | undefined;

/**
 * All servers of the process share one registry, because its observers of garbage collection and the
 * event loop never stop. They begin with the first scrape, so a node that nobody scrapes has none.
 */
export function processRegistry(): Registry {
  if (shared !== undefined) return shared;
  const registry = new Registry();
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: LAG_SAMPLE_MS });
  const series = new Series(registry, "process");
  countCpuFromStart(registry, series);
  for (const name of LAG_STATISTICS)
    correctLag(
      registry,
      `nodejs_eventloop_lag_${name}_seconds`,
      name === "stddev" ? 0 : LAG_SAMPLE_MS / 1_000,
    );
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

/**
 * Node.js measures the time between two samples, which includes their interval. Each scrape tells of the
 * time since the last one. The first has no samples, nor has a quick second.
 */
function correctLag(registry: Registry, name: string, intervalSeconds: number): void {
  const metric = registry.getSingleMetric(name);
  if (!(metric instanceof Gauge)) return;
  const set = metric.set.bind(metric);
  Object.assign(metric, {
    set: (labels: object, seconds: number) =>
      set(labels, seconds < NO_MINIMUM ? Math.max(0, seconds - intervalSeconds) : 0),
  });
}
