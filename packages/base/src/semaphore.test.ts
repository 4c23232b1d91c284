import assert from "node:assert/strict";
import { test } from "node:test";
import { Semaphore } from "./semaphore.ts";

test("holders are admitted in order by their weights, and one alone may exceed the limit", () => {
  const [semaphore, granted] = [new Semaphore<string>(4), [] as string[]];
  const ask = (name: string, weight: number) =>
    semaphore.acquire(name, () => granted.push(name), weight);
  assert.deepEqual(
    [ask("a", 3), ask("huge", 9), ask("gone", 1), ask("b", 1), ask("c", 3), ask("a", 3)],
    [true, false, false, false, false, true],
  );
  semaphore.release("gone");
  semaphore.release("a");
  assert.deepEqual(granted, ["huge"]);
  semaphore.release("huge");
  assert.deepEqual([granted, semaphore.waiting], [["huge", "b", "c"], 0]);
});

test("a waiter that leaves the head of the queue lets lighter ones in, and may come back", () => {
  const [semaphore, granted] = [new Semaphore<string>(2), [] as string[]];
  const ask = (name: string, weight: number) =>
    semaphore.acquire(name, () => granted.push(name), weight);
  for (const [name, weight] of Object.entries({ a: 1, heavy: 2, b: 1 })) ask(name, weight);
  semaphore.release("heavy");
  ask("heavy", 2);
  for (const name of ["a", "b"]) semaphore.release(name);
  assert.deepEqual(granted, ["b", "heavy"]);
});

test("100,000 waiters that each release when they are admitted need no deep stack", () => {
  const semaphore = new Semaphore<number>(1);
  for (let at = 0; at <= 100_000; at++) semaphore.acquire(at, () => semaphore.release(at));
  semaphore.release(0);
  assert.deepEqual([semaphore.waiting, [...semaphore.holders()]], [0, []]);
});
