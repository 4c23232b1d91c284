import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcFraming, prefixed } from "./deprecated.ts";

test("the framing of 0.3.0 finds a message that arrives in two pieces", () => {
  const refusal = () => new Error("refused");
  const rules = { growthMax: 4, compressed: refusal, tooLarge: refusal };
  const bytes = Buffer.concat([prefixed(3, 0), Buffer.from("abc")]);
  const framing = new GrpcFraming(3, rules);
  const taken = framing.push(bytes.subarray(0, 6));
  assert.equal(framing.take(), undefined);
  framing.push(bytes.subarray(taken));
  assert.equal(`${framing.take()}`, "abc");
  assert.throws(() => new GrpcFraming(2, rules).push(bytes), /refused/);
});
