import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyEntry } from "@caucus/kv";
import * as fc from "fast-check";
import { ETCD_KVS } from "./range-formats.ts";
import { type ChoiceRules, ChosenRows } from "./row-choice.ts";

const NUMBER = fc.constantFrom(1, 2, 3, 127, 128, 2 ** 40);
const BOUNDS = fc.tuple(fc.constantFrom(0, 0, 2, 128), fc.constantFrom(Infinity, Infinity, 127));
const RECORD = fc.record({
  value: fc.constantFrom("", "", "a", "b", "0", "a".repeat(200)).map((text) => Buffer.from(text)),
  createRevision: NUMBER,
  modRevision: NUMBER,
  version: NUMBER,
  lease: fc.constantFrom(0n, 42n, 2n ** 63n),
});
const RULES: fc.Arbitrary<ChoiceRules> = fc
  .record({
    created: BOUNDS,
    modified: BOUNDS,
    target: fc.constantFrom("key", "version", "createRevision", "modRevision", "value"),
    isDescending: fc.boolean(),
    limit: fc.constantFrom(1, 2, 9, Infinity),
    dropsValues: fc.boolean(),
  })
  .map((rules) => ({ ...rules, dropsValues: rules.dropsValues && rules.target === "value" }));

function keyOf(at: number): Uint8Array {
  return Buffer.from(`${at}`.padStart(6, "0"));
}

/** All that pass the filters, in the order of the answer. */
function matching(entries: readonly KeyEntry[], rules: ChoiceRules): KeyEntry[] {
  const { created, isDescending, modified, target } = rules;
  const compare = (a: KeyEntry, b: KeyEntry): number => {
    if (target === "key") return Buffer.compare(a.key, b.key);
    if (target === "value") return Buffer.compare(a.record.value, b.record.value);
    return a.record[target] - b.record[target];
  };
  return entries
    .filter(({ record: { createRevision: at } }) => at >= created[0] && at <= created[1])
    .filter(({ record: { modRevision: at } }) => at >= modified[0] && at <= modified[1])
    .toSorted((a, b) => (isDescending ? compare(b, a) : compare(a, b)));
}

test("E42: the chosen rows are those of sorting and filtering the records, however they are paged", async () => {
  const pages = fc.array(fc.array(RECORD), { minLength: 1 });
  await fc.assert(
    fc.property(pages, RULES, (records, rules) => {
      const [choice, all, total] = [new ChosenRows(rules), [] as KeyEntry[], { keys: 0, bytes: 0 }];
      for (const [number, page] of records.entries()) {
        const entries = page.map((record, at) => ({ key: keyOf(all.length + at), record }));
        all.push(...entries);
        const added = choice.add(ETCD_KVS.run(entries).bytes, number === records.length - 1);
        total.keys += added.keys;
        total.bytes += added.bytes;
      }
      const found = matching(all, rules);
      const wanted = found.slice(0, rules.limit).map(({ key, record }) => ({
        key,
        record: rules.dropsValues ? { ...record, value: Buffer.alloc(0) } : record,
      }));
      const bytes = wanted.reduce(
        (sum, { key, record }) => sum + key.length + record.value.length,
        0,
      );
      assert.deepEqual(Buffer.concat([...choice.pieces()]), ETCD_KVS.run(wanted).bytes);
      assert.deepEqual(total, { keys: wanted.length, bytes });
      assert.equal(choice.hasMore, found.length > rules.limit);
    }),
    { numRuns: 1_000 },
  );
});

test("E42: with a limit, little more than that many rows are held", () => {
  const [all, limit] = [[0, Infinity] as const, 3_000];
  const rules = { created: all, modified: all, isDescending: true, dropsValues: false };
  const choice = new ChosenRows({ ...rules, target: "key", limit });
  const record = { value: keyOf(0), createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  const entries = Array.from({ length: 20_000 }, (_, at) => ({ key: keyOf(at), record }));
  const wanted = ETCD_KVS.run(entries.slice(-limit).reverse()).bytes;
  for (let at = 0; at < entries.length; at += 100) {
    choice.add(ETCD_KVS.run(entries.slice(at, at + 100)).bytes, at + 100 === entries.length);
    assert.ok(choice.heldBytes <= 1.25 * wanted.length, `${choice.heldBytes} bytes`);
  }
  assert.deepEqual(Buffer.concat([...choice.pieces()]), wanted);
});
