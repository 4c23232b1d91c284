/** Real nodes of the release before the last one, which is too old to share a cluster with this build. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  buildRelease,
  clusterView,
  type Endpoint,
  LAST_RELEASE,
  type NodeProcess,
  type ProcessCluster,
  programOf,
  RELEASES,
  runCommand,
  whyMissing,
  withCluster,
} from "@caucus/cli/testing";
import { createClient } from "@caucus/client";
import { KNOWN_STATE_LEVEL } from "@caucus/kv";
import { ROOT } from "../src/releases.ts";
import { registerChecked, replace, startAgent } from "./upgrade-steps.ts";

const OLD = RELEASES.at(-2) ?? assert.fail();
const NOW = programOf(ROOT);
const ADVICE = `, but [^;]*;?\\s.*upgrade through ${LAST_RELEASE.version}`;
/** The old member names no release to its peers, but the doctor can ask it for its version. */
const REFUSAL = `runs Caucus ${OLD.version} or earlier${ADVICE}`;
const skip = await whyMissing(OLD);

async function oldProgram(t: TestContext): Promise<string> {
  return programOf(await buildRelease(t, OLD));
}

function clientOf({ apiAddress }: Endpoint): ReturnType<typeof createClient> {
  return createClient({ endpoints: [`http://${apiAddress}`], timeoutMs: 20_000 });
}

async function doctor({ apiAddress }: Endpoint): Promise<string> {
  return (await runCommand(["doctor", `--endpoint=${apiAddress}`])).out;
}

async function restart(node: NodeProcess, program: string): Promise<void> {
  if (node.isRunning) await node.kill("SIGTERM");
  node.program = program;
  await node.start();
}

function logs(node: NodeProcess, start: string): Promise<void> {
  return eventually(`node ${node.label} logs the refusal`, () =>
    assert.match(node.output, new RegExp(`${start} ${REFUSAL}`)),
  );
}

async function launchFourth(cluster: ProcessCluster, program: string): Promise<NodeProcess> {
  const node = await cluster.add({ label: 4, flags: [`--join=${cluster.node(1).rpcAddress}`] });
  node.program = program;
  node.launch();
  return node;
}

async function assertHasThree(cluster: ProcessCluster): Promise<void> {
  assert.equal((await clientOf(cluster.node(2)).cluster()).members.length, 3);
}

test("N57: an upgrade that skips a release is refused, until all members have made it", {
  skip,
}, async (t) => {
  const old = await oldProgram(t);
  await withCluster({ program: old }, async (cluster) => {
    const [first, second, third] = [cluster.node(1), cluster.node(2), cluster.node(3)];
    const newcomer = await launchFourth(cluster, NOW);
    await logs(newcomer, "node 1");
    await newcomer.kill();
    await assertHasThree(cluster);

    // The old majority goes on without the new member.
    await restart(first, NOW);
    await logs(first, "the peer at \\S+");
    await logs(second, "refuses this node: node 2");
    await eventually("it is not ready", async () => (await ask(first, "/readyz")).status === 503);
    await clientOf(second).write("k", "old");
    const report = await doctor(second);
    assert.match(
      report,
      new RegExp(`problem +versions +node 3 runs Caucus ${OLD.version}${ADVICE}`),
    );
    assert.equal(report.match(/versions +node 3 runs/g)?.length, 1);
    assert.deepEqual([second.isRunning, third.isRunning], [true, true]);

    // A new majority tells the old member to stop.
    await restart(second, NOW);
    await eventually("the old member has ended", () => !third.isRunning);
    assert.equal((await third.ended()).code, 7);
    await logs(third, "cluster \\w+ refuses this node: node 3");
    assert.match(await doctor(second), new RegExp(`problem +versions +node 3 ${REFUSAL}`));

    await restart(third, NOW);
    await cluster.ready();
    assert.equal((await clientOf(third).get("k"))?.value, "old");
  });
});

test("N57: an old cluster that is stopped opens, and then takes an old agent, but no old member", {
  skip,
}, async (t) => {
  const old = await oldProgram(t);
  await withCluster({ program: old }, async (cluster) => {
    await clientOf(cluster.node(1)).write("k", "old");
    for (const node of cluster.nodes) await node.kill();
    for (const node of cluster.nodes) await restart(node, NOW);
    await cluster.ready();
    await eventually("the level has risen", async () =>
      assert.equal((await clusterView(cluster.node(1))).state_level, KNOWN_STATE_LEVEL),
    );

    const newcomer = await launchFourth(cluster, old);
    await eventually("it has ended", () => !newcomer.isRunning);
    assert.equal((await newcomer.ended()).code, 7);
    await logs(newcomer, "refuses this node: node 4");
    assert.doesNotMatch(newcomer.output, /state level/);
    await assertHasThree(cluster);

    const agent = await startAgent(t, cluster, "old", old);
    await registerChecked(agent);
    assert.equal((await clientOf(agent).get("k"))?.value, "old");
    assert.match(
      await doctor(cluster.node(1)),
      new RegExp(`the agent old runs ${OLD.version}; members of`),
    );
  });
});

test("N57: the last release is not refused while it holds an old state level", {
  skip,
}, async (t) => {
  const program = programOf(await buildRelease(t, LAST_RELEASE));
  const flags = [`--hold-state-level=${KNOWN_STATE_LEVEL - 2}`];
  await withCluster({ program, flags }, async (cluster) => {
    await replace(cluster, 1, NOW);
    await clientOf(cluster.node(1)).write("k", "v");
    assert.doesNotMatch(cluster.node(1).output, /runs Caucus/);
  });
});
