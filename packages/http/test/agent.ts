/** What the tests of an agent need: the agent, members behind it, and what gossip shows. */

import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import type { AgentOption } from "@caucus/agent";
import { eventually, steadyTime } from "@caucus/base/testing";
import { createAgentService, type GossipedNode, type GossipService } from "@caucus/node";
import { createHttpServer, type HttpServer } from "../src/index.ts";
import type { FakeKvService } from "../testing/index.ts";

/** What gossip shows of a member whose HTTP server is at this port. */
export function gossiped(
  label: number,
  port: number,
  state: GossipedNode["state"] = "live",
): GossipedNode {
  const apiAddress = `127.0.0.1:${port}`;
  return {
    id: { node_id: `node-${label}`, generation_id: 1n, gossip_advertise_addr: apiAddress },
    ...{ isSelf: false, isLive: state === "live", state, apiAddress, label },
    ...{ service: undefined, version: undefined, key: undefined, rpcAddress: undefined },
    ...{ cluster: "c".repeat(32), yieldsTo: undefined },
  };
}

type SeedCluster = ReturnType<GossipService["seedCluster"]>;

export interface TestAgent {
  readonly url: string;
  /** Changes what gossip shows. The agent notices within a second. */
  show(nodes: readonly GossipedNode[], seeds?: SeedCluster): void;
  close(): Promise<void>;
}

/** A node without Raft, to which gossip shows these nodes. */
export async function startAgent(
  nodes: readonly GossipedNode[],
  option: AgentOption = {},
): Promise<TestAgent> {
  let shown = nodes;
  let told: SeedCluster = { kind: "open", cluster: undefined };
  // The routes under test need nothing else.
  const gossip = {
    members: () => shown,
    seedCluster: () => told,
    warnings: () => [],
  } as Partial<GossipService>;
  const about = { apiAddress: "127.0.0.1:1", version: "1.2.3" };
  const server = await createHttpServer({
    service: createAgentService({ ...about, gossip: gossip as GossipService }),
    gossip: gossip as GossipService,
    closeGraceMs: 2_000,
    ...option,
  });
  const { port } = await server.listen("127.0.0.1", 0);
  const time = steadyTime();
  return {
    url: `http://127.0.0.1:${port}`,
    show(next, seeds = told) {
      told = seeds;
      shown = next;
    },
    close: () => server.close().finally(time[Symbol.dispose]),
  };
}

export interface Member {
  readonly server: HttpServer;
  readonly port: number;
}

/** Members that share one state, as if they were always up to date. */
export async function startMembers(
  t: TestContext,
  count: number,
  service: FakeKvService,
): Promise<readonly Member[]> {
  return await Promise.all(
    Array.from({ length: count }, async () => {
      const server = await createHttpServer({ service, closeGraceMs: 100 });
      t.after(() => server.close());
      return { server, port: (await server.listen("127.0.0.1", 0)).port };
    }),
  );
}

/** Returns the port of a member that does whatever `answer` says. */
export async function startPretender(t: TestContext, answer: RequestListener): Promise<number> {
  const server = createServer(answer).listen(0, "127.0.0.1");
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

/**
 * An agent in front of members at these ports. It prefers the first one, because it does not know yet
 * whether the others are alive.
 */
export async function agentBefore(t: TestContext, ports: readonly number[]): Promise<TestAgent> {
  const agent = await startAgent(
    ports.map((port, place) => gossiped(place + 1, port, place === 0 ? "live" : "unknown")),
  );
  t.after(() => agent.close());
  return agent;
}

/** Waits until `count` stays the same, however much else happens at the agent. */
export async function standstill(url: string, count: () => number): Promise<void> {
  await eventually("a standstill", async () => {
    const before = count();
    for (let round = 0; round < 20; round++) await fetch(`${url}/livez`);
    return before > 0 && count() === before;
  });
}
