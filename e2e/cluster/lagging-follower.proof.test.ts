/** One follower fails among writes while the other is far behind. Writes wait, but reads and renewals don't. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@caucus/base/testing";
import { setLags } from "@caucus/cli/internal";
import { ask, clusterView, metric, type NodeProcess, write } from "@caucus/cli/testing";
import { APIS, type Api, type Connection } from "../mixed/apis.ts";
import { hangAmidWrite, type Scene, stallSecondsOf, withScene } from "./lagging-members.ts";

/** For so long after its last confirmed read, a member trusts the permissions of a token. */
const TRUSTED_SECONDS = 10;
const PAUSE_MS = 200;

interface Holder {
  readonly api: Api;
  readonly at: Connection;
  readonly key: string;
  readonly lease: string;
}

async function holderOf(api: Api, at: Connection, key: string): Promise<Holder> {
  await api.put(at, key);
  return { api, at, key, lease: await api.grant(at) };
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

/** Every call must succeed, until the leader has not heard of `failed` for so long. */
async function serveWithout(
  { leader }: Scene,
  failed: NodeProcess,
  seconds: number,
  holders: readonly Holder[],
): Promise<void> {
  const silence = `caucus_raft_peer_silence_seconds{peer="${failed.label}"}`;
  const committed = await metric(leader, "caucus_raft_commit_index");
  for (let isOver = false; !isOver; await sleep(PAUSE_MS)) {
    isOver = !((await metric(leader, silence)) < seconds);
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

    await setLags(behind, {});
    await eventually("writes go on", () => write(leader, "after", ""));
    assert.equal(await cluster.members.leader([leader, behind]), leader);
  }));

test("R53: with a secret, they go on when one follower is killed while the other's disk hangs behind a compacted log", (t) =>
  withScene(t, { hasSecret: true }, async (scene) => {
    const { cluster, connect, followers, leader } = scene;
    const [failing, behind] = followers;
    const holders = await holdersAtLeader(scene);
    const agent = connect(await cluster.addAgent("edge"));
    const relayed = await eventually("the agent serves", () => holderOf(APIS.own, agent, "agent"));
    await hangAmidWrite(leader, [behind]);
    // A follower is sent 64 appends without an answer, and needs no snapshot for those.
    for (let count = 0; count < 80; count++) await write(leader, "filler", "");
    await compactPast(leader, behind);
    await needsSnapshot(leader, behind);

    await hangAmidWrite(leader, [failing]);
    await failing.kill();
    await serveWithout(scene, failing, TRUSTED_SECONDS + 2, holders);
    // An agent chooses its member at random, and loses a request each time it tries the one that is behind.
    await eventually("the agent serves too", () => readAndRenew(relayed));

    await setLags(behind, {});
    await eventually("writes go on", () => write(leader, "after", ""));
  }));
