import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { type AgentProcess, ask, RegistryCluster } from "@caucus/cli/testing";
import { Connection } from "../mixed/apis.ts";

/** Longer than a member waits for an agent before it marks the node down. */
const FLOOD_MS = 35_000;

test("H23: agents stay present while their own clients use up the member's rate", async () => {
  await using cluster = await RegistryCluster.start({ flags: ["--rate-limit-max", "50"] });
  const agents = [
    await cluster.addAgent("relayed", ["--no-gossip"]),
    await cluster.addAgent("gossiping"),
  ];
  // Such a session ends for good if its node is ever marked down.
  for (const agent of agents) {
    const at = new Connection(agent, "", new AbortController().signal);
    await eventually(
      "its node is listed",
      async () => (await at.ask(`GET /v1/catalog/node/${agent.name}`)) !== null,
    );
    await at.ask("PUT /v1/session/create", { Name: agent.name });
  }
  const statuses = new Set<number>();
  const endMs = performance.now() + FLOOD_MS;
  const flood = async (agent: AgentProcess) => {
    while (performance.now() < endMs) statuses.add((await ask(agent, "/v1/kv/a")).status);
  };
  await Promise.all(agents.flatMap((agent) => Array.from({ length: 16 }, () => flood(agent))));
  assert.ok(statuses.has(429), [...statuses].join());
  const url = `http://${cluster.members.node(1).apiAddress}/v1/session/list`;
  const [response] = await once(get(url, { localAddress: "127.0.0.2", agent: false }), "response");
  const sessions = (await json(response)) as { Name: string }[];
  assert.deepEqual(new Set(sessions.map(({ Name }) => Name)), new Set(["gossiping", "relayed"]));
});
