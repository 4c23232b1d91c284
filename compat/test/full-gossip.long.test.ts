/** Real members and agents, after more nodes have come and gone than a table of gossip holds. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { eventually, scaled } from "@caucus/base/testing";
import {
  ask,
  type Endpoint,
  LAST_RELEASE,
  type ProcessCluster,
  programOf,
  withCluster,
} from "@caucus/cli/testing";
import { startGossip } from "@caucus/node";
import { ROOT } from "../src/releases.ts";
import { assertRegistryIsWhole, registerChecked, replace, startAgent } from "./upgrade-steps.ts";

const NOW = programOf(ROOT);
/** Too long for the few bytes that a full table has left. */
const LATE = "late".padEnd(50, "e");
/** The length of a default name, and what an entry of a digest takes beside its name. */
const [NAME_BYTES, ENTRY_BYTES] = [41, 41];

test("G34: after the dead have filled the tables, a new agent serves, and two rolling restarts cut off no agent", async (t) => {
  await withCluster({}, async (cluster) => {
    const early = await startAgent(t, cluster, "early", NOW);
    await registerChecked(early);
    await comeAndGo(cluster);
    const late = await startAgent(t, cluster, LATE, NOW);
    await registerChecked(late);
    await assertServing([early, late]);
    for (const label of [1, 2, 3, 1, 2, 3]) await replace(cluster, label, NOW);
    await assertServing([early, late]);
  });
});

/**
 * Lets 804 nodes join and leave, six at a time, with names of the default length. At a lower scale,
 * fewer nodes with longer names take as many bytes, and the last 24 fill the gap that these leave.
 */
async function comeAndGo({ nodes }: ProcessCluster): Promise<void> {
  const batches = scaled(130, 13);
  const nameBytes = Math.ceil((130 / batches) * (ENTRY_BYTES + NAME_BYTES)) - ENTRY_BYTES;
  for (let batch = 0; batch < batches + 4; batch++) {
    const bytes = batch < batches ? nameBytes : NAME_BYTES;
    await Promise.all(Array.from({ length: 6 }, () => visit(nodes[0] as Endpoint, bytes)));
  }
  for (const node of nodes) {
    await eventually("the table is full", async () =>
      assert.ok((await metric(node, "dead_nodes")) > 0.95 * 6 * batches),
    );
  }
}

async function visit({ apiAddress }: Endpoint, bytes: number): Promise<void> {
  const gossip = await startGossip(
    // One seed and small tables keep the visitors cheap.
    {
      listenAddress: "127.0.0.1:0",
      seeds: [apiAddress],
      digestBytesMax: 2_000,
      nodeName: randomUUID().padEnd(bytes, "v"),
    },
    { apiAddress: "127.0.0.1:10001", version: LAST_RELEASE.version, raft: undefined },
  );
  try {
    await eventually("a seed answers", () => gossip.service.members().length > 1);
  } finally {
    await gossip.leave();
  }
}

async function assertServing(agents: readonly Endpoint[]): Promise<void> {
  for (const agent of agents) {
    await eventually("the agent sees all nodes, and writes", async () => {
      assert.deepEqual([await metric(agent, "live_nodes"), await write(agent)], [5, 200]);
    });
  }
  await assertRegistryIsWhole(agents);
}

async function write(node: Endpoint): Promise<number> {
  return (await ask(node, "/api/write", { json: { key: "k", value: "v" } })).status;
}

async function metric({ apiAddress }: Endpoint, name: string): Promise<number> {
  const text = await (await fetch(`http://${apiAddress}/metrics/prometheus`)).text();
  return Number(new RegExp(`^caucus_gossip_${name} (.+)$`, "m").exec(text)?.[1]);
}
