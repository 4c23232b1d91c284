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

test("R35: if the commit takes long, writes wait only until the next tick", () => {
  const fixture = startLeader();
  propose(fixture, 4);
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
