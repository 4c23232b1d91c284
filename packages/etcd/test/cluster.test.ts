/** Three members: their administration, and what clients notice when they stop. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { ask, type EtcdClient, must, TRANSPORTS } from "./client.ts";
import { type Member, startMember, startMembers } from "./member.ts";
import type { Id, Message } from "./message.ts";
import { connectRaw } from "./raw-grpc.ts";
import { Player } from "./rows.ts";
import { fill, under } from "./writes.ts";

const NO_LEADER = "(14) etcdserver: no leader";
const WANTS_LEADER = { metadata: { hasleader: "true" } };

async function idOf(client: EtcdClient): Promise<Id> {
  return (await must(client, "Status")).header?.member_id ?? 0;
}

let members: Member[];
const byRole = (): Promise<[Member, Member, Member]> =>
  eventually("one leads", () => {
    const leads = ({ node }: Member): number => Number(node.service.status().role === "leader");
    return (
      members.some(leads) &&
      (members.toSorted((a, b) => leads(b) - leads(a)) as [Member, Member, Member])
    );
  });
before(async () => {
  const raft = { electionTimeoutMs: 500, heartbeatIntervalMs: 50 };
  members = await startMembers(3, { node: { raft }, etcd: { cutOffMs: 1_000 } });
});
after(() => Promise.all(members.map((member) => member[Symbol.asyncDispose]())));

for (const by of TRANSPORTS) {
  test(`E1: a cluster is the same through each member, by ${by}`, async () => {
    const clients = (await byRole()).map((member) => member.connect(by));
    const [leader, one, other] = clients as [EtcdClient, EtcdClient, EtcdClient];
    const { ID = 0 } = await must(one, "LeaseGrant", { TTL: 60 });
    assert.equal((await must(other, "LeaseKeepAlive", { ID })).TTL, 60);
    const { header } = await must(one, "Put", { key: "a", value: by, lease: ID });
    assert.equal((await must(other, "Range", { key: "a" })).kvs?.[0]?.value, by);
    const ids = await Promise.all(clients.map(idOf));
    const hashes = new Set<unknown>();
    for (const client of clients) {
      const listed = (await must(client, "MemberList", { linearizable: true }))[
        "members"
      ] as Message[];
      assert.deepEqual(new Set(listed.map((each) => each.ID)), new Set(ids));
      assert.equal((await must(client, "Status"))["leader"], ids[0]);
      const hashed = await must(client, "HashKV", { revision: header?.revision });
      assert.equal(hashed["compact_revision"], -1);
      hashes.add(hashed["hash"]).add((await must(client, "Hash"))["hash"]);
    }
    assert.equal(hashes.size, 1);
    await must(leader, "LeaseRevoke", { ID });
    assert.ok(!hashes.has((await must(leader, "Hash"))["hash"]));
  });

  test(`a cluster moves its leader, who then knows the leases, by ${by}`, async () => {
    const [leader, next] = (await byRole()).map((member) => member.connect(by)) as [
      EtcdClient,
      EtcdClient,
    ];
    const { ID = 0 } = await must(leader, "LeaseGrant", { TTL: 60 });
    const targetID = await idOf(next);
    assert.equal((await ask(next, "MoveLeader", { targetID })).end, "(9) etcdserver: not leader");
    await must(leader, "MoveLeader", { targetID: await idOf(leader) });
    await must(leader, "MoveLeader", { targetID });
    assert.equal((await must(next, "Status"))["leader"], targetID);
    assert.ok(((await must(leader, "LeaseTimeToLive", { ID })).TTL ?? 0) > 50);
    const promoted = await ask(next, "MemberPromote", { ID: targetID });
    assert.equal(promoted.end, "(9) etcdserver: can only promote a learner member");
  });

  test(`a follower sends a snapshot in the wrapping that etcdctl wants, by ${by}`, async () => {
    const [, follower] = await byRole();
    await fill(follower, "s/", 10, 10_000);
    const call = follower.connect(by).open("Snapshot");
    call.send({});
    call.halfClose();
    const blobs: Buffer[] = [];
    let answer = await call.next();
    for (; answer.end === undefined; answer = await call.next())
      blobs.push(Buffer.from(`${answer["blob"]}`, "latin1"));
    assert.equal(answer.end, "OK");
    const [hash, file] = [blobs.pop(), Buffer.concat(blobs)];
    assert.deepEqual([hash, file.length % 512], [createHash("sha256").update(file).digest(), 0]);
  });
}

test("E8: a member that stops sends GOAWAY, ends its streams and finishes its calls", async () => {
  const [leader, , leaving] = await byRole();
  const id = await idOf(leaving.connect());
  await using raw = await connectRaw(leaving.port);
  const [watch, put, lock] = [raw.open("Watch"), raw.open("Put"), raw.open("Lock")];
  watch.send({ create_request: { key: "a" } });
  await must(leader.connect(), "Lock", { name: "L" });
  lock.send({ name: "L" });
  await eventually(
    "it waits",
    async () => (await must(leader.connect(), "Range", under("L/"))).count === 2,
  );
  const gateway = leaving.connect("gateway").open("Watch");
  gateway.send({ create_request: { key: "a" } });
  await gateway.next();
  const closed = leaving.etcd.close();
  assert.equal((await once(raw.session, "goaway"))[0], 0);
  assert.equal(await watch.status(), "(14) etcdserver: server stopped");
  assert.equal((await gateway.next()).end, "(14) etcdserver: server stopped");
  assert.match(await lock.status(), /^\(14\) /);
  put.send({ key: "last" });
  assert.equal(await put.status(), "(0)");
  for (const { stream } of [watch, put, lock]) stream.end();
  await closed;
  const left = await must(leader.connect(), "MemberRemove", { ID: id });
  assert.equal((left["members"] as unknown[]).length, 2);
  await leaving.node.stop();
});

test("E9: a member without quorum turns its clients away, but tells what it knows", async () => {
  const [leader, ...others] = await byRole();
  const alone = others.find(({ node }) => node.service.readiness().isReady) as Member;
  const grpc = alone.connect();
  await must(grpc, "Range", { key: "last" });
  await using raw = await connectRaw(alone.port);
  const wasDismissed = once(raw.session, "goaway");
  const health = grpc.open("HealthWatch");
  health.send({});
  assert.equal((await health.next())["status"], "SERVING");
  const watches = TRANSPORTS.map((by) => alone.connect(by, WANTS_LEADER).open("Watch"));
  for (const watch of watches) watch.send({ create_request: { key: "a" } });
  for (const watch of watches) await watch.next();
  await leader.node.stop();
  for (const watch of watches) assert.equal((await watch.next()).end, NO_LEADER);
  assert.equal((await health.next())["status"], "NOT_SERVING");
  await wasDismissed;
  const checks = TRANSPORTS.map(async (by) => {
    const [client, picky] = [alone.connect(by), alone.connect(by, WANTS_LEADER)];
    const refused = ["Range", "LeaseKeepAlive"].map((method) =>
      ask(picky, method, { key: "last" }),
    );
    refused.push(ask(client, "Put", { key: "last" }));
    for (const answer of refused) assert.equal((await answer).end, NO_LEADER);
    const { errors, leader: known } = await must(client, "Status");
    assert.deepEqual([errors, known], [["etcdserver: no leader"], undefined]);
    assert.equal((await must(client, "Range", { key: "last", serializable: true })).count, 1);
    const txn = "txn if(last version=1) do(range last serializable count_only)";
    assert.match(await new Player(client).play(txn), /count=1.*succeeded/);
    const watch = client.open("Watch");
    watch.send({ create_request: { key: "last", start_revision: 1 } });
    await watch.next();
    assert.equal((await watch.next()).events?.length, 1);
    watch.cancel();
  });
  await Promise.all(checks);
  const page = await fetch(`http://127.0.0.1:${alone.port}/health`);
  assert.deepEqual(
    [page.status, await page.json()],
    [503, { health: "false", reason: "RAFT NO LEADER" }],
  );
});

test("a full disk is an alarm that can't be disarmed", async (t) => {
  await using member = await startMember();
  const { metrics } = member.node;
  const counts = metrics.counts();
  const client = member.connect();
  assert.equal((await must(client, "HealthCheck"))["status"], "SERVING");
  assert.equal((await ask(client, "HealthCheck", { service: "x" })).end, "(5) unknown service");
  assert.equal((await must(client, "Alarm"))["alarms"], undefined);
  t.mock.method(metrics, "counts", () => ({ ...counts, isRefusingPuts: true }));
  const memberID = await idOf(client);
  assert.deepEqual((await must(client, "Alarm"))["alarms"], [{ memberID, alarm: "NOSPACE" }]);
  assert.deepEqual((await must(client, "Status"))["errors"], [
    `memberID:${memberID} alarm:NOSPACE `,
  ]);
  const disarmed = await ask(client, "Alarm", { action: "DEACTIVATE", memberID, alarm: "NOSPACE" });
  assert.match(`${disarmed.end}`, /^\(9\) caucus: an alarm lasts/);
  const health = async (query: string): Promise<number> =>
    (await fetch(`http://127.0.0.1:${member.port}/${query}`, { method: "HEAD" })).status;
  assert.deepEqual(
    [await health("health"), await health("health?exclude=NOSPACE"), await health("livez")],
    [503, 200, 200],
  );
});

test("E60: /readyz fails for corrupt data and on a learner, but not for a full disk", async (t) => {
  await using member = await startMember();
  const verbose = await fetch(
    `http://127.0.0.1:${member.port}/readyz?verbose&exclude=serializable_read&exclude=unknown`,
  );
  assert.equal(
    await verbose.text(),
    "[+]data_corruption ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n",
  );
  const { metrics, service } = member.node;
  const [counts, status] = [metrics.counts(), service.status()];
  t.mock.method(metrics, "counts", () => ({
    ...counts,
    isRefusingPuts: true,
    isDataSuspect: true,
  }));
  t.mock.method(service, "status", () => ({ ...status, role: "learner" }));
  const failed = async (rest: string): Promise<string> => {
    const answer = await fetch(`http://127.0.0.1:${member.port}/readyz${rest}`);
    return [answer.status, ...((await answer.text()).match(/(?<=\[-\])\w+/g) ?? [])].join(" ");
  };
  assert.equal(await failed(""), "503 data_corruption non_learner");
  assert.equal(await failed("/non_learner?exclude=non_learner"), "503 non_learner");
  assert.equal(await failed("?exclude=non_learner&exclude=data_corruption"), "200");
});

test("the status of a member in memory has what etcdctl 3.6 divides by and shows", async () => {
  await using member = await startMember();
  const { dbSize, dbSizeQuota, downgradeInfo } = await must(member.connect(), "Status");
  assert.ok(Number(dbSize) > 0 && Number(dbSizeQuota) > Number(dbSize));
  assert.deepEqual(downgradeInfo, {});
});

test("the list of members has the client address of one that gossip does not know", async () => {
  const gossip = { listenAddress: "127.0.0.1:0", etcdAddress: "127.0.0.1:2379" };
  const node = { gossip, gossipLookMs: 0 };
  await using alone = await startMember({ node, server: () => ({ gossip: undefined }) });
  const client = alone.connect();
  await eventually("the address is in the state", async () => {
    const [listed] = (await must(client, "MemberList"))["members"] as Message[];
    assert.deepEqual(listed?.["clientURLs"], ["http://127.0.0.1:2379"]);
  });
  // CoreDNS takes these bits for a time to live.
  const { ID = 0 } = await must(client, "LeaseGrant", { TTL: 60 });
  assert.ok(BigInt.asIntN(32, BigInt(ID)) > 2 ** 29);
});
