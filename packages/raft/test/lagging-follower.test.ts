/** What a leader announces while one follower lags, and what its reads do once the other one fails. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Message } from "../src/core/message.ts";
import { CoreCluster, keyOf } from "../testing/core-cluster.ts";

function threeAnnouncing() {
  const cluster = new CoreCluster({ voters: 3 });
  for (const label of [1, 2, 3]) cluster.announcing.add(keyOf(label));
  const leader = cluster.elect();
  const [told = 0, other = 0] = [1, 2, 3].filter((label) => label !== leader);
  const faults: ((message: Message) => boolean)[] = [];
  let announcements = 0;
  let reads = 0;
  cluster.isLost = (message) => {
    if (message.kind === "announce" && message.to === keyOf(told)) announcements++;
    return faults.some((isLost) => isLost(message));
  };
  /** Writes every 50 ms, with a slow disk at `told`, so that each write could be announced to it. */
  const write = (durationMs: number): number => {
    const before = announcements;
    for (let atMs = 0; atMs < durationMs; atMs += 50) {
      cluster.node(told).holdDisk = true;
      cluster.raft(leader).propose(Uint8Array.of(1));
      cluster.run(10);
      cluster.node(told).holdDisk = false;
      cluster.flush(cluster.node(told));
      cluster.run(40);
    }
    return announcements - before;
  };
  const isReadConfirmed = (): boolean => {
    const number = ++reads;
    cluster.raft(leader).readIndex(number);
    cluster.run(300);
    return cluster.node(leader).reads.some((read) => read.number === number);
  };
  const fail = (label: number) =>
    faults.push(({ from, to }) => from === keyOf(label) || to === keyOf(label));
  const starve = (label: number) =>
    faults.push(
      (message) =>
        message.to === keyOf(label) && message.kind === "append" && message.entries.length > 0,
    );
  return { cluster, leader, told, other, faults, write, isReadConfirmed, fail, starve };
}

for (const lag of ["is far behind", "receives a snapshot", "has a hung disk and a compacted log"]) {
  test(`R53: reads go on when one follower fails while the other ${lag}`, () => {
    const { cluster, fail, isReadConfirmed, leader, other, starve, told, write } =
      threeAnnouncing();
    if (lag.includes("hung")) cluster.node(other).holdDisk = true;
    else starve(other);
    write(4_000);
    if (lag !== "is far behind") cluster.compact(leader, cluster.raft(leader).view().commitIndex);
    assert.equal(write(1_000), 0);
    fail(told);
    write(100);
    assert.ok(isReadConfirmed());
    cluster.run(5_000);
    assert.equal(cluster.raft(leader).readStall(), undefined);
  });
}

test("R53: announcements go on without a break while a follower falls silent, and resume when it has caught up", () => {
  const { fail, faults, other, starve, write } = threeAnnouncing();
  fail(other);
  assert.ok(write(3_000) >= 59);
  faults.length = 0;
  starve(other);
  write(200);
  assert.equal(write(1_000), 0);
  faults.length = 0;
  fail(other);
  write(700);
  assert.equal(write(1_000), 20);
});

test("R54: a follower that fails with an announcement stalls reads, until the other one has caught up", () => {
  const { cluster, fail, faults, isReadConfirmed, leader, other, starve, told, write } =
    threeAnnouncing();
  const raft = cluster.raft(leader);
  starve(other);
  fail(told);
  write(50);
  assert.equal(raft.readStall(), undefined);
  cluster.run(4_650);
  assert.ok(!isReadConfirmed());
  assert.equal(raft.readStall()?.awaited, keyOf(told));
  const stalledMs = raft.readStall()?.durationMs ?? 0;
  assert.ok(Math.abs(stalledMs - 5_000) <= 20, `${stalledMs} ms`);
  assert.equal(raft.readStallsMs(), stalledMs);
  faults.shift();
  cluster.run(300);
  assert.ok(isReadConfirmed());
  cluster.run(5_000);
  assert.equal(raft.readStall(), undefined);
  assert.ok(raft.readStallsMs() < stalledMs + 300);
});

test("R54: neither a follower that is cut off nor disks that hang are a stall", () => {
  const { cluster, fail, faults, leader, other, told, write } = threeAnnouncing();
  fail(told);
  write(3_000);
  faults.length = 0;
  write(1_000);
  for (const label of [told, other]) cluster.node(label).holdDisk = true;
  cluster.raft(leader).propose(Uint8Array.of(1));
  cluster.run(5_000);
  assert.equal(cluster.raft(leader).readStallsMs(), 0);
});

test("R54: a new leader that can't commit in its term reports a stall, which pauses no clock", () => {
  const cluster = new CoreCluster({ voters: 3 });
  cluster.isLost = (message) => message.kind === "append" && message.entries.length > 0;
  cluster.run(5_000);
  const raft = cluster.raft(cluster.leaderLabel() as number);
  assert.ok((raft.readStall()?.durationMs ?? 0) > 3_000);
  assert.equal(raft.readStallsMs(), 0);
});
