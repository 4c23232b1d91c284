import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { eventually } from "./eventually.ts";
import { steadyTime } from "./steady-time.ts";

const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

test("a long turn moves no clock far and fires no timer, but waiting does", async (t) => {
  steadyTime(t);
  const clocks = () => [performance.now(), Date.now(), Date.parse(new Date().toISOString())];
  const before = clocks();
  const fired: string[] = [];
  const interval = setInterval(() => fired.push("interval"), 30);
  t.after(() => clearInterval(interval));
  setTimeout((name) => fired.push(name), 30, "timeout");
  const cleared = setTimeout(() => fired.push("cleared"), 30);
  block(100);
  for (let turn = 0; turn < 2; turn++) await nextTurn();
  clearTimeout(cleared);
  assert.deepEqual(fired, []);
  for (const [at, nowMs] of clocks().entries()) assert.ok(nowMs - Number(before[at]) < 30);
  await eventually("four timers", () => fired.length >= 4);
  assert.deepEqual(
    fired.filter((name) => name !== "interval"),
    ["timeout"],
  );
  assert.ok(performance.now() - Number(before[0]) >= 90);
});

test("time is real again after the last use, also for a timer that still runs", async () => {
  const real = [setTimeout, setInterval, Date, Date.now, performance.now];
  const [one, other] = [steadyTime(), steadyTime()];
  const fired = new Promise((resolve) => setTimeout(resolve, 20));
  one[Symbol.dispose]();
  one[Symbol.dispose]();
  assert.notEqual(setTimeout, real[0]);
  other[Symbol.dispose]();
  assert.deepEqual([setTimeout, setInterval, Date, Date.now, performance.now], real);
  await fired;
});
