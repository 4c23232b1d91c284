import assert from "node:assert/strict";
import dns from "node:dns";
import { describe, it } from "node:test";
import { eventually, startSlowLink } from "@caucus/base/testing";
import { RecordingHandler } from "@caucus/raft/testing";
import { GrpcNodeCalls } from "../src/calls/grpc-node-calls.ts";
import { Reach } from "../src/grpc/reach.ts";
import { RPC_DEFAULTS } from "../src/rpc-config.ts";
import { MemoryLogger } from "./memory-logger.ts";
import { startMuteServer } from "./mute-server.ts";
import { isOpen, startNode } from "./test-node.ts";

describe("an address that misses a time limit", { concurrency: 3 }, () => {
  it("T34: is given more time if it answers, also where it greets long before it can answer", async (t) => {
    const config = { ...RPC_DEFAULTS, handshakeTimeoutMs: 50 };
    const a = await startNode({ label: 1, handler: new RecordingHandler(), config });
    const b = await startNode({ label: 2, handler: new RecordingHandler() });
    const link = await startSlowLink(Number(b.member.rpcAddress.split(":")[1]), 150);
    const calls = new GrpcNodeCalls(config);
    t.after(async () => {
      calls.close();
      await Promise.all([a.stop(), b.stop()]);
      link.close();
    });
    const rpcAddress = `127.0.0.1:${link.port}`;
    a.transport.setPeers([{ ...b.member, rpcAddress }]);
    await assert.rejects(calls.identify(rpcAddress, 50));
    await eventually("an answer", () => calls.identify(rpcAddress, 50));
    await eventually("a stream", () => isOpen(a, b));
  });

  it("T34: earns no patience by its silence", async (t) => {
    const mute = await startMuteServer();
    const reach = new Reach();
    const calls = new GrpcNodeCalls({ ...RPC_DEFAULTS, handshakeTimeoutMs: 100 }, undefined, reach);
    t.after(() => {
      calls.close();
      mute.stop();
    });
    for (let round = 0; round < 4; round++) {
      await assert.rejects(calls.identify(mute.address, 60_000), /within 100 ms$/);
    }
    assert.equal(reach.probes.size, 1);
    calls.close();
    assert.equal(reach.probes.size, 0);
  });

  it("T36: is logged once, with the cause, and is reached once its name is known", async (t) => {
    let isKnown = false;
    let lookups = 0;
    t.mock.method(dns.promises, "lookup", () => {
      lookups++;
      if (isKnown) return Promise.resolve([{ address: "127.0.0.1", family: 4 }]);
      return Promise.reject(Object.assign(new Error("no answer"), { code: "EAI_AGAIN" }));
    });
    const logger = new MemoryLogger();
    const handler = new RecordingHandler();
    const a = await startNode({ label: 1, handler, logger, config: { reconnectMaxMs: 50 } });
    const b = await startNode({ label: 2, handler });
    t.after(() => Promise.all([a.stop(), b.stop()]));
    const rpcAddress = b.member.rpcAddress.replace("127.0.0.1", "b.invalid");
    a.transport.setPeers([{ ...b.member, rpcAddress }]);
    await eventually("a warning", () => logger.lines.length > 0);
    const before = lookups;
    await eventually("further attempts", () => lookups > before + 3);
    isKnown = true;
    await eventually("a stream", () => isOpen(a, b));
    assert.equal(logger.lines.length, 1);
    assert.match(logger.lines.join(), /b\.invalid:\d+ can't be reached \(EAI_AGAIN\): DNS/);
  });
});
