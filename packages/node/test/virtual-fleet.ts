/** The gossip of members and agents in virtual time, with a day of 300 s and a short grace of 20 s. */
import assert from "node:assert/strict";
import { type Chitchat, type ChitchatOptions, chitchatIdKey } from "@caucus/chitchat";
import { VirtualCluster } from "@caucus/chitchat/testing";
import { advertisedCluster, RESERVED_PREFIX, SERVES_KEY } from "../src/gossip/advertisement.ts";
import { FORGOTTEN_NODES_MAX, RETENTION_POLICY } from "../src/gossip/retention-policy.ts";

export const DAY_MS = 300_000;
export const SHORT_GRACE_MS = 20_000;
export const CLUSTER: string = "c".repeat(32);

type Options = Partial<ChitchatOptions>;

export class VirtualFleet {
  readonly cluster: VirtualCluster;
  readonly running: Map<number, Chitchat> = new Map();
  #generation = 100n;

  constructor(options: Options = {}) {
    this.cluster = new VirtualCluster(1, {
      gossipIntervalMs: 1_000,
      initialIntervalMs: 1_000,
      deadNodeGraceMs: DAY_MS,
      forgottenNodesMax: FORGOTTEN_NODES_MAX,
      retention: { ...RETENTION_POLICY, shortGraceMs: SHORT_GRACE_MS },
      ...options,
    });
  }

  /** Kills the node that runs at this index, if any, and starts an agent there. */
  async agent(index: number, options: Options = {}): Promise<Chitchat> {
    await this.kill(index);
    const own = { generationId: this.#generation++, keyValues: { [SERVES_KEY]: CLUSTER } };
    const node = await this.cluster.start(index, { ...own, ...options });
    this.running.set(index, node);
    return node;
  }

  member(index: number, options: Options = {}, hasCluster = true): Promise<Chitchat> {
    const cluster = hasCluster ? advertisedCluster(CLUSTER) : {};
    const keyValues = { [`${RESERVED_PREFIX}id`]: String(index + 1), ...cluster };
    return this.agent(index, { keyValues, ...options });
  }

  async kill(index: number): Promise<void> {
    await this.running.get(index)?.close();
    this.running.delete(index);
  }

  run(ms: number): void {
    this.cluster.time.runFor(ms);
  }
}

export function knows(node: Chitchat, { id }: Chitchat): boolean {
  return node.nodeStates().some((state) => chitchatIdKey(state.id) === chitchatIdKey(id));
}

export function assertAllLive(nodes: readonly Chitchat[]): void {
  for (const node of nodes) {
    const live = new Set(node.liveNodes().map(chitchatIdKey));
    for (const { id } of nodes) {
      assert.ok(live.has(chitchatIdKey(id)), `${node.id.nodeId} does not see ${id.nodeId}`);
    }
  }
}

/**
 * Beside three members, replaces each agent ten times a day under a new name and address, and restarts
 * one more every 6 s. `agents` must be a multiple of 5. Returns the size of the largest table.
 */
export async function churn(agents: number, days: number): Promise<number> {
  const fleet = new VirtualFleet();
  for (const index of [0, 1, 2]) await fleet.member(index);
  let next = 4;
  while (next < 4 + agents) await fleet.agent(next++);
  let largest = 0;
  for (let nowMs = 0; nowMs < days * DAY_MS; nowMs += 6_000) {
    const older = new Set(fleet.running.values());
    const looping = await fleet.agent(3);
    for (let count = 0; count < agents / 5; count++) {
      await fleet.kill(next - agents);
      await fleet.agent(next++);
      fleet.run(DAY_MS / 10 / agents);
    }
    const nodes = [...fleet.running.values()];
    assertAllLive(nodes.filter((node) => older.has(node)));
    assert.ok(nodes.slice(0, 3).every((member) => knows(member, looping)));
    largest = Math.max(largest, ...nodes.map((node) => node.nodeStates().length));
    // At this scale, the dead stay for longer than an agent runs.
    assert.ok(largest <= 3 * nodes.length, `${largest} entries after ${nowMs} ms`);
  }
  fleet.run(3 * SHORT_GRACE_MS);
  for (const node of fleet.running.values()) assert.equal(node.nodeStates().length, agents + 4);
  return largest;
}
