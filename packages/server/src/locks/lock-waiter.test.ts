import assert from "node:assert/strict";
import { test } from "node:test";
import { type LockRequest, LockWaiter } from "./lock-waiter.ts";

test("a waiter gives no timer a time that has passed, of which Node.js would warn", async (t) => {
  let nowMs = 0;
  const delaysMs: number[] = [];
  t.mock.method(performance, "now", () => (nowMs += 10));
  t.mock.method(globalThis, "setTimeout", (run: () => void, delayMs: number) => {
    delaysMs.push(delayMs);
    queueMicrotask(run);
  });
  const caller = {
    keyValues: { write: async () => ({ result: { kind: "claim", isHolder: false } }) },
    leases: { renewLease: async () => ({ ttlMs: 60_000 }) },
  };
  const command = { lock: Buffer.from("job"), lease: 1n };
  for (let waitMs = 100; waitMs < 130; waitMs++) {
    const request = { caller, command, waitMs, gone: new AbortController().signal, queued() {} };
    await assert.rejects(new LockWaiter(request as unknown as LockRequest).run(), /held by others/);
  }
  assert.equal(Math.min(...delaysMs), 0);
});
