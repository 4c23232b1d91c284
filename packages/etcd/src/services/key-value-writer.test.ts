import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { encode } from "../calls/method.ts";
import { RangeResponseSchema } from "../generated/rpc_pb.ts";
import { encodeKeyValues } from "./key-value-writer.ts";
import { keyValueOf } from "./keys.ts";

const number = fc.oneof(
  fc.constantFrom(0, 127, 128, 2 ** 32),
  fc.maxSafeNat().map((n) => Math.floor(n / 2 ** (n % 53))),
);
const entry = fc.record({
  key: fc.uint8Array({ minLength: 1, maxLength: 200, size: "max" }),
  record: fc.record({
    createRevision: number,
    modRevision: number,
    version: number,
    value: fc.uint8Array({ maxLength: 300, size: "max" }),
    lease: fc.oneof(fc.constantFrom(0n, 127n, 128n), fc.bigInt({ min: 0n, max: 2n ** 64n - 1n })),
  }),
});

test("records are written as the protobuf library writes them", async () => {
  await fc.assert(
    fc.property(fc.array(entry, { maxLength: 4 }), (entries) => {
      const expected = encode(RangeResponseSchema, { kvs: entries.map(keyValueOf) });
      assert.deepEqual(new Uint8Array(encodeKeyValues(2, entries)), expected);
    }),
  );
});
