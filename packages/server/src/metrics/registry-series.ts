import { countStatuses, type RunningRegistry } from "@caucus/registry";
import type { Registry } from "prom-client";
import { Series } from "./series.ts";

const NODE_STATES = ["up", "restarting", "down", "external"] as const;

/** No label names a service or a node, because clients choose those names. */
export function declareRegistrySeries(metrics: Registry, { registry }: RunningRegistry): void {
  const series = new Series(metrics, "caucus_registry");
  const copy = () => (registry.stats().isLoaded ? registry.catalog() : undefined);
  series.gaugeBy("instances", "Instances in this node's copy, by status.", "status", () =>
    registry.stats().isLoaded ? Object.entries(countStatuses(registry.catalog())) : [],
  );
  series.gaugeBy("nodes", "Nodes in this node's copy, by state.", "state", () => {
    const nodes = copy()?.nodes();
    if (nodes === undefined) return [];
    return NODE_STATES.map((state) => [state, nodes.filter((node) => node.state === state).length]);
  });
  series.gauge("index", "Index of this node's copy; 0 without one.", () => copy()?.head.index ?? 0);
  series.gauge("loaded", "1 once this node has a copy.", () => Number(registry.stats().isLoaded));
  series.gauge("cut_off", "1 while this node's copy may be old.", () => Number(registry.isCutOff));
  series.gauge("braking", "1 on a leader that marks no node down, because most are silent.", () =>
    Number(registry.stats().isBraking),
  );
  series.gauge("checks", "Checks that this node runs.", () => registry.stats().checks);
  series.gauge(
    "checks_overdue",
    "Checks of this node whose result is overdue.",
    () => registry.stats().overdueChecks ?? 0,
  );
  series.gauge("reads_waiting", "Reads that wait for a change.", () => registry.stats().waiters);
}
