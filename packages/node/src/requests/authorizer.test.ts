import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { testContext } from "../../test/test-context.ts";
import type { Authorizer } from "./authorizer.ts";
import { type ReadPathParts, read } from "./read-path.ts";
import { writerOf } from "./write-path.ts";

/** Its node is behind, and has no quorum to catch up with. */
const BEHIND = {
  denial: () => ({ kind: "refused" }),
  checkAnew: () => new Promise(() => {}),
} as unknown as Authorizer;

const [key, options] = [Uint8Array.of(1), { timeoutMs: 200 }];
const require = () => assert.fail("the request has got past its permission");

const REQUESTS = {
  write: (parts: ReturnType<typeof testContext>) =>
    writerOf(
      {
        ...parts,
        require,
        deletionWaits: { wait: require },
      },
      BEHIND,
    )({ kind: "put", key, value: key }, options),
  read: (parts: ReturnType<typeof testContext>) =>
    read({ ...parts, require } as unknown as ReadPathParts, BEHIND, options, {
      required: [],
      workClass: "ordinary",
      query: require,
    }),
};

for (const [name, request] of Object.entries(REQUESTS)) {
  test(`N100: a ${name} waits for newer permissions only until its deadline`, async () => {
    const parts = testContext();
    const errors: { code: string; outcome: string }[] = [];
    request(parts).catch(({ code, outcome }) => errors.push({ code, outcome }));
    parts.deadlines.advance(100);
    await nextTurn();
    assert.deepEqual(errors, []);
    parts.deadlines.advance(200);
    await nextTurn();
    assert.deepEqual(errors, [{ code: "unavailable", outcome: "not_applied" }]);
  });
}
