import assert from "node:assert/strict";
import { test } from "node:test";
import { WriterMailbox } from "./writer-mailbox.ts";
import type { GroupWriteRequest } from "./writer-protocol.ts";

const fence = {
  keep: undefined,
  tip: { term: 7, vote: "a", lastIndex: 2 ** 40, lastTerm: 6 },
  hardStateChanged: false,
};
const bytes = Uint8Array.of(1, 2, 3);
const APPEND: GroupWriteRequest = {
  kind: "write",
  last: 9,
  synced: true,
  fence,
  operations: [bytes],
  cleared: [],
};

test("S2, S5: only a plain append to a thread that has taken all earlier requests goes through the mailbox", (t) => {
  const main = new WriterMailbox();
  const thread = new WriterMailbox(main.memory);
  let whileWaiting = () => {};
  t.mock.method(Atomics, "wait", () => whileWaiting());
  const pass = (request: GroupWriteRequest, taken = 0) => {
    let isAccepted = false;
    whileWaiting = () => {
      isAccepted = main.offer(request);
    };
    const got = thread.take(taken, "a", 0);
    assert.equal(isAccepted, got !== undefined);
    return got;
  };
  assert.equal(main.offer(APPEND), false);
  for (const other of [
    { synced: false },
    { fence: undefined },
    { fence: { ...fence, hardStateChanged: true } },
    { fence: { ...fence, keep: { index: 1, term: 1 } } },
    { operations: [bytes, bytes] },
    { operations: [new Uint8Array(20_000)] },
    { cleared: [{ column: "log" as const, from: bytes, to: bytes }] },
  ])
    assert.equal(pass({ ...APPEND, ...other }), undefined);
  assert.equal(main.offer(APPEND), false);
  main.ring();
  assert.equal(pass(APPEND, 0), undefined);
  assert.deepEqual(pass(APPEND, 1), APPEND);
});
