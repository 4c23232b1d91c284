/**
 * Applies random commands in batches of random size, and compares the results with a naive model.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { applyEnvelope } from "../src/core/apply.ts";
import { encodeEnvelope } from "../src/core/command-codec.ts";
import { getRecord } from "../src/core/keys/key-records.ts";
import { currentRevision, listNodes, listRecords } from "../src/core/keys/query.ts";
import { readMembershipPolicy } from "../src/core/membership-commands.ts";
import { PendingState } from "../src/core/pending-state.ts";
import { prefixEnd } from "../src/model/key-range.ts";
import type { KeyEntry } from "../src/model/record.ts";
import type { StateReader } from "../src/model/state-store.ts";
import { anyCommand, anyKey } from "../testing/arbitraries.ts";
import { StateModel } from "../testing/state-model.ts";
import { latin1 } from "../testing/transact-model.ts";
import { MapStateStore } from "./map-state-store.ts";

const steps = fc.array(fc.record({ command: anyCommand, write: fc.boolean() }), { maxLength: 60 });

test("K4 K5 K6 K7 K26: random commands give the answers and the state of a naive model", async () => {
  await fc.assert(
    fc.property(steps, anyKey, (list, prefix) => {
      const store = new MapStateStore();
      const model = new StateModel(1);
      let pending = new PendingState(store);
      for (const { command, write } of list) {
        const bytes = encodeEnvelope({ command, session: undefined, leaderTimeMs: 1 });
        const outcome = applyEnvelope(pending, bytes);
        assert.deepEqual(outcome, { kind: "applied", result: model.apply(command) });
        if (!write) continue;
        store.write(pending.changes());
        pending = new PendingState(store);
      }
      const expected = [...model.records].sort(([a], [b]) => (a < b ? -1 : 1));
      for (const start of [new Uint8Array(0), prefix]) {
        const wanted = expected.filter(([key]) => key.startsWith(latin1(start)));
        assert.deepEqual(
          pagesOf(pending, start).map((e) => [latin1(e.key), e.record]),
          wanted,
        );
      }
      assert.deepEqual(getRecord(pending, prefix), model.records.get(latin1(prefix)));
      assert.equal(currentRevision(pending), model.revision);
      assert.deepEqual(readMembershipPolicy(pending), model.policy());
      const nodes = [...model.nodes].sort(([a], [b]) => a - b);
      assert.deepEqual(
        listNodes(pending),
        nodes.map(([label, address]) => ({ label, address })),
      );
    }),
    { numRuns: 500 },
  );
});

test("K4: the state does not depend on how entries are grouped into writes", async () => {
  await fc.assert(
    fc.property(steps, (list) => {
      const [grouped, single] = [new MapStateStore(), new MapStateStore()];
      let pending = new PendingState(grouped);
      for (const { command, write } of list) {
        const bytes = encodeEnvelope({ command, session: undefined, leaderTimeMs: 1 });
        applyEnvelope(pending, bytes);
        const alone = new PendingState(single);
        applyEnvelope(alone, bytes);
        single.write(alone.changes());
        if (!write) continue;
        grouped.write(pending.changes());
        pending = new PendingState(grouped);
      }
      grouped.write(pending.changes());
      assert.equal(grouped.checksum(), single.checksum());
    }),
  );
});

/** Returns all records under the prefix, read in pages of two. */
function pagesOf(reader: StateReader, prefix: Uint8Array): readonly KeyEntry[] {
  const entries: KeyEntry[] = [];
  let from = prefix;
  for (;;) {
    const page = listRecords(reader, { from, to: prefixEnd(prefix), limit: 2 });
    entries.push(...page.entries);
    if (page.next === undefined) return entries;
    assert.equal(page.entries.length, 2);
    from = page.next;
  }
}
