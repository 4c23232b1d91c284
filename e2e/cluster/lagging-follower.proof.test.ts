/** One follower fails among writes while the other is far behind. Writes wait, but reads and renewals don't. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { ask, clusterView, metric, type NodeProcess, setLags, write } from "@caucus/cli/testing";
import { APIS, type Api, type Connection } from "../mixed/apis.ts";
import { hangAmidWrite, type Scene, stallSecondsOf, withScene } from "./lagging-members.ts";

/** For so long after its last confirmed read, a member trusts the permissions of a token. */
const TRUSTED_SECONDS = 10;
/** For so long, an agent avoids a member in any case. */
const AVOIDED_SECONDS = 10;
const PAUSE_MS = 200;

interface Holder {
  readonly api: Api;
  readonly at: Connection;
  readonly key: string;
  readonly lease: string;
}

async function holderOf(api: Api, at: Connection, key: string): Promise<Holder> {
  await api.put(at, key);
  // Consul's session needs its node in the registry, and a new member may not have registered yet.
  return { api, at, key, lease: await eventually("a lease", () => api.grant(at)) };
}

function holdersAtLeader({ connect, etcd, leader }: Scene): Promise<Holder[]> {
  return Promise.all(
    Object.entries(APIS).map(([name, api]) =>
      holderOf(api, connect(name === "etcd" ? etcd : leader), name),
    ),
  );
}

async function readAndRenew({ api, at, key, lease }: Holder): Promise<void> {
  assert.deepEqual(await Promise.all([api.get(at, key), api.renew(at, lease)]), [key, true]);
}

/** An agent chooses its member at random, so this starts one until it has chosen a follower. */
async function agentAtFollower({ cluster, connect, followers }: Scene) {
  const token = await cluster.token("viewer", "cluster:view", "gossip:read");
  const agent = await cluster.addAgent("edge");
  for (;;) {
    const viewer = connect(agent, token);
    const { node } = await eventually("the agent knows that all members live", async () => {
      const { members } = await viewer.ask("GET /members");
      for (const { label } of cluster.members.nodes) assert.equal(members[label].state, "live");
      return await viewer.ask("GET /api/cluster");
    });
    const chosen = followers.find(({ label }) => label === node.id);
    if (chosen !== undefined) return { agent: connect(agent), chosen };
    await agent.kill("SIGTERM");
    await agent.start();
  }
}

async function progressOf(leader: NodeProcess, { label }: NodeProcess) {
  return (await clusterView(leader)).members.find(({ id }) => id === label) ?? assert.fail();
}

/** Compacts the leader's log past what `behind` has. */
async function compactPast(leader: NodeProcess, behind: NodeProcess): Promise<void> {
  await eventually("the log is compacted", async () => {
    await write(leader, "filler", "");
    await ask(leader, "/api/compact", { json: {} });
    const stored = await metric(leader, `caucus_raft_peer_match_index{peer="${behind.label}"}`);
    assert.ok((await metric(leader, "caucus_raft_compacted_index")) > stored + 1);
  });
}

async function needsSnapshot(leader: NodeProcess, behind: NodeProcess): Promise<void> {
  await eventually("it answers, and is sent a snapshot", async () => {
    const { last_contact_ms, progress } = await progressOf(leader, behind);
    assert.equal(progress, "snapshot");
    assert.ok(Number(last_contact_ms ?? Number.NaN) < 500);
  });
}

function silenceOf(leader: NodeProcess, { label }: NodeProcess): Promise<number> {
  return metric(leader, `caucus_raft_peer_silence_seconds{peer="${label}"}`);
}

/** Every call must succeed, until the leader has not heard of `failed` for so long. */
async function serveWithout(
  { leader }: Scene,
  failed: NodeProcess,
  seconds: number,
  holders: readonly Holder[],
): Promise<void> {
  const committed = await metric(leader, "caucus_raft_commit_index");
  for (let isOver = false; !isOver; await sleep(PAUSE_MS)) {
    isOver = !((await silenceOf(leader, failed)) < seconds);
    await Promise.all(holders.map(readAndRenew));
    assert.equal(await stallSecondsOf(leader), 0);
  }
  assert.equal(await metric(leader, "caucus_raft_commit_index"), committed, "writes have waited");
  assert.ok((await metric(leader, "caucus_raft_last_log_index")) > committed);
}

test("R53: reads and renewals go on when one follower freezes while the other slowly receives a snapshot", (t) =>
  withScene(t, { hasSecret: false }, async (scene) => {
    const { cluster, followers, leader } = scene;
    const [failing, behind] = followers;
    const holders = await holdersAtLeader(scene);
    await setLags(behind, { isCutOff: true });
    // This would take more than three minutes to arrive.
    for (let count = 0; count < 8; count++)
      await write(leader, `large/${count}`, randomBytes(512 * 1_024).toString("base64"));
    await compactPast(leader, behind);
    await setLags(behind, { arrivingBytesPerSecond: 20_000 });
    await needsSnapshot(leader, behind);

    await hangAmidWrite(leader, [failing]);
    failing.signal("SIGSTOP");
    await serveWithout(scene, failing, 5, holders);
    assert.equal((await ask(behind, "/readyz")).status, 503, "H252: agents would return to it");

    await setLags(behind, {});
    await eventually("writes go on", () => write(leader, "after", ""));
    assert.equal(await cluster.members.leader([leader, behind]), leader);
  }));

test("R53, H252: with a secret, they go on when one follower is killed while the other's disk hangs behind a compacted log", (t) =>
  withScene(t, { hasSecret: true }, async (scene) => {
    const { followers, leader } = scene;
    const holders = await holdersAtLeader(scene);
    const { agent, chosen: behind } = await agentAtFollower(scene);
    const failing = followers.find((node) => node !== behind) ?? assert.fail();
    const relayed = await eventually("the agent serves", () => holderOf(APIS.own, agent, "agent"));
    await hangAmidWrite(leader, [behind]);
    // A follower is sent 64 appends without an answer, and needs no snapshot for those.
    for (let count = 0; count < 80; count++) await write(leader, "filler", "");
    await compactPast(leader, behind);
    await needsSnapshot(leader, behind);

    await hangAmidWrite(leader, [failing]);
    await failing.kill();
    const throughAgent = async (): Promise<void> => {
      // The agent may lose one read, by which it learns that its member is behind.
      await APIS.own.get(agent, relayed.key).catch(() => {});
      const seconds = (await silenceOf(leader, failing)) + AVOIDED_SECONDS + 3;
      await serveWithout(scene, failing, seconds, [relayed]);
    };
    await Promise.all([serveWithout(scene, failing, TRUSTED_SECONDS + 2, holders), throughAgent()]);

    await setLags(behind, {});
    await eventually("writes go on", () => write(leader, "after", ""));
  }));
