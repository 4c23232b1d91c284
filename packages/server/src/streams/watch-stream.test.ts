import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import type { KeyWatch, RevisionMessage, WatchMessage } from "@caucus/node";
import { createBudgets } from "../memory/budgets.ts";
import type { JoinedMessages } from "./joined-messages.ts";
import { LargeMessages } from "./large-messages.ts";
import { type WatchOutlet, WatchStream } from "./watch-stream.ts";

/** Their revisions count from 1, and each is encoded as its value. */
function messagesOf(sizes: readonly number[]): RevisionMessage[] {
  return sizes.map((size, at) => {
    const key = new Uint8Array(size).fill(at + 1);
    const events = [{ kind: "delete", key, record: undefined, previous: undefined } as const];
    return { kind: "events", revision: at + 1, events, isLast: true };
  });
}

const encode = (message: WatchMessage): Buffer =>
  Buffer.from((message.kind === "events" && message.events[0]?.key) || []);

function bench(own: Partial<WatchOutlet> = {}) {
  const budget = createBudgets(1_024 * 1_024, silentLogger).user.events;
  const large = new LargeMessages(new Socket(), budget);
  const sent: { joined: JoinedMessages; taken: (() => void) | undefined }[] = [];
  const outlet: WatchOutlet = {
    isBusy: () => false,
    encode,
    send: () => {},
    sendJoined: (joined, taken) => void sent.push({ joined, taken }),
    end: () => {},
    ...own,
  };
  const keyValues = { watch: () => ({ resume() {} }) as KeyWatch };
  const range = { from: new Uint8Array(0), to: undefined };
  const open = (): WatchStream => new WatchStream(keyValues, { range }, large, outlet);
  return { budget, large, open, sent };
}

test("H56: watches that are equally far share one joined message, which needs no budget while it is small", () => {
  const { budget, open, sent } = bench();
  const messages = messagesOf([2, 1, 3]);
  for (const stream of [open(), open()])
    assert.deepEqual(stream.tellJoined(messages), { count: 3, state: "ready" });
  const [first, second] = sent.map(({ joined }) => joined);
  assert.deepEqual([...(first?.whole ?? []), first?.revision], [1, 1, 2, 3, 3, 3, 3]);
  assert.equal(first?.whole, second?.whole);
  assert.equal(budget.bytes, 0);
});

test("H56: joining stops before a large message, and at 128 KiB", () => {
  const { open } = bench();
  assert.equal(open().tellJoined(messagesOf([1, 1, 16_385, 1]))?.count, 2);
  assert.equal(open().tellJoined(messagesOf([16_385, 1, 1])), undefined);
  assert.equal(open().tellJoined(messagesOf(Array(200).fill(1_024)))?.count, 128);
});

test("H56: beyond 16 KiB, or 1 KiB on a busy connection, only spare memory is joined", () => {
  for (const [isBusy, freeCount] of [
    [false, 32],
    [true, 2],
  ] as const) {
    const { budget, large, open, sent } = bench({ isBusy: () => isBusy });
    const [messages, state] = [messagesOf(Array(100).fill(512)), isBusy ? "full" : "ready"];
    assert.deepEqual(open().tellJoined(messages), { count: 100, state });
    assert.equal(budget.bytes, 51_200);
    sent[0]?.taken?.();
    assert.equal(budget.bytes, 0);
    while (large.borrow(10_000) !== undefined);
    assert.deepEqual(open().tellJoined(messages), { count: freeCount, state });
    assert.deepEqual([sent[1]?.joined.revision, budget.waiting], [freeCount, 0]);
  }
});

test("H55: the watches of a client that does not read keep no more than the budget, and all go on later", () => {
  const unread: (() => void)[] = [];
  const send: WatchOutlet["send"] = (_message, _bytes, taken) =>
    void unread.push(taken ?? assert.fail());
  const { budget, open } = bench({ isBusy: () => true, send });
  const [message = assert.fail()] = messagesOf([15_000]);
  let waiting = Array.from({ length: 5_000 }, open);
  for (let round = 0; waiting.length > 0; round++) {
    waiting = waiting.filter((stream) => stream.tell(message) === "declined");
    assert.ok(unread.length > 100 && unread.length < 1_000 && round < 50, `${unread.length}`);
    assert.equal(budget.bytes, 15_000 * unread.length);
    for (const taken of unread.splice(0)) taken();
  }
  assert.equal(budget.bytes, 0);
});

test("E4: no revision is joined that must wait for an answer about progress", () => {
  const { open, sent } = bench({ lastJoined: () => 2 });
  assert.equal(open().tellJoined(messagesOf([1, 1, 1]))?.count, 2);
  assert.deepEqual([...(sent[0]?.joined.whole ?? []), sent[0]?.joined.revision], [1, 2, 2]);
});

test("E3: nothing is joined and sent between the fragments of another watch", () => {
  const { open, sent } = bench({ mustWait: () => true });
  assert.deepEqual(
    [open().tellJoined(messagesOf([1, 1])), sent],
    [{ count: 0, state: "declined" }, []],
  );
});
