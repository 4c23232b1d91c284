/**
 * Commands that write and scan, while more and more changes wait: in the batch that is being applied,
 * or for the disk. If a scan looked at all of them, its time would grow with their number.
 */
import { PendingState, type StateChange, type StateReader } from "@caucus/kv";
import type { BenchRow } from "../bench-row.ts";
import { medianOf } from "../median.ts";
import { printTable } from "../print-table.ts";
import { withScratchStore } from "./scratch-store.ts";

const COMMANDS = [100, 1_000, 10_000];
const ROUNDS = 5;
const VALUE = new Uint8Array(100);

export async function benchScans(): Promise<readonly BenchRow[]> {
  const rounds: (readonly (readonly number[])[])[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const row: (readonly number[])[] = [];
    for (const count of COMMANDS) row.push([await inBatch(count), await beforeDisk(count)]);
    rounds.push(row);
  }
  const rows = COMMANDS.map((count, row) => [
    count,
    ...[0, 1].map((column) => medianOf(rounds.map((of) => Number(of[row]?.[column]))).toFixed(1)),
  ]);
  printTable(["commands", "in one batch: µs for each", "waiting for the disk: µs for each"], rows);
  return [];
}

function inBatch(count: number): Promise<number> {
  return withScratchStore(async ({ store }) => {
    const pending = new PendingState(store);
    return microsPerCommand(count, pending, (changes) => {
      for (const { key } of changes) pending.put(key, VALUE);
    });
  });
}

function beforeDisk(count: number): Promise<number> {
  return withScratchStore(async ({ store }) =>
    microsPerCommand(count, store, (changes) => store.write(changes)),
  );
}

/** Each writes three records, and scans ten. All run in one turn, so the store forgets no change. */
function microsPerCommand(
  count: number,
  reader: StateReader,
  write: (changes: readonly StateChange[]) => void,
): number {
  const beganMs = performance.now();
  for (let command = 0; command < count; command++) {
    const keyIn = (table: string): Buffer => Buffer.from(`${table}${(command * 7_919) % count}`);
    write(["d", "e", "v"].map((table) => ({ key: keyIn(table), value: VALUE })));
    reader.scan({ from: keyIn("d"), to: undefined, limit: 10 });
  }
  return ((performance.now() - beganMs) * 1_000) / count;
}
