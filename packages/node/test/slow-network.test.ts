/** Whole nodes with the default limits, on a network that is slow but healthy. */
import assert from "node:assert/strict";
import dns from "node:dns";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, startSlowLink } from "@caucus/base/testing";
import { get, isReady, put, type TestNode, withNodes } from "./test-cluster.ts";

const portOf = ({ address }: TestNode): number => Number(address.split(":")[1]);

describe("a slow network", { concurrency: 2 }, () => {
  it("T34: a follower 600 ms from its leader forwards writes, also after a reconnection", () =>
    withNodes(2, async ([leader, far]) => {
      const link = await startSlowLink(portOf(leader), 300);
      try {
        await leader.start({ bootstrap: true, rpcAddress: `127.0.0.1:${link.port}`, raft: {} });
        await isReady(leader);
        await far.start({ join: [leader.address], raft: {} });
        await isReady(far);
        await put(far, "key", "before", 10_000);
        link.cut();
        // The first write may still be given to the broken stream.
        await eventually("a write is forwarded", () => put(far, "key", "after"), 20_000);
        assert.equal(await get(far, "key"), "after");
      } finally {
        link.close();
      }
    }));

  it("T35: members whose names take 1.2 s to look up form a cluster, and come back to it", (t) =>
    withNodes(2, async (nodes) => {
      t.mock.method(dns.promises, "lookup", () =>
        sleep(1_200, [{ address: "127.0.0.1", family: 4 }]),
      );
      const nameOf = (node: TestNode): string => `node-${node.label}.invalid:${portOf(node)}`;
      const start = (node: TestNode): Promise<void> =>
        node.start({ join: nodes.map(nameOf), rpcAddress: nameOf(node) });
      await Promise.all(nodes.map(start));
      await Promise.all(nodes.map(isReady));
      await nodes[1].stop();
      await start(nodes[1]);
      await isReady(nodes[1]);
      for (const node of nodes) await put(node, "key", `from ${node.label}`);
    }));
});
