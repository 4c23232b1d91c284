import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeededRng, nextInteger } from "@caucus/base";
import { ARRIVING_BYTES_MAX, ArrivalBudget, OWN_BYTES_MAX, PATIENCE_MS } from "./arrival-budget.ts";
import { ArrivingMessages } from "./arriving-messages.ts";

function message(length: number): Buffer {
  const bytes = Buffer.alloc(5 + length);
  bytes.writeUInt32BE(length, 1);
  return bytes;
}

test("T26: what is kept is what has arrived of unfinished messages, in whatever pieces", () => {
  const rng = createSeededRng(33);
  for (let round = 0; round < 100; round++) {
    const messages = new ArrivingMessages();
    const lengths = Array.from({ length: 5 }, () => nextInteger(rng, 50));
    const bytes = Buffer.concat([...lengths.map(message), message(100).subarray(0, 65)]);
    for (let at = 0; at < bytes.length; ) {
      const length = 1 + nextInteger(rng, 30);
      messages.take(1, bytes.subarray(at, at + length));
      messages.take(3, Buffer.alloc(0));
      at += length;
    }
    assert.equal(messages.finished, lengths.length);
    assert.equal(messages.bytes, 60);
    messages.end(1);
    assert.equal(messages.bytes, 0);
  }
});

test("T26: without room large messages wait, and those go that have waited longest for their end", () => {
  let nowMs = 0;
  const cut: string[] = [];
  const budget = new ArrivalBudget<{ readonly name: string }>(
    ({ name }) => cut.push(name),
    () => nowMs,
  );
  const large = message(ARRIVING_BYTES_MAX / 4);
  const arrives = (name: string, bytes: Buffer): { readonly name: string } => {
    const messages = new ArrivingMessages();
    messages.take(1, bytes);
    const connection = { name };
    budget.note(connection, messages);
    return connection;
  };
  const strangers = [1, 2, 3, 4].map((count) => {
    nowMs += 100;
    return arrives(`stranger ${count}`, large.subarray(0, -1));
  });
  assert.ok(
    strangers.every((stranger) => budget.admits(stranger)),
    "there is room for one more",
  );
  const last = arrives("last", large.subarray(0, OWN_BYTES_MAX + 5));
  const small = arrives("small", message(100).subarray(0, 50));
  assert.ok(!budget.admits(last));
  assert.ok(budget.admits(small));
  assert.deepEqual(cut, []);
  nowMs = PATIENCE_MS + 200;
  assert.ok(budget.admits(last));
  assert.deepEqual(cut, ["stranger 1"]);
});
