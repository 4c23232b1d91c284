import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { AnswerBuilds } from "./answer-builds.ts";

const MIB = 1_024 * 1_024;

test("a small answer is built beside large ones, of which only the oldest grows on", async () => {
  const builds = new AnswerBuilds();
  const built = [0, 0, 0];
  let finish = () => {};
  const isFinishing = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const large = built.map((_, which) =>
    builds.run(async (roomForPage) => {
      for (let size = 0; size < 200; size++) {
        await roomForPage(size * MIB);
        built[which] = size + 1;
      }
      await isFinishing;
    }),
  );
  await turn();
  assert.equal(built[0], 200);
  assert.ok(Number(built[1]) + Number(built[2]) <= 64, `they hold ${built} MiB`);
  await builds.run((roomForPage) => roomForPage(MIB));
  finish();
  await Promise.all(large);
  assert.deepEqual([built, builds.size], [[200, 200, 200], 0]);
});
