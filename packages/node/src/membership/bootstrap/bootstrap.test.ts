import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import type { Member } from "@caucus/raft";
import type { Identity, NodeCalls } from "@caucus/rpc";
import { MemoryIdentityStore, newIdentity } from "@caucus/storage";
import { memberWith } from "../../../test/autopilot-states.ts";
import { abortedWhen, identityWith, testContext } from "../../../test/test-context.ts";
import type { GossipedNode } from "../../api/gossip-service.ts";
import type { Joiner } from "../join/joiner.ts";
import { Bootstrap } from "./bootstrap.ts";
import { BootstrapPromises } from "./promises.ts";

const LOOK_MS = 3_000;

interface Neighbour extends Member {
  cluster: string;
  isLive: boolean;
}

function neighbour(digit: string, label: number, cluster: string): Neighbour {
  return { ...memberWith(digit, label), cluster: cluster.repeat(32), isLive: true };
}

function shownAs(node: Neighbour): GossipedNode {
  const id = { node_id: `node-${node.label}`, generation_id: 1n, gossip_advertise_addr: "" };
  return { ...node, id, isSelf: false, isLive: node.isLive } as unknown as GossipedNode;
}

/**
 * Runs a node without a cluster in virtual time. `each` runs in every pause and may change the
 * neighbours. Resolves to the join requests that the node has sent.
 */
async function lookAround(
  neighbours: readonly Neighbour[],
  each: (nowMs: number, stop: () => void) => void,
): Promise<readonly { readonly cluster: string; readonly atMs: number }[]> {
  const self = memberWith("1", 1);
  const asked: { cluster: string; atMs: number }[] = [];
  const world = { nowMs: 0, isStopping: false };
  const identity = new MemoryIdentityStore(newIdentity(self.key, 1));
  const calls: Partial<NodeCalls> = {
    async identify(address): Promise<Identity> {
      const found = neighbours.find(({ isLive, rpcAddress }) => isLive && rpcAddress === address);
      if (found === undefined) throw new Error("silent");
      const { cluster, isLive, ...member } = found;
      return identityWith(member, { cluster });
    },
  };
  const joiner: Pick<Joiner, "ask"> = {
    async ask(cluster) {
      asked.push({ cluster, atMs: world.nowMs });
      return { kind: "wait", message: "not yet" };
    },
  };
  const bootstrap = new Bootstrap({
    ...testContext({
      self,
      calls: calls as NodeCalls,
      clock: { monotonicMs: () => world.nowMs, wallMs: () => 0 },
      signal: abortedWhen(() => world.isStopping),
      sleep: async (ms) => {
        world.nowMs += ms;
        each(world.nowMs, () => {
          world.isStopping = true;
        });
      },
    }),
    options: { join: [], bootstrap: false, bootstrapExpect: undefined, gossipLookMs: LOOK_MS },
    gossip: () => ({
      members: () => neighbours.map(shownAs),
      seeds: () => [],
      seedCluster: () => ({ kind: "open", cluster: undefined }),
    }),
    promises: new BootstrapPromises({ identity, self, logger: silentLogger, adopted: () => {} }),
    joiner: joiner as Joiner,
    rng: { next: () => 0 },
    newIdentity: () => "e".repeat(32),
    stateLevel: 2,
    createLog: async () => {},
    campaign: () => {},
  });
  await bootstrap.run();
  return asked;
}

test("N18: of two clusters none is joined while a member of one restarts, which looks dead for a moment", async () => {
  const one = neighbour("2", 2, "c");
  const two = neighbour("3", 3, "d");
  const asked = await lookAround([one, two], (nowMs, stop) => {
    two.isLive = nowMs < 10_000 || (nowMs > 11_000 && nowMs < 20_000);
    if (nowMs > 30_000) stop();
  });
  const [first] = asked;
  assert.ok(first !== undefined, "a cluster that is gone for good does not count for ever");
  assert.equal(first.cluster, one.cluster);
  // The node last saw both clusters just before 20 s.
  assert.ok(first.atMs >= 19_800 + LOOK_MS, `it asked at ${first.atMs} ms`);
});

test("N31: the only cluster that gossip shows is asked at once", async () => {
  const one = neighbour("2", 2, "c");
  const asked = await lookAround([one], (_nowMs, stop) => stop());
  assert.deepEqual(asked, [{ cluster: one.cluster, atMs: 0 }]);
});

test("N18: nor while gossip does not yet say which cluster the restarted member is in", async () => {
  const one = neighbour("2", 2, "c");
  const two = neighbour("3", 3, "d");
  const { cluster } = two;
  const asked = await lookAround([one, two], (nowMs, stop) => {
    two.isLive = nowMs < 10_000 || nowMs > 11_000;
    // While gossip does not name this member's cluster, only one cluster is in sight. Naming the
    // other cluster here has the same effect.
    two.cluster = two.isLive ? cluster : one.cluster;
    if (nowMs > 20_000) stop();
  });
  assert.deepEqual(asked, []);
});
