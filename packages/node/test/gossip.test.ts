import assert from "node:assert/strict";
import { describe, it, test } from "node:test";
import { CaucusError, silentLogger } from "@caucus/base";
import { createSecret, formatKeyId, NodeSecurity } from "@caucus/security";
import { startNode } from "../src/assembly/start-node.ts";
import {
  AGENT_NOTICE,
  createAgentService,
  REFUSED_WITHOUT_RAFT,
} from "../src/gossip/agent-service.ts";
import { type GossipOptions, type RunningGossip, startGossip } from "../src/gossip/start-gossip.ts";
import { saysWhy, until, withNodes } from "./test-cluster.ts";

const INTERVAL_MS = 20;
const ABOUT = { apiAddress: "127.0.0.1:1", version: "1.2.3", raft: undefined };

function startAgent(
  nodeName: string,
  seeds: readonly string[] = [],
  more: Partial<GossipOptions> = {},
): Promise<RunningGossip> {
  const options = { listenAddress: "localhost:0", gossipIntervalMs: INTERVAL_MS, nodeName, seeds };
  return startGossip({ ...options, ...more }, ABOUT);
}

describe("a node that gossips beside Raft", () => {
  it("N24, N25: tells who it is, and says goodbye before it stops", async () => {
    const agent = await startAgent("agent");
    const seed = agent.service.self.gossip_advertise_addr;
    const node = await startNode({
      label: 3,
      rpcListenAddress: "127.0.0.1:0",
      rpcAddress: "127.0.0.1:21003",
      apiAddress: "127.0.0.1:8003",
      storage: "memory",
      bootstrap: true,
      gossipLookMs: 0,
      gossip: { listenAddress: "127.0.0.1:0", gossipIntervalMs: INTERVAL_MS, seeds: [seed] },
    });
    try {
      const seen = () => agent.service.members().find(({ id }) => id.node_id === "node-3");
      await until(
        () => seen()?.isLive === true && seen()?.label === 3,
        () => "the node is live and known",
      );
      assert.equal(seen()?.key, node.service.status().key);
      assert.equal(seen()?.rpcAddress, "127.0.0.1:21003");
      assert.equal(seen()?.apiAddress, "127.0.0.1:8003");
      assert.equal(seen()?.service?.host, "127.0.0.1:8003");
      assert.equal(node.gossip?.members().length, 2);
      await until(
        () => seen()?.cluster !== undefined,
        () => "it tells its cluster",
      );
      assert.equal(seen()?.cluster, node.service.status().cluster);
      await node.handOver();
      await until(
        () => seen()?.state === "left" && !seen()?.isLive,
        () => "it has left",
      );
      assert.equal(node.service.status().state, "running", "the rest goes on");
    } finally {
      await node.stop();
      await agent.leave();
    }
  });
});

test("G17: two nodes of one name say so where one asks how they are, and are both shown", async () => {
  await withNodes(2, async (nodes) => {
    const gossip = {
      listenAddress: "127.0.0.1:0",
      gossipIntervalMs: INTERVAL_MS,
      nodeName: "twin",
    };
    const [first, second] = nodes;
    await first.start({ bootstrap: true, gossipLookMs: 0, gossip });
    const seeds = [first.node.gossip?.self.gossip_advertise_addr ?? ""];
    await second.start({ join: [first.address], gossip: { ...gossip, seeds } });
    for (const node of nodes) {
      await saysWhy(node, /same name as this one, "twin"/);
      const { leader } = await node.service.explain();
      assert.equal(leader.filter((line) => line.includes('"twin"')).length, 1);
      const states = node.node.gossip?.members().map(({ id, state }) => `${id.node_id} ${state}`);
      assert.deepEqual(states, ["twin live", "twin live"]);
    }
  });
});

test("N73: nodes of two clusters that meet say so, with both names, and the log once", async () => {
  const logged: unknown[] = [];
  const logger = { ...silentLogger, warn: (_: string, fields: unknown) => logged.push(fields) };
  const one = await startAgent("one", [], { clusterId: "prod" });
  const address = one.service.self.gossip_advertise_addr;
  const two = await startAgent("two", [address], { clusterId: "prdo", logger });
  try {
    const says = (agent: RunningGossip, pattern: RegExp): Promise<void> =>
      until(
        () => agent.service.warnings().some((warning) => pattern.test(warning)),
        () => `${pattern} in ${agent.service.warnings()}`,
      );
    await says(one, /gossips in cluster "prdo", but this node in "prod".*--cluster-id/);
    await says(two, /gossips in cluster "prod", but this node in "prdo".*--cluster-id/);
    const { rounds } = two.service.stats();
    await until(
      () => two.service.stats().rounds > rounds + 3,
      () => "some rounds more",
    );
    assert.deepEqual(logged, [{ address, cluster: "prod", ownCluster: "prdo" }]);
  } finally {
    await Promise.all([one.leave(), two.leave()]);
  }
});

describe("gossip alone", () => {
  it("N26: keys of users come and go on every node, and those of the node are theirs not", async () => {
    const one = await startAgent("one");
    const two = await startAgent("two", [one.service.self.gossip_advertise_addr]);
    try {
      one.service.set("k", "v");
      const onTwo = (): unknown => {
        const { node_states } = two.service.snapshot().cluster_state;
        const state = node_states.find(({ chitchat_id }) => chitchat_id.node_id === "one");
        return state?.key_values["k"]?.status;
      };
      await until(
        () => onTwo() === "Set",
        () => "the key is on the other",
      );
      assert.equal(one.service.delete("k"), true);
      assert.equal(one.service.delete("k"), false, "once is enough");
      await until(
        () => onTwo() === "Delete",
        () => "its tombstone is too",
      );
      for (const key of ["service", "__caucus_left", "__caucus_x"]) {
        assert.throws(() => one.service.set(key, "x"), { code: "invalid_argument" });
        assert.throws(() => one.service.delete(key), { code: "invalid_argument" });
      }
      one.service.updateService({ type: "storage", host: "a:1", shard: 2 });
      await until(
        () => {
          const member = two.service.members().find(({ id }) => id.node_id === "one");
          return member?.service?.type === "storage";
        },
        () => "its service is there",
      );
    } finally {
      await Promise.all([one.leave(), two.leave()]);
    }
  });

  it("is refused an address that is taken, none, or a name without an address", async () => {
    const one = await startAgent("one");
    const taken = one.service.self.gossip_advertise_addr;
    for (const [listenAddress, code] of [
      [taken, "unavailable"],
      ["nowhere", "invalid_argument"],
      ["no-such-host.invalid:1", "invalid_argument"],
    ] as const) {
      await assert.rejects(startGossip({ listenAddress }, ABOUT), { code });
    }
    await one.leave();
  });

  it("N27: a node without a label refuses what needs Raft, and says how to get it", async () => {
    const service = createAgentService({ ...ABOUT, gossip: { warnings: () => ["a namesake"] } });
    const key = new Uint8Array([1]);
    for (const refused of [
      REFUSED_WITHOUT_RAFT.write({ kind: "delete", key }),
      REFUSED_WITHOUT_RAFT.transact({ kind: "transact", conditions: [], success: [], failure: [] }),
      REFUSED_WITHOUT_RAFT.get(key),
      REFUSED_WITHOUT_RAFT.list({ from: key, to: undefined }, 1),
      REFUSED_WITHOUT_RAFT.initialize(),
      REFUSED_WITHOUT_RAFT.addLearner({ label: 1 }),
      REFUSED_WITHOUT_RAFT.changeMembership({ voters: [1] }),
      REFUSED_WITHOUT_RAFT.transferLeadership(undefined),
      REFUSED_WITHOUT_RAFT.purgeLog(),
    ]) {
      await assert.rejects(refused, (error: unknown) => {
        assert.ok(error instanceof CaucusError);
        assert.equal(error.code, "unavailable");
        assert.equal(error.message, AGENT_NOTICE);
        return true;
      });
    }
    assert.match(AGENT_NOTICE, /--id N/);
    assert.deepEqual(service.readiness(), { isReady: true, reasons: [AGENT_NOTICE, "a namesake"] });
  });
});

test("nodes that can't open each other's gossip say why", async (t) => {
  const start = async (name: string, seeds: readonly string[], id?: number) => {
    const ring =
      id === undefined ? undefined : [{ keyId: id, gossipKey: () => new Uint8Array(32).fill(id) }];
    const agent = await startAgent(name, seeds, { security: ring && { mode: "required", ring } });
    t.after(() => agent.leave());
    return agent.service;
  };
  const seed = await start("seed", [], 2);
  const seeds = [seed.self.gossip_advertise_addr];
  const [good, old] = [await start("good", seeds, 2), await start("old", seeds, 1)];
  await start("plain", seeds);
  await until(
    () =>
      seed.warnings().length === 2 && old.warnings().length === 1 && good.liveNodes().length === 2,
    () => "both sides have noticed",
  );
  assert.match(seed.warnings().join(), /with the secret 00000001, but this node has only 00000002/);
  assert.match(seed.warnings().join(), /sends plain gossip.*--gossip-seal off/);
  assert.match(old.warnings().join(), /no seed has answered .* sealed with the secret 00000001/);
  assert.deepEqual(good.warnings(), []);
});

test("gossip follows the secrets and the mode of its node, unless it is told to stay open", async (t) => {
  const security = await NodeSecurity.create({ ring: [createSecret().agent], mode: "mixed" });
  const start = async (name: string, options: Partial<GossipOptions>) => {
    const agent = await startAgent(name, [], options);
    t.after(() => agent.leave());
    return agent.service;
  };
  const seed = await start("seed", { security });
  const seeds = [seed.self.gossip_advertise_addr];
  const open = await start("open", { security, seeds, sealMode: "off" });
  await until(
    () => seed.stats().seal?.plainPeers === 1,
    () => "the plain node is live",
  );
  security.require();
  assert.deepEqual([seed.isSealRequired, open.isSealRequired], [true, false]);
  await until(
    () => seed.stats().seal?.refused.plain !== 0,
    () => "plain gossip is refused",
  );
  const ring = [createSecret().agent] as const;
  const next = await start("next", { security: { mode: "required", ring }, seeds });
  await security.update({ ring });
  const seedAsSeen = () => next.members().find(({ id }) => id.node_id === "seed");
  // Heartbeats can make a node live before its keys have arrived.
  await until(
    () => seedAsSeen()?.isLive === true && seedAsSeen()?.securityMode !== undefined,
    () => "the new secret is in use",
  );
  const seen = seedAsSeen();
  assert.deepEqual(
    [seen?.securityMode, seen?.secretIds],
    ["required", [formatKeyId(ring[0].keyId)]],
  );
});
