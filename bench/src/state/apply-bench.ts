/** What it costs one member to apply a put of 100 bytes with its history, without any store. */
import { GCProfiler, getHeapStatistics } from "node:v8";
import { assert, encodeUtf8, latin1 } from "@caucus/base";
import {
  applyEnvelope,
  type Command,
  encodeEnvelope,
  KNOWN_STATE_LEVEL,
  PendingState,
} from "@caucus/kv";
import type { BenchRow } from "../bench-row.ts";
import { medianOf } from "../median.ts";
import { printTable } from "../print-table.ts";

const BATCH = 64;
const BATCHES = 1_000;

export async function benchApply(): Promise<readonly BenchRow[]> {
  const level = { level: KNOWN_STATE_LEVEL, members: ["a"] };
  const puts = Array.from({ length: BATCH }, (_, place) =>
    entryOf({ kind: "put", key: encodeUtf8(`key-${place}`), value: new Uint8Array(100) }),
  );
  const levels = (["report-state-level", "raise-state-level"] as const).map((kind) =>
    entryOf({ kind, ...level }),
  );
  const stored = new Map<string, Uint8Array | undefined>();
  const apply = (entries: readonly Uint8Array[]): PendingState => {
    const state = new PendingState({
      get: (key, text = latin1(key)) => stored.get(text),
      scan: () => [],
    });
    for (const entry of entries) {
      const outcome = applyEnvelope(state, entry);
      assert(outcome.kind === "applied" && outcome.result.kind === "done", "the entry is applied");
    }
    return state;
  };
  for (const { key, value } of apply([...levels, ...puts]).changes())
    stored.set(latin1(key), value);
  const rounds = Array.from({ length: 9 }, () => costOf(() => apply(puts).changes()));
  const [micros, bytes] = (["micros", "bytes"] as const).map((name) =>
    medianOf(rounds.map((round) => round[name])),
  );
  printTable(
    ["one apply: µs", "bytes allocated on the heap"],
    [[`${micros?.toFixed(1)}`, `${bytes?.toFixed(0)}`]],
  );
  return [];
}

function entryOf(command: Command): Uint8Array {
  return encodeEnvelope({ command, session: undefined, elapsedMs: 1, dateMs: Date.now() });
}

function costOf(applyBatch: () => unknown): { readonly micros: number; readonly bytes: number } {
  const profiler = new GCProfiler();
  profiler.start();
  const usedBefore = getHeapStatistics().used_heap_size;
  const beganMs = performance.now();
  for (let batch = 0; batch < BATCHES; batch++) applyBatch();
  const micros = (performance.now() - beganMs) * 1_000;
  let bytes = getHeapStatistics().used_heap_size - usedBefore;
  for (const { afterGC, beforeGC } of profiler.stop().statistics) {
    bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  }
  return { micros: micros / (BATCH * BATCHES), bytes: bytes / (BATCH * BATCHES) };
}
