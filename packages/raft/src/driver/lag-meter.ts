import type { LogIndex } from "../core/identity.ts";
import { CatchUp, type Watermark } from "../core/replication/catch-up.ts";

/** How far this node's applied state lags behind what the cluster has committed. */
export interface Lag {
  /**
   * Number of entries that are committed, as far as the leader has reported, but not
   * yet applied on this node.
   */
  readonly entries: number;
  /**
   * How many entries the lag shrinks by per second; negative if it grows. Undefined until measured.
   */
  readonly closingPerSecond: number | undefined;
  /**
   * Whether everything that was committed two election timeouts ago is applied on this node, or only
   * waits for a long entry that the node began while it was caught up.
   */
  readonly isCaughtUp: boolean;
  /** Whether a leader has reported within two election timeouts. If not, the figures are outdated. */
  readonly isLeaderHeard: boolean;
}

/** Minimum time over which the pace is measured, in ms. */
const PACE_MS = 2_000;
/** Long entries excuse a state of at most this age, in ms, or a slow member could fall behind for ever. */
const EXCUSED_MS_MAX = 300_000;

export class LagMeter {
  readonly #ageMsMax: number;
  readonly #catchUp: CatchUp = new CatchUp();
  /** The same, but entries that are excused count as applied. */
  readonly #excusedCatchUp: CatchUp = new CatchUp();
  #isExcused = false;
  #entries = 0;
  #heardMs: number = Number.NEGATIVE_INFINITY;
  #paceFrom: { readonly entries: number; readonly atMs: number } | undefined;
  #closingPerSecond: number | undefined;

  constructor(electionTimeoutMs: number) {
    this.#ageMsMax = 2 * electionTimeoutMs;
  }

  /**
   * Call this whenever an argument may have changed. The entries up to `delayedIndex` wait for a long
   * entry. That delays all members alike, so it puts none behind the others.
   */
  observe(watermark: Watermark | undefined, appliedIndex: LogIndex, delayedIndex?: LogIndex): void {
    if (watermark === undefined) return;
    this.#catchUp.observe(watermark, appliedIndex);
    this.#isExcused =
      delayedIndex !== undefined &&
      this.#catchUp.ageMs(watermark.atMs) <= (this.#isExcused ? EXCUSED_MS_MAX : this.#ageMsMax);
    this.#excusedCatchUp.observe(watermark, (this.#isExcused && delayedIndex) || appliedIndex);
    this.#entries = Math.max(0, watermark.index - appliedIndex);
    this.#heardMs = watermark.atMs;
    this.#measurePace(watermark.atMs);
  }

  lag(nowMs: number): Lag {
    return {
      entries: this.#entries,
      closingPerSecond: this.#closingPerSecond,
      isCaughtUp:
        Math.min(this.#catchUp.ageMs(nowMs), this.#excusedCatchUp.ageMs(nowMs)) <= this.#ageMsMax,
      isLeaderHeard: nowMs - this.#heardMs <= this.#ageMsMax,
    };
  }

  #measurePace(nowMs: number): void {
    const from = this.#paceFrom;
    const entries = this.#entries;
    if (from !== undefined && nowMs - from.atMs < PACE_MS) return;
    this.#paceFrom = { entries, atMs: nowMs };
    if (from === undefined) return;
    this.#closingPerSecond = Math.round(((from.entries - entries) * 1_000) / (nowMs - from.atMs));
  }
}
