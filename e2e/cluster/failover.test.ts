import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  clusterView,
  type NodeProcess,
  type ProcessCluster,
  readConsistent,
  readLocal,
  withCluster,
  write,
} from "@caucus/cli/testing";
import { haveEqualHashes, MIXED_ENGINES } from "./mixed-engines.ts";

/** Retries until a write is acknowledged: at first there may be no leader. */
async function writeEventually(node: NodeProcess, key: string, value: string): Promise<void> {
  await eventually(`node ${node.label} takes a write`, () => write(node, key, value));
}

async function holdsLocally(node: NodeProcess, key: string, value: string): Promise<void> {
  await eventually(`node ${node.label} holds ${key}`, async () => {
    assert.equal((await readLocal(node, key)).value, value);
  });
}

/** Writes about 16 MiB, more than a node can catch up on between two polls of its `/readyz`. */
async function writeMuch(node: NodeProcess): Promise<void> {
  const value = "x".repeat(64 * 1024);
  const keys = Array.from({ length: 250 }, (_, number) => `much-${number % 50}`);
  await Promise.all(keys.map((key) => writeEventually(node, key, value)));
}

async function isFollowedBy(cluster: ProcessCluster, node: NodeProcess, key: string) {
  const { revision } = await clusterView(await cluster.leader());
  await node.start();
  await cluster.ready();
  assert.ok((await clusterView(node)).revision >= revision, "N39: ready with what it had missed");
  await holdsLocally(node, key, key);
  assert.equal((await readConsistent(node, key)).value, key);
}

/**
 * Checks that a leader's metrics, after a write, show how long the disk and the quorum took.
 */
async function publishesItsWork(leader: NodeProcess): Promise<void> {
  await write(leader, "measured", "measured");
  const { body } = await ask(leader, "/metrics/prometheus");
  for (const counted of [
    'caucus_raft_proposals_total{outcome="applied"}',
    "caucus_raft_commit_duration_seconds_count",
    "caucus_storage_fsync_duration_seconds_count",
    "caucus_storage_disk_bytes",
    "caucus_gossip_rounds_total",
  ]) {
    const line = String(body)
      .split("\n")
      .find((text) => text.startsWith(`${counted} `));
    assert.ok(Number(line?.slice(counted.length)) > 0, `${counted}: ${line}`);
  }
}

/** Linearizably on node 2, and locally on node 1. */
async function servesWhatNode3Wrote(cluster: ProcessCluster): Promise<void> {
  const key = "a/b c ü 😀";
  const revision = await write(cluster.node(3), key, "1");
  const found = await readConsistent(cluster.node(2), key);
  assert.deepEqual([found.value, found.version, found.mod_revision], ["1", 1, revision]);
  await holdsLocally(cluster.node(1), key, "1");
  const { members } = await clusterView(cluster.node(1));
  assert.deepEqual(
    members.map(({ id, role }) => [id, role]).sort(),
    [1, 2, 3].map((label) => [label, "voter"]),
  );
  // On a loaded machine, another node may be elected at any time.
  await eventually("a leader that publishes its work", async () => {
    await publishesItsWork(await cluster.leader());
  });
}

async function goesOnWhenTheLeaderIsKilled(cluster: ProcessCluster): Promise<void> {
  const killed = await cluster.leader();
  await write(killed, "before", "before");
  await killed.kill("SIGKILL");
  for (const node of cluster.running) await writeEventually(node, "killed", "killed");
  const [survivor] = cluster.running as [NodeProcess];
  assert.equal((await readConsistent(survivor, "before")).value, "before");
  await isFollowedBy(cluster, killed, "killed");
}

async function goesOnWhenTheLeaderIsToldToStop(cluster: ProcessCluster): Promise<void> {
  const stopped = await cluster.leader();
  const { term } = await clusterView(stopped);
  assert.deepEqual(await stopped.kill("SIGTERM"), { code: 0, signal: null });
  assert.match(stopped.output, /"msg":"handed over leadership"/);
  // The old leader exits only once the next one leads: no node waits for an election timeout.
  const next = await cluster.leader();
  assert.equal((await clusterView(next)).term, term + 1);
  for (const node of cluster.running) await write(node, "stopped", "stopped");
  await writeMuch(next);
  await isFollowedBy(cluster, stopped, "stopped");
}

/** The hanging leader follows the next one as soon as it goes on. */
async function goesOnWhileTheLeaderHangs(cluster: ProcessCluster): Promise<void> {
  const hanging = await cluster.leader();
  await write(hanging, "earlier", "earlier");
  hanging.signal("SIGSTOP");
  const others = cluster.nodes.filter((node) => node !== hanging);
  for (const node of others) await writeEventually(node, "during", "during");
  const { term } = await clusterView(await cluster.leader(others));
  hanging.signal("SIGCONT");
  // The first request after the node's pause, while the node still believes that it leads.
  const { body } = await ask(hanging, "/api/consistent_read/during");
  assert.equal((body as { value: string }).value, "during");
  const leader = await cluster.leader();
  assert.notEqual(leader, hanging);
  assert.equal((await clusterView(leader)).term, term, "it came back without an election");
  await holdsLocally(hanging, "during", "during");
  await write(hanging, "after", "after");
  for (const key of ["earlier", "during", "after"]) {
    assert.equal((await readConsistent(hanging, key)).value, key);
  }
}

test("S2-03, S3-04: three processes serve, and go on when the leader hangs, is killed or told to stop", async () => {
  await withCluster(MIXED_ENGINES, async (cluster) => {
    await servesWhatNode3Wrote(cluster);
    await goesOnWhileTheLeaderHangs(cluster);
    await goesOnWhenTheLeaderIsKilled(cluster);
    await goesOnWhenTheLeaderIsToldToStop(cluster);
    await haveEqualHashes(cluster);
  });
});
