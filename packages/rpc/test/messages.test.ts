/** The limits on messages, as an independent client of HTTP/2 meets them: T26 of docs/spec/rpc.md. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import { type TestContext, test } from "node:test";
import { CaucusError, MEMORY } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { GrpcNodeCalls } from "../src/calls/grpc-node-calls.ts";
import { IdleConnections } from "../src/calls/idle-connections.ts";
import type { NodeCallHandler } from "../src/calls/node-calls.ts";
import { Connection } from "../src/grpc/connection.ts";
import { frameHead, nodeCallService, peerService } from "../src/messages/service-definitions.ts";
import { RPC_DEFAULTS } from "../src/rpc-config.ts";
import { startNode } from "./test-node.ts";

async function start(t: TestContext, handler: Partial<NodeCallHandler> = {}) {
  const node = await startNode({ label: 1, calls: handler });
  const calls = new GrpcNodeCalls();
  t.after(() => {
    calls.close();
    return node.stop();
  });
  return { node, calls, address: node.member.rpcAddress };
}

function beginCall(t: TestContext, address: string, path: string, bytes: Buffer) {
  const session = connect(`http://${address}`).on("error", () => {});
  t.after(() => session.destroy());
  const headers = { ":method": "POST", ":path": path, "content-type": "application/grpc" };
  const stream = session.request(headers).on("error", () => {});
  stream.write(bytes);
  return { session, stream };
}

function prefixOf(length: number): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(length, 1);
  return prefix;
}

test("a frame is written as protobuf's library writes it, and read back", () => {
  const { requestDeserialize, requestSerialize } = peerService.Messages;
  for (const length of [1, 127, 128, 16_383, 16_384, 2_097_152]) {
    const frame = new Uint8Array(length).fill(7);
    const usual = requestSerialize({ frame });
    assert.ok(Buffer.concat([frameHead(frame), frame]).equals(usual));
    assert.equal(Buffer.compare(requestDeserialize(usual).frame ?? Buffer.of(), frame), 0);
    assert.throws(() => requestDeserialize(usual.subarray(0, -1)));
  }
});

test("a message that is compressed, too large or unreadable ends its call with the cause", async (t) => {
  const { address } = await start(t);
  for (const [bytes, code] of [
    [Buffer.of(1, 0, 0, 0, 1, 97), "unsupported"],
    [prefixOf(RPC_DEFAULTS.grpcMessageBytesMax + 1), "overloaded"],
    [Buffer.of(0, 0, 0, 0, 1, 0x7f), "internal"],
  ] as const) {
    const { stream } = beginCall(t, address, nodeCallService.Admin.path, bytes);
    const [head] = await once(stream, "response");
    assert.equal(head["caucus-code"], code);
  }
});

test("passes on what a node has said, whatever its letters", async (t) => {
  const { address, calls } = await start(t, {
    admin: () => Promise.reject(new CaucusError("conflict", "label 3 is 100 % in üse\n\ud800")),
  });
  await assert.rejects(calls.admin(address, { method: "x", body: "", beginWithinMs: 9 }, 10_000), {
    code: "conflict",
    message: `${address}: label 3 is 100 % in üse\n\ufffd`,
  });
});

test("T26: when strangers have reserved all memory, small calls go on, and a large one evicts one of them", async (t) => {
  const { address, calls, node } = await start(t, {
    forward: (_write, reply) => reply({ kind: "not-leader" }),
  });
  const prefix = prefixOf(MEMORY.arriving / 4);
  const strangers = [1, 2, 3, 4].map(() =>
    beginCall(t, address, nodeCallService.Forward.path, prefix),
  );
  for (const { session, stream } of strangers) {
    if (stream.pending) await once(stream, "ready");
    await new Promise((resolve) => stream.write("x", resolve));
    await new Promise((resolve) => session.ping(resolve));
  }
  const forward = (bytes: number): Promise<unknown> =>
    new Promise((resolve) =>
      calls.forward(address, { data: new Uint8Array(bytes), timeoutMs: 20_000 }, resolve),
    );
  assert.deepEqual(await forward(200_000), { kind: "not-leader" });
  assert.equal(node.server.connectionsSlowed, 0);
  assert.deepEqual(await forward(1_000_000), { kind: "not-leader" });
  assert.equal(node.server.connectionsSlowed, 1);
  await eventually("one is cut", () => strangers.filter((s) => s.session.destroyed).length === 1);
});

test("T33: a connection answers the call with its last stream id, and is not used again", async (t) => {
  const { address, node } = await start(t);
  const context = { config: RPC_DEFAULTS, reach: node.registry.reach };
  const client = new Connection({ address }, context, 2 ** 31 - 3);
  const idle = new IdleConnections();
  t.after(() => client.close());
  for (const isKept of [true, false]) {
    const error = await new Promise((done) =>
      client.unary(nodeCallService.Identify, {}, 10_000, done),
    );
    assert.equal(error, undefined);
    idle.release(address, { client, dialedMs: performance.now() }, 1_000);
    assert.equal(idle.take(address) !== undefined, isKept);
  }
});
