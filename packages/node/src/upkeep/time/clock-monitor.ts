import { memberOf } from "@caucus/raft";
import type { MemberContext } from "../member-job.ts";
import { type ClockReading, clockErrorMs, VoterClocks } from "./voter-clocks.ts";

const ASK_EVERY_MS = 5_000;
/** Timeout in ms. A slower answer would say too little about the other clock. */
const ANSWER_TIMEOUT_MS = 1_000;
/**
 * How long a leader with a wrong clock waits before it tries again to hand over leadership, in ms.
 */
const HAND_OVER_EVERY_MS = 60_000;

export type ClockMonitorParts = Pick<
  MemberContext,
  "clock" | "identify" | "logger" | "raft" | "self" | "signal" | "sleep"
> & {
  readonly measuredRoundTrip?: MemberContext["measuredRoundTrip"];
};

/** Compares the wall clocks of the voters. */
export class ClockMonitor {
  readonly #parts: ClockMonitorParts;
  readonly #clocks = new VoterClocks();
  #errorMs = 0;
  #handedOverMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ClockMonitorParts) {
    this.#parts = parts;
  }

  /**
   * N60: how far this node's clock is ahead of most voters' clocks (positive) or behind them
   * (negative), in ms; 0 within the tolerance.
   */
  get errorMs(): number {
    return this.#errorMs;
  }

  /** A warning about this node's clock; undefined if the clock is right. */
  get warning(): string | undefined {
    if (this.#errorMs === 0) return undefined;
    const seconds = Math.round(Math.abs(this.#errorMs) / 1_000);
    const where = this.#errorMs > 0 ? "ahead of" : "behind";
    return `the clock of this node is ${seconds} s ${where} those of most voters: correct it, and check the machine's time synchronization`;
  }

  /**
   * N61: the time according to most voters' clocks, in ms since the epoch; 0 if they do not agree.
   */
  dateMs(): number {
    const agreed = this.#agreed();
    if (agreed === undefined) return 0;
    return Math.max(0, Math.floor(agreed.lowMs + this.#parts.clock.monotonicMs()));
  }

  async run(): Promise<void> {
    const { signal, sleep } = this.#parts;
    while (!signal.aborted) {
      await this.#ask();
      this.#compare();
      await sleep(ASK_EVERY_MS);
    }
  }

  async #ask(): Promise<void> {
    const { clock, identify, raft, self } = this.#parts;
    const configuration = raft.configuration();
    const { outgoing, voters } = configuration;
    const others = [...new Set([...voters, ...outgoing])].filter((key) => key !== self.key);
    this.#clocks.retain(others);
    const asked = others.map(async (key) => {
      const member = memberOf(configuration, key);
      if (member === undefined) return;
      const askedMs = clock.monotonicMs();
      const identity = await identify(raft.addressOf(member), ANSWER_TIMEOUT_MS).catch(
        () => undefined,
      );
      // Another node may be using the address now.
      if (identity?.member.key !== key) return;
      this.#parts.measuredRoundTrip?.(member.label, clock.monotonicMs() - askedMs);
      this.#clocks.heard(key, identity.wallMs, askedMs, clock.monotonicMs());
    });
    await Promise.all(asked);
  }

  #compare(): void {
    const { logger } = this.#parts;
    const agreed = this.#agreed();
    const wasWrong = this.#errorMs !== 0;
    this.#errorMs = agreed === undefined ? 0 : clockErrorMs(this.#own(), agreed);
    const { warning } = this;
    if (warning !== undefined && !wasWrong) logger.warn(warning);
    if (warning === undefined && wasWrong) logger.info("the clock of this node is correct again");
    if (warning !== undefined) this.#handOver();
  }

  /**
   * Hands over leadership, because a machine with a wrong clock may have other faults too. The
   * clock itself does no harm from state level 2 on: entries then carry the agreed time.
   */
  #handOver(): void {
    const { clock, logger, raft } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (raft.driver.view().role !== "leader") return;
    if (nowMs - this.#handedOverMs < HAND_OVER_EVERY_MS) return;
    this.#handedOverMs = nowMs;
    raft.driver.transferLeadership(undefined, ({ kind }) =>
      logger.info("tried to hand over leadership, because the clock of this node is wrong", {
        outcome: kind,
      }),
    );
  }

  #agreed(): ClockReading | undefined {
    const { clock, raft, self } = this.#parts;
    return this.#clocks.agreed(raft.configuration(), self.key, this.#own(), clock.monotonicMs());
  }

  #own(): ClockReading {
    const { clock } = this.#parts;
    const offsetMs = clock.wallMs() - clock.monotonicMs();
    return { lowMs: offsetMs, highMs: offsetMs };
  }
}
