/** Voters ping each other while the log grows, and a leader that limps hands over to a quicker one. */
import { readHandOver, readStateLevel, STATE_LEVEL } from "@caucus/kv";
import { isJoint, type Member, type MemberKey, memberOf, type TransferOutcome } from "@caucus/raft";
import type { HandOverNote, VoterPace } from "../../admin/admin-reports.ts";
import { askMember } from "../../admin/ask-member.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { MemberContext, MemberJob } from "../member-job.ts";
import { judgeLeader, nextDoublings, type PaceView } from "./hand-over-rules.ts";
import { RoundTrips } from "./round-trips.ts";

/** The interval varies, so that pings don't keep step with the period of a processor's quota. */
const PING_EVERY_MS = { least: 1_500, spread: 500 };
const PING_LIMITS = { beginWithinMs: 5_000, timeoutMs: 5_000 };
/** For so long a leader must limp before it hands over, and again after a transfer that has failed. */
const LIMPING_MS_MIN = 10_000;
const FIRST_PAUSE_MS = 600_000;
/**
 * Only the successor can show that a hand-over was futile. Any later leader waits for this share of the
 * pause, which still slows the hand-overs down if successors fail again and again.
 */
const LATER_LEADER_PAUSE_SHARE = 1 / 20;
/** A voter does not take over if its log lags by so much more than a round trip, or a write of its disk takes so long. */
const LAG_MS_MAX = 500;
const DISK_WAIT_MS_MAX = 100;
/** The use of the processor is that of so many intervals, like the round trips. */
const USES_MAX = 7;

export interface LeaderMonitorParts extends MemberContext {
  readonly runtime?: Runtime;
  readonly config?: { readonly handOverPauseMs?: number | undefined };
  readonly clocks: { readonly errorMs: number };
}

export class LeaderMonitor implements MemberJob {
  warning: string | undefined;
  readonly #parts: LeaderMonitorParts;
  readonly #trips = new RoundTrips();
  #uses: readonly { atMs: number; processorMs: number; activeMs: number }[] = [];
  #limpsSinceMs: number | undefined;
  /** The last hand-over, and the term of its successor. */
  #last = { doublings: 0, atMs: Number.NEGATIVE_INFINITY, term: 0 };
  /** The term of the leader that an operator has chosen. */
  #chosenTerm = 0;

  constructor(parts: LeaderMonitorParts) {
    this.#parts = parts;
  }

  async run(): Promise<void> {
    const { clock, raft, rest, runtime, signal } = this.#parts;
    for (let seen = 0; runtime?.processorUse !== undefined && !signal.aborted; ) {
      const { appliedIndex } = raft.driver.view();
      const isMeasuring = appliedIndex !== seen && this.#others().length > 0;
      seen = appliedIndex;
      const uses = isMeasuring
        ? [...this.#uses, { atMs: clock.monotonicMs(), ...runtime.processorUse() }]
        : [];
      this.#uses = uses.slice(-USES_MAX);
      // A single entry at rest causes no pings.
      if (uses.length > 1) this.#pingAll({});
      await this.#judge();
      await rest(PING_EVERY_MS.least + PING_EVERY_MS.spread * runtime.rng.next());
    }
  }

  /** Answers a ping. Every voter is told of a hand-over, so that the pause outlasts an election. */
  answer({ chosenTerm, doublings }: HandOverNote): VoterPace {
    const { clock, clocks, raft, space } = this.#parts;
    const nowMs = clock.monotonicMs();
    this.#chosenTerm = chosenTerm ?? this.#chosenTerm;
    if (doublings !== undefined)
      this.#last = { doublings, atMs: nowMs, term: raft.driver.view().term };
    const { diskWaitMs, lag } = raft.status();
    const hasGoodDisk = diskWaitMs < DISK_WAIT_MS_MAX && (space?.reading.state ?? "ok") === "ok";
    const isFit =
      hasGoodDisk && clocks.errorMs === 0 && lag.isCaughtUp && !raft.driver.isApplyingLongEntry();
    return { roundTrips: this.#trips.own(nowMs), isFit };
  }

  /** N275: call this after an operator's transfer. */
  respectTransfer(): void {
    this.#chosenTerm = this.#parts.raft.driver.view().term;
    if (!this.#parts.signal.aborted) this.#pingAll({ chosenTerm: this.#chosenTerm });
  }

  /** Empty unless this is one of at least three voters: two need each other alike. */
  #others(): readonly Member[] {
    const { raft, runtime, self, state } = this.#parts;
    const { members, voters } = raft.configuration();
    if (voters.length < 3 || !voters.includes(self.key) || !runtime?.processorUse) return [];
    if (readStateLevel(state) < STATE_LEVEL.zones) return [];
    return members.filter(({ key }) => key !== self.key && voters.includes(key));
  }

  #pingAll(note: HandOverNote): void {
    const { calls, clock } = this.#parts;
    const others = this.#others();
    this.#trips.retain(others.map(({ key }) => key));
    for (const member of others) {
      const askedMs = clock.monotonicMs();
      void askMember(calls, member, "ping-voter", { key: member.key, ...note }, PING_LIMITS)
        .catch(() => undefined)
        .then((answer) => {
          const atMs = clock.monotonicMs();
          const tookMs = answer ? atMs - askedMs : PING_LIMITS.timeoutMs;
          this.#trips.add(member.key, { atMs, tookMs, pace: answer?.result });
        });
    }
  }

  /** Undefined unless this node leads, and could hand over now. */
  #view(nowMs: number): PaceView | undefined {
    const { raft, self } = this.#parts;
    const [first, last] = [this.#uses[0], this.#uses.at(-1)];
    if (first === undefined || last === undefined || first === last) return undefined;
    const { configuration, role } = raft.status();
    if (role !== "leader" || isJoint(configuration) || raft.driver.isApplyingLongEntry())
      return undefined;
    return {
      self: self.key,
      voters: configuration.voters,
      paces: this.#trips.others(nowMs).set(self.key, this.answer({})),
      processorShare: (last.processorMs - first.processorMs) / (last.atMs - first.atMs),
      activeShare: (last.activeMs - first.activeMs) / (last.atMs - first.atMs),
    };
  }

  async #judge(): Promise<void> {
    const { clock, config, raft } = this.#parts;
    const nowMs = clock.monotonicMs();
    const view = this.#view(nowMs);
    const { ownMs = 0, quicker = [] } = view ? judgeLeader(view) : {};
    const fit = quicker.find(({ key }) => view?.paces.get(key)?.isFit && !this.#lags(key, ownMs));
    const best = fit ?? quicker[0];
    this.#limpsSinceMs = best && (this.#limpsSinceMs ?? nowMs);
    this.warning = undefined;
    if (best === undefined || nowMs - (this.#limpsSinceMs ?? nowMs) < LIMPING_MS_MIN) return;
    const label = memberOf(raft.configuration(), best.key)?.label;
    const reason = `this leader takes ${Math.round(ownMs)} ms to reach a majority, and node ${label} takes ${Math.ceil(best.majorityMs)} ms`;
    const share = raft.driver.view().term === this.#last.term ? 1 : LATER_LEADER_PAUSE_SHARE;
    const doublings = nextDoublings(
      { ...this.#last, agoMs: nowMs - this.#last.atMs },
      share * (config?.handOverPauseMs ?? FIRST_PAUSE_MS),
    );
    const objection = this.#objection(fit !== undefined, doublings === undefined);
    if (objection === undefined) await this.#handOver(best.key, reason, { doublings });
    else
      this.warning = `${reason}: it is far away, or starved of processor time. It goes on leading, because ${objection}`;
  }

  #lags(key: MemberKey, roundTripMs: number): boolean {
    const peer = this.#parts.raft.status().peers.find((each) => each.key === key);
    return peer?.progress !== "replicate" || peer.lagMs > roundTripMs + LAG_MS_MAX;
  }

  #objection(hasFitVoter: boolean, isPausing: boolean): string | undefined {
    const { raft, state } = this.#parts;
    if (!readHandOver(state)) return "the policy has turned hand-overs off";
    if (raft.driver.view().term === this.#chosenTerm) return "an operator has chosen it";
    if (isPausing) return "the last hand-over was too recent";
    return hasFitVoter ? undefined : "each quicker voter lags, or has a bad disk or clock";
  }

  async #handOver(to: MemberKey, reason: string, note: HandOverNote): Promise<void> {
    const { logger, raft, signal, sleep } = this.#parts;
    const { term } = raft.driver.view();
    logger.warn("handing over leadership to a quicker voter", { reason });
    await new Promise<TransferOutcome>((resolve) => raft.driver.transferLeadership(to, resolve));
    this.#limpsSinceMs = undefined;
    // A slow leader may give a transfer up, and hear only later that it has succeeded.
    if (raft.driver.view().term === term) await sleep(2 * raft.electionTimeoutMs);
    if (signal.aborted || raft.driver.view().term === term) return;
    this.answer(note);
    this.#pingAll(note);
  }
}
