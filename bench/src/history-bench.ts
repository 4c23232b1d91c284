/**
 * Measures the space that the history takes on one node, and how much of it a compaction frees. A
 * thousand keys are overwritten again and again with 100 random characters.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@caucus/base/testing";
import { ask, type NodeProcess, withCluster } from "@caucus/cli/testing";
import type { BenchRow } from "./bench-row.ts";
import { printTable } from "./print-table.ts";

const KEYS = 1_000;
/** In each round. */
const OVERWRITES = 500_000;
const ROUNDS = 4;
/** A short log, so that the directory holds little but the state. */
const FLAGS = ["--compaction-entries", "20", "--compaction-keep-entries", "10"];

interface History {
  readonly revision: number;
  readonly history_revisions: number;
  readonly history_bytes: number;
}

export async function benchHistory(): Promise<readonly BenchRow[]> {
  const rows: (readonly (string | number)[])[] = [];
  await withCluster({ size: 1, flags: FLAGS }, async (cluster) => {
    const node = cluster.node(1);
    for (let round = 1; round <= ROUNDS; round++) {
      for (let done = 0; done < OVERWRITES; done += KEYS) await overwrite(node);
      const before = await sizes(node);
      await compact(node);
      rows.push([round * OVERWRITES, ...before, ...(await sizes(node))]);
    }
  });
  const columns = ["history MB", "tables MB", "directory MB"];
  printTable(["overwrites", ...columns, ...columns.map((name) => `compacted: ${name}`)], rows);
  return [];
}

async function overwrite(node: NodeProcess): Promise<void> {
  const operations = Array.from({ length: KEYS }, (_, place) => {
    return { op: "set", key: `key-${place}`, value: randomBytes(75).toString("base64") };
  });
  assert.equal((await ask(node, "/batch_write", { json: { operations } })).status, 200);
}

async function compact(node: NodeProcess): Promise<void> {
  const { revision } = await historyOf(node);
  assert.equal((await ask(node, "/api/kv/compact", { json: { revision } })).status, 200);
  await eventually(
    "the sweep",
    async () => (await historyOf(node)).history_revisions <= 1,
    300_000,
  );
}

async function historyOf(node: NodeProcess): Promise<History> {
  return (await ask(node, "/api/kv/retention")).body as History;
}

/** What the state counts, RocksDB's table files, and all files but the reserve for a full disk. */
async function sizes(node: NodeProcess): Promise<readonly string[]> {
  const filesBytes = (ending: string): number =>
    readdirSync(node.dataDirectory, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(ending) && !name.startsWith("reserve"))
      .map((name) => statSync(join(node.dataDirectory, name), { throwIfNoEntry: false }))
      .reduce((sum, file) => sum + (file?.size ?? 0), 0);
  const all = [(await historyOf(node)).history_bytes, filesBytes(".sst"), filesBytes("")];
  return all.map((bytes) => (bytes / 1e6).toFixed(1));
}
