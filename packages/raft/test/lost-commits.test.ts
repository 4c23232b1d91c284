/**
 * Tests a follower whose leader lacks committed entries, for example because a disk was
 * restored from an old copy.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Logger, silentLogger } from "@caucus/base";
import { EMPTY_CONFIGURATION } from "../src/core/configuration.ts";
import type { Append } from "../src/core/message.ts";
import { logChange } from "../src/driver/driver-log.ts";
import { CoreCluster, configurationOf, keyOf } from "../testing/core-cluster.ts";
import { CLUSTER, createDriver, type DriverFixture } from "./driver-fixture.ts";

/**
 * Creates an append with `count` entries of `term`. They follow the first
 * entry, which every node has.
 */
function append(from: number, term: number, count: number): Append {
  const entries = Array.from({ length: count }, (_, position) => ({
    index: 2 + position,
    term,
    kind: "command" as const,
    data: new TextEncoder().encode(`${term}.${position}`),
  }));
  const heads = { from: keyOf(from), to: keyOf(1), term, readRound: 0, commit: 1 + count };
  return { kind: "append", ...heads, previousIndex: 1, previousTerm: 1, entries };
}

/** Starts node 1, which has committed four entries from node 2. */
function startFollower(): DriverFixture {
  const fixture = createDriver({ voters: [1, 2, 3] });
  fixture.driver.receive([append(2, 5, 4)]);
  fixture.settle();
  assert.equal(fixture.driver.status().commitIndex, 5);
  fixture.sent.length = 0;
  return fixture;
}

/**
 * Repeats the unanswered append, as the leader does. The follower must send no reply
 * that looks like agreement.
 */
function repeat(fixture: DriverFixture, message: Append, durationMs: number): void {
  for (let waitedMs = 0; waitedMs < durationMs; waitedMs += 100) {
    fixture.driver.receive([message]);
    fixture.wait(100);
  }
  assert.ok(!fixture.sent.some(({ kind }) => kind === "append-reply"));
}

test("R24: a node whose committed entries are not its leader's stops, and says why", () => {
  const fixture = startFollower();
  repeat(fixture, append(3, 9, 1), 800);
  const [error] = fixture.poisoned;
  assert.match(
    error?.message ?? "",
    /^this node has committed entry 2 with term 5, but the leader, node 3, has a different entry there, with term 9: /,
  );
  assert.deepEqual(fixture.state.commands, ["5.0", "5.1", "5.2", "5.3"]);
});

test("R24: one such message ends nobody, however long nothing else comes", () => {
  const fixture = startFollower();
  fixture.driver.receive([append(3, 9, 1)]);
  const heads = { from: keyOf(3), to: keyOf(1), term: 9, commit: 0, readIndex: 0, readRound: 0 };
  for (let waitedMs = 0; waitedMs < 5000; waitedMs += 100) {
    fixture.driver.receive([{ kind: "heartbeat", ...heads }]);
    fixture.wait(100);
  }
  assert.deepEqual(fixture.poisoned, []);
  assert.equal(fixture.driver.status().leader, keyOf(3));
});

test("R24: it is certain also when appends without entries come in between", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const before = cluster.elect();
  const [away = 0, copied = 0] = [1, 2, 3].filter((label) => label !== before);
  cluster.isolate([away]);
  cluster.raft(before).propose(new TextEncoder().encode("acknowledged"));
  cluster.run(100);
  // `copied` restarts from an old copy of its disk, made before the first leader was elected.
  cluster.add(copied, configurationOf([1, 2, 3]));
  cluster.isolate([before]);
  cluster.run(5000);
  cluster.raft(cluster.leaderLabel() as number).propose(new TextEncoder().encode("another"));
  cluster.heal();
  cluster.run(2000);
  assert.equal(cluster.raft(before).view().divergence?.index, 3);
});

test("R24: what a leader shows of another past is neither taken nor answered, as a snapshot too", () => {
  const fixture = startFollower();
  const meta = {
    index: 3,
    term: 9,
    configuration: configurationOf([1, 2, 3]),
    configurationIndex: 1,
  };
  const header = { cluster: CLUSTER, from: keyOf(3), to: keyOf(1), term: 9, meta };
  for (let round = 0; round < 8; round++) {
    assert.equal(fixture.driver.receiveSnapshot(header), undefined);
    fixture.wait(100);
  }
  assert.ok(!fixture.sent.some(({ kind }) => kind === "append-reply"));
  assert.match(fixture.poisoned[0]?.message ?? "", /^this node has committed entry 3 with term 5/);
});

test("a change of leadership is told to people, once", () => {
  const fixture = startFollower();
  fixture.wait(300);
  fixture.driver.receive([append(3, 9, 0)]);
  fixture.wait(5000);
  assert.deepEqual(fixture.logged, [
    "another node is now the leader node 2",
    "another node is now the leader node 3",
    "the leader is no longer known",
  ]);
});

test("a leader is told only once the configuration has its label", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const leader = cluster.elect();
  const known = cluster.raft((leader % 3) + 1).view();
  const unnamed = { ...known, configuration: { index: 0, configuration: EMPTY_CONFIGURATION } };
  const logged: unknown[] = [];
  const logger: Logger = { ...silentLogger, info: (_, fields) => logged.push(fields?.["leader"]) };
  logChange(logger, undefined, unnamed);
  logChange(logger, unnamed, known);
  assert.deepEqual(logged, [`node ${leader}`]);
});

test("a leader that nobody answers says that it leads no more", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const label = cluster.elect();
  const before = cluster.raft(label).view();
  cluster.isolate([label]);
  cluster.run(1000);
  const logged: string[] = [];
  const logger = { ...silentLogger, info: (message: string) => logged.push(message) };
  logChange(logger, before, cluster.raft(label).view());
  assert.deepEqual(logged, ["this node is no longer the leader"]);
});
