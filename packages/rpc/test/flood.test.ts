/** Strangers that flood a server with calls: T23 of docs/spec/rpc.md. */
import assert from "node:assert/strict";
import { connect as openSession } from "node:http2";
import { afterEach, test } from "node:test";
import { setImmediate as endOfTurn } from "node:timers/promises";
import type { Allowance } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { numbered, RecordingHandler } from "@caucus/raft/testing";
import { CALLS_AT_ONCE, OWN_CALLS, SHARED_CALLS } from "../src/limits/connection-pacer.ts";
import { MemoryLogger } from "./memory-logger.ts";
import { connect, startNode, type TestNode, type TestNodeOptions } from "./test-node.ts";

const CONNECTIONS = 4;
const CALLS = 200;

const stops: (() => Promise<void> | void)[] = [];

afterEach(async () => {
  await Promise.all(stops.splice(0).map((stop) => stop()));
});

async function start(options: TestNodeOptions): Promise<TestNode> {
  const node = await startNode(options);
  stops.push(node.stop);
  return node;
}

/** Opens many connections, and calls `Identify` many times on each. */
function flood(address: string, answered: () => void): void {
  for (let count = 0; count < CONNECTIONS; count++) {
    const session = openSession(`http://${address}`);
    stops.push(() => session.destroy());
    session.on("error", () => {});
    for (let call = 0; call < CALLS; call++) {
      const headers = { "content-type": "application/grpc", te: "trailers" };
      const path = "/caucus.v1.Cluster/Identify";
      const stream = session.request({ ":method": "POST", ":path": path, ...headers });
      stream.on("error", () => {});
      stream.on("response", answered);
      stream.resume();
      stream.end(Buffer.alloc(5));
    }
  }
}

test("T23: a flood of calls waits for its turn, while members go on and new ones come", async () => {
  const logger = new MemoryLogger();
  const handler = new RecordingHandler();
  const began = performance.now();
  const node = await start({ label: 1, handler, logger });
  const member = await start({ label: 2, handler: new RecordingHandler() });
  await connect(node, member);
  let answers = 0;
  flood(node.member.rpcAddress, () => void answers++);
  await eventually("the flood is slowed", () => {
    assert.equal(node.server.connectionsSlowed, CONNECTIONS);
  });
  const late = await start({ label: 3, handler: new RecordingHandler() });
  await connect(node, late);
  // Send far more frames than any connection may make calls: frames are free.
  for (let count = 1; count <= 500; count++) {
    member.transport.send(numbered(member.member.key, node.member.key, count));
    late.transport.send(numbered(late.member.key, node.member.key, count));
    await endOfTurn();
  }
  await eventually("all of both arrives", () => handler.messages.length === 1_000);
  const seconds = (performance.now() - began) / 1_000;
  const mostOf = ({ burst, perSecond }: Allowance): number =>
    burst + seconds * perSecond + CALLS_AT_ONCE;
  const most = CONNECTIONS * mostOf(OWN_CALLS) + mostOf(SHARED_CALLS);
  assert.ok(answers <= most, `${answers} answers in ${seconds} s, expected at most ${most}`);
  assert.equal(logger.count(/slowing down a gRPC connection/), 1);
});
