/** Agents that reach five members only through a TCP balancer: the members' own addresses never answer. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { eventually, TcpBalancer } from "@caucus/base/testing";
import {
  type AgentProcess,
  FAULTY_MACHINES,
  type NodeProcess,
  RegistryCluster,
  setFaults,
} from "@caucus/cli/testing";
import { createSecret } from "@caucus/security";
import { ConsulApi } from "../consul/consul-api.ts";

const FIREWALLED = fileURLToPath(new URL("../cluster/firewalled-caucus.ts", import.meta.url));
const RENEW_EVERY_MS = 2_000;

const portOf = ({ apiAddress }: NodeProcess): number => Number(apiAddress.split(":")[1]);

/** An agent with a service, a session that ends with the agent's node, and one that a client renews. */
interface Edge {
  readonly agent: AgentProcess;
  readonly api: ConsulApi;
  readonly sessions: readonly string[];
}

async function startEdge(
  cluster: RegistryCluster,
  name: string,
  seed: string,
  headers: Record<string, string>,
): Promise<Edge> {
  const agent = await cluster.addAgent(name, ["--no-gossip"]);
  await agent.kill("SIGTERM");
  agent.flags = agent.flags.with(agent.flags.indexOf("--seed") + 1, seed);
  agent.program = FIREWALLED;
  await agent.start();
  const api = new ConsulApi(agent, headers);
  await eventually("a registration", () => api.register({ Name: "web", ID: name }));
  const create = async (wanted: object): Promise<string> =>
    (await eventually("a session", () => api.ok<{ ID: string }>("PUT session/create", wanted))).ID;
  return { agent, api, sessions: [await create({}), await create({ TTL: "15s" })] };
}

async function keepRenewing({ agent, api, sessions }: Edge): Promise<void> {
  for (; agent.isRunning; await sleep(RENEW_EVERY_MS))
    await api.ask(`PUT session/renew/${sessions[1]}`).catch(() => undefined);
}

/** Waits for a renewal of the agent's presence that begins after this call. */
async function expectWhole({ agent, api, sessions }: Edge, fault: string): Promise<void> {
  const sinceMs = performance.now();
  await eventually(`${agent.name} is back after ${fault}`, async () => {
    const waitedMs = performance.now() - sinceMs;
    const { headers } = await api.ask("health/service/web?stale");
    return Number(headers["x-consul-lastcontact"]) < waitedMs;
  });
  for (const id of sessions) {
    const found = await eventually("a read", () => api.ok<unknown[]>(`session/info/${id}`));
    assert.equal(found.length, 1, `${fault} has ended a session:\n${agent.output}`);
  }
  const passing = await eventually("a list", () => api.ids("web?passing&consistent"));
  assert.ok(passing.includes(agent.name), `${fault} has ended the service of ${agent.name}`);
}

for (const isSecured of [false, true]) {
  test(`V26: behind a balancer, agents ${isSecured ? "with" : "without"} a secret keep their services and sessions`, async () => {
    const security = isSecured ? { secret: createSecret() } : {};
    await using cluster = await RegistryCluster.start({ size: 5, ...FAULTY_MACHINES, ...security });
    const { members } = cluster;
    const ports = members.nodes.map(portOf);
    using balancer = await TcpBalancer.start(ports);
    const rights = ["register,discover=web", "read,write=k"];
    const headers = isSecured
      ? { authorization: `Bearer ${await cluster.token("app", ...rights)}` }
      : {};
    const edges: Edge[] = [];
    for (const name of ["east", "west"]) {
      edges.push(await startEdge(cluster, name, balancer.address, headers));
      void keepRenewing(edges.at(-1) as Edge);
    }
    const outlast = (fault: string): Promise<unknown> =>
      Promise.all(edges.map((edge) => expectWhole(edge, fault)));
    /** Moves the agents to a member that does not lead, since a new leader would give them more time. */
    const gather = async (): Promise<NodeProcess> => {
      const leader = await members.leader();
      const member = members.nodes.find((node) => node !== leader) as NodeProcess;
      balancer.targets = [portOf(member)];
      balancer.lose("closed");
      await outlast("a move");
      balancer.targets = ports;
      return member;
    };

    for (const how of ["closed", "reset", "dropped"] as const) {
      balancer.lose(how);
      await outlast(`connections that were ${how}`);
    }

    balancer.stop();
    await Promise.all(edges.map(({ api }) => api.refuses(503, /no member/, "/api/kv/k")));
    await balancer.listen();
    await outlast("a restart of the balancer");

    const { accepted } = balancer;
    balancer.targets = [];
    balancer.lose("closed");
    await eventually("the agents try again", () => balancer.accepted >= accepted + 8);
    balancer.targets = ports;
    await outlast("a balancer that accepts and closes");

    const frozen = await gather();
    frozen.signal("SIGSTOP");
    await outlast("a frozen member");
    frozen.signal("SIGCONT");
    await members.ready();

    const cutOff = await gather();
    await setFaults(cutOff, { isCutOff: true });
    await outlast("a member that has lost the others");
    await setFaults(cutOff, {});
    await members.ready();

    for (const member of members.nodes) {
      const signal = member.label % 2 === 0 ? "SIGKILL" : "SIGTERM";
      await member.kill(signal);
      await outlast(`${signal} for member ${member.label}`);
      await member.start();
      await members.ready();
    }
  });
}
