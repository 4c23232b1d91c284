/** Counts the elections of a cluster in which no node fails, as the machine gets busier. */
import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { clusterView, withCluster } from "@caucus/cli/testing";
import type { BenchRow } from "./bench-row.ts";
import { runHttpLoad, targetOf } from "./http-load.ts";
import { printTable } from "./print-table.ts";
import { CAUCUS_REQUESTS } from "./product/caucus-system.ts";

const DURATION_MS = 30_000;
/** Ends by itself, even if this process is killed. */
const SPIN = `while (performance.now() < ${2 * DURATION_MS});`;

export async function benchElections(): Promise<readonly BenchRow[]> {
  const rows: number[][] = [];
  await withCluster({ ports: "shared" }, async (cluster) => {
    const term = async (): Promise<number> => (await clusterView(await cluster.leader())).term;
    for (const perCore of [0, 2, 6]) {
      const before = await term();
      const spinning = Array.from({ length: perCore * availableParallelism() }, () =>
        spawn(process.execPath, ["-e", SPIN], { stdio: "ignore" }),
      );
      let failed = 0;
      const { perSecond } = await runHttpLoad({
        ...{ targets: cluster.nodes.map(targetOf), connections: 256, durationMs: DURATION_MS },
        request: (connection) => CAUCUS_REQUESTS.write(`key-${connection}`, "v".repeat(100)),
        refused: () => failed++,
      });
      for (const child of spinning) child.kill();
      rows.push([perCore, Math.round(perSecond), failed, (await term()) - before]);
    }
  });
  printTable(["other busy processes per core", "writes/s", "failed", "elections in 30 s"], rows);
  return [];
}
