import assert from "node:assert/strict";
import { test } from "node:test";
import { LagMeter } from "./lag-meter.ts";

const ELECTION_TIMEOUT_MS = 600;
const HEARTBEAT_MS = 100;

/** The leader commits `written` entries per second, and this node applies `applied` per second. */
function follow(
  meter: LagMeter,
  from: { atMs: number; committed: number; applied: number },
  pace: { written: number; applied: number; forMs: number },
): { atMs: number; committed: number; applied: number } {
  const state = { ...from };
  for (const endMs = from.atMs + pace.forMs; state.atMs < endMs; ) {
    state.atMs += HEARTBEAT_MS;
    state.committed += (pace.written * HEARTBEAT_MS) / 1000;
    state.applied = Math.min(state.committed, state.applied + (pace.applied * HEARTBEAT_MS) / 1000);
    meter.observe({ index: state.committed, atMs: state.atMs }, state.applied);
  }
  return state;
}

test("N39: a node is caught up once it has applied what was committed a moment ago", () => {
  const meter = new LagMeter(ELECTION_TIMEOUT_MS);
  assert.equal(meter.lag(0).isCaughtUp, false, "before it has heard anything");
  const far = { atMs: 0, committed: 12_000, applied: 0 };
  const pace = { written: 100, applied: 1000 };
  const half = follow(meter, far, { ...pace, forMs: 8000 });
  assert.deepEqual(meter.lag(half.atMs), {
    entries: 4800,
    closingPerSecond: 900,
    isCaughtUp: false,
    isLeaderHeard: true,
  });
  // Everything committed before the catch-up started is applied, but not what was
  // committed in the 12 s since.
  const almost = follow(meter, half, { ...pace, forMs: 4200 });
  assert.equal(meter.lag(almost.atMs).isCaughtUp, false);
  const there = follow(meter, almost, { ...pace, forMs: 2000 });
  assert.deepEqual(meter.lag(there.atMs).entries, 0);
  assert.ok(meter.lag(there.atMs).isCaughtUp);
});

test("N39: few entries that take long are a lag, many that take a moment are none", () => {
  const slow = new LagMeter(ELECTION_TIMEOUT_MS);
  const start = { atMs: 0, committed: 100, applied: 100 };
  const heavy = follow(slow, start, { written: 100, applied: 10, forMs: 3000 });
  assert.deepEqual(slow.lag(heavy.atMs), {
    entries: 270,
    closingPerSecond: -90,
    isCaughtUp: false,
    isLeaderHeard: true,
  });
  const quick = new LagMeter(ELECTION_TIMEOUT_MS);
  quick.observe({ index: 100_000, atMs: 0 }, 100_000);
  for (let atMs = 100; atMs <= 3000; atMs += 100) {
    quick.observe({ index: 100_000 + atMs * 50, atMs }, 100_000 + (atMs - 100) * 50);
    assert.ok(quick.lag(atMs).isCaughtUp, `after ${atMs} ms`);
  }
  assert.equal(quick.lag(3000).entries, 5000);
});

test("N39: a node that heard nothing for a while is caught up only after it has made up for it", () => {
  const meter = new LagMeter(ELECTION_TIMEOUT_MS);
  meter.observe({ index: 10, atMs: 0 }, 10);
  assert.ok(meter.lag(2 * ELECTION_TIMEOUT_MS).isCaughtUp);
  assert.ok(!meter.lag(2 * ELECTION_TIMEOUT_MS + 1).isCaughtUp);
  meter.observe({ index: 500, atMs: 10_000 }, 10);
  assert.ok(!meter.lag(10_000).isCaughtUp);
  meter.observe({ index: 500, atMs: 10_100 }, 500);
  assert.ok(meter.lag(10_100).isCaughtUp);
});

test("N39: what an earlier leader had hoped to commit, and none has, is not waited for", () => {
  const meter = new LagMeter(ELECTION_TIMEOUT_MS);
  meter.observe({ index: 50, atMs: 0 }, 40);
  meter.observe({ index: 41, atMs: 1000 }, 41);
  assert.ok(meter.lag(1000).isCaughtUp);
});

test("N79: the silence of the leader is noticed, however far behind the node is", () => {
  const meter = new LagMeter(ELECTION_TIMEOUT_MS);
  assert.ok(!meter.lag(0).isLeaderHeard);
  meter.observe({ index: 50, atMs: 0 }, 40);
  assert.ok(meter.lag(2 * ELECTION_TIMEOUT_MS).isLeaderHeard);
  assert.ok(!meter.lag(2 * ELECTION_TIMEOUT_MS + 1).isLeaderHeard);
});

test("a long entry excuses only a member that was caught up and gets the log, and not for ever", () => {
  const isCaughtUp = (beganMs: number, endMs: number, receivedMax = Infinity): boolean => {
    const meter = new LagMeter(500);
    for (let atMs = 0; atMs <= endMs; atMs += 100) {
      const delayedIndex = atMs < beganMs ? undefined : Math.min(atMs, receivedMax);
      meter.observe({ index: atMs, atMs }, 0, delayedIndex);
    }
    return meter.lag(endMs).isCaughtUp;
  };
  assert.equal(isCaughtUp(100, 60_000), true);
  assert.equal(isCaughtUp(5_000, 60_000), false);
  assert.equal(isCaughtUp(100, 60_000, 200), false);
  assert.equal(isCaughtUp(100, 310_000), false);
});
