import assert from "node:assert/strict";
import { test } from "node:test";
import { ApplyTurns } from "./apply-turns.ts";
import type { StateMachine } from "./ports.ts";

test("R43: a long entry gets as much of a turn as other work, and then excuses the disk", () => {
  let nowMs = 0;
  let calls = 0;
  const machine = {
    apply(): readonly unknown[] {
      nowMs += 2;
      return ++calls === 16 ? ["done"] : [];
    },
    isWorking: () => calls < 16,
  } as Partial<StateMachine> as StateMachine;
  const excused: number[] = [];
  const turns = new ApplyTurns(
    machine,
    () => nowMs,
    (ms) => excused.push(ms),
  );
  const callsAfter = [0, 0, 6, 500, 500].map((othersMs) => {
    nowMs += othersMs;
    turns.apply([]);
    return calls;
  });
  assert.deepEqual(callsAfter, [1, 2, 5, 15, 16]);
  assert.deepEqual(excused, [2 * (nowMs - 2)]);
});

test("R43: after a slow call, other work gets as much time, or eight turns", () => {
  let [nowMs, calls] = [0, 0];
  const apply = () => {
    nowMs += 10;
    calls++;
    return [];
  };
  const machine = { apply, isWorking: () => true } as Partial<StateMachine> as StateMachine;
  const turns = new ApplyTurns(machine, () => nowMs, assert.fail.bind(null, "no entry has ended"));
  const turnsToNextCall = (othersMs: number) => {
    let count = 0;
    for (const before = calls; calls === before; count++) {
      nowMs += othersMs;
      turns.apply([]);
    }
    return count;
  };
  assert.deepEqual([0, 0, 0, 2, 10].map(turnsToNextCall), [1, 1, 9, 5, 1]);
});
