import assert from "node:assert/strict";
import { test } from "node:test";
import { createSeededRng, type Rng } from "@caucus/base";
import { CoreCluster, type CoreNode } from "../testing/core-cluster.ts";

const command = (text: string): Uint8Array => new TextEncoder().encode(text);

test("R18: a leader applies what the disks of two others have, and takes no more than its limit", () => {
  const cluster = new CoreCluster({ voters: 3, config: { uncommittedBytesMax: 1000 } });
  const leader = cluster.elect();
  cluster.node(leader).holdDisk = true;
  cluster.raft(leader).propose(command("a"));
  cluster.settle();
  assert.deepEqual(cluster.node(leader).applied.at(-1)?.data, command("a"));
  assert.ok(cluster.raft(leader).view().durableIndex < cluster.raft(leader).view().appliedIndex);
  // However fast the other disks are, the amount of data waiting for the local one is limited.
  const propose = (): string => {
    const { kind } = cluster.raft(leader).propose(new Uint8Array(300));
    cluster.settle();
    return kind;
  };
  const kinds = Array.from({ length: 5 }, propose);
  assert.deepEqual([kinds[0], kinds[4]], ["appended", "overloaded"]);
  cluster.flush(cluster.node(leader));
  assert.equal(propose(), "appended");
});

/**
 * Proposes every 10 ms to the current leader. Returns how many entries the fastest node has applied
 * in that time.
 */
function write(cluster: CoreCluster, durationMs: number): number {
  const before = new Map(
    [...cluster.nodes.values()].map((node) => [node, node.applied.length] as const),
  );
  for (let at = 0; at < durationMs; at += 10) {
    const leader = cluster.leaderLabel();
    if (leader !== undefined) cluster.raft(leader).propose(command("x"));
    cluster.run(10);
  }
  return Math.max(...[...before].map(([node, length]) => node.applied.length - length));
}

test("R19: a leader whose disk hangs lets another one lead, and writes go on", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const leader = cluster.elect();
  const { term } = cluster.raft(leader).view();
  cluster.node(leader).holdDisk = true;
  assert.ok(write(cluster, 2000) > 190);
  const next = cluster.leaderLabel();
  assert.notEqual(next, leader);
  assert.equal(cluster.raft(next as number).view().term, term + 1);
});

/** Lets the leader's disk hang until another member leads, and returns how long that took. */
function hangUntilHandOver(cluster: CoreCluster): number {
  const leader = cluster.leaderLabel() as number;
  const beganMs = cluster.nowMs;
  cluster.node(leader).holdDisk = true;
  while (cluster.leaderLabel() === leader) write(cluster, 10);
  const tookMs = cluster.nowMs - beganMs;
  cluster.node(leader).holdDisk = false;
  cluster.flush(cluster.node(leader));
  write(cluster, 100);
  return Math.round(tookMs / cluster.config.diskTimeoutMs);
}

test("R56: where all disks stall, each hand-over doubles the threshold, up to four times, and it decays", () => {
  const cluster = new CoreCluster({ voters: 3 });
  cluster.elect();
  for (const node of cluster.nodes.values()) node.holdDisk = true;
  write(cluster, 700);
  for (const node of cluster.nodes.values()) {
    node.holdDisk = false;
    cluster.flush(node);
  }
  write(cluster, 100);
  const timeouts = Array.from({ length: 6 }, () => hangUntilHandOver(cluster));
  assert.deepEqual([...timeouts.slice(0, 2), ...timeouts.slice(3)], [1, 2, 4, 4, 4]);
  cluster.run(605_000);
  assert.equal(hangUntilHandOver(cluster), 2);
  cluster.run(1_205_000);
  assert.equal(hangUntilHandOver(cluster), 1);
});

test("R56: hand-overs among healthy disks don't delay the first one for a disk", () => {
  const cluster = new CoreCluster({ voters: 3 });
  cluster.elect();
  for (let count = 0; count < 3; count++) {
    cluster.raft(cluster.leaderLabel() as number).transferLeadership(undefined);
    write(cluster, 100);
  }
  assert.equal(hangUntilHandOver(cluster), 1);
});

test("R43: a disk that is busy with a long entry costs the leadership only after its time", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const leader = cluster.elect();
  cluster.raft(leader).expectSlowDisk(3000);
  cluster.node(leader).holdDisk = true;
  write(cluster, 2500);
  assert.equal(cluster.leaderLabel(), leader);
  write(cluster, 2000);
  assert.notEqual(cluster.leaderLabel(), leader);
});

test("R19: it leads on where the others could not do without it", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const leader = cluster.elect();
  const { term } = cluster.raft(leader).view();
  const [first = 0] = [1, 2, 3].filter((label) => label !== leader);
  cluster.node(leader).holdDisk = true;
  cluster.raft(leader).propose(command("a"));
  cluster.settle();
  cluster.isolate([first]);
  cluster.run(5000);
  assert.deepEqual([cluster.leaderLabel(), cluster.raft(leader).view().term], [leader, term]);
});

test("R20: a hanging disk gives nobody hope of a vote, and is not chosen as transferee", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const leader = cluster.elect();
  const { term } = cluster.raft(leader).view();
  const [hanging = 0, healthy = 0] = [1, 2, 3].filter((label) => label !== leader);
  cluster.node(hanging).holdDisk = true;
  write(cluster, 1000);
  // The leader still hears from the member whose disk hangs, but from no other.
  cluster.isolate([healthy]);
  cluster.run(700);
  assert.equal(cluster.raft(leader).transferLeadership(undefined).kind, "invalid");
  // No leader can be elected now. A higher term would only depose the old leader when it returns.
  cluster.isolate([leader]);
  cluster.run(20_000);
  assert.equal(cluster.raft(healthy).view().term, term);
  assert.equal(cluster.raft(hanging).view().term, term);
});

test("R20: a candidate waits while its own vote is being written", () => {
  const cluster = new CoreCluster({ voters: 1 });
  new SlowDisks(cluster, 1, 3000).run(10_000);
  const { role, term } = cluster.raft(1).view();
  assert.deepEqual([role, term], ["leader", 2]);
});

test("R21: a leader whose disk has failed lets another one lead at once", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const leader = cluster.elect();
  cluster.raft(leader).propose(command("last"));
  for (const message of cluster.raft(leader).resign()) cluster.deliver(message);
  cluster.isolate([leader]);
  // This is far less than the shortest election timeout.
  cluster.run(50);
  const next = cluster.leaderLabel() as number;
  assert.notEqual(next, leader);
  assert.deepEqual(cluster.node(next).applied.at(-2)?.data, command("last"));
});

/** Disks that take about `syncMs` for each group of writes: by default, twice `diskTimeoutMs`. */
class SlowDisks {
  readonly #cluster: CoreCluster;
  readonly #syncMs: number;
  readonly #rng: Rng;
  readonly #syncing = new Map<CoreNode, { readonly sequence: number; readonly endMs: number }>();

  constructor(cluster: CoreCluster, seed: number, syncMs = 1200) {
    this.#cluster = cluster;
    this.#syncMs = syncMs;
    this.#rng = createSeededRng(seed);
    for (const node of cluster.nodes.values()) node.holdDisk = true;
  }

  /** Proposes a command to the current leader every 10 ms. */
  run(durationMs: number): void {
    const cluster = this.#cluster;
    for (const endMs = cluster.nowMs + durationMs; cluster.nowMs < endMs; ) {
      for (const node of cluster.nodes.values()) this.#sync(node);
      const leader = cluster.leaderLabel();
      if (leader !== undefined) cluster.raft(leader).propose(command("x"));
      cluster.run(10);
    }
  }

  #sync(node: CoreNode): void {
    const { nowMs } = this.#cluster;
    const sync = this.#syncing.get(node);
    if (sync !== undefined) {
      if (nowMs < sync.endMs) return;
      this.#syncing.delete(node);
      this.#cluster.persisted(node, sync.sequence);
    }
    const sequence = node.writing.at(-1)?.sequence;
    if (sequence === undefined) return;
    const endMs = nowMs + this.#syncMs * (0.7 + 0.6 * this.#rng.next());
    this.#syncing.set(node, { sequence, endMs });
  }
}

test("R19: with every disk at twice the bound the leader stays, and writes go on", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const leader = cluster.elect();
  const { term, appliedIndex } = cluster.raft(leader).view();
  new SlowDisks(cluster, 1).run(60_000);
  const after = cluster.raft(leader).view();
  assert.deepEqual([after.role, after.term], ["leader", term]);
  assert.ok(after.appliedIndex - appliedIndex > 5500, `${after.appliedIndex} applied`);
});

test("R22: with every disk at twice or five times the bound another leader is still elected", () => {
  for (let seed = 0; seed < 20; seed++) {
    const cluster = new CoreCluster({ voters: 3 });
    const leader = cluster.elect();
    const { term } = cluster.raft(leader).view();
    const disks = new SlowDisks(cluster, seed, seed % 2 === 0 ? 1200 : 3000);
    disks.run(100 + seed * 10);
    cluster.isolate([leader]);
    disks.run(30_000);
    const next = cluster.raft(cluster.leaderLabel() as number).view();
    assert.ok(next.term > term && next.hasCommittedInTerm, `seed ${seed}: nobody leads`);
    assert.ok(next.term <= term + 10, `seed ${seed}: ${next.term - term} terms`);
  }
});

test("R22: after all disks have hung for a minute, a lost leader is replaced as fast as ever", () => {
  const cluster = new CoreCluster({ voters: 3 });
  const leader = cluster.elect();
  for (const node of cluster.nodes.values()) node.holdDisk = true;
  cluster.raft(leader).propose(command("a"));
  cluster.run(60_000);
  for (const node of cluster.nodes.values()) {
    node.holdDisk = false;
    cluster.flush(node);
  }
  cluster.run(1000);
  cluster.isolate([cluster.leaderLabel() as number]);
  cluster.run(10_000);
  const next = cluster.raft(cluster.leaderLabel() as number).view();
  assert.ok(next.term > 2 && next.hasCommittedInTerm, "nobody leads");
});
