/** Whole nodes find out that the data of one of them was changed behind its back. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  CONCURRENTLY,
  formCluster,
  isReady,
  leaderOf,
  put,
  saysWhy,
  type TestNode,
  until,
  withNodes,
} from "./test-cluster.ts";

const DIFFERS = /the data of node 3 differs from that of nodes 1, 2 in revisions \d+ to \d+: see /;

/** Replaces a text on the disk of a node that does not run by another one of the same length. */
function alterDisk(node: TestNode, old: string, altered: string): void {
  const { stateStore } = node.disk.open();
  const rows = stateStore.scan({ from: new Uint8Array(0), to: undefined, limit: 1_000 });
  const changes = rows.flatMap(({ key, value }) => {
    const place = Buffer.from(value).indexOf(old);
    if (place < 0) return [];
    const changed = Buffer.from(value);
    changed.write(altered, place);
    return [{ key, value: changed }];
  });
  assert.equal(changes.length, 1);
  stateStore.write(changes);
}

describe("the comparison of the members", CONCURRENTLY, () => {
  it("N91: a node whose data was altered ends, and the others name it until it is replaced", async () => {
    await withNodes(3, async (nodes) => {
      const [first, second, third] = nodes;
      await formCluster(nodes);
      const compared = ({ node }: TestNode): number => node.metrics.counts().comparedRevision;
      await until(
        () => nodes.every((node) => compared(node) >= 1),
        () => `all have compared something: ${nodes.map(compared)}`,
      );
      await put(first, "a", "original");
      await until(
        () => third.service.status().revision === first.service.status().revision,
        () => "node 3 has the write",
      );
      await Promise.all(nodes.map((node) => node.stop()));
      alterDisk(third, "original", "0riginal");
      // The first comparison follows soon after the start.
      await Promise.all(nodes.map((node) => node.start()));
      const end = await third.node.ended;
      assert.match(end.kind === "poisoned" ? end.error.message : end.kind, DIFFERS);
      await Promise.all([first, second].map(async (node) => saysWhy(node, DIFFERS)));
      const { leader } = await second.service.explain();
      assert.equal(leader.filter((line) => DIFFERS.test(line)).length, 1);

      await third.stop();
      third.disk = third.disk.emptied();
      await third.start({ join: [(await leaderOf([first, second])).address] });
      await until(
        () => nodes.every(({ service }) => !DIFFERS.test(service.readiness().reasons.join())),
        () => "the alarm ends",
      );
      await isReady(third);
    });
  });
});
