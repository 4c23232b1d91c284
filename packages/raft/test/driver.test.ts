import assert from "node:assert/strict";
import { test } from "node:test";
import type { ProposalOutcome, ReadOutcome } from "../src/driver/outcome.ts";
import { configurationOf, keyOf, memberWith } from "../testing/core-cluster.ts";
import { CLUSTER, createDriver, type DriverFixture } from "./driver-fixture.ts";

const command = (text: string): Uint8Array => new TextEncoder().encode(text);
const NEVER_MS = 1e9;

function startLeader(config = {}): DriverFixture {
  const fixture = createDriver({ voters: [1], config });
  fixture.wait(2000);
  assert.equal(fixture.driver.status().role, "leader");
  return fixture;
}

function propose(fixture: DriverFixture, text: string, deadlineMs = NEVER_MS): ProposalOutcome[] {
  const outcomes: ProposalOutcome[] = [];
  fixture.driver.propose(command(text), deadlineMs, (outcome) => outcomes.push(outcome));
  return outcomes;
}

test("a proposal is answered with the result of applying it, after it is durable", () => {
  const fixture = startLeader();
  const outcomes = propose(fixture, "a");
  fixture.turn();
  assert.equal(outcomes.length, 0);
  fixture.settle();
  const [outcome] = outcomes;
  assert.ok(outcome?.kind === "applied" && outcome.result === "did a");
});

test("N210: a proposer and a transport may fill their buffers again at once", () => {
  const [leader, follower, data] = [
    startLeader(),
    createDriver({ voters: [1, 2, 3] }),
    command("a"),
  ];
  const entries = [{ index: 2, term: 5, kind: "command", data } as const];
  const head = { from: keyOf(2), to: keyOf(1), term: 5, readRound: 0, commit: 2 };
  leader.driver.propose(data, NEVER_MS, () => {});
  follower.driver.receive([
    { kind: "append", ...head, previousIndex: 1, previousTerm: 1, entries },
  ]);
  data.fill(0);
  for (const fixture of [leader, follower]) fixture.settle();
  assert.deepEqual([leader.state.commands, follower.state.commands], [["a"], ["a"]]);
});

test("proposals of one turn are one batch", () => {
  const fixture = startLeader();
  let writes = 0;
  const write = fixture.log.write.bind(fixture.log);
  fixture.log.write = (batch, done) => {
    writes++;
    write(batch, done);
  };
  for (let i = 0; i < 100; i++) propose(fixture, `${i}`);
  fixture.settle();
  assert.equal(writes, 1);
  assert.equal(fixture.state.commands.length, 100);
});

test("R42: what a state machine leaves of a batch is applied later, and answered only then", () => {
  const fixture = startLeader();
  fixture.state.entriesMax = 2;
  const texts = ["a", "b", "c", "d", "e"];
  const outcomes = texts.map((text) => propose(fixture, text));
  fixture.settle();
  assert.deepEqual(fixture.state.commands, texts);
  assert.deepEqual(
    outcomes.flat().map((outcome) => outcome.kind === "applied" && outcome.result),
    texts.map((text) => `did ${text}`),
  );
});

test("R42: a state machine that takes nothing is asked again at the next tick, not at once", () => {
  const fixture = startLeader();
  fixture.state.entriesMax = 0;
  const outcomes = propose(fixture, "a");
  fixture.settle();
  const { appliedIndex, commitIndex } = fixture.driver.status();
  assert.deepEqual([commitIndex - appliedIndex, outcomes.length], [1, 0]);
  fixture.state.entriesMax = 1;
  fixture.wait(10);
  assert.equal(outcomes[0]?.kind, "applied");
});

test("R43: a state machine that works on an entry gets turn after turn, and confirmations go on", () => {
  const fixture = startLeader();
  const { driver, state } = fixture;
  state.turnsLeft = 20;
  const outcomes = propose(fixture, "a");
  fixture.settle();
  assert.equal(outcomes[0]?.kind, "applied");

  state.entriesMax = 0;
  propose(fixture, "b");
  fixture.settle();
  const ready: string[] = [];
  for (const until of ["applied", "confirmed"] as const) {
    driver.read(fixture.nowMs + 1_000, ({ kind }) => ready.push(`${until} ${kind}`), until);
  }
  fixture.wait(10);
  assert.deepEqual(ready, ["confirmed ready"]);
  state.entriesMax = 1;
  fixture.wait(10);
  assert.deepEqual(ready, ["confirmed ready", "applied ready"]);
});

test("R15: a failed write answers nothing as applied and stops the driver", () => {
  const fixture = startLeader();
  const outcomes = propose(fixture, "a");
  fixture.turn();
  fixture.log.flush(new Error("disk full"));
  assert.deepEqual(outcomes, [{ kind: "unknown", why: "stopped" }]);
  assert.equal(fixture.poisoned[0]?.message, "disk full");
  assert.deepEqual(propose(fixture, "b"), [{ kind: "stopped" }]);
  assert.equal(fixture.driver.status().poisoned?.message, "disk full");
});

test("R15: an entry that the state machine can't read stops the driver", () => {
  const fixture = startLeader();
  propose(fixture, "unreadable");
  fixture.settle();
  assert.equal(fixture.poisoned[0]?.message, "a newer format");
});

test("a proposal whose deadline passes is unknown", () => {
  const fixture = startLeader();
  const outcomes = propose(fixture, "a", fixture.nowMs + 50);
  fixture.turn();
  fixture.nowMs += 100;
  fixture.driver.tick();
  fixture.driver.tick();
  assert.deepEqual(outcomes, [{ kind: "unknown", why: "not-committed" }]);
});

test("a follower refuses a proposal and names the leader it knows", () => {
  const fixture = createDriver({});
  assert.deepEqual(propose(fixture, "a"), [{ kind: "not-leader", leader: undefined }]);
  fixture.driver.receive([heartbeat(2, 3)]);
  fixture.settle();
  assert.deepEqual(propose(fixture, "a"), [{ kind: "not-leader", leader: keyOf(2) }]);
});

test("a proposal beyond the limit of waiting ones is overloaded", () => {
  const fixture = startLeader({ proposalsMax: 1 });
  propose(fixture, "a");
  const [outcome] = propose(fixture, "b");
  assert.equal(outcome?.kind, "overloaded");
});

test("messages beyond the inbox limit are dropped", () => {
  const fixture = createDriver({ config: { inboxMax: 2 } });
  fixture.driver.receive([1, 2, 3].map(() => heartbeat(2, 3)));
  fixture.settle();
  assert.equal(fixture.sent.filter((message) => message.kind === "heartbeat-reply").length, 2);
});

test("a read is answered when its index is applied, all of one turn in one round", () => {
  const fixture = startLeader();
  const outcomes: ReadOutcome[] = [];
  for (let i = 0; i < 3; i++) {
    fixture.driver.read(NEVER_MS, (outcome) => outcomes.push(outcome));
  }
  assert.equal(outcomes.length, 0);
  fixture.settle();
  assert.deepEqual(
    outcomes.map((outcome) => outcome.kind),
    ["ready", "ready", "ready"],
  );
});

test("a read without a leader says so at its deadline", () => {
  const fixture = createDriver({});
  const outcomes: ReadOutcome[] = [];
  fixture.driver.read(100, (outcome) => outcomes.push(outcome));
  fixture.wait(200);
  assert.deepEqual(outcomes, [{ kind: "no-leader" }]);
});

test("a read of an installing snapshot waits until the snapshot is in force", () => {
  const fixture = createDriver({});
  const meta = {
    index: 10,
    term: 3,
    configuration: configurationOf([2]),
    configurationIndex: 1,
  };
  const header = { cluster: CLUSTER, from: keyOf(2), to: keyOf(1), term: 3, meta };
  fixture.follow(2, 3);
  assert.notEqual(fixture.driver.receiveSnapshot(header), undefined);
  assert.equal(fixture.driver.receiveSnapshot(header), undefined, "one at a time");
  fixture.driver.snapshotReceived(header, {
    meta,
    generation: undefined,
    discard: () => undefined,
  });
  const outcomes: ReadOutcome[] = [];
  fixture.driver.read(NEVER_MS, (outcome) => outcomes.push(outcome));
  fixture.turn();
  const question = fixture.sent.find((message) => message.kind === "read-index");
  assert.ok(question?.kind === "read-index");
  const { context } = question;
  const reply = { from: keyOf(2), to: keyOf(1), term: 3, context, index: 10 } as const;
  fixture.driver.receive([{ kind: "read-index-reply", ...reply }]);
  fixture.turn();
  assert.deepEqual([fixture.driver.status().appliedIndex, outcomes.length], [0, 0]);
  fixture.settle();
  assert.equal(fixture.driver.status().appliedIndex, 10);
  assert.deepEqual(outcomes, [{ kind: "ready", index: 10 }]);
  assert.deepEqual(
    fixture.state.installs.map((install) => install.index),
    [10],
  );
});

test("R27: a write below an installed snapshot is unknown: it may be in it", () => {
  const fixture = createDriver({ voters: [1, 2, 3] });
  const heads = { from: keyOf(2), to: keyOf(1) };
  fixture.wait(2000);
  const { term } = fixture.driver.status();
  fixture.driver.receive([
    { kind: "pre-vote-reply", ...heads, term: term + 1, granted: true },
    { kind: "vote-reply", ...heads, term: term + 1, granted: true },
  ]);
  fixture.settle();
  fixture.driver.receive([{ kind: "vote-reply", ...heads, term: term + 1, granted: true }]);
  fixture.settle();
  assert.equal(fixture.driver.status().role, "leader");
  const below = propose(fixture, "a");
  fixture.settle();
  const index = fixture.driver.status().lastIndex;
  const meta = {
    index,
    term: term + 2,
    configuration: configurationOf([1, 2, 3]),
    configurationIndex: 1,
  };
  const header = { cluster: CLUSTER, ...heads, term: term + 2, meta };
  fixture.driver.snapshotReceived(header, { meta, generation: undefined, discard() {} });
  assert.deepEqual(below, []);
  fixture.settle();
  assert.deepEqual(below, [{ kind: "unknown", why: "skipped" }]);
});

test("the log is compacted by policy, keeping some entries for followers that lag", () => {
  const fixture = startLeader({ compactionEntries: 20, compactionKeepEntries: 5 });
  for (let i = 0; i < 30; i++) {
    propose(fixture, `${i}`);
    fixture.settle();
  }
  const { appliedIndex, compactedIndex } = fixture.driver.status();
  assert.ok(compactedIndex > 0 && compactedIndex <= appliedIndex - 5, `${compactedIndex}`);
  assert.equal(fixture.log.compactedIndex, compactedIndex);
  assert.equal(fixture.driver.compact(appliedIndex - 2), appliedIndex - 2, "no further than asked");
  assert.equal(fixture.driver.compact(1), appliedIndex - 2, "nothing comes back");
  assert.equal(fixture.driver.compact(), appliedIndex);
});

test("a compaction that the state holds back asks for a flush, and follows it", () => {
  const fixture = startLeader({ compactionEntries: 20, compactionKeepEntries: 5 });
  let [durable, flushes] = [0, 0];
  Object.assign(fixture.state, { durableIndex: () => durable, flush: () => flushes++ });
  const write = (count: number): readonly unknown[] => {
    for (let i = 0; i < count; i++) {
      propose(fixture, `${i}`);
      fixture.settle();
    }
    return [fixture.log.compactedIndex > 0, flushes > 0];
  };
  assert.deepEqual(write(10), [false, false]);
  assert.deepEqual(write(20), [false, true]);
  durable = 25;
  write(1);
  assert.equal(fixture.log.compactedIndex, 25);
});

test("a log that would take long to replay loses its first entry, so new members get a snapshot", () => {
  const fixture = startLeader();
  const compacted = Array.from({ length: 6 }, () => {
    propose(fixture, "x".repeat(3_000_000));
    fixture.settle();
    return fixture.log.compactedIndex;
  });
  assert.deepEqual(compacted, [0, 0, 1, 1, 1, 1]);
});

test("a snapshot that is under way ends when the storage of its sender fails", () => {
  const fixture = startLeader();
  for (let count = 0; count < 3; count++) {
    propose(fixture, "x".repeat(3_000_000));
    fixture.settle();
  }
  const members = [memberWith(1), memberWith(2)];
  fixture.driver.changeMembership(
    { voters: [keyOf(1)], learners: [keyOf(2)], members },
    NEVER_MS,
    () => {},
  );
  fixture.settle();
  const append =
    fixture.sent.findLast((message) => message.kind === "append") ?? assert.fail("none");
  const hints = { rejectedIndex: append.previousIndex, hintIndex: 0, hintTerm: 0, readRound: 0 };
  const heads = { from: keyOf(2), to: keyOf(1), term: append.term };
  fixture.driver.receive([{ kind: "append-reply", rejected: true, ...heads, ...hints }]);
  fixture.settle();
  const [{ source } = assert.fail("no snapshot is sent")] = fixture.snapshots;
  assert.ok(source.next());
  fixture.driver.storageFailed(new Error("wrong data"));
  assert.equal(source.next(), undefined);
});

test("a membership change is answered when the final configuration is committed", () => {
  const fixture = startLeader();
  const kinds: string[] = [];
  const wish = {
    voters: [keyOf(1)],
    learners: [keyOf(2)],
    members: [memberWith(1), memberWith(2)],
  };
  fixture.driver.changeMembership(wish, NEVER_MS, (outcome) => kinds.push(outcome.kind));
  fixture.driver.changeMembership(wish, NEVER_MS, (outcome) => kinds.push(outcome.kind));
  fixture.settle();
  assert.deepEqual(kinds, ["change-in-progress", "changed"]);
});

test("a stopped driver answers everything that waits", () => {
  const fixture = startLeader();
  const outcomes = propose(fixture, "a");
  const reads: ReadOutcome[] = [];
  fixture.driver.read(NEVER_MS, (outcome) => reads.push(outcome));
  fixture.driver.stop();
  assert.deepEqual(outcomes, [{ kind: "unknown", why: "stopped" }]);
  assert.deepEqual(reads, [{ kind: "stopped" }]);
});

function heartbeat(from: number, term: number) {
  const heads = { from: keyOf(from), to: keyOf(1), term };
  return { kind: "heartbeat", ...heads, commit: 0, readIndex: 0, readRound: 0 } as const;
}
