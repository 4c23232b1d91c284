/** Counts the message delays between members that each call waits for. Two make a round trip. */
import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { test } from "node:test";
import { createToken } from "@caucus/security";
import type { NodeProcess } from "../src/nodes/node-process.ts";
import { commandsToRegister } from "../src/nodes/session-host.ts";
import { ask, type Door, ONE_WAY_MS, open, ServedCluster } from "./served-cluster.ts";

/** Each call is made on a quiet network and again at once. A heartbeat can help only one of them. */
const PAUSES_MS = [2 * ONE_WAY_MS, 0];
/** A control only shows that the count can differ, so once is enough. */
const ONCE = [0];

const LEASE = "7";
const base64 = (text: string): string => Buffer.from(text).toString("base64");
const KEY = base64("key");
const ETCD_PUT = { key: KEY, value: KEY };

/** `session` is the id of a session of Consul. */
type Calls = Readonly<Record<string, (door: Door, session: string) => Promise<unknown>>>;

const ETCD: Calls = {
  "etcd range": (door) => ask(door, "POST /v3/kv/range", { key: KEY }),
  "etcd put": (door) => ask(door, "POST /v3/kv/put", ETCD_PUT),
  "etcd txn": async (door) => {
    const compare = [{ key: KEY, target: "VERSION", result: "GREATER", version: 0 }];
    const success = [{ request_put: ETCD_PUT }, { request_range: { key: KEY } }];
    assert.match(await ask(door, "POST /v3/kv/txn", { compare, success }), /"succeeded":true/);
  },
  "etcd renewal": async (door) =>
    assert.match(await ask(door, "POST /v3/lease/keepalive", { ID: LEASE }), /"TTL":"600"/),
  "etcd lock and unlock": async (door) => {
    const locked = await ask(door, "POST /v3/lock/lock", { name: base64("lock"), lease: LEASE });
    await ask(door, "POST /v3/lock/unlock", { key: JSON.parse(locked).key });
  },
};

const CONSUL: Calls = {
  "Consul get": (door) => ask(door, "GET /v1/kv/key"),
  "Consul consistent get": (door) => ask(door, "GET /v1/kv/key?consistent"),
  "Consul put": async (door) => assert.match(await ask(door, "PUT /v1/kv/key", 1), /true/),
  "Consul txn": (door) =>
    ask(door, "PUT /v1/txn", [
      { KV: { Verb: "set", Key: "key", Value: KEY } },
      { KV: { Verb: "get", Key: "key" } },
    ]),
  "Consul renewal": (door, session) => ask(door, `PUT /v1/session/renew/${session}`),
  "Consul lock and unlock": async (door, session) => {
    assert.match(await ask(door, `PUT /v1/kv/held?acquire=${session}`), /true/);
    assert.match(await ask(door, `PUT /v1/kv/held?release=${session}`), /true/);
  },
};

const OWN: Calls = {
  "own get": (door) => ask(door, "GET /api/kv/key"),
  "own put": (door) => ask(door, "PUT /api/kv/key", 1),
  "own txn": (door) =>
    ask(door, "POST /api/txn", { success: [{ op: "put", key: "key", value: "1" }] }),
  "own renewal": (door) => ask(door, `POST /api/leases/${LEASE}/keep-alive`),
  "own lock and unlock": async (door) => {
    const { token } = JSON.parse(await ask(door, "POST /api/locks/own", { lease: LEASE }));
    await ask(door, `DELETE /api/locks/own?lease=${LEASE}&token=${token}`);
  },
};

const ALL: Calls = { ...ETCD, ...CONSUL, ...OWN };

/** A call whose count varies has several, such as `2 or 4`. */
type Counts = Record<string, string>;

/** A lock and its unlock are two writes. */
function expected(calls: Calls, delays: number): Counts {
  const countOf = (name: string): number =>
    name.endsWith("lock and unlock") ? 2 * delays : delays;
  return Object.fromEntries(Object.keys(calls).map((name) => [name, String(countOf(name))]));
}

async function delaysOf(cluster: ServedCluster, call: () => Promise<unknown>): Promise<number> {
  const startMs = cluster.nowMs;
  await cluster.until(call());
  return Math.round((cluster.nowMs - startMs) / ONE_WAY_MS);
}

async function repeated(
  cluster: ServedCluster,
  call: () => Promise<unknown>,
  pausesMs: readonly number[] = PAUSES_MS,
): Promise<string> {
  const seen = new Set<number>();
  for (const pauseMs of pausesMs) {
    await cluster.pass(pauseMs);
    seen.add(await delaysOf(cluster, call));
  }
  return [...seen].join(" or ");
}

/** Writes what the calls need, and returns the id of the session. */
async function prepare(cluster: ServedCluster, door: Door): Promise<string> {
  for (const command of commandsToRegister("host")) await cluster.write(command);
  await cluster.until(ask(door, "PUT /api/kv/key", 1));
  await cluster.until(ask(door, "POST /api/leases", { id: LEASE, ttl_ms: 600_000 }));
  const session = { Node: "host", TTL: "600s" };
  return JSON.parse(await cluster.until(ask(door, "PUT /v1/session/create", session))).ID;
}

async function countAll(
  cluster: ServedCluster,
  calls: Calls,
  door: Door,
  session: string,
  pausesMs?: readonly number[],
): Promise<Counts> {
  const counts: Counts = {};
  for (const [name, call] of Object.entries(calls))
    counts[name] = await repeated(cluster, () => call(door, session), pausesMs);
  return counts;
}

/** Resolves when the stream has brought this text. */
function shown(stream: IncomingMessage, text: string): Promise<void> {
  return new Promise((resolve) => {
    const look = (chunk: Buffer): void => {
      if (!chunk.includes(text)) return;
      stream.off("data", look);
      resolve();
    };
    stream.on("data", look);
  });
}

/** The delays from sending a put to its event, in etcd's API and in ours. */
async function countEvents(cluster: ServedCluster, writer: Door, watcher: Door): Promise<string[]> {
  const etcd = await cluster.until(
    open(watcher, "POST /v3/watch", { create_request: { key: KEY } }),
  );
  const own = await cluster.until(open(watcher, "GET /api/watch?key=key"));
  const counts: string[] = [];
  for (const stream of [etcd, own]) {
    const puts: Promise<unknown>[] = [];
    const putAndWatch = (): Promise<void> => {
      const value = `written at ${cluster.nowMs}`;
      puts.push(ask(writer, "POST /v3/kv/put", { key: KEY, value: base64(value) }));
      return shown(stream, stream === etcd ? base64(value) : value);
    };
    counts.push(await repeated(cluster, putAndWatch));
    await cluster.until(Promise.all(puts));
  }
  return counts;
}

function memberAt(cluster: ServedCluster, place: number): NodeProcess {
  return cluster.members[place] ?? assert.fail(`there is no member ${place + 1}`);
}

test("R50, R51, N330: with three voters, a call waits for one round trip", async (t) => {
  await using cluster = new ServedCluster({ voters: 3, hasLearner: true });
  await cluster.start();
  const leader = await cluster.serve(memberAt(cluster, 0));
  const follower = await cluster.serve(memberAt(cluster, 1));
  const session = await prepare(cluster, leader);

  await t.test("at a follower", async () => {
    assert.deepEqual(await countAll(cluster, ALL, follower, session), expected(ALL, 2));
  });

  await t.test("at the leader", async () => {
    assert.deepEqual(await countAll(cluster, ALL, leader, session, ONCE), expected(ALL, 2));
  });

  await t.test("through an agent that asks a follower", async () => {
    const [agent, calls] = [await cluster.serveAgent(follower), { ...CONSUL, ...OWN }];
    assert.deepEqual(await countAll(cluster, calls, agent, session), expected(calls, 2));
  });

  await t.test("and so does the event of a put, at either follower", async () => {
    const other = await cluster.serve(memberAt(cluster, 2));
    assert.deepEqual(await countEvents(cluster, follower, follower), ["2", "2"]);
    assert.deepEqual(await countEvents(cluster, follower, other), ["2", "2"]);
  });

  await t.test("but for two at a learner", async () => {
    const learner = await cluster.serve(memberAt(cluster, 3));
    assert.deepEqual(await countAll(cluster, ALL, learner, session, ONCE), expected(ALL, 4));
    assert.deepEqual(await countEvents(cluster, learner, learner), ["4", "4"]);
  });
});

test("a follower with a secret adds no round trip", async (t) => {
  await using cluster = new ServedCluster({ voters: 3, hasSecret: true });
  await cluster.start();
  const member = memberAt(cluster, 1);
  const follower = await cluster.serve(member);
  const admin = { ...follower, token: await cluster.addToken("admin") };
  const writer = { ...follower, token: await cluster.addToken("writer") };
  const session = await prepare(cluster, writer);

  await t.test("for a token that can be revoked, from its first use", async () => {
    const unused = { ...follower, token: await cluster.addToken("writer") };
    // A busy leader announces nothing, so the follower may learn of the token only with a later commit notice.
    await cluster.pass(2 * ONE_WAY_MS);

    assert.equal(await delaysOf(cluster, () => ask(unused, "GET /api/kv/key")), 2);
    assert.deepEqual(await countAll(cluster, ALL, writer, session), expected(ALL, 2));
    assert.deepEqual(await countEvents(cluster, writer, writer), ["2", "2"]);
  });

  await t.test("for a token of Consul", async () => {
    const Rules = 'key_prefix "" { policy = "write" } session_prefix "" { policy = "write" }';
    await cluster.until(ask(admin, "PUT /v1/acl/policy", { Name: "app", Rules }));
    const created = ask(admin, "PUT /v1/acl/token", { Policies: [{ Name: "app" }] });
    const app = { ...follower, token: JSON.parse(await cluster.until(created)).SecretID };
    assert.deepEqual(await countAll(cluster, CONSUL, app, session), expected(CONSUL, 2));
  });

  await t.test("except one to catch up on a token that it does not know", async () => {
    const stranger = { ...follower, token: createToken().text };
    assert.equal(
      await delaysOf(cluster, () => ask(stranger, "GET /api/kv/key", undefined, 401)),
      2,
    );
    // The follower applies the new token only after the request has arrived.
    member.appliesFromMs = Number.POSITIVE_INFINITY;
    const newcomer = { ...follower, token: await cluster.addToken("writer") };
    member.appliesFromMs = cluster.nowMs + ONE_WAY_MS / 2;
    assert.equal(await delaysOf(cluster, () => ask(newcomer, "GET /api/kv/key")), 2 + 2);
  });
});

test("among five voters, a call at a follower waits for two round trips", async () => {
  await using cluster = new ServedCluster({ voters: 5 });
  await cluster.start();
  const follower = await cluster.serve(memberAt(cluster, 1));
  const session = await prepare(cluster, follower);
  assert.deepEqual(await countAll(cluster, ALL, follower, session, ONCE), expected(ALL, 4));
  assert.deepEqual(await countEvents(cluster, follower, follower), ["4", "4"]);
});
