/** Tests which writes and reads share their messages. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { keyOf } from "../testing/core-cluster.ts";
import { createDriver, type DriverFixture } from "./driver-fixture.ts";

const NEVER_MS = 1e9;
const FROM_SECOND = { from: keyOf(2), to: keyOf(1) };

/** Leads a second member, which the test plays. */
function startLeader(): DriverFixture {
  const fixture = createDriver({ voters: [1, 2] });
  const { driver } = fixture;
  const term = driver.view().term + 1;
  driver.campaignNow();
  fixture.wait(10);
  for (const kind of ["pre-vote-reply", "vote-reply"] as const) {
    driver.receive([{ ...FROM_SECOND, kind, term, granted: true }]);
    fixture.settle();
  }
  confirm(fixture, driver.view().lastIndex);
  fixture.sent.length = 0;
  return fixture;
}

function confirm(fixture: DriverFixture, matchIndex: number, readRound = 0): void {
  const { term } = fixture.driver.view();
  const reply = { kind: "append-reply", rejected: false, term, matchIndex, readRound } as const;
  fixture.driver.receive([{ ...FROM_SECOND, ...reply }]);
  fixture.settle();
}

/** Each in a turn of its own. */
function propose(fixture: DriverFixture, count: number): void {
  for (let number = 0; number < count; number++) {
    fixture.driver.propose(Uint8Array.of(number), NEVER_MS, () => {});
    fixture.settle();
  }
}

const batches = ({ sent }: DriverFixture): readonly number[] =>
  sent.flatMap((message) => (message.kind === "append" ? [message.entries.length] : []));

test("R35: the first write leaves at once, and those behind it leave together with its commit", () => {
  const fixture = startLeader();
  propose(fixture, 4);
  assert.deepEqual(batches(fixture), [1]);
  confirm(fixture, fixture.driver.view().commitIndex + 1);
  assert.deepEqual(batches(fixture), [1, 3]);
});

test("R35: if the commit takes long, writes wait only until the last batch is a tick old", () => {
  const fixture = startLeader();
  propose(fixture, 4);
  fixture.nowMs += 9;
  fixture.driver.tick();
  assert.deepEqual(batches(fixture), [1]);
  fixture.wait(10);
  assert.deepEqual(batches(fixture), [1, 3]);
});

test("R35: a read does not wait for a write, and reads that arrive during its round share the next", () => {
  const fixture = startLeader();
  const { commitIndex } = fixture.driver.view();
  propose(fixture, 2);
  let answered = 0;
  for (let read = 0; read < 4; read++) {
    fixture.driver.read(NEVER_MS, () => answered++);
    fixture.settle();
  }
  assert.equal(fixture.sent.filter(({ kind }) => kind === "heartbeat").length, 1);
  confirm(fixture, commitIndex, 1);
  assert.equal(answered, 1);
  confirm(fixture, commitIndex, 2);
  assert.equal(answered, 4);
});

/** Writes one entry `pauseMs` after the last commit, and has it committed. */
function commitOne(fixture: DriverFixture, pauseMs: number, isAwaited = false): void {
  fixture.nowMs += pauseMs;
  fixture.driver.propose(Uint8Array.of(1), NEVER_MS, () => {}, isAwaited);
  fixture.settle();
  confirm(fixture, fixture.driver.view().lastIndex);
}

const toldCommit = ({ sent }: DriverFixture): number | undefined =>
  sent.findLast((message) => message.kind === "append")?.commit;

test("R44: the commit of a write in a row rides on the next one, and that of the last follows in 2 ms", () => {
  const fixture = startLeader();
  for (let count = 0; count < 3; count++) commitOne(fixture, 1);
  assert.deepEqual(batches(fixture), [1, 1, 1]);
  const { commitIndex } = fixture.driver.view();
  assert.equal(toldCommit(fixture), commitIndex - 1);
  // The timer of the first write finds a later commit, and waits on for that.
  for (const delayMs of [0, 2]) {
    fixture.nowMs += delayMs;
    assert.equal(fixture.timers[0]?.delayMs, 2);
    fixture.timers.shift()?.turn();
    fixture.settle();
  }
  assert.deepEqual([batches(fixture), toldCommit(fixture)], [[1, 1, 1, 0], commitIndex]);
  assert.deepEqual(fixture.timers, []);
});

test("R44: the commit of a single write, or of one that another member waits for, is told at once", () => {
  const fixture = startLeader();
  commitOne(fixture, 5);
  assert.deepEqual(batches(fixture), [1, 0]);
  commitOne(fixture, 1, true);
  assert.deepEqual(batches(fixture), [1, 0, 1, 0]);
  assert.equal(toldCommit(fixture), fixture.driver.view().commitIndex);
});

test("R44: a follower that reads is told at once of the commit that it will wait for", () => {
  const fixture = startLeader();
  commitOne(fixture, 1);
  const { commitIndex, term } = fixture.driver.view();
  assert.equal(toldCommit(fixture), commitIndex - 1);
  const context = { key: keyOf(2), startCounter: 1, number: 1 };
  fixture.driver.receive([{ ...FROM_SECOND, kind: "read-index", term, context }]);
  fixture.settle();
  assert.equal(toldCommit(fixture), commitIndex);
});

test("R44: a follower does not answer a commit, but answers the same append when it comes as a check", () => {
  const fixture = createDriver({ voters: [1, 2] });
  const { lastIndex, lastTerm } = fixture.driver.view();
  const term = lastTerm + 1;
  const heads = { ...FROM_SECOND, kind: "append", term, readRound: 0 } as const;
  const entry = { index: lastIndex + 1, term, kind: "empty", data: new Uint8Array() } as const;
  const first = { previousIndex: lastIndex, previousTerm: lastTerm, entries: [entry], commit: 0 };
  const empty = {
    previousIndex: entry.index,
    previousTerm: term,
    entries: [],
    commit: entry.index,
  };
  const replies = [first, empty, empty].map((append) => {
    fixture.driver.receive([{ ...heads, ...append }]);
    fixture.settle();
    return fixture.sent.splice(0).length;
  });
  assert.deepEqual(replies, [1, 0, 1]);
  assert.equal(fixture.driver.status().appliedIndex, entry.index);
});

/** Has a batch of 20 committed, while one more write is waiting. */
function commitMany(): DriverFixture {
  const fixture = startLeader();
  for (let count = 0; count < 20; count++)
    fixture.driver.propose(Uint8Array.of(1), NEVER_MS, () => {});
  fixture.settle();
  propose(fixture, 1);
  confirm(fixture, fixture.driver.view().commitIndex + 20);
  return fixture;
}

test("R45: a write behind a large batch waits for the clients of that, and all leave together", () => {
  const fixture = commitMany();
  assert.equal(fixture.state.commands.length, 20);
  propose(fixture, 16);
  assert.deepEqual(batches(fixture), [20]);
  propose(fixture, 1);
  assert.deepEqual(batches(fixture), [20, 18]);
  assert.equal(toldCommit(fixture), fixture.driver.view().commitIndex);
});

test("R45: if those clients do not come back, it leaves after 2 ms", () => {
  const fixture = commitMany();
  for (let timer = fixture.timers.shift(); timer; timer = fixture.timers.shift()) {
    assert.deepEqual(batches(fixture), [20]);
    fixture.nowMs += timer.delayMs;
    timer.turn();
    fixture.settle();
  }
  assert.deepEqual([batches(fixture), fixture.nowMs - 10], [[20, 1], 2]);
});
