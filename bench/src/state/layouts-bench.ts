/** Two layouts of the history on RocksDB, in turns. Times are processor times of all threads. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import type { BenchRow } from "../bench-row.ts";
import { medianOf, medianText } from "../median.ts";
import { printTable } from "../print-table.ts";
import { type Layout, MOVED, WRITTEN_ONCE } from "./layouts.ts";
import { type ScratchStore, withScratchStore } from "./scratch-store.ts";

/** More than the store's cache holds. */
const KEYS = 50_000;
const PUTS_PER_SYNC = 50;
const ROUNDS = 7;
const MEASURES = ["µs per put", "written bytes per put", "µs per get", "µs per replayed event"];

const keys = Array.from({ length: KEYS }, (_, place) => Buffer.from(`key-${KEYS * 10 + place}`));
/** A prime step visits each key once in `KEYS` revisions, out of order. */
const keyAt = (revision: number): Buffer => keys[(revision * 7_919) % KEYS] as Buffer;

export async function benchLayouts(): Promise<readonly BenchRow[]> {
  const rounds: (readonly (readonly number[])[])[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const moved = await withScratchStore((scratch) => measure(MOVED, scratch));
    const once = await withScratchStore((scratch) => measure(WRITTEN_ONCE, scratch));
    rounds.push([moved, once, moved.map((figure, place) => figure / Number(once[place]))]);
  }
  const rows = MEASURES.map((name, place) => {
    const samples = (column: number): number[] => rounds.map((of) => Number(of[column]?.[place]));
    const medians = [0, 1].map((column) => medianOf(samples(column)).toFixed(1));
    return [name, ...medians, medianText(samples(2), 2)];
  });
  printTable(["values of 100 bytes", "moved on overwrite", "written once", "ratio"], rows);
  return [];
}

/** Writes each key three times. The second round is replayed, so all of its values are old ones. */
async function measure(layout: Layout, scratch: ScratchStore): Promise<readonly number[]> {
  const { store } = scratch;
  await putAll(layout, scratch, 0);
  const written = await putAll(layout, scratch, KEYS);
  const bytesBefore = scratch.bytesWritten();
  const put = await microsPerKey(() => putAll(layout, scratch, 2 * KEYS));
  const get = await microsPerKey(async () => {
    for (let place = 0; place < KEYS; place++) layout.get(store, keyAt(place));
  });
  const replay = await microsPerKey(async () => {
    for (let first = 0; first < KEYS; first += PUTS_PER_SYNC) {
      const [value] = layout.replay(store, KEYS + first, PUTS_PER_SYNC);
      assert.ok(value !== undefined && written[first]?.equals(value));
    }
  });
  return [put, (scratch.bytesWritten() - bytesBefore) / KEYS, get, replay];
}

/** Returns the values. */
async function putAll(layout: Layout, scratch: ScratchStore, first: number): Promise<Buffer[]> {
  const { store } = scratch;
  const random = randomBytes(100 * KEYS);
  const values = keys.map((_, place) => random.subarray(100 * place, 100 * (place + 1)));
  for (let done = 0; done < KEYS; done += PUTS_PER_SYNC) {
    const changes = values.slice(done, done + PUTS_PER_SYNC).flatMap((value, more) => {
      const revision = first + done + more;
      return layout.put(store, keyAt(revision), value, revision);
    });
    store.write(changes);
    await scratch.flush();
  }
  return values;
}

async function microsPerKey(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { system, user } = process.cpuUsage(before);
  return (system + user) / KEYS;
}
