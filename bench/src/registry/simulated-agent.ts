/** Agents of the service registry within this process. They reach real members as real agents do. */
import { setTimeout as sleep } from "node:timers/promises";
import { createAgent, RegistryLink } from "@caucus/agent";
import { silentLogger } from "@caucus/base";
import type { GossipedNode } from "@caucus/node";
import {
  type FeedPosition,
  newCheck,
  newRegistration,
  type Registration,
  Registry,
  type RegistryCommand,
  type Timers,
} from "@caucus/registry";

const RENEW_EVERY_MS = 1_000;
const SERVICES = 100;

const TIMERS: Timers = {
  nowMs: () => performance.now(),
  after(ms, run) {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
  random: Math.random,
};

/** What gossip would tell an agent. */
export interface Members {
  readonly cluster: string;
  readonly nodes: readonly { readonly label: number; readonly apiAddress: string }[];
}

export function linkTo({ cluster, nodes }: Members): RegistryLink {
  const shown = nodes.map(
    ({ apiAddress, label }): GossipedNode => ({
      id: { node_id: `node-${label}`, generation_id: 0n, gossip_advertise_addr: apiAddress },
      ...{ isSelf: false, isLive: true, state: "live", apiAddress, label, cluster },
      ...{ service: undefined, version: undefined, key: undefined },
      ...{ rpcAddress: undefined, yieldsTo: undefined },
    }),
  );
  const agent = createAgent(
    { members: () => shown, seedCluster: () => ({ kind: "open", cluster: undefined }) },
    undefined,
  );
  const link = new RegistryLink(agent, () => undefined);
  const closeLink = link.close.bind(link);
  link.close = (): void => {
    closeLink();
    agent.pool.close();
  };
  return link;
}

/** The number is unique in the cluster. It has two tags, two pairs of meta and an HTTP check. */
export function typicalInstance(number: number): Registration {
  const service = `service-${number % SERVICES}`;
  const [id, port] = [`${service}-${number}`, 10_000 + (number % 50_000)];
  const check = newCheck({
    ...{ id: `service:${id}`, name: `Service '${service}' check`, type: "http" },
    ...{ target: `http://127.0.0.1:${port}/health`, intervalMs: 10_000 },
    ...{ status: "passing", output: "200 OK" },
  });
  const meta = [
    ["version", `1.${number % 7}.0`],
    ["team", `team-${number % 10}`],
  ] as const;
  return newRegistration({ service, id, port, tags: ["production", "v1"], meta, checks: [check] });
}

export function registering(node: string, registration: Registration): RegistryCommand {
  return { kind: "register-instance", node, registration, replaces: "", keepsChecks: false };
}

function definitionOf(name: string): ConstructorParameters<typeof Registry>[0]["definition"] {
  return { name, address: "127.0.0.1", meta: [], gossipName: name, session: `session-${name}` };
}

/** The whole registry of an agent, with its copy. Its checks pass without connecting to anything. */
export function startRegistryOf(name: string, link: RegistryLink): Registry {
  return new Registry({
    ...{ definition: definitionOf(name), link, leadership: undefined, timers: TIMERS },
    declared: () => NOTHING,
    witness: { rumours: () => [], tell: () => {} },
    probe: async () => ({ status: "passing", output: "200 OK" }),
    logger: silentLogger,
  });
}

const NOTHING: readonly Registration[] = [];

/** To the members, an agent like any other. It keeps no copy, so that one process has room for hundreds. */
export class LeanAgent {
  readonly name: string;
  readonly link: RegistryLink;
  /** Up to which it has read the feed. */
  index = 0;
  /** Those that the leader has taken. */
  renewals = 0;
  #isStopped = false;
  #reading: object | undefined;

  constructor(name: string, members: Members) {
    this.name = name;
    this.link = linkTo(members);
  }

  async start(): Promise<void> {
    const definition = { ...definitionOf(this.name), owner: "" };
    await this.link.write({ kind: "claim-node", definition, ifVersion: 0 });
    void this.#keepRenewing();
  }

  /** Reads the feed from this index on, and throws the pages away. */
  async follow(cluster: string, index: number): Promise<void> {
    const reading = {};
    this.#reading = reading;
    let position: FeedPosition = { cluster, cursor: { index, seenIndex: index, from: undefined } };
    while (this.#reading === reading) {
      const answer = await this.link.read(position).catch(() => sleep(100));
      if (answer === undefined) continue;
      position = { cluster, cursor: answer.page.next };
      this.index = Math.max(this.index, answer.page.head?.index ?? 0);
    }
  }

  unfollow(): void {
    this.#reading = undefined;
  }

  stop(): void {
    this.#isStopped = true;
    this.unfollow();
    this.link.close();
  }

  async #keepRenewing(): Promise<void> {
    await sleep(Math.random() * RENEW_EVERY_MS);
    while (!this.#isStopped) {
      const renewed = this.link.renew(this.name).then(() => this.renewals++);
      await Promise.allSettled([renewed, sleep(RENEW_EVERY_MS)]);
    }
  }
}
