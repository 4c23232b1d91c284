/** The Cluster service over real sockets: T14 to T16 of docs/spec/rpc.md. */
import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import type { ForwardedReply, ForwardedWrite } from "../src/calls/forwarded-write.ts";
import { GrpcNodeCalls } from "../src/calls/grpc-node-calls.ts";
import type { NodeCallHandler } from "../src/calls/node-calls.ts";
import { RPC_DEFAULTS, type RpcConfig } from "../src/rpc-config.ts";
import { startMuteServer } from "./mute-server.ts";
import { CLUSTER, keyOf, startNode, type TestNode } from "./test-node.ts";

const stops: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  await Promise.all(stops.splice(0).map((stop) => stop()));
});

async function start(calls: Partial<NodeCallHandler>): Promise<TestNode> {
  const node = await startNode({ label: 2, calls });
  stops.push(node.stop);
  return node;
}

function client(limits: Partial<RpcConfig> = {}): GrpcNodeCalls {
  const calls = new GrpcNodeCalls({ ...RPC_DEFAULTS, ...limits });
  stops.push(() => calls.close());
  return calls;
}

const MEMBER = { key: keyOf(1), label: 1, rpcAddress: "127.0.0.1:1", apiAddress: "127.0.0.1:2" };

test("T15: a request that no node makes is refused with the name of the field", async () => {
  const { rpcAddress } = (
    await start({
      admin: () => {
        throw new Error("boom");
      },
    })
  ).member;
  const calls = client();
  const promise = { asker: keyOf(1), cluster: CLUSTER, members: [MEMBER] };
  const join = { cluster: CLUSTER, member: MEMBER, lastIndex: 0, isDiscovered: false };
  for (const [call, message] of [
    [
      () => calls.prepareBootstrap(rpcAddress, { ...promise, asker: "x" }, 2_000),
      /asker must be 32 lowercase hex digits, not "x"/,
    ],
    [
      () => calls.prepareBootstrap(rpcAddress, { ...promise, members: [] }, 2_000),
      /must be 1 to 64 members, not 0/,
    ],
    [
      () =>
        calls.join(rpcAddress, { ...join, stateLevel: 2, member: { ...MEMBER, label: 0 } }, 2_000),
      /member.label must be a positive integer, not 0/,
    ],
  ] as const) {
    await assert.rejects(call, { code: "invalid_argument", message });
  }
  const far = { ...join, stateLevel: 2, member: { ...MEMBER, rpcAddress: "x".repeat(256) } };
  await assert.rejects(calls.join(rpcAddress, far, 2_000), /at most 255 bytes, not 256/);
  const admin = { method: "add-learner", body: "", beginWithinMs: 9 };
  await assert.rejects(calls.admin(rpcAddress, admin, 2_000), { code: "internal" });
});

function forwardTo(
  calls: GrpcNodeCalls,
  address: string,
  replies: ForwardedReply[],
  timeoutMs = 5_000,
): void {
  const data = new TextEncoder().encode("command");
  calls.forward(address, { data, timeoutMs }, (reply) => replies.push(reply));
}

test("T22: where nobody answers a connection is known soon, however long an answer may take", async () => {
  const mute = await startMuteServer();
  stops.push(mute.stop);
  const begunMs = performance.now();
  const calls = client({ handshakeTimeoutMs: 100 });
  await assert.rejects(calls.identify(mute.address, 60_000), {
    code: "unavailable",
    message: /can't be reached within 100 ms/,
  });
  assert.ok(performance.now() - begunMs < 10_000);
  const slow = await start({
    join: () => new Promise((resolve) => setTimeout(() => resolve({ kind: "member" }), 1_200)),
  });
  const question = { cluster: CLUSTER, member: MEMBER, startCounter: 1, lastIndex: 0 };
  const request = { ...question, isDiscovered: false, stateLevel: 2 };
  // The reply takes 1,200 ms, which is longer than this client's time limit for connecting. That
  // limit is not shorter still, because a busy machine may need some time to connect.
  const patient = client({ handshakeTimeoutMs: 1_000 });
  const reply = await patient.join(slow.member.rpcAddress, request, 60_000);
  assert.deepEqual(reply, { kind: "member" });
});

test("T16: on a broken stream what was sent is unknown", async () => {
  let taken = 0;
  const node = await start({ forward: () => void taken++ });
  const calls = client();
  const replies: ForwardedReply[] = [];
  forwardTo(calls, node.member.rpcAddress, replies);
  await eventually("it is taken", () => taken === 1);
  await node.stop();
  await eventually("it is answered", () => replies.length === 1);
  assert.deepEqual(replies, [{ kind: "unknown", reason: "connection-lost" }]);
});

test("T28: of many large writes a stream is given what leaves at once, and the others are certainly not sent", async () => {
  let taken = 0;
  const { rpcAddress } = (await start({ forward: () => void taken++ })).member;
  const calls = client();
  const replies: ForwardedReply[] = [];
  forwardTo(calls, rpcAddress, replies);
  await eventually("the stream stands", () => taken === 1);
  for (let count = 0; count < 20; count++) {
    const write = { data: new Uint8Array(1024 * 1024), timeoutMs: 5_000 };
    calls.forward(rpcAddress, write, (reply) => replies.push(reply));
  }
  await new Promise(setImmediate);
  calls.close();
  assert.equal(replies.length, 21);
  const unsent = replies.filter(({ kind }) => kind === "refused");
  assert.ok(unsent.length >= 18 && unsent.length < 20, `${unsent.length} were not sent`);
});

test("T16: a stream that broke is opened again by the next write", async () => {
  const node = await start({ forward: () => {} });
  const calls = client();
  const replies: ForwardedReply[] = [];
  const { rpcAddress } = node.member;
  await node.stop();
  forwardTo(calls, rpcAddress, replies);
  await eventually("the first is answered", () => replies.length === 1);
  const again = await startNode({
    label: 2,
    address: rpcAddress,
    calls: { forward: (_write, reply) => reply({ kind: "not-leader" }) },
  });
  stops.push(again.stop);
  forwardTo(calls, rpcAddress, replies);
  await eventually("the second is answered", () => replies.length === 2);
  assert.deepEqual(replies[1], { kind: "not-leader" });
});

test("T16: what waits for a connection until its time is over was never sent", async (t) => {
  const taken: unknown[] = [];
  const { rpcAddress } = (await start({ forward: (write) => void taken.push(write) })).member;
  const calls = client();
  const replies: ForwardedReply[] = [];
  forwardTo(calls, rpcAddress, replies, 1);
  // Its time passes while the connection is being made.
  const nowMs = performance.now.bind(performance);
  t.mock.method(performance, "now", () => nowMs() + 30);
  await eventually("it is answered", () => replies.length === 1);
  assert.deepEqual(replies, [{ kind: "refused", reason: "late" }]);
  forwardTo(calls, rpcAddress, replies);
  await eventually("the next one is taken", () => taken.length === 1);
});

test("T16: one beyond the limits of what waits is refused as overload", async () => {
  const { rpcAddress } = (await start({ forward: () => {} })).member;
  for (const [limits, limit] of [
    [{ forwardsMax: 2 }, "2 forwarded writes are already waiting"],
    [{ forwardBytesMax: 14 }, "14 bytes of forwarded writes are already waiting"],
  ] as const) {
    const calls = client(limits);
    const replies: ForwardedReply[] = [];
    for (let count = 0; count < 3; count++) forwardTo(calls, rpcAddress, replies);
    await eventually("the last is answered", () => replies.length === 1);
    assert.deepEqual(replies, [{ kind: "overloaded", limit }]);
  }
});

test("T41: a write that its sender has released leaves room for one more, and gets no reply", async () => {
  for (const limits of [{ forwardsMax: 1 }, { forwardBytesMax: 7 }]) {
    const held: ((reply: ForwardedReply) => void)[] = [];
    const { member } = await start({
      forward: ({ appended }, reply) => appended?.(held.push(reply), 1),
    });
    const calls = client(limits);
    const replies: string[] = [];
    const forward = (name: string): Promise<(() => void) | undefined> =>
      new Promise((resolve) => {
        const appended: ForwardedWrite["appended"] = (_index, _term, release) => resolve(release);
        const write = { appended, data: new Uint8Array(7), timeoutMs: 60_000 };
        calls.forward(member.rpcAddress, write, ({ kind }) => {
          replies.push(`${name} ${kind}`);
          resolve(undefined);
        });
      });
    const release = await forward("first");
    await forward("second");
    release?.();
    release?.();
    await forward("third");
    await forward("fourth");
    assert.deepEqual(replies.splice(0), ["second overloaded", "fourth overloaded"]);
    for (const reply of held) reply({ kind: "not-leader" });
    await eventually("the third is answered", () => replies.length > 0);
    assert.deepEqual(replies, ["third not-leader"]);
  }
});

test("T16: closing answers everything", async () => {
  const { rpcAddress } = (await start({ forward: () => {} })).member;
  const calls = client();
  const replies: ForwardedReply[] = [];
  forwardTo(calls, rpcAddress, replies);
  calls.close();
  assert.equal(replies.length, 1);
  forwardTo(calls, rpcAddress, replies);
  await eventually("the later one too", () => replies.length === 2);
  await assert.rejects(calls.identify(rpcAddress, 100), { code: "unavailable" });
});

test("T40: renewals share one stream, however many overlap, and each gets its own answer", async () => {
  const asked: string[] = [];
  const { member, server } = await start({
    async admin({ body, method }) {
      asked.push(method);
      if (body === "junk") throw new Error("it is no JSON");
      return { kind: "done", result: body, appliedIndex: 7 };
    },
  });
  const calls = client();
  const renew = (body: string) => {
    const request = { method: "renew-leases", body, beginWithinMs: 5_000, isStreamed: true };
    return calls.admin(member.rpcAddress, request, 5_000);
  };
  const bodies = Array.from({ length: 30 }, (_, at) => `[${at}]`);
  assert.deepEqual(
    await Promise.all(bodies.map(renew)),
    bodies.map((result) => ({ kind: "done", result, appliedIndex: 7 })),
  );
  await assert.rejects(renew("junk"), { code: "unavailable" });
  assert.deepEqual(new Set(asked), new Set(["renew-leases"]));
  const { grpc, peers } = server.connections.counts();
  assert.equal(grpc.open + peers.open, 1);
});
