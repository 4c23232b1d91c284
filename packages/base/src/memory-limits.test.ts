import assert from "node:assert/strict";
import { test } from "node:test";
import { Ceiling } from "./memory-limits.ts";
import { setMemoryShare } from "./memory-pressure.ts";
import { memorySizes, setMemory } from "./memory-sizes.ts";

test("H261: the fuller a node, the less it grants, but what was open may come again", (t) => {
  t.after(() => [setMemory(memorySizes()), setMemoryShare(1)]);
  setMemory(memorySizes(512));
  const takenBy = (ceiling: Ceiling, share: number, freeMb: number): number => {
    setMemoryShare(share, freeMb * 1_000_000);
    let open = 0;
    while (open < ceiling.forNext(open, 320)) open++;
    return open;
  };
  const ceiling = new Ceiling();
  assert.deepEqual(
    [takenBy(ceiling, 0, 63), takenBy(ceiling, 0, 64), takenBy(ceiling, 0, 63)],
    [10, 80, 80],
  );
  assert.deepEqual([takenBy(ceiling, 1 / 8, 150), takenBy(ceiling, 0, 0)], [320, 320]);
});
