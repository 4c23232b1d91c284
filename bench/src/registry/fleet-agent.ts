import { setTimeout as sleep } from "node:timers/promises";
import { type Agent, createAgent, FleetReader, RegistryLink } from "@caucus/agent";
import {
  FEED_START,
  type FeedPosition,
  FLEET_RENEW_EVERY_MS,
  metaOfFacts,
  nodeNameOf,
} from "@caucus/registry";
import type { NodeSecurity } from "@caucus/security";

/** Older than any version of the rights, so a member answers at once. */
const NO_WAIT = -1;
const START: FeedPosition = { cluster: undefined, cursor: FEED_START };

export interface FleetAccess {
  readonly seeds: readonly string[];
  readonly security: NodeSecurity | undefined;
  readonly token: string | undefined;
}

/**
 * An agent without gossip, with the real pool, relay, calls and reader of the feed. It unpacks no rows
 * and keeps no copy, so that one process can run thousands.
 */
export class FleetAgent {
  readonly name: string;
  readonly link: RegistryLink;
  /** Of the last complete state that it has read. */
  index = 0;
  /** The longest time between two renewals that the leader has taken. */
  longestGapMs = 0;
  readonly #address: string;
  readonly #agent: Agent;
  readonly #reader: FleetReader;
  readonly #token: string | undefined;
  #isStopped = false;

  constructor(number: number, { security, seeds, token }: FleetAccess) {
    this.#address = `10.100.${number >> 8}.${number & 255}`;
    this.name = nodeNameOf("", `${this.#address}:10001`);
    this.#token = token;
    this.#agent = createAgent(seeds, security);
    this.link = new RegistryLink(this.#agent, () => token);
    this.#reader = new FleetReader(this.#agent);
  }

  /** Reads one page, from which it learns the members. Returns the position after it. */
  async connect(from: FeedPosition = START): Promise<FeedPosition> {
    const { cluster, page } = await this.#reader.read(from, NO_WAIT, this.#token);
    return { cluster, cursor: page.next };
  }

  claim(): Promise<number> {
    const { name } = this;
    const meta = metaOfFacts({ version: "0.0.0" });
    const definition = {
      name,
      address: this.#address,
      meta,
      gossipName: name,
      session: name,
      owner: "",
    };
    return this.link.write({ kind: "claim-node", definition, ifVersion: 0 });
  }

  /** Loads the whole registry, and then reads its changes. */
  async follow(): Promise<void> {
    let position: FeedPosition = START;
    for (let rightsVersion = 0; !this.#isStopped; ) {
      const answer = await this.#reader
        .read(position, rightsVersion, this.#token)
        .catch(() => sleep(100));
      if (answer === undefined) continue;
      position = { cluster: answer.cluster, cursor: answer.page.next };
      rightsVersion = Math.max(rightsVersion, answer.rightsVersion);
      this.index = answer.page.head?.index ?? this.index;
    }
  }

  /** With the pauses of a real agent. */
  async keepRenewing(): Promise<void> {
    for (let renewedMs = performance.now(); !this.#isStopped; ) {
      const dueMs = performance.now() + FLEET_RENEW_EVERY_MS;
      const isTaken = await this.link.renew(this.name).then(Boolean, () => false);
      const nowMs = performance.now();
      this.longestGapMs = Math.max(this.longestGapMs, nowMs - renewedMs);
      if (isTaken) renewedMs = nowMs;
      await sleep(isTaken ? Math.max(0, dueMs - nowMs) : 1_000 * (1 + Math.random()));
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.link.close();
    this.#agent.pool.close();
  }
}
