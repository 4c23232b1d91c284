/**
 * Watches that follow a cluster of real processes through kills, hangs, cut links, snapshots and
 * compactions. All that they are told is compared with the writes that were acknowledged.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, scaled } from "@caucus/base/testing";
import {
  ask,
  FAULTY_MACHINES,
  metric,
  type NodeProcess,
  type ProcessCluster,
  setFaults,
  withCluster,
} from "@caucus/cli/testing";
import { MovingWatch } from "./moving-watch.ts";
import { COMPACTION, CUT_LINKS, FAULTS, someFollower } from "./real-faults.ts";
import type { WatchFilter } from "./watch-check.ts";
import { WatchedLoad } from "./watched-load.ts";
import { WrittenHistory } from "./written-history.ts";

/** How often each of the ten kinds of fault comes round. */
const ROUNDS = scaled(2);
const WRITES = 25_000 * ROUNDS;
const FAULT_COUNT = 10 * ROUNDS;
const EVERYTHING: WatchFilter = { prev_kv: "true" };

/** The moving watches, and the least that each must see in two rounds: half of the usual, or less. */
const WATCHES = [
  { filter: EVERYTHING, floors: { events: 35_000, several: 6_000, previous: 25_000, split: 4 } },
  { filter: {}, floors: { events: 35_000, several: 6_000, split: 4 } },
  { filter: { only: "puts" }, floors: { events: 25_000, several: 6_000, split: 4 } },
  { filter: { only: "deletes", prev_kv: "true" }, floors: { previous: 7_000, several: 100 } },
  { filter: { prefix: "3/", prev_kv: "true" }, floors: { events: 3_500, previous: 2_500 } },
  { filter: { prefix: "7/1", only: "deletes" }, floors: { events: 150, several: 10 } },
] as const;
const FLOORS_OF_ALL = { connections: 20, marks: 10 };

interface Scene {
  readonly cluster: ProcessCluster;
  readonly history: WrittenHistory;
  readonly load: WatchedLoad;
}

test(`N75, N76, N77: moving watches get exactly their part of ${WRITES} writes, through ${FAULT_COUNT} faults`, async (t) => {
  await withCluster({ ...FAULTY_MACHINES, flags: COMPACTION }, async (cluster) => {
    const { nodes } = cluster;
    const history = new WrittenHistory(1);
    const watches = WATCHES.map(({ filter }, place) => {
      // They begin at different nodes, so that a fault of any node meets some of them.
      const first = place % nodes.length;
      const route = [...nodes.slice(first), ...nodes.slice(0, first)];
      return new MovingWatch(history, { nodes: route, filter, from: 2 });
    });
    const load = new WatchedLoad(nodes, history);
    try {
      await goThroughFaults({ cluster, history, load }, watches, (line) => t.diagnostic(line));
      await load.end();
      assert.equal(history.known, history.latest);
      for (const [place, { filter, floors }] of WATCHES.entries()) {
        const watch = watches[place] as MovingWatch;
        // A watch that the last write does not concern gets there by a mark.
        const counts = { ...(await watch.reach(history.latest)), ...watch.counts };
        t.diagnostic(`${JSON.stringify(filter)}: ${JSON.stringify(counts)}`);
        assert.equal(watch.next, history.latest + 1);
        assert.ok(counts.skipped < WRITES / 5, `${counts.skipped} revisions were not checked`);
        for (const [name, floor] of Object.entries({ ...FLOORS_OF_ALL, ...floors })) {
          const least = (floor * ROUNDS) / 2;
          assert.ok(counts[name as keyof typeof counts] >= least, `${name} is below ${least}`);
        }
      }
      t.diagnostic(`${load.acknowledged} writes, ${history.compactions.size} compactions`);
    } finally {
      await Promise.allSettled([load, ...watches].map((running) => running.end()));
    }
  });
});

async function goThroughFaults(
  scene: Scene,
  watches: readonly MovingWatch[],
  log: (line: string) => void,
): Promise<void> {
  const { cluster, history, load } = scene;
  const faults = Object.entries({ ...CUT_LINKS, ...FAULTS });
  for (let round = 0; round < FAULT_COUNT; round++) {
    await load.progress(Math.ceil((WRITES * (round + 1)) / (FAULT_COUNT + 1)) - load.acknowledged);
    for (const watch of watches) watch.check();
    // The slowest watch is then at the oldest revision, where it must still get everything.
    await compactAheadOfWatch(scene, Math.min(history.known, ...watches.map(({ next }) => next)));
    if (round % 5 === 0) {
      await installSnapshotUnderWatch(scene, round % 10 === 0 ? "kept" : "compacted");
    }
    const [name, fault] = faults[round % faults.length] as (typeof faults)[number];
    log(`${name}, after ${load.acknowledged} writes`);
    await fault(cluster, load);
    await cluster.ready();
  }
  await load.progress(WRITES - load.acknowledged);
}

/** Compacts the history at the leader, which is returned. */
async function compact(
  { cluster, history }: Scene,
  revision: number,
  among?: readonly NodeProcess[],
): Promise<NodeProcess> {
  history.compactions.add(revision);
  return await eventually(`a compaction at ${revision}`, async () => {
    const leader = await cluster.leader(among);
    const { body, status } = await ask(leader, "/api/kv/compact", { json: { revision } });
    // After an attempt without an answer, the revision may be compacted already.
    assert.ok(status === 200 || status === 410, JSON.stringify(body));
    return leader;
  });
}

/** A watch that is one revision too late is told so, and gets everything from the oldest one on. */
async function compactAheadOfWatch(scene: Scene, revision: number): Promise<void> {
  const { history } = scene;
  const oldest = Math.max(revision, ...history.compactions);
  const nodes = [await compact(scene, oldest)];
  const watch = new MovingWatch(history, { nodes, filter: EVERYTHING, from: oldest - 1 });
  const { compacted, skipped } = await watch.reach(oldest).finally(() => watch.end());
  assert.deepEqual({ compacted, skipped }, { compacted: 1, skipped: 1 });
}

/**
 * Cuts off a follower with an open watch until it needs a snapshot. If that has the events that the
 * watch has missed, they come on the same connection. If not, the watch is told so.
 */
async function installSnapshotUnderWatch(scene: Scene, past: "kept" | "compacted"): Promise<void> {
  const { cluster, history, load } = scene;
  const follower = await someFollower(cluster);
  const others = cluster.nodes.filter((node) => node !== follower);
  const installed = (): Promise<number> =>
    metric(follower, "caucus_raft_snapshots_installed_total");
  const from = history.latest;
  const watch = new MovingWatch(history, { nodes: [follower], filter: EVERYTHING, from });
  try {
    await watch.reach(from);
    const before = await installed();
    await setFaults(follower, { isCutOff: true });
    await load.progress(1_500);
    const { latest } = history;
    if (past === "compacted") await compact(scene, latest, others);
    // The snapshot must have the compaction too.
    await load.progress(600);
    assert.ok(watch.next < latest, "the follower was not cut off");
    await setFaults(follower, {});
    const { compacted } = await watch.reach(history.latest);
    await eventually("the follower installs a snapshot", async () => (await installed()) > before);
    const expected = past === "kept" ? [0, 1] : [1, 2];
    assert.deepEqual([compacted, watch.counts.connections], expected);
  } finally {
    await watch.end();
  }
  await cluster.ready();
}
