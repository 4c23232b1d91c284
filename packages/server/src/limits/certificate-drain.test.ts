import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { CertificateDrain } from "./certificate-drain.ts";

const DAY = 86_400;

test("N105: a connection is drained before its certificate expires, but never at once", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  // In seconds: the expiry, the step of the clock, and when it is drained, ended and closed.
  for (const [expiry, step, ...expected] of [
    [40 * DAY, 3_600, 26 * DAY, 40 * DAY],
    [DAY, 60, 3_600, DAY],
    [60, 0.5, 50, 58.5],
    [10, 0.5, 8, 8.5],
    [2, 0.5, 2, 2],
    [-5, 0.5, 1, 1],
  ] as const) {
    const [socket, seen] = [new Socket(), [] as number[]];
    const drain = new CertificateDrain(socket);
    let now = 0;
    drain.schedule(
      1_000 * expiry,
      () => 1_000 * now,
      () => true,
    );
    for (const phase of ["drain", "end"] as const) drain.on(phase, () => seen.push(now));
    while (now < expected[1]) {
      assert.ok(!socket.destroyed);
      now += step;
      t.mock.timers.tick(1_000 * step);
    }
    assert.deepEqual([seen, socket.destroyed], [expected, true]);
  }
});

test("N105: after a swap, a crowd gets more time to come back, and a busy connection is not closed", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  t.mock.method(Math, "random", () => 0.5);
  for (const [crowd, ...expected] of [
    [1, 2_500, 3_500],
    [30_000, 30_000, 31_000],
  ] as const) {
    const [socket, seen] = [new Socket(), [] as number[]];
    const drain = new CertificateDrain(socket);
    nowMs = 0;
    drain.scheduleSoon(crowd, () => nowMs >= 100_000);
    for (const phase of ["drain", "end"] as const) drain.on(phase, () => seen.push(nowMs));
    while (!socket.destroyed && nowMs < 200_000) {
      nowMs += 100;
      t.mock.timers.tick(100);
    }
    assert.deepEqual([seen, nowMs], [expected, 100_000]);
  }
});
