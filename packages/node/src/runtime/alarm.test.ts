import assert from "node:assert/strict";
import { test } from "node:test";
import { Alarm, SLEEP_MS_MAX } from "./alarm.ts";

test("N180: heartbeats stand in for the timer of a follower, and other messages add no ticks", () => {
  let [nowMs, timerMs, ticks] = [0, 0, 0];
  const alarm = new Alarm({
    clock: { monotonicMs: () => nowMs, wallMs: () => nowMs },
    repeat(everyMs) {
      timerMs = nowMs + everyMs;
      return () => {};
    },
  });
  alarm.start(() => ticks++);
  for (nowMs = 100; nowMs <= 1_000; nowMs += 100) {
    assert.ok(timerMs > nowMs, "the timer has fired");
    alarm.tickIfNear();
    alarm.tickIfNear();
  }
  assert.deepEqual([ticks, timerMs], [10, 1_000 + SLEEP_MS_MAX]);
  alarm.stop();
  alarm.tickIfNear();
  assert.equal(ticks, 10);
});
