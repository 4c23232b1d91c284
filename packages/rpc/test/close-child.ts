/**
 * A program run by server.test.ts. Once both connected nodes are stopped, nothing
 * must keep it alive.
 */

import { RecordingHandler } from "@caucus/raft/testing";
import { GrpcNodeCalls } from "../src/calls/grpc-node-calls.ts";
import { connect, startNode } from "./test-node.ts";

const a = await startNode({ label: 1, handler: new RecordingHandler() });
const b = await startNode({ label: 2, handler: new RecordingHandler() });
await connect(a, b);
const calls = new GrpcNodeCalls();
await calls.identify(a.member.rpcAddress, 2_000);
calls.forward(b.member.rpcAddress, { data: new Uint8Array(1), timeoutMs: 60_000 }, () => {});
await calls.identify(b.member.rpcAddress, 2_000);
calls.close();
await Promise.all([a.stop(), b.stop()]);
