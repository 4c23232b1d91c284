import assert from "node:assert/strict";
import { test } from "node:test";
import { addressRecord, byRank, recordOf, serviceRecord } from "./records.ts";

test("addresses and SRV have the bytes and the rank that the library's records have", () => {
  const [name, ttl] = [".", 86_400];
  for (const [type, data] of [
    ["A", "10.0.46.255"],
    ["AAAA", "fd00::2e:1"],
  ] as const) {
    assert.deepEqual(addressRecord(data, ttl), recordOf({ name, type, ttl, data }, data));
  }
  for (const target of ["a", "a1.node.dc1.consul", `${"x".repeat(46)}.${"y".repeat(63)}.z`]) {
    const data = { priority: 1, weight: 65_535, port: 46, target };
    assert.deepEqual(
      serviceRecord(data, ttl, "id"),
      recordOf({ name, type: "SRV", ttl, data }, "id"),
    );
  }
});

test("as many records as the registry has instances are put in the order of their ranks", () => {
  const { bytes, type } = addressRecord("10.0.0.1", 0);
  const records = Array.from({ length: 50_000 }, (_, at) => {
    return { type, bytes, rank: at % 2 === 0 ? 0xffff_ffff - (at % 7) : at, at };
  });
  assert.deepEqual(
    byRank(records),
    records.toSorted((a, b) => a.rank - b.rank),
  );
});
