/**
 * `npm run bench [name …]`: prints measurements, without judging them. Without a name, it measures
 * Caucus as a product, next to etcd if that is installed.
 */

import { benchAttacks } from "./attacks/attack-bench.ts";
import { type BenchRow, printRows } from "./bench-row.ts";
import { benchFlaps, benchLocks } from "./client-bench.ts";
import { benchCore } from "./core-bench.ts";
import { benchCounts } from "./counts/counts-bench.ts";
import { benchDashboard } from "./dashboard-bench.ts";
import { benchDeletes } from "./deletes-bench.ts";
import { benchElections } from "./elections-bench.ts";
import { benchEngines } from "./engines-bench.ts";
import { benchFootprint } from "./everyday/footprint-bench.ts";
import { benchHeavy } from "./everyday/heavy-bench.ts";
import { benchKubernetes } from "./everyday/kubernetes-bench.ts";
import { benchLimping } from "./everyday/limping-bench.ts";
import { benchLists } from "./everyday/lists-bench.ts";
import { benchRest } from "./everyday/rest-bench.ts";
import { benchFailover, printFailovers } from "./failover-bench.ts";
import { benchGossipBurst } from "./gossip-burst.ts";
import { benchGossipClusters } from "./gossip-clusters.ts";
import { benchGossipFuzz } from "./gossip-fuzz.ts";
import { benchGossipIdle } from "./gossip-idle.ts";
import { benchGossipThousand } from "./gossip-thousand.ts";
import { benchGrpcLayers } from "./grpc-layers.ts";
import { benchHistory } from "./history-bench.ts";
import { benchJunk } from "./junk-bench.ts";
import { benchLeases } from "./leases/lease-bench.ts";
import { benchBeyond } from "./lived/beyond-bench.ts";
import { benchChurn } from "./lived/churn-bench.ts";
import { benchCrowded } from "./lived/crowded-bench.ts";
import { benchLarge } from "./lived/large-bench.ts";
import { benchMove } from "./lived/move-bench.ts";
import { benchOld } from "./lived/old-bench.ts";
import { benchOverload } from "./overload-bench.ts";
import { benchCommit, benchFloor, benchProduct } from "./product/product-bench.ts";
import { printMedians } from "./product/runs.ts";
import { benchScale } from "./product/scale-bench.ts";
import { benchFleet } from "./registry/fleet-bench.ts";
import { benchRegistry } from "./registry/registry-bench.ts";
import { benchRegistryScale } from "./registry/scale-bench.ts";
import { benchAgentWaits } from "./registry/waits-bench.ts";
import { benchRestart } from "./restart-bench.ts";
import { recordResults } from "./results/record-results.ts";
import { benchAcls } from "./secured/acl-bench.ts";
import { benchSecured } from "./secured/secured-bench.ts";
import { benchSlow } from "./slow/slow-bench.ts";
import { benchApply } from "./state/apply-bench.ts";
import { benchLayouts } from "./state/layouts-bench.ts";
import { benchScans } from "./state/scans-bench.ts";
import { benchStream } from "./stream-bench.ts";
import { benchWatches } from "./watch-bench.ts";

/** Benchmarks that take their own arguments. */
const COMMANDS: Readonly<Record<string, (args: readonly string[]) => Promise<unknown>>> = {
  acls: benchAcls,
  "agent-waits": benchAgentWaits,
  attacks: benchAttacks,
  beyond: benchBeyond,
  churn: benchChurn,
  move: benchMove,
  compare: benchCommit,
  counts: benchCounts,
  crowded: benchCrowded,
  dashboard: benchDashboard,
  "gossip-burst": benchGossipBurst,
  "grpc-layers": benchGrpcLayers,
  fleet: benchFleet,
  floor: benchFloor,
  footprint: benchFootprint,
  heavy: benchHeavy,
  kubernetes: benchKubernetes,
  large: benchLarge,
  limping: benchLimping,
  lists: benchLists,
  medians: printMedians,
  old: benchOld,
  record: recordResults,
  registry: benchRegistry,
  "registry-scale": benchRegistryScale,
  rest: benchRest,
  restart: benchRestart,
  scale: benchScale,
  secured: benchSecured,
  slow: benchSlow,
};

/** Rates are printed together at the end, everything else immediately. */
const BENCHES: Readonly<Record<string, () => Promise<readonly BenchRow[]>>> = {
  failover: async () => {
    printFailovers(await benchFailover({ kills: 20, stops: 5, clients: 6 }));
    return [];
  },
  deletes: benchDeletes,
  elections: benchElections,
  overload: benchOverload,
  apply: benchApply,
  layouts: benchLayouts,
  scans: benchScans,
  core: async () => [
    ...(await benchCore("no-op", [1, 64, 1024], 2_000)),
    ...(await benchCore("kv", [1, 64, 1024], 2_000)),
  ],
  "gossip-clusters": benchGossipClusters,
  "gossip-thousand": benchGossipThousand,
  "gossip-idle": benchGossipIdle,
  "gossip-fuzz": benchGossipFuzz,
  engines: benchEngines,
  history: benchHistory,
  junk: () => benchJunk(),
  leases: benchLeases,
  locks: benchLocks,
  flaps: benchFlaps,
  stream: benchStream,
  watches: benchWatches,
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
  const rows: BenchRow[] = [];
  for (const name of names) rows.push(...((await BENCHES[name]?.()) ?? []));
  if (rows.length > 0) printRows(rows);
}
