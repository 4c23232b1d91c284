import assert from "node:assert/strict";
import { isIP } from "node:net";
import { test } from "node:test";
import * as fc from "fast-check";
import { formatIp, parseIp } from "./ip-address.ts";

const octets = fc.oneof(
  fc.array(fc.nat(255), { minLength: 4, maxLength: 4 }),
  fc.array(fc.oneof(fc.constant(0), fc.nat(255)), { minLength: 16, maxLength: 16 }),
);

test("octets and canonical text are the same thing, and Node agrees that it is an IP address", async () => {
  await fc.assert(
    fc.property(octets, (bytes) => {
      const text = formatIp(bytes);
      assert.deepEqual(parseIp(text), bytes);
      assert.equal(isIP(text), bytes.length === 4 ? 4 : 6);
    }),
  );
});

test("any text is an IP address exactly when Node says so", async () => {
  const piece = fc.constantFrom("0", "1", "255", "256", "01", "ffff", "fffff", ".", ":", "::", "g");
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 17 }), (pieces) => {
      const text = pieces.join("");
      assert.equal(parseIp(text) !== undefined, isIP(text) !== 0, text);
    }),
    { numRuns: 2_000 },
  );
});
