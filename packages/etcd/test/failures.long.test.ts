/** What clients see when members are killed or frozen, or have no room on their disks. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, freePorts } from "@caucus/base/testing";
import type { NodeOptions } from "@caucus/node";
import { ask, type EtcdClient, must, TRANSPORTS } from "./client.ts";
import { forkMembers, type MemberProcess } from "./member-processes.ts";
import { Player } from "./rows.ts";

const COMPACTED = "(11) etcdserver: mvcc: required revision has been compacted";
const NO_SPACE = "(8) etcdserver: mvcc: database space exceeded";

/** Each call kills the member, if it runs, and starts it on the same disk. */
async function restarter(
  t: TestContext,
  storage: NodeOptions["storage"],
): Promise<(more?: Partial<NodeOptions>) => Promise<MemberProcess>> {
  const dataDirectory = await mkdtemp(join(tmpdir(), "caucus-etcd-"));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const node = { storage, dataDirectory, rpcListenAddress: address, apiAddress: address };
  let member: MemberProcess | undefined;
  t.after(async () => {
    await member?.kill();
    await rm(dataDirectory, { recursive: true });
  });
  return async (more) => {
    await member?.kill();
    [member] = await forkMembers(t, 1, { node: { ...node, ...more } });
    return member;
  };
}

async function expect(client: EtcdClient, rows: readonly [string, string][]): Promise<void> {
  const player = new Player(client);
  for (const [call, answer] of rows) assert.equal(await player.play(call), answer, call);
  player.close();
}

async function exists(client: EtcdClient, key: string): Promise<boolean> {
  return (await must(client, "Range", { key })).count === 1;
}

for (const storage of ["rocksdb", "lmdb"] as const) {
  test(`E1: a store that is empty and compacted keeps its revision and last events in ${storage}`, async (t) => {
    const restart = await restarter(t, storage);
    await expect((await restart()).connect(), [
      ["put a; put a; put b; del %00..%00; compact revision=5 physical", "#5"],
    ]);
    await expect((await restart()).connect(), [
      ["range %00..%00", "#5"],
      ["watch a start_revision=5; listen", "#5 0[created -a@5]"],
      ["put a; range a", "#6 count=1 kvs[a@6/6/1]"],
      ["compact revision=5", COMPACTED],
      ["range a revision=4", COMPACTED],
    ]);
  });
}

test("E1: a full disk refuses what adds data, and nothing else", async (t) => {
  const restart = await restarter(t, "rocksdb");
  const grants = "grant ID=1 TTL=600; grant ID=2 TTL=600";
  await expect((await restart()).connect(), [[`${grants}; put a1; put a2`, "#3"]]);
  // No disk has room for this reserve.
  const member = await restart({ diskReserveBytes: 2 ** 52 });
  await eventually("the alarm", async () => "alarms" in (await must(member.connect(), "Alarm")));
  for (const [place, by] of TRANSPORTS.entries()) {
    const [id, revision] = [place + 1, place + 4];
    await expect(member.connect(by), [
      ["put b", NO_SPACE],
      ["txn do(range b) else(put b)", NO_SPACE],
      ["grant TTL=60", NO_SPACE],
      [`del a${id}`, `#${revision} deleted=1`],
      [`compact revision=${revision}`, `#${revision}`],
      [`revoke ID=${id}`, `#${revision}`],
    ]);
  }
  await expect((await restart()).connect(), [["put b", "#6"]]);
});

test("a lease that had little time left has all of it again under a new leader", async (t) => {
  const [leader, follower = leader] = await forkMembers(t, 3);
  const client = follower.connect();
  const { ID = 0 } = await must(client, "LeaseGrant", { TTL: 6 });
  await must(client, "Put", { key: "a", lease: ID });
  const left = async (): Promise<number> =>
    (await must(client, "LeaseTimeToLive", { ID })).TTL ?? 0;
  await eventually("half of it has passed", async () => (await left()) < 3);
  await leader.kill();
  const killedMs = performance.now();
  await eventually("a new leader", () => must(client, "Put", { key: "b" }));
  const ledMs = performance.now();
  await eventually("the lease ends", async () => !(await exists(client, "a")), 20_000);
  const endedMs = performance.now();
  t.diagnostic(`ended ${Math.round(endedMs - ledMs)} ms after the first write of the new leader`);
  assert.ok(endedMs - killedMs >= 6_000 && endedMs - ledMs < 9_000);
});

test("a lease that is renewed through a follower outlives a leader that is frozen for longer", async (t) => {
  const [leader, follower = leader] = await forkMembers(t, 3);
  const client = follower.connect();
  const { ID = 0 } = await must(client, "LeaseGrant", { TTL: 6 });
  await must(client, "Put", { key: "a", lease: ID });
  const renewals = client.open("LeaseKeepAlive");
  /** Returns how long the slowest renewal took. */
  const renewFor = async (timeMs: number): Promise<number> => {
    let slowestMs = 0;
    for (const endMs = performance.now() + timeMs; performance.now() < endMs; await sleep(700)) {
      const sentMs = performance.now();
      renewals.send({ ID });
      const { end, TTL } = await renewals.next();
      assert.equal(end ?? TTL, 6);
      slowestMs = Math.max(slowestMs, performance.now() - sentMs);
    }
    return Math.round(slowestMs);
  };
  await renewFor(1);
  leader.child.kill("SIGSTOP");
  t.diagnostic(`the slowest renewal took ${await renewFor(14_000)} ms`);
  leader.child.kill("SIGCONT");
  await renewFor(3_000);
  assert.deepEqual([await exists(client, "a"), await exists(leader.connect(), "a")], [true, true]);
  renewals.cancel();
});

test("E9: without a quorum, a linearizable range times out, and a serializable one is answered", async (t) => {
  const [alone, ...others] = await forkMembers(t, 3);
  await must(alone.connect(), "Put", { key: "a" });
  await Promise.all(others.map((other) => other.kill()));
  const checks = TRANSPORTS.map(async (by) => {
    const client = alone.connect(by);
    const sentMs = performance.now();
    const { end } = await ask(client, "Range", { key: "a" });
    assert.equal(end, "(14) etcdserver: request timed out");
    assert.ok(performance.now() - sentMs < 9_000);
    assert.equal((await must(client, "Range", { key: "a", serializable: true })).count, 1);
    const { errors, leader } = await must(client, "Status");
    assert.deepEqual([errors, leader], [["etcdserver: no leader"], undefined]);
  });
  await Promise.all(checks);
});
