/** The server itself: T17 to T19 of docs/spec/rpc.md. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer, connect as openSocket, type Socket } from "node:net";
import { afterEach, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { ErrorCode } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { numbered, RecordingHandler } from "@caucus/raft/testing";
import { GrpcNodeCalls } from "../src/calls/grpc-node-calls.ts";
import { grpcStatusOf } from "../src/grpc/grpc-status.ts";
import { connect, isOpen, startNode, type TestNode, type TestNodeOptions } from "./test-node.ts";

const stops: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  await Promise.all(stops.splice(0).map((stop) => stop()));
});

async function start(options: TestNodeOptions): Promise<TestNode> {
  const node = await startNode(options);
  stops.push(node.stop);
  return node;
}

function rawSocket(address: string): Promise<Socket> {
  const [host = "", port] = address.split(":");
  const socket = openSocket(Number(port), host);
  socket.on("error", () => {});
  stops.push(() => void socket.destroy());
  return once(socket, "connect").then(() => socket);
}

test("T17: garbage, half-open and half-sent connections leave the others alone", async () => {
  const handler = new RecordingHandler();
  const config = { keepAliveMs: 200, keepAliveTimeoutMs: 400 };
  const a = await start({ label: 1, handler: new RecordingHandler() });
  const b = await start({ label: 2, handler, config });
  await connect(a, b);
  const silent = await rawSocket(b.member.rpcAddress);
  const garbage = await rawSocket(b.member.rpcAddress);
  garbage.write("GET / HTTP/1.1\r\nhost: x\r\n\r\n");
  const half = await rawSocket(b.member.rpcAddress);
  half.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\u0000\u0000");
  const reset = await rawSocket(b.member.rpcAddress);
  reset.write("\u0000\u0001garbage");
  reset.resetAndDestroy();
  for (const socket of [silent, garbage, half]) {
    socket.resume();
    if (!socket.closed) await once(socket, "close");
  }
  await eventually("the stream stands", () => isOpen(a, b));
  a.transport.send(numbered(a.member.key, b.member.key, 1));
  await eventually("a message still arrives", () => handler.messages.length === 1);
});

/** An HTTP/2 frame, in hexadecimal. */
function frameOf(type: number, flags: number, stream: number, content = ""): string {
  const head = Buffer.of(0, 0, content.length / 2, type, flags, 0, 0, 0, stream);
  return head.toString("hex") + content;
}

/** The headers of a POST on the first stream, which stays open. */
function callOf(path: string, type: string): string {
  const text = (value: string): string =>
    Buffer.from([value.length, ...Buffer.from(value)]).toString("hex");
  return frameOf(1, 4, 1, `838604${text(path)}01${text("x")}0f10${text(type)}`);
}

test("T17: a connection that cannot go on is closed, even if its caller never closes it", async () => {
  const config = { keepAliveMs: 100, keepAliveTimeoutMs: 200 };
  const calls = [
    "",
    callOf("/caucus.v1.Cluster/Identify", "application/grpc"),
    callOf("/nope.S/Get", "application/grpc"),
    callOf("/", "text/plain"),
  ];
  const endings = {
    "a frame that is too long": "ff".repeat(100),
    "a window that does not grow": frameOf(8, 0, 0, "00000000"),
    "headers that are not HPACK": frameOf(1, 4, 3, "ffffffff"),
    "a reset": frameOf(3, 0, 1, "00000008"),
    GOAWAY: frameOf(7, 0, 0, "0000000000000000"),
    "GOAWAY with an error": frameOf(7, 0, 0, "0000000000000001"),
  };
  const checks = Object.entries(endings).map(async ([name, ending]) => {
    const { member, server } = await start({ label: 1, config });
    for (const call of calls) {
      const socket = await rawSocket(member.rpcAddress);
      socket.allowHalfOpen = true;
      socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
      socket.write(frameOf(4, 0, 0), "hex");
      await once(socket, "data");
      socket.write(call + ending, "hex");
    }
    await eventually(
      `none is left after ${name}`,
      () => server.connections.counts().grpc.open === 0,
    );
  });
  await Promise.all(checks);
});

test("N68: idle strangers crowd out neither members nor calls, and go first", async () => {
  const callee = await start({ label: 1, handler: new RecordingHandler() });
  const member = await start({ label: 2, handler: new RecordingHandler() });
  const latecomer = await start({ label: 3, handler: new RecordingHandler() });
  callee.server.connections.setStrangersMax(3);
  await connect(member, callee);
  const strangers = await Promise.all(
    Array.from({ length: 9 }, async () => {
      const socket = await rawSocket(callee.member.rpcAddress);
      socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0");
      return socket.resume();
    }),
  );
  await eventually("most strangers are cut", () => {
    return strangers.filter(({ closed }) => closed).length >= 6;
  });
  await connect(latecomer, callee);
  const calls = new GrpcNodeCalls();
  stops.push(() => calls.close());
  const identity = await calls.identify(callee.member.rpcAddress, 2_000);
  assert.equal(identity.member.key, callee.member.key);
  assert.ok(isOpen(member, callee));
  const { grpc, peers } = callee.server.connections.counts();
  assert.deepEqual([grpc.max, peers.open, peers.evicted], [3, 2, 0]);
});

test("T18: a taken port is an error that names the address and the option", async () => {
  const a = await start({ label: 1 });
  const b = await start({ label: 2 });
  const { rpcAddress } = a.member;
  await assert.rejects(b.server.listen("nowhere"), { code: "invalid_argument" });
  await assert.rejects(b.server.listen(rpcAddress, "--rpc-addr"), {
    name: "CaucusError",
    code: "unavailable",
    message: `${rpcAddress} is in use by another program; choose another address with --rpc-addr`,
  });
});

test("T18: connections accepted elsewhere are served, and ended by close", async () => {
  const node = await startNode({ label: 1, handler: new RecordingHandler() });
  stops.push(node.stop);
  const sockets: Socket[] = [];
  const front = createServer((socket) => {
    sockets.push(socket);
    node.server.injectConnection(socket);
  });
  front.listen(0, "127.0.0.1");
  await once(front, "listening");
  stops.push(() => void front.close());
  const address = `127.0.0.1:${(front.address() as AddressInfo).port}`;
  const other = await start({ label: 2, handler: new RecordingHandler() });
  const calls = new GrpcNodeCalls();
  stops.push(() => calls.close());
  assert.equal((await calls.identify(address, 2_000)).member.key, node.member.key);
  other.transport.setPeers([{ ...node.member, rpcAddress: address }]);
  await eventually("a stream stands", () => isOpen(other, node));
  await node.stop();
  await eventually("all sockets are closed", () => sockets.every((socket) => socket.destroyed));
});

test("T19: close lets open calls end within its grace, then cuts them", async () => {
  const answer: { now?: () => void } = {};
  let asked = 0;
  const node = await startNode({
    label: 1,
    calls: {
      join: () => new Promise(() => void asked++),
      admin: () => {
        asked++;
        return new Promise((resolve) => {
          answer.now = () => resolve({ kind: "done", result: "1", appliedIndex: 1 });
        });
      },
    },
  });
  const calls = new GrpcNodeCalls();
  stops.push(() => calls.close());
  stops.push(() => node.transport.close());
  const { rpcAddress } = node.member;
  const join = {
    cluster: "c".repeat(32),
    member: node.member,
    startCounter: 1,
    lastIndex: 0,
    isDiscovered: false,
    stateLevel: 2,
  };
  const cut = assert.rejects(calls.join(rpcAddress, join, 20_000), { code: "unavailable" });
  const ending = calls.admin(
    rpcAddress,
    { method: "add-learner", body: "", beginWithinMs: 9 },
    20_000,
  );
  await eventually("both are open", () => asked === 2);
  const before = performance.now();
  const closing = Promise.all([node.server.close(300), node.server.close(300)]);
  answer.now?.();
  assert.deepEqual(await ending, { kind: "done", result: "1", appliedIndex: 1 });
  await closing;
  const tookMs = performance.now() - before;
  assert.ok(tookMs > 250 && tookMs < 15_000, `${tookMs} ms`);
  await cut;
});

test("T19: after close nothing keeps the process alive", async () => {
  const path = fileURLToPath(new URL("close-child.ts", import.meta.url));
  const child = spawn(process.execPath, [path], { stdio: "inherit" });
  stops.push(() => void child.kill("SIGKILL"));
  const deadline = setTimeout(() => child.kill("SIGKILL"), 60_000);
  const [code] = await once(child, "exit");
  clearTimeout(deadline);
  assert.equal(code, 0);
});

test("no code is a success", () => {
  const codes: readonly ErrorCode[] = ["not_found", "overloaded", "internal", "poisoned"];
  for (const code of codes) assert.ok(grpcStatusOf(code) > 0, code);
});
