/**
 * Looks for members of other clusters at the listed addresses and in gossip, and finds out which
 * cluster was created by mistake.
 */

import { readOrigins } from "@caucus/kv";
import { type ClusterId, memberOf } from "@caucus/raft";
import type { Identity } from "@caucus/rpc";
import type { MemberContext } from "../../upkeep/member-job.ts";
import { readPromise } from "../join/intention.ts";
import type { YieldTo } from "./ended-clusters.ts";
import { decideRival, describeRestore } from "./rival-rules.ts";

const LOOK_EVERY_MS = 200;
/** How often to ask listed addresses, and to ask a member of another cluster again, in ms. */
const ASK_AGAIN_MS = 5_000;
const CALL_TIMEOUT_MS = 1_000;
/** A warning ends when nobody has confirmed it for this long, in ms. */
const WARNING_MS: number = 3 * ASK_AGAIN_MS;
/** How many members of other clusters are asked at the same time. */
const ASKED_MAX = 3;

export interface ClusterMonitorParts extends MemberContext {
  /** See `GossipService.isLinkedTo`. */
  readonly isLinkedTo: (cluster: string) => boolean;
  readonly yieldTo: YieldTo;
}

export class ClusterMonitor {
  readonly #parts: ClusterMonitorParts & { cluster: ClusterId; isFounder: boolean };
  /** Other clusters found at listed addresses, by address. */
  #listed: ReadonlyMap<string, ClusterId> = new Map();
  #listedMs = Number.NEGATIVE_INFINITY;
  /** When each member of another cluster last answered, by address. Only for members in gossip. */
  #answeredMs: ReadonlyMap<string, number> = new Map();
  #warning: { readonly text: string; readonly untilMs: number } | undefined;

  constructor(parts: ClusterMonitorParts) {
    const isFounder = readPromise(parts.identity)?.asker === parts.self.key;
    this.#parts = { ...parts, cluster: parts.raft.cluster, isFounder };
  }

  /** Names the clusters found at listed addresses, for `/readyz`; undefined if there are none. */
  get otherCluster(): string | undefined {
    if (this.#listed.size === 0) return undefined;
    const found = [...this.#listed].map(([address, cluster]) => `${address} is in ${cluster}`);
    return `there are two clusters: this node is in ${this.#parts.cluster}, but ${found.join(", ")}`;
  }

  /** The clusters from which this one was restored. */
  get origins(): readonly ClusterId[] {
    return readOrigins(this.#parts.state);
  }

  /** Says that a cluster is in sight that was restored from this one, or the other way round. */
  get warning(): string | undefined {
    const { text, untilMs = 0 } = this.#warning ?? {};
    return this.#parts.clock.monotonicMs() < untilMs ? text : undefined;
  }

  async run(): Promise<void> {
    const { clock, join, rest, signal } = this.#parts;
    while (!signal.aborted) {
      await this.#lookAtGossip();
      if (join.length > 0 && clock.monotonicMs() - this.#listedMs >= ASK_AGAIN_MS) {
        await this.#lookAtListed();
      }
      await rest(LOOK_EVERY_MS);
    }
  }

  async #lookAtGossip(): Promise<void> {
    const { cluster, gossip, raft } = this.#parts;
    const live = gossip().filter((member) => member.isLive && !member.isSelf);
    for (const { key = "", rpcAddress, yieldsTo } of live) {
      if (yieldsTo === undefined || rpcAddress === undefined) continue;
      if (memberOf(raft.configuration(), key) === undefined) continue;
      const mate = await this.#identify(rpcAddress);
      // Any node can gossip anything. The yield counts only if the node itself confirms it, as a
      // member of this cluster.
      if (mate?.member.key !== key || mate.cluster !== cluster || !mate.yieldsTo) continue;
      this.#parts.yieldTo(mate.yieldsTo, []);
      return;
    }
    // N74: also ask nodes that yield to this cluster, to learn which cluster has ended.
    const others = live.filter(
      ({ cluster: other, yieldsTo }) => yieldsTo === cluster || (other ?? cluster) !== cluster,
    );
    await this.#lookAt(others.flatMap(({ rpcAddress }) => rpcAddress ?? []));
  }

  /**
   * Evaluates each member's answer separately, because a member that joined late does not know the
   * members that had left by then.
   */
  async #lookAt(addresses: readonly string[]): Promise<void> {
    const { clock, cluster, logger } = this.#parts;
    const nowMs = clock.monotonicMs();
    const isDue = (address: string): boolean =>
      nowMs - (this.#answeredMs.get(address) ?? Number.NEGATIVE_INFINITY) >= ASK_AGAIN_MS;
    const asked = addresses.filter(isDue).slice(0, ASKED_MAX);
    const answers = await Promise.all(asked.map((address) => this.#identify(address)));
    const answeredMs = new Map(
      [...this.#answeredMs].filter(([address]) => addresses.includes(address)),
    );
    for (const [place, answer] of answers.entries()) {
      const other = answer?.cluster;
      // A member that has only just joined does not know the others yet.
      if (answer === undefined || other === undefined || answer.members.length === 0) continue;
      if (other === cluster) continue;
      const address = asked[place] as string;
      if (!answeredMs.has(address)) {
        logger.warn("found another cluster", { cluster, other, at: address });
      }
      answeredMs.set(address, nowMs);
      await this.#decide(other, answer, this.#parts.isLinkedTo(other));
    }
    this.#answeredMs = answeredMs;
  }

  async #lookAtListed(): Promise<void> {
    const { clock, cluster, gossip } = this.#parts;
    // A call may cost a connection. If a member were replaced, gossip would show that or go silent.
    const mates = gossip().filter((node) => node.isLive && node.cluster === cluster);
    const join = this.#parts.join.filter(
      (listed) => !mates.some(({ rpcAddress }) => rpcAddress === listed),
    );
    const answers = await Promise.all(join.map((address) => this.#identify(address)));
    this.#listedMs = clock.monotonicMs();
    const found = new Map<string, ClusterId>();
    for (const [place, answer] of answers.entries()) {
      const other = answer?.cluster;
      if (answer === undefined || other === undefined || other === cluster) continue;
      // A survivor must not take the restored cluster out of service.
      if (!this.origins.includes(other)) found.set(join[place] as string, other);
      await this.#decide(other, answer, true);
    }
    this.#listed = found;
  }

  async #decide(other: ClusterId, answer: Identity, isLinked: boolean): Promise<void> {
    const { clock, cluster, logger } = this.#parts;
    const text = describeRestore({ cluster, origins: this.origins }, answer);
    if (text !== undefined) {
      if (this.warning === undefined) logger.warn(text);
      this.#warning = { text, untilMs: clock.monotonicMs() + WARNING_MS };
      return;
    }
    const view = { ...this.#parts, configuration: this.#parts.raft.configuration(), isLinked };
    const decision = decideRival(view, answer);
    if (decision.kind === "stranger") return;
    if (decision.kind === "ask-holder") {
      const { key, rpcAddress } = decision.holder;
      const holder = await this.#identify(rpcAddress);
      // Two nodes were given the same label, and neither has lost its disk.
      if (holder?.member.key === key) return;
    }
    this.#parts.yieldTo(other, answer.members);
  }

  #identify(address: string): Promise<Identity | undefined> {
    return this.#parts.identify(address, CALL_TIMEOUT_MS).catch(() => undefined);
  }
}
