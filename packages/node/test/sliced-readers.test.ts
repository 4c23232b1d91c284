/** Code that reads the store by itself, beside the slices of a deletion. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeUtf8, latin1 } from "@caucus/base";
import { type Command, listRecords, prefixEnd, wrapCommand } from "@caucus/kv";
import { EventIndex, encodeSliced, mayBeSliced } from "@caucus/kv/internal";
import { EMPTY_CONFIGURATION } from "@caucus/raft";
import { openMemoryStorage } from "@caucus/storage";
import type { ReaderThreads } from "@caucus/storage/internal";
import { KvStateMachine, type StateMachineOptions } from "../src/replica/kv-state-machine.ts";
import { Readers } from "../src/runtime/readers.ts";
import { testContext } from "./test-context.ts";

const under = (prefix: string) => ({ from: encodeUtf8(prefix), to: prefixEnd(encodeUtf8(prefix)) });
const putOf = (key: string) =>
  ({ kind: "put", key: encodeUtf8(key), value: encodeUtf8(key) }) as const;
const slice = (keysMax: number): Command => ({ kind: "continue-deletion", keysMax });

/** A store with an open deletion of so many keys under `k/`, and one later put. */
function sceneOf(keys: number, options: StateMachineOptions = {}) {
  const state = openMemoryStorage({ label: 1 }).stateStore;
  const machine = new KvStateMachine(state, options);
  /** Returns how many of the commands were applied as one batch. */
  const apply = (...commands: Command[]): number => {
    const entries = commands.map((command, place) => {
      const index = machine.appliedIndex + 1 + place;
      const slicing = mayBeSliced(command) ? { keysMax: 1, countedBytes: undefined } : undefined;
      const data = wrapCommand(encodeSliced(command, undefined, slicing), {});
      const meta = { index, term: 1, configuration: EMPTY_CONFIGURATION, configurationIndex: 0 };
      return { entry: { kind: "command", index, term: 1, data } as const, meta };
    });
    return machine.apply(entries).length;
  };
  for (const kind of ["report-state-level", "raise-state-level"] as const)
    apply({ kind, level: 14, members: ["a"] });
  for (let first = 0; first < keys; first += 1_000) {
    const names = Array.from({ length: Math.min(1_000, keys) }, (_, at) => `k/${first + at}`);
    apply({ kind: "batch", operations: names.map(putOf) });
  }
  apply({ kind: "delete-range", ...under("k/") }, putOf("other"));
  return { apply, state, revision: Math.ceil(keys / 1_000) + 2 };
}

test("K190: a slice keeps the history of its keys, however many changes its batch has", () => {
  const { apply, revision, state } = sceneOf(6_000);
  assert.equal(apply(slice(6_000)), 1);
  const last = { ...under("k/5999"), limit: 1 };
  assert.deepEqual(listRecords(state, last).entries, []);
  assert.equal(listRecords(state, { ...last, revision: revision - 1 }).entries.length, 1);
});

test("N355: an index that was made during a deletion finds the slices that came later", () => {
  const { apply, revision, state } = sceneOf(4);
  const index = new EventIndex(state, { segmentEvents: 1_024, narrowRows: 0 });
  const keysOf = (prefix: string): string[] => {
    const keys: string[] = [];
    for (let next = { revision, part: 0 }; next.revision <= revision + 1; ) {
      const found = index.find(under(prefix), next, revision + 1, 10);
      keys.push(...found.parts.flatMap(({ events }) => events.map(({ key }) => latin1(key))));
      next = found.next;
    }
    return keys;
  };
  apply(slice(1));
  assert.deepEqual(keysOf("other"), ["other"]);
  apply(slice(1), slice(2));
  assert.deepEqual(keysOf("k/"), ["k/0", "k/1", "k/2", "k/3"]);
});

test("N187: the last slice reaches the store before a compaction that would hide it from watches", () => {
  const { apply, revision } = sceneOf(4, { mayCompact: () => true });
  assert.equal(apply(slice(4), { kind: "compact", revision: revision + 1 }), 1);
});

test("N220: a reader thread waits for the database until the revision of a deletion is complete there", async () => {
  const { apply, revision, state } = sceneOf(4);
  let waits = 0;
  const threads = { catchUp: async () => ++waits > 0, open: () => undefined };
  const readers = new Readers(testContext().slices, threads as unknown as ReaderThreads);
  const read = () => readers.onThread([], undefined, { state, revision, check() {} });
  await read();
  apply(slice(4));
  await read();
  await read();
  assert.equal(waits, 2);
});
