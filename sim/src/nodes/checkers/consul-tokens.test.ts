import assert from "node:assert/strict";
import { test } from "node:test";
import { ConsulTokenChecker, type TokenUse } from "./consul-tokens.ts";

/** Entry 5 makes a token read-only. By default, the use is an accepted write. */
function objections(when: "before" | "during" | "after", use: Partial<TokenUse>): string {
  const found: string[] = [];
  const checker = new ConsulTokenChecker("write", (message) => found.push(message));
  const answer = (): void =>
    checker.beginUse()({ access: "write", answer: "accepted", expiry: "ahead", ...use });
  if (when === "before") answer();
  const acknowledge = checker.beginChange("read");
  if (when === "during") answer();
  acknowledge(5);
  if (when === "after") answer();
  return found.join();
}

test("an answer to a token of Consul must fit the rules of a moment during the request", () => {
  assert.match(objections("before", { answer: "permission_denied" }), /at the level write$/);
  assert.equal(objections("during", { answer: "permission_denied" }), "");
  assert.match(objections("after", {}), /accepted at the level read$/);
  assert.equal(objections("after", { access: "read" }), "");
});

test("a write that races with a change of rules is judged by the order of the log", () => {
  assert.equal(objections("during", { index: 4 }), "");
  assert.match(objections("during", { index: 6 }), /entry 6/);
});

test("a token of Consul must expire neither early nor late", () => {
  assert.match(objections("before", { answer: "unauthenticated" }), /at the level write$/);
  assert.equal(objections("before", { answer: "unauthenticated", expiry: "uncertain" }), "");
  assert.match(objections("before", { expiry: "past" }), /at the level invalid$/);
});
