/** What the tests of upgrades do with real processes. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { eventually, freePorts } from "@caucus/base/testing";
import { AgentProcess, ask, type Endpoint, type ProcessCluster } from "@caucus/cli/testing";
import { createClient } from "@caucus/client";

/** Registers an instance through Consul's API, with an HTTP check of the agent itself. */
export async function registerChecked({ apiAddress }: Endpoint, Name = "web"): Promise<void> {
  const Check = { HTTP: `http://${apiAddress}/livez`, Interval: "1s" };
  const request = { method: "PUT", body: JSON.stringify({ Name, Port: 80, Check }) };
  await eventually(`${Name} is registered`, async () => {
    const answer = await fetch(`http://${apiAddress}/v1/agent/service/register`, request);
    assert.equal(answer.status, 200, await answer.text());
  });
}

export async function assertRegistryIsWhole(
  nodes: readonly Endpoint[],
  name = "web",
): Promise<void> {
  for (const node of nodes) {
    await eventually(`${node.apiAddress} has all members, and ${name} on both agents`, async () => {
      const asked = ["caucus", name].map((each) => ask(node, `/api/services/${each}`));
      const passing = (await Promise.all(asked)).map(({ body }) => Object(body).passing);
      assert.deepEqual(passing, [3, 2]);
    });
  }
}

/** A range that is sliced from state level 14 on. Each build must count it, and see none of it afterwards. */
export async function assertDeletesRange({ apiAddress }: Endpoint, prefix: string): Promise<void> {
  const client = createClient({ endpoints: [`http://${apiAddress}`], timeoutMs: 20_000 });
  for (const page of ["a", "b"]) {
    const success = Array.from({ length: 600 }, (_, at) => {
      return { op: "put", key: `${prefix}${page}${at}`, value: "v" } as const;
    });
    await client.transaction({ success }).commit();
  }
  const { results } = await client.transaction({ success: [{ op: "delete", prefix }] }).commit();
  assert.equal(results[0]?.count, 1_200);
  assert.equal(await client.get(`${prefix}b599`), undefined);
}

export async function startAgent(
  t: TestContext,
  { nodes }: ProcessCluster,
  name: string,
  program: string,
): Promise<AgentProcess> {
  const seeds = nodes.map(({ apiAddress }) => apiAddress).join();
  const agent = new AgentProcess(name, `127.0.0.1:${await freePorts(1)}`, ["--seed", seeds]);
  agent.program = program;
  t.after(() => agent.kill());
  await agent.start();
  return agent;
}

export async function replace(
  cluster: ProcessCluster,
  label: number,
  program: string,
  heldLevel?: number,
): Promise<void> {
  const node = cluster.node(label);
  assert.equal((await node.kill("SIGTERM")).code, 0);
  node.program = program;
  node.flags = node.flags
    .filter((flag) => !flag.startsWith("--hold-state-level"))
    .concat(heldLevel === undefined ? [] : `--hold-state-level=${heldLevel}`);
  await node.start();
  await cluster.ready();
}
