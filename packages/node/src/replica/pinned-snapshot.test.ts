import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { testContext } from "../../test/test-context.ts";
import { PinnedSnapshot } from "./pinned-snapshot.ts";

for (const [pauseMs, closedAtMs, reason] of [
  [61_000, 61_000, /nothing was read for 60 s/],
  [59_000, 3_658_000, /more than an hour/],
] as const) {
  test(`N143: a reader that pauses for ${pauseMs} ms loses its snapshot at ${closedAtMs} ms`, async () => {
    let nowMs = 0;
    let isClosed = false;
    const clock = { monotonicMs: () => nowMs, wallMs: () => 0 };
    const pinned = new PinnedSnapshot(testContext({ clock, sleep: () => nextTurn() }), {
      get: () => undefined,
      scan: () => [],
      next: () => [],
      close() {
        isClosed = true;
      },
    });
    const read = (): unknown => pinned.read((snapshot) => snapshot.next());
    while (!isClosed && nowMs <= closedAtMs) {
      read();
      nowMs += pauseMs;
      await nextTurn();
    }
    pinned.close();
    assert.equal(nowMs, closedAtMs);
    assert.throws(read, reason);
  });
}
