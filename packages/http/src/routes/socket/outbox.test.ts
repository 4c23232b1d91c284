import assert from "node:assert/strict";
import { Writable } from "node:stream";
import { test } from "node:test";
import { Outbox } from "./outbox.ts";

test("H55: a client that leaves its answers unread is listened to again when it has read them", async () => {
  const taken: (() => void)[] = [];
  const outbox = new Outbox(
    {
      send: (...args: readonly unknown[]) => void taken.push(args[2] as () => void),
    },
    new Writable(),
  );
  const detail = "x".repeat(1_000);
  const answer = (): void => outbox.answer({ kind: "error", id: null, code: "internal", detail });
  for (let count = 0; count < 200; count++) answer();
  await outbox.relieved();
  assert.ok(outbox.isBusy);
  for (let count = 0; count < 100; count++) answer();
  let isRelieved = false;
  const relieved = outbox.relieved().then(() => {
    isRelieved = true;
  });
  taken.pop()?.();
  await Promise.resolve();
  assert.ok(!isRelieved);
  for (const each of taken) each();
  await relieved;
  assert.ok(!outbox.isBusy);
});
