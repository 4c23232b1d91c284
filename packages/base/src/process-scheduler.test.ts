import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { processScheduler as scheduler } from "./process-scheduler.ts";

test("N65: work, the log and the flush follow each other in one turn, with their promises between them", async () => {
  const done: string[] = [];
  const afterPromises = async (name: string, next: () => void): Promise<void> => {
    for (let count = 0; count < 10; count++) await undefined;
    done.push(name);
    next();
  };
  const flush = (): void => scheduler.at("flush", () => done.push("flush"));
  const log = (): void => scheduler.at("log", () => void afterPromises("log", flush));
  scheduler.later("ordinary", () => void afterPromises("work", log));
  await nextTurn();
  assert.deepEqual(done, ["work", "log", "flush"]);
});

test("H183: a crowd that wakes is served whole, and other work overtakes it", async () => {
  let served = 0;
  const all = Array.from({ length: 12_000 }, async () => {
    await scheduler.call("waking", () => {});
    await scheduler.call("ordinary", () => served++);
  });
  await all[1_000];
  assert.ok((await scheduler.call("arriving", () => served)) < 1_500);
  await Promise.all(all);
});
