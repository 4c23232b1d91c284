import assert from "node:assert/strict";
import { test } from "node:test";
import { keyCounter } from "./key-count.ts";

test("scrapes share a count of the keys, and counts take a hundredth of the time", async (t) => {
  let [nowMs, count] = [0, 0];
  t.mock.method(performance, "now", () => nowMs);
  const samples = keyCounter({
    async count() {
      nowMs += 50;
      return { revision: 1, count: ++count };
    },
  });
  const read = async () => (await samples())[0]?.value;
  assert.deepEqual(await Promise.all([read(), read()]), [1, 1]);
  nowMs += 4_999;
  assert.equal(await read(), 1);
  nowMs += 1;
  assert.equal(await read(), 2);
});
