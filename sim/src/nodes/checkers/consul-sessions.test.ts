import assert from "node:assert/strict";
import { test } from "node:test";
import { ConsulSessionsChecker, type KnownSession } from "./consul-sessions.ts";

/** Session a has acquired k at index 2, and lives until 1,000 ms. */
function history(ofA: Partial<KnownSession> = {}) {
  const found: string[] = [];
  const checker = new ConsulSessionsChecker((property) => found.push(property));
  const [a, b] = ["a", "b"].map((id) => ({
    id,
    node: "n",
    dependencies: ["disk"],
    deletesKeys: false,
    lockDelayMs: 500,
    index: 1,
    livesUntilMs: 1_000,
    doomedMs: Number.POSITIVE_INFINITY,
    endedMs: Number.POSITIVE_INFINITY,
    released: new Set<string>(),
    ...(id === "a" && ofA),
  })) as [KnownSession, KnownSession];
  checker.sessions.push(a);
  checker.acquired({ session: a, key: "k", index: 2, revision: 1, answeredMs: 0 });
  return {
    shows(alive: string, holder: string, nowMs: number, isHealthy = true) {
      const keys = new Map([["k", { holder, createRevision: 1 }]]);
      const has = (id: string) => alive.includes(id);
      checker.applied({ index: 3, keys, has, isHealthy: () => isHealthy }, nowMs);
      return found.join();
    },
    passesOn(answeredMs: number) {
      checker.acquired({ session: b, key: "k", index: 3, revision: 2, answeredMs });
      return found.join();
    },
  };
}

test("K127: a key that passes to a second holder is found, unless the first has released it", () => {
  assert.equal(history().shows("ab", "a", 0), "");
  assert.match(history().shows("ab", "b", 0), /One Holder/);
  assert.equal(history({ released: new Set("k") }).shows("ab", "b", 0), "");
});

test("K127: a key that an ended session still holds, or should have deleted, is found", () => {
  assert.equal(history().shows("", "", 1_000), "");
  assert.match(history().shows("", "a", 1_000), /Holds Nothing/);
  assert.match(history({ deletesKeys: true }).shows("", "", 1_000), /Holds Nothing/);
});

test("a session that ends before its time is found, unless somebody has asked for that", () => {
  assert.match(history().shows("", "", 999), /Ends Early/);
  assert.equal(history({ doomedMs: 900 }).shows("", "", 999), "");
});

test("K128: a session that outlives its check is found", () => {
  assert.match(history().shows("a", "a", 0, false), /With Its Checks/);
});

test("K129: an acquisition during a lock delay is found", () => {
  assert.match(history().passesOn(1_400), /Lock Delay/);
  assert.equal(history().passesOn(1_500), "");
  assert.equal(history({ doomedMs: 900 }).passesOn(1_400), "");
});
