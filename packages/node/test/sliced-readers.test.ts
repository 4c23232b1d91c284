/** Code that reads the store by itself, beside the slices of a deletion. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1 } from "@caucus/base";
import { EventIndex, listRecords, readParts } from "@caucus/kv";
import type { ReaderThreads } from "@caucus/storage";
import { Readers } from "../src/runtime/readers.ts";
import { sceneOf, slice, under } from "./sliced-scene.ts";
import { testContext } from "./test-context.ts";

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
      for (const { events } of readParts(state, found.places))
        keys.push(...events.map(({ key }) => latin1(key)));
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
  const range = under("other");
  const read = () => readers.onThread([], undefined, { state, revision, range, check() {} });
  // N350: a thread has no guard, so a read of any keys does not move there.
  await readers.onThread([], undefined, { state, revision, check() {} });
  assert.equal(waits, 0);
  await read();
  apply(slice(4));
  await read();
  await read();
  assert.equal(waits, 2);
});
