/** Clients that people use, unchanged. */
import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { close, eventually, portOf } from "@caucus/base/testing";
import { Etcd3, EtcdLockFailedError } from "etcd3";
import { must } from "./client.ts";
import { startEtcdctl, WITHOUT_ETCDCTL } from "./etcdctl.ts";
import { type Member, startMember, startMembers } from "./member.ts";
import type { Message } from "./message.ts";
import { fixture } from "./rows.ts";
import { numbered, putAll } from "./writes.ts";

/** Debian installs its modules for this one only. */
const PYTHON = "/usr/bin/python3";
const WITHOUT_PYTHON =
  spawnSync(PYTHON, ["-c", "import etcd3"]).status !== 0 && "not installed: python3-etcd3";

function etcd3(t: TestContext, port: number): Etcd3 {
  const client = new Etcd3({
    hosts: `127.0.0.1:${port}`,
    grpcOptions: { "grpc.enable_http_proxy": 0 },
  });
  t.after(() => client.close());
  return client;
}

async function memberOf(t: TestContext): Promise<Member> {
  const member = await startMember();
  t.after(() => member[Symbol.asyncDispose]());
  return member;
}

test("npm's etcd3: transactions, leases, watches and locks", async (t) => {
  const client = etcd3(t, (await memberOf(t)).port);
  const watcher = await client.watch().prefix("l/").withPreviousKV().create();
  const seen: string[] = [];
  watcher.on("put", ({ value }) => seen.push(`${value}`));
  watcher.on("delete", (_now, before) => seen.push(`-${before?.value}`));
  const lease = client.lease(2);
  await lease.put("l/a").value("1");
  for (let count = 0; count < 4; count++) await once(lease, "keepaliveSucceeded");
  assert.equal(await client.get("l/a"), "1");
  lease.release();
  await eventually("the lease expires", () => seen.join() === "1,-1");
  await watcher.cancel();

  const add = (): Promise<unknown> =>
    client
      .stm({ retries: 100 })
      .transact(async (tx) => tx.put("n").value(((await tx.get("n").number()) ?? 0) + 1));
  await Promise.all(Array.from({ length: 10 }, add));
  const changed = await client.if("n", "Value", "==", "10").then(client.delete().key("n")).commit();
  assert.deepEqual([changed.succeeded, await client.get("n")], [true, null]);

  await client
    .lock("lock")
    .do(() => assert.rejects(client.lock("lock").acquire(), EtcdLockFailedError));
  await (await client.lock("lock").acquire()).release();
});

test("npm's etcd3: elections", async (t) => {
  const { port } = await memberOf(t);
  const [one, other] = [etcd3(t, port).election("vote"), etcd3(t, port).election("vote")];
  const observer = await one.observe();
  const first = await one.campaign("a").wait();
  const second = other.campaign("c");
  const elected = second.wait();
  await first.proclaim("b");
  await eventually("the new value", () => observer.leader() === "b");
  assert.equal(await other.leader(), "b");
  await first.resign();
  await elected;
  await eventually("the new leader", () => observer.leader() === "c");
  await observer.cancel();
  await second.resign();
});

test("E3: npm's etcd3 gets all of a long history, once and in order, though its connection is cut", async (t) => {
  const member = await memberOf(t);
  const keys = numbered("h/", 2_500);
  for (const key of keys) await putAll(member, [key]);
  let cuts = 0;
  const relay = createServer((client: Socket) => {
    const upstream = connect(member.port, "127.0.0.1");
    for (const socket of [client, upstream]) socket.on("error", () => {});
    client.on("close", () => upstream.destroy()).pipe(upstream);
    // A socket with unread bytes never ends, and closing the relay would wait for it.
    upstream.on("close", () => client.destroy());
    upstream.on("data", (bytes: Buffer) => {
      if (upstream.bytesRead < 30_000 || cuts >= 2) client.write(bytes);
      else if (!client.writableEnded) {
        cuts++;
        client.end(bytes.subarray(0, bytes.length >> 1));
      }
    });
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  const client = etcd3(t, portOf(relay));
  t.after(() => close(relay));
  const seen: string[] = [];
  const watcher = client.watch().prefix("h/").startRevision("2").watcher();
  watcher.on("put", ({ key }) => seen.push(`${key}`));
  await eventually("the last key", () => seen.at(-1) === keys.at(-1));
  assert.deepEqual([cuts, seen], [2, keys]);
  await watcher.cancel();
});

test("a quiet watch hears of the latest revision if it has asked for that", async (t) => {
  const member = await memberOf(t);
  const call = member.connect().open("Watch");
  for (const progress_notify of [false, true]) {
    call.send({ create_request: { key: "quiet", progress_notify } });
    await call.next();
  }
  const revision = await putAll(member, ["other"]);
  for (const { events, header, watch_id } of [await call.next(), await call.next()])
    assert.deepEqual([watch_id, header?.revision, events], [1, revision, undefined]);
});

test("python3-etcd3 works", { skip: WITHOUT_PYTHON }, async (t) => {
  const argv = [fileURLToPath(fixture("python-client.py")), `${(await memberOf(t)).port}`];
  assert.equal((await promisify(execFile)(PYTHON, argv, { timeout: 60_000 })).stdout, "done\n");
});

test("etcdctl moves the leader, and promotes and removes a member", {
  skip: WITHOUT_ETCDCTL,
}, async (t) => {
  const members = await startMembers(3);
  t.after(() => Promise.all(members.map((member) => member[Symbol.asyncDispose]())));
  const leads = ({ node }: Member): boolean => node.service.status().role === "leader";
  const [next, last] = members.filter((member) => !leads(member)) as [Member, Member];
  const idOf = async (member: Member): Promise<string> =>
    BigInt((await must(member.connect(), "Status")).header?.member_id ?? 0).toString(16);
  const all = members.map(({ port }) => `127.0.0.1:${port}`).join();
  assert.match(
    await startEtcdctl(all, `move-leader ${await idOf(next)}`).ended(),
    /^Leadership transferred/,
  );
  assert.ok(leads(next));
  const voters = members
    .filter((one) => one !== last)
    .map(({ node }) => node.service.status().label);
  await next.node.service.changeMembership({ voters, retainDropped: true });
  const listed = (await must(next.connect(), "MemberList"))["members"] as Message[];
  assert.equal(listed.filter(({ isLearner }) => isLearner).length, 1);
  const id = await idOf(last);
  assert.match(
    await startEtcdctl(`127.0.0.1:${next.port}`, `member promote ${id}`).ended(),
    /promoted in cluster/,
  );
  assert.equal(next.node.service.status().configuration.voters.length, 3);
  assert.match(
    await startEtcdctl(`127.0.0.1:${next.port}`, `member remove ${id}`).ended(),
    /removed from cluster/,
  );
});

/** Its verdict on speed is about the machine, so only errors count. */
test("etcdctl check perf and check datascale run without errors", {
  skip: WITHOUT_ETCDCTL,
}, async (t) => {
  const member = await memberOf(t);
  const run = (check: string): Promise<string> =>
    startEtcdctl(`127.0.0.1:${member.port}`, `check ${check} --auto-compact --auto-defrag`).ended();
  const perf = (await run("perf")).replace(/^.*%/, "");
  t.diagnostic(perf);
  assert.match(perf, /Compacted with revision.*Defragmented.*Throughput.*Slowest request/);
  assert.doesNotMatch(perf, /errors/);
  assert.match(await run("datascale"), /PASS: Approximate system memory used/);
  assert.equal(
    (await must(member.connect(), "Range", { key: "\0", range_end: "\0" })).count,
    undefined,
  );
});
