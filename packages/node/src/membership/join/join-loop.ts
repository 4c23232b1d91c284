import { assertNever, CaucusError } from "@caucus/base";
import { isVoter, memberOf } from "@caucus/raft";
import { removalAdvice } from "../../replica/node-status.ts";
import type { MemberContext } from "../../upkeep/member-job.ts";
import { readIntention, writeIntention } from "./intention.ts";
import type { Joiner } from "./joiner.ts";

const ASK_EVERY_MS = 500;

/**
 * A member that has had no leader for this long, in ms, asks whether it was removed. Only the
 * leader can answer that.
 */
const LEADERLESS_MS = 3_000;

export interface JoinLoopParts extends MemberContext {
  readonly joiner: Joiner;
  /** Called once this member knows of its removal. */
  readonly removed: () => void;
}

/**
 * Asks the cluster for what this member still needs. After joining, it needs to become a voter.
 * After moving, it needs to have its new address recorded. A restarted voter asks to be confirmed
 * once, so that the leader can notice if its disk has gone back in time. The member keeps asking
 * until this is done, even across restarts (N20).
 *
 * A member that was removed while it was cut off learns of its removal here (N28). Its process
 * keeps running, like that of a leader that has removed itself. If the process ended, a supervisor
 * would restart it again and again (N48).
 */
export class JoinLoop {
  readonly #parts: JoinLoopParts;
  #open: string | undefined;
  #isRemoved = false;
  #isConfirmed = false;
  /** When this node last knew a leader. */
  #ledMs: number;

  constructor(parts: JoinLoopParts) {
    this.#parts = parts;
    this.#ledMs = parts.clock.monotonicMs();
  }

  /**
   * The request that the cluster has not granted yet, as a sentence for `/readyz`; undefined if
   * none.
   */
  get open(): string | undefined {
    return this.#open;
  }

  /** Whether the cluster has permanently removed this member. It then asks for nothing more. */
  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /**
   * Resolves when the node stops or has been removed.
   * @throws CaucusError `conflict` if the leader refuses the request
   */
  async run(): Promise<void> {
    const { clock, rest, routing, signal, sleep } = this.#parts;
    while (!signal.aborted && !this.#isRemoved) {
      if (this.#knowsRemoval()) this.#removed();
      else if (await this.#isFulfilled()) {
        this.#open = undefined;
        if (routing.route.kind !== "none") {
          await rest(ASK_EVERY_MS);
          this.#ledMs = clock.monotonicMs();
          continue;
        }
        if (this.#isLeaderless()) await this.#ask();
      } else if (this.#hasSomethingToAsk()) {
        await this.#ask();
      }
      await sleep(ASK_EVERY_MS);
    }
  }

  #knowsRemoval(): boolean {
    const { raft, self } = this.#parts;
    const { configuration, isConfigurationCommitted } = raft.status();
    return isConfigurationCommitted && configuration.removed.includes(self.key);
  }

  #removed(): void {
    const { logger, self } = this.#parts;
    this.#isRemoved = true;
    this.#open = undefined;
    logger.warn(removalAdvice(self.label));
    this.#parts.removed();
  }

  #isLeaderless(): boolean {
    return this.#parts.clock.monotonicMs() - this.#ledMs >= LEADERLESS_MS;
  }

  async #isFulfilled(): Promise<boolean> {
    const { identity, logger, raft, self } = this.#parts;
    const { configuration, isConfigurationCommitted } = raft.status();
    // An uncommitted change may still be replaced in the log.
    const isVoting = isConfigurationCommitted && isVoter(configuration, self.key);
    if (!raft.isRecorded()) return false;
    if (!this.#wantsVote()) return this.#isConfirmed || !isVoting;
    if (!isVoting) return false;
    await writeIntention(identity, undefined);
    logger.info("became a voter", { label: self.label });
    return true;
  }

  /**
   * Whether this member has a reason to ask. While the log does not name this member, the only
   * possible reason is that it still wants to become a voter after joining.
   */
  #hasSomethingToAsk(): boolean {
    const { raft, self } = this.#parts;
    return this.#wantsVote() || memberOf(raft.configuration(), self.key) !== undefined;
  }

  #isDiscovered(): boolean {
    const intention = readIntention(this.#parts.identity);
    return intention?.kind === "joining" && intention.nominated === true;
  }

  #wantsVote(): boolean {
    return readIntention(this.#parts.identity)?.kind === "joining";
  }

  async #ask(): Promise<void> {
    const { joiner, raft } = this.#parts;
    const isForMore = this.#wantsVote() || !raft.isRecorded();
    const answer = await joiner.ask(raft.cluster, this.#addresses(), this.#isDiscovered());
    switch (answer.kind) {
      case "member":
        this.#open = undefined;
        this.#isConfirmed = true;
        return;
      case "other-version":
        this.#open = answer.message;
        return;
      case "wait":
        this.#open = undefined;
        if (!isForMore) return;
        this.#open = `the cluster has not yet granted the request of this node: ${answer.message}`;
        return;
      case "removed":
        this.#removed();
        return;
      case "refused":
        throw new CaucusError(
          "conflict",
          `cluster ${raft.cluster} refuses this node: ${answer.message}`,
          {
            reason: "refused_by_cluster",
          },
        );
      default:
        assertNever(answer);
    }
  }

  /**
   * The addresses to ask: first the leader's, then those of the other members, most recently
   * reachable first. If this node leads, only its own.
   */
  #addresses(): readonly string[] {
    const { raft, routing, self, transport } = this.#parts;
    const { route } = routing;
    if (route.kind === "self") return [self.rpcAddress];
    const others = raft
      .configuration()
      .members.filter((member) => member.key !== self.key)
      .sort((a, b) => transport.silentMs(a.key) - transport.silentMs(b.key));
    if (others.length === 0) return this.#addressesOfStrangers();
    const addresses = others.map((member) => raft.addressOf(member));
    return route.kind === "other" ? [route.leader.rpcAddress, ...addresses] : addresses;
  }

  /**
   * The addresses to ask while the log names no other member. All members may have moved, so these
   * are the nodes that claim membership in gossip, followed by the listed addresses.
   */
  #addressesOfStrangers(): readonly string[] {
    const { gossip, join, raft } = this.#parts;
    const members = gossip().filter(({ cluster, isLive }) => isLive && cluster === raft.cluster);
    return [...members.flatMap(({ rpcAddress }) => rpcAddress ?? []), ...join];
  }
}
