/** A leader that is starved or far away hands over, and one that is merely busy does not. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, freePorts, scaled, startSlowLink } from "@caucus/base/testing";
import {
  clusterView,
  endpointsOf,
  type NodeProcess,
  type ProcessCluster,
  withCluster,
  write,
} from "@caucus/cli/testing";
import { createClient } from "@caucus/client";
import { starve } from "../testing/starve.ts";

const HANDS_OVER = /this leader takes .*handing over leadership/g;

/** Each writer stays with one member, and repeats nothing. Resolves with the failures. */
async function writeDuring(
  { nodes }: ProcessCluster,
  writers: number,
  pauseMs: number,
  work: () => Promise<unknown>,
) {
  const failures: string[] = [];
  let isOver = false;
  const loops = Array.from({ length: writers }, async (_, n) => {
    for (; !isOver; pauseMs > 0 && (await sleep(pauseMs)))
      await write(nodes[n % nodes.length] as NodeProcess, `k${n}`, "v").catch((thrown) =>
        failures.push(`${thrown}`),
      );
  });
  await work().finally(() => {
    isOver = true;
  });
  await Promise.all(loops);
  return failures;
}

async function isReplaced(t: TestContext, cluster: ProcessCluster, leader: NodeProcess) {
  const beganMs = performance.now();
  const client = createClient({ endpoints: endpointsOf(leader), timeoutMs: 20_000 });
  const leaves = async () => {
    await eventually(
      "another leads",
      async () => (await clusterView(leader)).node.role !== "leader",
      90_000,
    );
    t.diagnostic(
      `${Math.round(performance.now() - beganMs)} ms: ${leader.output.match(HANDS_OVER)}`,
    );
    // The lock must outlive its time to live under the new leader too.
    await sleep(6_000);
  };
  assert.deepEqual(
    await writeDuring(cluster, 12, 10, () => client.lock("job", leaves, { ttlMs: 5_000 })),
    [],
  );
  assert.ok(leader.output.match(HANDS_OVER), "it says why");
}

test("N273: a leader that runs a tenth of the time is replaced, and no call fails", (t) =>
  // With the default timeout, an ordinary election sometimes comes first.
  withCluster({ flags: ["--election-timeout-ms", "2000"] }, async (cluster) => {
    const leader = await cluster.leader();
    using _ = starve([leader.pid]);
    await isReplaced(t, cluster, leader);
  }));

test("N273: a leader whose callers are a round trip of 60 ms away is replaced", async (t) => {
  const [port] = await freePorts(1);
  const far = `127.0.0.1:${port}`;
  await withCluster(
    { size: 1, ports: "shared", formedBy: () => ["--bootstrap", "--public-addr", far] },
    async (cluster) => {
      const link = await startSlowLink(Number(cluster.node(1).apiAddress.split(":")[1]), 30, port);
      t.after(() => link.close());
      for (const label of [2, 3])
        await (await cluster.add({ label, flags: ["--join", far] })).start();
      await eventually(
        "three vote",
        async () =>
          (await clusterView(cluster.node(1))).members.filter(({ role }) => role === "voter")
            .length === 3,
      );
      await isReplaced(t, cluster, cluster.node(1));
    },
  );
});

for (const isStarved of [false, true])
  test(`N275: full load on members that are ${isStarved ? "all starved" : "equal"} causes at most one hand-over`, (t) =>
    withCluster({}, async (cluster) => {
      using _ = starve(isStarved ? cluster.nodes.map(({ pid }) => pid) : []);
      await writeDuring(cluster, 64, 0, () => sleep(scaled(10) * 60_000));
      const made = cluster.nodes.flatMap(({ output }) => output.match(HANDS_OVER) ?? []);
      const { revision, term } = await clusterView(cluster.node(1));
      t.diagnostic(
        `${scaled(10)} minutes, revision ${revision}, term ${term}, hand-overs: ${made.length} ${made}`,
      );
      assert.ok(made.length <= 1 && revision > 1_000);
    }));

test("three idle members that each run a tenth of the time keep their leader", (t) =>
  withCluster({ ports: "shared" }, async (cluster) => {
    const { term } = await clusterView(await cluster.leader());
    {
      using _ = starve(cluster.nodes.map(({ pid }) => pid));
      await sleep(scaled(10) * 60_000);
    }
    t.diagnostic(`${scaled(10)} minutes in term ${term}`);
    for (const node of cluster.nodes) assert.equal((await clusterView(node)).term, term);
  }));
