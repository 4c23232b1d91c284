import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { growFrom, haveVoters } from "./gossip-cluster.ts";
import { type TestNode, until, withNodes } from "./test-cluster.ts";

/** Everything that the mark stands for. */
function stableState({ node: { gossip, service } }: TestNode): string {
  const { cluster, configuration, leader, peers, role, state, stateLevel, term } = service.status();
  const { decisions, discovered, policy } = service.membership();
  const parts = [
    [cluster, configuration, leader, role, state, stateLevel, term, decisions, policy],
    [peers.map((peer) => peer.knownStateLevel), discovered.map(({ key }) => key)],
    [
      gossip?.liveNodes(),
      gossip?.deadNodes(),
      gossip?.members().map((one) => one.state === "left"),
    ],
  ];
  return inspect(parts, { depth: null });
}

test("H24: whenever the state of the cluster changes, the mark of the node does", async () => {
  await withNodes(3, async (nodes) => {
    const [first, ...others] = nodes;
    const seen = new Map<string, string>();
    const missed: string[] = [];
    await growFrom(first, others);
    const timer = setInterval(() => {
      for (const node of nodes.slice(0, 2)) {
        const [mark, state] = [`${node.label} ${node.service.changeMark()}`, stableState(node)];
        if (state !== (seen.get(mark) ?? state)) missed.push(`${seen.get(mark)}\n${state}`);
        seen.set(mark, state);
      }
    }, 2);
    const afterLook = (): Promise<void> =>
      until(
        () => seen.has(`1 ${first.service.changeMark()}`),
        () => "the mark has been seen",
      );
    try {
      await haveVoters(nodes, [1, 2, 3]);
      for (const change of [
        () => first.service.setMembershipPolicy({ automatic: false }),
        () => first.service.transferLeadership(2),
        () => nodes[2].stop(),
      ]) {
        await change();
        await afterLook();
      }
    } finally {
      clearInterval(timer);
    }
    assert.deepEqual(missed.slice(0, 1), []);
    assert.ok(seen.size >= 8);
  });
});
