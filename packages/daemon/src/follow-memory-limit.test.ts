import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { guarded, MEMORY, memorySizes, setMemory, silentLogger } from "@caucus/base";
import { needs } from "@caucus/base/testing";
import { followMemoryLimit } from "./follow-memory-limit.ts";

/** The limit in MB and the guard's share, after each change of the kernel's limit. */
function follow(t: TestContext, sumMb: number | undefined, limitsMb: (number | undefined)[]) {
  t.mock.timers.enable({ apis: ["setInterval", "setTimeout"] });
  const [before, ended] = [{ ...MEMORY }, new AbortController()];
  t.after(() => [ended.abort(), setMemory(before)]);
  setMemory(memorySizes(sumMb));
  let limitMb: number | undefined;
  // The program's files alone nearly fill 80 MB.
  followMemoryLimit(80, silentLogger, ended.signal, () => limitMb);
  return limitsMb.map((next) => {
    limitMb = next;
    t.mock.timers.tick(5_000);
    return `${MEMORY.sum / 1_000_000} ${guarded(1)}`;
  });
}

test("H260: the guard follows a limit that is set, lowered and lifted", needs("/proc"), (t) => {
  assert.deepEqual(follow(t, undefined, [90_000, 1, undefined]), ["90000 1", "80 0", "0 1"]);
});

test("H260: a limit that is raised takes a node only up to its sum", needs("/proc"), (t) => {
  assert.deepEqual(follow(t, 50_000, [40_000, 90_000]), ["40000 1", "50000 1"]);
});
