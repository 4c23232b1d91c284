/** Links that are slow or broken: T37 of docs/spec/rpc.md. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  CountingSource,
  numbered,
  outcomeOf,
  RecordingHandler,
  RecordingReceiver,
  snapshotHeader,
} from "@caucus/raft/testing";
import { startNarrowLink } from "./narrow-link.ts";
import { CLUSTER, isOpen, startNode } from "./test-node.ts";

/** `a` calls `b` through a link of 1 MB/s. Both give up a silent connection after 0.7 s. */
async function startPair(t: TestContext) {
  const config = { keepAliveMs: 100, keepAliveTimeoutMs: 600 };
  const handler = new RecordingHandler();
  handler.receiver = new RecordingReceiver();
  const a = await startNode({ label: 1, handler: new RecordingHandler(), config });
  const b = await startNode({ label: 2, handler, config });
  const link = await startNarrowLink(b.member.rpcAddress, 1_000);
  t.after(async () => {
    link.close();
    await Promise.all([a.stop(), b.stop()]);
  });
  a.transport.setPeers([{ ...b.member, rpcAddress: link.address }]);
  await eventually("a stream", () => isOpen(a, b));
  return { a, b, link };
}

describe("T37: a connection", { concurrency: 3 }, () => {
  it("stays while bytes arrive, though its pings wait behind two seconds of data", async (t) => {
    const { a, b } = await startPair(t);
    const ends = { a: a.transport, b: b.transport, aKey: a.member.key, bKey: b.member.key };
    const header = snapshotHeader({ ...ends, cluster: CLUSTER, stop: a.stop });
    const source = new CountingSource(header.meta, 2, 1024 * 1024);
    assert.equal(await outcomeOf(a.transport, header, source), "delivered");
  });

  for (const direction of ["forth", "back"] as const) {
    it(`ends on both sides if nothing travels ${direction}`, async (t) => {
      const { a, b, link } = await startPair(t);
      link.lose(direction);
      await eventually("both have given up", () => {
        a.transport.send(numbered(a.member.key, b.member.key, 1));
        return !isOpen(a, b) && b.server.connections.counts().peers.open === 0;
      });
    });
  }
});
