import { writeFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { parseArgs } from "node:util";
import { etcdVersion } from "@caucus/base/testing";
import { benchLarge } from "../large-store/large-bench.ts";
import { benchHeavy } from "../lists/heavy-bench.ts";
import { usageError } from "../product/product-options.ts";
import type { Comparison } from "../runs/fresh-runs.ts";
import { hasCachedCode } from "../small-cluster/footprint-bench.ts";
import { benchRest } from "../small-cluster/rest-bench.ts";
import { ownName } from "../systems/caucus-system.ts";
import { GROUPS, RESULTS_FILE, type Results } from "./results.ts";

const BENCHES = { heavy: benchHeavy, large: benchLarge, rest: benchRest } as const;

/** `npm run bench record` replaces all results at once, so that they are of one machine and one build. */
export async function recordResults(args: readonly string[]): Promise<void> {
  parseArgs({ args: [...args] });
  const etcd = await etcdVersion();
  if (etcd === undefined) throw usageError("the results are ratios, so etcd must be on the PATH");
  const benches: Record<string, Comparison> = {};
  for (const { command } of GROUPS) {
    const [name, ...options] = command.split(" ");
    benches[command] = await BENCHES[name as keyof typeof BENCHES](options);
    if (Object.values(benches[command]).flat(2).some(Number.isNaN))
      throw new Error(`a row of "${command}" has failed, so nothing is recorded`);
  }
  const results: Results = {
    machine: `${availableParallelism()} cores of ${cpus()[0]?.model}`,
    node: process.versions.node,
    hasCachedCode: hasCachedCode(),
    systems: [ownName(), `etcd ${etcd}`],
    benches,
  };
  const shorten = (_: string, value: unknown): unknown =>
    typeof value === "number" ? Number(value.toPrecision(4)) : value;
  writeFileSync(RESULTS_FILE, JSON.stringify(results, shorten, 2));
  console.log("wrote bench/results.json; npm run fix puts it into docs/performance.md");
}
