import { eventually } from "@caucus/base/testing";
import { testPeerTransport } from "@caucus/raft/testing";
import { createSecret, NodeSecurity, type SecurityMode } from "@caucus/security";
import { GrpcNodeCalls } from "../src/calls/grpc-node-calls.ts";
import { KEY, testNodeCalls } from "../testing/node-calls-conformance.ts";
import { CLUSTER, connect, startNode } from "./test-node.ts";

const ring = [createSecret()] as const;

async function securityIn(mode: SecurityMode | "off"): Promise<NodeSecurity | undefined> {
  return mode === "off" ? undefined : await NodeSecurity.create({ ring, mode });
}

for (const mode of ["off", "required"] as const) {
  testPeerTransport(`gRPC with security ${mode}`, async (aHandler, bHandler) => {
    const a = await startNode({ label: 1, handler: aHandler, security: await securityIn(mode) });
    const b = await startNode({ label: 2, handler: bHandler, security: await securityIn(mode) });
    await connect(a, b);
    return {
      cluster: CLUSTER,
      aKey: a.member.key,
      bKey: b.member.key,
      a: a.transport,
      b: b.transport,
      stop: async () => {
        await Promise.all([a.stop(), b.stop()]);
      },
    };
  });

  testNodeCalls(`gRPC with security ${mode}`, async (handler) => {
    const callee = await startNode({
      label: 1,
      key: KEY,
      calls: handler,
      security: await securityIn(mode),
    });
    const gone = await startNode({ label: 2 });
    await gone.stop();
    const security = await securityIn(mode);
    await security?.certify(KEY);
    const calls = new GrpcNodeCalls(undefined, security);
    return {
      calls,
      caller: mode === "off" ? "unproved" : "proved",
      address: callee.member.rpcAddress,
      deadAddress: gone.member.rpcAddress,
      until: async (what, isSo) => void (await eventually(what, isSo)),
      stop: async () => {
        calls.close();
        await callee.stop();
      },
    };
  });
}
