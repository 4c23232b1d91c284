import assert from "node:assert/strict";
import { test } from "node:test";
import { CaucusError } from "@caucus/base";
import { testContext } from "../../test/test-context.ts";
import { contextOf } from "../api/request-context.ts";
import type { Readers } from "../runtime/readers.ts";
import { concludeDeferred } from "./deferred-writes.ts";
import type { WriteOutcome } from "./write-reply.ts";

const REFUSED = { kind: "failed", error: new CaucusError("unavailable", "refused") } as const;
const COUNTED_BYTES = 7;

/** The deadline and the count with which a write of 5 s is sent again, if its client waits for 60 s. */
async function sentAfter(countingMs: number): Promise<unknown> {
  let nowMs = 0;
  const run = async (_task: unknown, _keys: unknown, { check }: { check(): void }) => {
    nowMs += countingMs;
    check();
    return COUNTED_BYTES;
  };
  const parts = testContext({
    clock: { monotonicMs: () => nowMs, wallMs: () => 0 },
    readers: { run } as unknown as Readers,
  });
  const keys = { from: new Uint8Array(0), to: undefined };
  const deferral = { cause: "uncounted", revision: 1, keys } as const;
  let sent: unknown;
  const submit = async (...given: unknown[]): Promise<WriteOutcome> => {
    sent = given;
    return REFUSED;
  };
  await concludeDeferred(
    { ...parts, deletionWaits: { wait: () => assert.fail() }, require() {} },
    { context: contextOf({}), bytes: 0, deadlineMs: 5_000, resultDeadlineMs: 60_000, submit },
    { kind: "deferred", deferral, index: 1, term: 1 },
  );
  return sent;
}

test("K195: counting a range may outlast the default timeout, but not that of the client", async () => {
  assert.deepEqual(await sentAfter(20_000), [25_000, COUNTED_BYTES]);
  assert.deepEqual(await sentAfter(58_000), [60_000, COUNTED_BYTES]);
  await assert.rejects(sentAfter(60_000), { code: "timeout", outcome: "not_applied" });
});
