/**
 * `npm run bench [name …]`: runs the benches that bench/README.md describes. Without a name, it
 * measures Caucus as a product, next to etcd if that is installed.
 */

import { benchCounts } from "./counts/counts-bench.ts";
import { benchWatchers } from "./crowds/watchers-bench.ts";
import { benchBystander } from "./deletes/bystander-bench.ts";
import { benchDeletes } from "./deletes/deletes-bench.ts";
import { benchFailover, printFailovers } from "./failover/failover-bench.ts";
import { benchLimping } from "./failover/limping-bench.ts";
import { benchGossipFuzz } from "./fuzzers/gossip-fuzz.ts";
import { benchJunk } from "./fuzzers/junk-bench.ts";
import { benchKubernetes } from "./kubernetes/kubernetes-bench.ts";
import { benchBeyond } from "./large-store/beyond-bench.ts";
import { benchLarge } from "./large-store/large-bench.ts";
import { benchLeave } from "./large-store/leave-bench.ts";
import { benchMove } from "./large-store/move-bench.ts";
import { benchHeavy } from "./lists/heavy-bench.ts";
import { benchMemory } from "./memory/memory-bench.ts";
import { benchChurn } from "./old-store/churn-bench.ts";
import { benchCommit, benchProduct } from "./product/product-bench.ts";
import { printMedians } from "./product/runs.ts";
import { benchFleet } from "./registry/fleet-bench.ts";
import { benchRegistryScale } from "./registry/scale-bench.ts";
import { recordResults } from "./results/record-results.ts";
import { benchRoundTrips } from "./round-trips/round-trips-bench.ts";
import { benchSlow } from "./slow/slow-bench.ts";
import { benchFootprint } from "./small-cluster/footprint-bench.ts";
import { benchRest } from "./small-cluster/rest-bench.ts";
import { benchWide } from "./wide/wide-bench.ts";

/** Benchmarks that take their own arguments. */
const COMMANDS: Readonly<Record<string, (args: readonly string[]) => Promise<unknown>>> = {
  beyond: benchBeyond,
  bystander: benchBystander,
  churn: benchChurn,
  move: benchMove,
  compare: benchCommit,
  counts: benchCounts,
  fleet: benchFleet,
  footprint: benchFootprint,
  heavy: benchHeavy,
  kubernetes: benchKubernetes,
  large: benchLarge,
  leave: benchLeave,
  limping: benchLimping,
  medians: printMedians,
  memory: benchMemory,
  record: recordResults,
  "registry-scale": benchRegistryScale,
  rest: benchRest,
  "round-trips": benchRoundTrips,
  slow: benchSlow,
  watchers: benchWatchers,
  wide: benchWide,
};

/** Benchmarks without arguments, of which one call can name several. */
const BENCHES: Readonly<Record<string, () => Promise<void>>> = {
  failover: async () => printFailovers(await benchFailover({ kills: 20, stops: 5, clients: 6 })),
  deletes: benchDeletes,
  "gossip-fuzz": benchGossipFuzz,
  junk: () => benchJunk(),
};

const [first = "", ...others] = process.argv.slice(2);
try {
  if (first === "" || first.startsWith("-")) await benchProduct(process.argv.slice(2));
  else if (COMMANDS[first] !== undefined) await COMMANDS[first](others);
  else await runBenches([first, ...others]);
} catch (error) {
  const { code, message } = error as NodeJS.ErrnoException;
  if (!String(code).startsWith("ERR_PARSE_ARGS")) throw error;
  console.error(`${message}\nbench/README.md lists the benches and their options.`);
  process.exit(2);
}

async function runBenches(names: readonly string[]): Promise<void> {
  const unknown = names.find((name) => BENCHES[name] === undefined);
  if (unknown !== undefined) {
    const allowed = [...Object.keys(COMMANDS), ...Object.keys(BENCHES)].join(", ");
    console.error(`the bench must be one of ${allowed}, not ${unknown}`);
    process.exit(2);
  }
  for (const name of names) await BENCHES[name]?.();
}
