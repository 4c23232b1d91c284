/**
 * CPU use of one process whose members gossip over real UDP but have nothing new to report. A plain
 * and a sealed process run side by side, so that both meet the same load on the machine.
 */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { BenchRow } from "./bench-row.ts";
import type { IdleUsage } from "./gossip-idle-process.ts";
import { printTable } from "./print-table.ts";

const PROGRAM = fileURLToPath(new URL("./gossip-idle-process.js", import.meta.url));
const PAIRS = 2;

export async function benchGossipIdle(): Promise<readonly BenchRow[]> {
  const rows: string[][] = [];
  for (const size of ["5", "100"]) {
    for (let pair = 0; pair < PAIRS; pair++) {
      const [plain, sealed] = await Promise.all([measure(size, "plain"), measure(size, "sealed")]);
      const cpu = [plain.cpuPercent, sealed.cpuPercent, sealed.cpuPercent / plain.cpuPercent];
      rows.push([
        size,
        ...cpu.map((figure) => figure.toFixed(2)),
        `${plain.rssMb}, ${sealed.rssMb}`,
      ]);
    }
  }
  printTable(["members", "CPU plain %", "CPU sealed %", "ratio", "RSS MB"], rows);
  return [];
}

async function measure(size: string, kind: "plain" | "sealed"): Promise<IdleUsage> {
  return JSON.parse((await promisify(execFile)(process.execPath, [PROGRAM, size, kind])).stdout);
}
