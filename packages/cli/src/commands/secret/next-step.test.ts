import assert from "node:assert/strict";
import { test } from "node:test";
import { type NodeSecrets, nextStep } from "./next-step.ts";

/** Each letter is a secret; a capital one has a connection. */
function nodesOf(rings: string, more: Partial<NodeSecrets> = {}): NodeSecrets[] {
  return rings.split(" ").map((ring, at) => ({
    ...{ node: String(at + 1), mode: "required", plain_connections: 0, ...more },
    secrets: [...ring].map((id) => ({ id: id.toLowerCase(), connections: Number(id < "a") })),
  }));
}

test("a step of a rotation is safe only once the one before has reached every node", () => {
  for (const [rings, step, advice] of [
    ["A A", "add", /only secret a/],
    ["Ab A", "wait", /b is missing on node 2. Add it there, or remove/],
    ["ba a", "wait", /at once/],
    ["Ab Ab", "swap-or-remove", /use a, and also accept b/],
    ["bA aB", "wait", /different secrets/],
    ["Ba BA", "swap", /would close connections \(1\)/],
    ["B Ba", "wait", /a is missing on node 1/],
  ] as const) {
    const next = nextStep(nodesOf(rings), []);
    assert.equal(next.step, step, rings);
    assert.match(next.advice, advice);
    assert.equal(nextStep(nodesOf(rings), ["3"]).step, "wait");
  }
});

test("mixed mode can end once no plain connection is left", () => {
  assert.equal(nextStep(nodesOf("a a", { mode: "mixed", plain_connections: 1 }), []).step, "wait");
  assert.equal(nextStep(nodesOf("a a", { mode: "mixed" }), []).step, "require");
});
