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
