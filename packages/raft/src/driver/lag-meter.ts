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
  /** Whether everything that was committed two election timeouts ago is applied on this node. */
  readonly isCaughtUp: boolean;
  /** Whether a leader has reported within two election timeouts. If not, the figures are outdated. */
  readonly isLeaderHeard: boolean;
}

/** Minimum time over which the pace is measured, in ms. */
const PACE_MS = 2_000;

export class LagMeter {
  readonly #ageMsMax: number;
  readonly #catchUp: CatchUp = new CatchUp();
  #entries = 0;
  #heardMs: number = Number.NEGATIVE_INFINITY;
  #paceFrom: { readonly entries: number; readonly atMs: number } | undefined;
  #closingPerSecond: number | undefined;

  constructor(electionTimeoutMs: number) {
    this.#ageMsMax = 2 * electionTimeoutMs;
  }

  /** Call this whenever either argument may have changed. */
  observe(watermark: Watermark | undefined, appliedIndex: LogIndex): void {
    if (watermark === undefined) return;
    this.#catchUp.observe(watermark, appliedIndex);
    this.#entries = Math.max(0, watermark.index - appliedIndex);
    this.#heardMs = watermark.atMs;
    this.#measurePace(watermark.atMs);
  }

  lag(nowMs: number): Lag {
    return {
      entries: this.#entries,
      closingPerSecond: this.#closingPerSecond,
      isCaughtUp: this.#catchUp.ageMs(nowMs) <= this.#ageMsMax,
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
