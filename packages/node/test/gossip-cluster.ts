/** Whole nodes that find each other through gossip, each on its own port. */
import type { NodeOptions } from "../src/assembly/node-options.ts";
import { labelsOf, type TestNode, until } from "./test-cluster.ts";

export const DEAD_AFTER_MS = 1_200;

export function startWith(
  node: TestNode,
  seeds: readonly TestNode[],
  options: Partial<NodeOptions> = {},
): Promise<void> {
  return node.start({
    gossip: {
      listenAddress: "127.0.0.1:0",
      gossipIntervalMs: 50,
      seeds: seeds.map((seed) => String(seed.node.gossip?.self.gossip_advertise_addr)),
    },
    gossipLookMs: 300,
    autopilot: { deadVoterAfterMs: DEAD_AFTER_MS },
    ...options,
  });
}

/** Starts one node that creates a cluster, and others that only know its gossip address. */
export async function growFrom(
  first: TestNode,
  others: readonly TestNode[],
  options: Partial<NodeOptions> = {},
): Promise<void> {
  await startWith(first, [], { bootstrap: true, ...options });
  await Promise.all(others.map((other) => startWith(other, [first], options)));
}

/**
 * Waits until all nodes have these voters. Also waits for the end of a joint configuration, which
 * still needs the old voters.
 */
export function haveVoters(nodes: readonly TestNode[], labels: readonly number[]): Promise<void> {
  const votersOf = (node: TestNode): string => {
    const isJoint = node.service.status().configuration.outgoing.length > 0;
    return labelsOf(node, "voter").join() + (isJoint ? " in a joint configuration" : "");
  };
  const voters = (): string => nodes.map(votersOf).join(" | ");
  return until(
    () => voters() === nodes.map(() => labels.join()).join(" | "),
    () => `voters are ${labels}, they are ${voters()}`,
  );
}

export function isLearner(node: TestNode, of: TestNode): Promise<void> {
  return until(
    () => labelsOf(of, "learner").includes(node.label),
    () => `node ${node.label} is a learner`,
  );
}
