/** What the adapters for programs of 0.1.0 do, beyond the examples of its READMEs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { freePorts } from "@caucus/base/testing";
import {
  applyEnvelope,
  decodeEnvelope,
  encodeCommand,
  listRecords,
  PendingState,
  wrapCommand,
} from "@caucus/kv";
import { GOSSIP_DEFAULTS, startNode } from "@caucus/node";
import { resolveNodeConfig } from "@caucus/node/testing";
import { RAFT_DEFAULTS, resolveRaftConfig } from "@caucus/raft";
import { type ClusterHandler, createRpcServer, GrpcClusterCalls, PeerRegistry } from "@caucus/rpc";
import { openMemoryStorage } from "@caucus/storage";

const NODE = {
  label: 1,
  rpcAddress: "127.0.0.1:1",
  apiAddress: "127.0.0.1:1",
  storage: "memory",
} as const;

test("options that have moved are honoured, and those at their new places win", () => {
  const old = { ...NODE, settleMs: 7, openFilesMax: 9, raft: { ...RAFT_DEFAULTS, tickMs: 3 } };
  const config = resolveNodeConfig(old);
  assert.deepEqual(
    [config.autopilot.settleMs, config.openFilesMax, config.raftDriver.tickMs],
    [7, 9, 3],
  );
  const both = resolveNodeConfig({ ...old, autopilot: { settleMs: 8 }, raftDriver: { tickMs: 4 } });
  assert.deepEqual([both.autopilot.settleMs, both.raftDriver.tickMs], [8, 4]);
  assert.throws(() => resolveRaftConfig({ tickMs: 0 }), /tickMs must be/);
});

test("renamed fields are there under their old names, but not in JSON", async (t) => {
  const listenAddress = `127.0.0.1:${(await freePorts(1))[0]}`;
  const node = await startNode({ ...NODE, gossip: { ...GOSSIP_DEFAULTS, listenAddress } });
  t.after(() => node.stop());
  const [member] = node.gossip?.members() ?? [];
  assert.deepEqual([member?.self, member?.live, member?.left], [true, true, false]);
  assert.equal(node.service.readiness().ready, false);
  assert.doesNotMatch(JSON.stringify(node.service.readiness()), /"ready"/);
});

test("entries are wrapped with a time, and keys listed by prefix", () => {
  const { stateStore } = openMemoryStorage({ label: 1 });
  const state = new PendingState(stateStore);
  for (const key of [[1], [2, 1], [2, 2], [2, 3], [3]].map((bytes) => Uint8Array.from(bytes))) {
    const entry = wrapCommand(encodeCommand({ kind: "put", key, value: key }), 5);
    assert.equal(decodeEnvelope(entry).leaderTimeMs, 5);
    applyEnvelope(state, entry);
  }
  stateStore.write(state.changes());
  const pageOf = (after?: Uint8Array) => {
    const { entries, more } = listRecords(stateStore, {
      prefix: Uint8Array.of(2),
      after,
      limit: 2,
    });
    return [entries.map(({ key }) => key[1]), more];
  };
  assert.deepEqual(pageOf(), [[1, 2], true]);
  assert.deepEqual(pageOf(Uint8Array.of(2, 2)), [[3], false]);
});

test("each call of GrpcClusterCalls reaches its method of a ClusterHandler", async (t) => {
  const [key, cluster] = ["1".repeat(32), "c".repeat(32)];
  const member = { key, label: 1, rpcAddress: "127.0.0.1:1", apiAddress: "127.0.0.1:1" };
  const seen: string[] = [];
  const handler: ClusterHandler = {
    identify: () => ({ member, cluster, startCounter: 1, lastIndex: 0, leader: undefined }),
    promise: async () => ({ kind: "granted" }),
    withdraw: async () => void seen.push("withdraw"),
    invite: async () => void seen.push("invite"),
    join: async ({ nominated }) => ({ kind: "wait", message: String(nominated) }),
    admin: async ({ body }) => ({ failed: body.includes("code"), body }),
    forward: ({ data, number }, reply) =>
      reply({ number, kind: "applied", data, index: 7, term: 2 }),
  };
  const server = createRpcServer({ cluster: handler, registry: new PeerRegistry() });
  const calls = new GrpcClusterCalls();
  t.after(() => Promise.all([calls.close(), server.close(1_000)]));
  const address = await server.listen("127.0.0.1:0");
  const limitMs = 20_000;

  assert.deepEqual(
    await calls.promise(address, { asker: key, cluster, members: [member] }, limitMs),
    { kind: "granted" },
  );
  await calls.withdraw(address, key, cluster, limitMs);
  await calls.invite(address, key, cluster, limitMs);
  assert.deepEqual(seen, ["withdraw", "invite"]);
  const join = { cluster, member, startCounter: 1, lastIndex: 0, nominated: true };
  assert.deepEqual(await calls.join(address, join, limitMs), { kind: "wait", message: "true" });
  for (const [failed, body] of [
    [false, "{}"],
    [true, '{"code":"conflict","message":"no"}'],
  ] as const) {
    assert.deepEqual(await calls.admin(address, { method: "explain", body }, limitMs), {
      failed,
      body,
    });
  }
  const write = { data: Uint8Array.of(4), timeoutMs: limitMs };
  const reply = await new Promise((resolve) =>
    calls.forward(address, write, ({ data, index, kind }) => resolve([kind, index, ...data])),
  );
  assert.deepEqual(reply, ["applied", 7, 4]);
});
