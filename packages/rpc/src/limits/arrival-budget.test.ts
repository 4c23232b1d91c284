import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as endOfTurn } from "node:timers/promises";
import { MEMORY } from "@caucus/base";
import { ArrivalBudget, type Sender, STALL_MS } from "./arrival-budget.ts";

test("T26: freed memory goes to the smallest that waits, and only stalled strangers are cut", async () => {
  let nowMs = 0;
  const budget = new ArrivalBudget(() => nowMs);
  const events: string[] = [];
  const quarter = MEMORY.arriving / 4;
  const ask = (name: string, bytes: number, ownBytes = 100): Sender => {
    const retry = (): void => {
      if (budget.reserve(sender, bytes)) events.push(name);
    };
    const sender = { ownBytes, retry, cut: () => events.push(`${name} is cut`) };
    retry();
    return sender;
  };
  ask("member", quarter, quarter);
  const quick = ask("quick", quarter);
  ask("first", quarter);
  ask("second", quarter);
  ask("large", quarter);
  ask("medium", 101);
  ask("small", 100);
  await endOfTurn();
  assert.deepEqual(events.splice(0), ["member", "quick", "first", "second", "small"]);
  budget.release(quick, quarter);
  await endOfTurn();
  assert.deepEqual(events.splice(0), ["medium"]);
  nowMs = STALL_MS;
  budget.forget(quick);
  await endOfTurn();
  assert.deepEqual(events, ["first is cut", "large"]);
});
