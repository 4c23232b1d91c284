import assert from "node:assert/strict";
import { test } from "node:test";
import { processScheduler, Scheduler } from "@caucus/base";
import { SharedAnswer } from "./shared-answer.ts";

const SLICES = processScheduler;

test("H30: whoever asks while an answer is made gets the next one, together with all others", async () => {
  const endings: ((answer: string) => void)[] = [];
  const answer = new SharedAnswer(
    SLICES,
    () => new Promise<string>((resolve) => endings.push(resolve)),
  );
  const first = answer.get();
  await new Promise(setImmediate);
  const second = answer.get();
  const third = answer.get();
  await new Promise(setImmediate);
  assert.equal(endings.length, 1, "one is made at a time");
  endings[0]?.("old");
  assert.equal(await first, "old");
  await new Promise(setImmediate);
  endings[1]?.("new");
  assert.deepEqual(await Promise.all([second, third]), ["new", "new"]);
  assert.equal(endings.length, 2);
});

test("H30: a failure is told to those who asked, and the next one begins anew", async () => {
  let isDamaged = true;
  const answer = new SharedAnswer(SLICES, async () => {
    if (!isDamaged) return "well";
    isDamaged = false;
    throw new Error("damaged");
  });
  await assert.rejects(answer.get(), /damaged/);
  assert.equal(await answer.get(), "well");
});

test("H30: those who waited for a large answer are not all answered in one turn", async () => {
  const turns: (() => void)[] = [];
  const slices = new Scheduler({ monotonicMs: () => 0, defer: (turn) => turns.push(turn) });
  const answer = new SharedAnswer(slices, async () => "x".repeat(2_000_000));
  let answered = 0;
  for (let count = 0; count < 3; count++) void answer.get().then(() => answered++);
  for (const expected of [1, 2, 3]) {
    await new Promise(setImmediate);
    assert.equal(answered, expected);
    for (const turn of turns.splice(0)) turn();
  }
});
