import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { CaucusError } from "@caucus/base";
import { testContext } from "../../test/test-context.ts";
import { PinnedSnapshot } from "./pinned-snapshot.ts";

for (const [pauseMs, closedAtMs, reason] of [
  [31_000, 31_000, /nothing was read for 30 s/],
  [29_000, 3_625_000, /more than an hour/],
] as const) {
  test(`N143: a reader that pauses for ${pauseMs} ms loses its snapshot at ${closedAtMs} ms`, async () => {
    let nowMs = 0;
    let isClosed = false;
    const clock = { monotonicMs: () => nowMs, wallMs: () => 0 };
    const endless = [{ key: Buffer.from("b"), value: new Uint8Array(300_000) }];
    const pinned = new PinnedSnapshot(
      {
        ...testContext({ clock, sleep: () => nextTurn() }),
        slices: { call: async (_, work) => work() },
      },
      {
        get: () => undefined,
        next: () => endless,
        close() {
          isClosed = true;
        },
      },
    );
    const pages = pinned.pages();
    while (!isClosed && nowMs <= closedAtMs) {
      await pages.next();
      nowMs += pauseMs;
      await nextTurn();
    }
    pinned.close();
    assert.equal(nowMs, closedAtMs);
    await assert.rejects(pages.next(), reason);
  });
}

test("a turn that a busy node refuses is asked for again", async () => {
  let refusals = 2;
  const call = async <Result>(_: unknown, work: () => Result): Promise<Result> =>
    refusals-- > 0 ? Promise.reject(CaucusError.overloaded("busy")) : work();
  const pinned = new PinnedSnapshot(
    { ...testContext({ sleep: () => nextTurn() }), slices: { call } },
    { get: () => undefined, next: () => [], close() {} },
  );
  assert.equal((await pinned.pages().next()).done, true);
  assert.equal(pinned.isOpen, false);
});
