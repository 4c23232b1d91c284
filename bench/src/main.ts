/**
 * `npm run bench [name]`: runs one of the benches that bench/README.md describes. Without a name, it
 * measures Caucus as a product, next to etcd if that is installed.
 */

import { parseArgs } from "node:util";
import { benchCounts } from "./counts/counts-bench.ts";
import { benchWatchers } from "./crowds/watchers-bench.ts";
import { benchBystander } from "./deletes/bystander-bench.ts";
import { benchDeletes } from "./deletes/deletes-bench.ts";
import { benchGossipFuzz } from "./fuzzers/gossip-fuzz.ts";
import { benchJunk } from "./fuzzers/junk-bench.ts";
import { benchKubernetes } from "./kubernetes/kubernetes-bench.ts";
import { benchBeyond } from "./large-store/beyond-bench.ts";
import { benchLarge } from "./large-store/large-bench.ts";
import { benchLeave } from "./large-store/leave-bench.ts";
import { benchMove } from "./large-store/move-bench.ts";
import { benchLimping } from "./limping/limping-bench.ts";
import { benchHeavy } from "./lists/heavy-bench.ts";
import { benchMemory } from "./memory/memory-bench.ts";
import { benchChurn } from "./old-store/churn-bench.ts";
import { benchCommit, benchProduct } from "./product/product-bench.ts";
import { usageError } from "./product/product-options.ts";
import { benchFleet } from "./registry/fleet-bench.ts";
import { benchRegistryScale } from "./registry/scale-bench.ts";
import { recordResults } from "./results/record-results.ts";
import { benchRoundTrips } from "./round-trips/round-trips-bench.ts";
import { benchSlow } from "./slow/slow-bench.ts";
import { benchFootprint } from "./small-cluster/footprint-bench.ts";
import { benchRest } from "./small-cluster/rest-bench.ts";
import { benchWide } from "./wide/wide-bench.ts";

type Bench = (args: readonly string[]) => Promise<unknown>;

const COMMANDS: Readonly<Record<string, Bench>> = {
  beyond: benchBeyond,
  bystander: benchBystander,
  churn: benchChurn,
  move: benchMove,
  compare: benchCommit,
  counts: benchCounts,
  deletes: withoutOptions(benchDeletes),
  fleet: benchFleet,
  footprint: benchFootprint,
  "gossip-fuzz": withoutOptions(benchGossipFuzz),
  heavy: benchHeavy,
  junk: withoutOptions(benchJunk),
  kubernetes: benchKubernetes,
  large: benchLarge,
  leave: benchLeave,
  limping: withoutOptions(benchLimping),
  memory: benchMemory,
  record: recordResults,
  "registry-scale": benchRegistryScale,
  rest: benchRest,
  "round-trips": benchRoundTrips,
  slow: benchSlow,
  watchers: benchWatchers,
  wide: benchWide,
};

const [first = "", ...others] = process.argv.slice(2);
try {
  if (first === "" || first.startsWith("-")) await benchProduct(process.argv.slice(2));
  else if (COMMANDS[first] !== undefined) await COMMANDS[first](others);
  else
    throw usageError(`the bench must be one of ${Object.keys(COMMANDS).join(", ")}, not ${first}`);
} catch (error) {
  const { code, message } = error as NodeJS.ErrnoException;
  if (!String(code).startsWith("ERR_PARSE_ARGS")) throw error;
  console.error(`${message}\nbench/README.md lists the benches and their options.`);
  process.exit(2);
}

function withoutOptions(bench: () => Promise<void>): Bench {
  return (args) => {
    parseArgs({ args: [...args] });
    return bench();
  };
}
