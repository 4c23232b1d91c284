/** Phi accrual failure detector: judges a node's silence by its previous heartbeat intervals. */
import type { ChitchatConfig } from "./chitchat-config.ts";

/** The mean starts as if this many initial intervals had been observed. */
const PRIOR_WEIGHT = 5;

export type FailureDetectorConfig = Pick<
  ChitchatConfig,
  "phiThreshold" | "samplingWindowSize" | "maxIntervalMs" | "initialIntervalMs" | "deadNodeGraceMs"
>;

/** The latest intervals between the heartbeats of one node. */
class SamplingWindow {
  readonly #intervals: number[] = [];
  #next = 0;
  #sum = 0;
  #lastMs: number | undefined;

  report(nowMs: number, config: FailureDetectorConfig): void {
    const last = this.#lastMs;
    this.#lastMs = nowMs;
    if (last === undefined || nowMs - last > config.maxIntervalMs) return;
    const interval = (nowMs - last) / 1_000;
    this.#sum += interval - (this.#intervals[this.#next] ?? 0);
    this.#intervals[this.#next] = interval;
    this.#next = (this.#next + 1) % config.samplingWindowSize;
  }

  /**
   * Drops the intervals but keeps the time of the last heartbeat. If the silence was short, a
   * single heartbeat then makes the node live again.
   */
  clear(): void {
    this.#intervals.length = 0;
    this.#next = 0;
    this.#sum = 0;
  }

  get lastMs(): number | undefined {
    return this.#lastMs;
  }

  phi(nowMs: number, initialIntervalMs: number): number | undefined {
    if (this.#lastMs === undefined || this.#intervals.length === 0) return undefined;
    const weight = this.#intervals.length + PRIOR_WEIGHT;
    const mean = (this.#sum + (PRIOR_WEIGHT * initialIntervalMs) / 1_000) / weight;
    return (nowMs - this.#lastMs) / 1_000 / mean;
  }
}

/**
 * Sorts nodes into live and dead, by id key. Every node evaluated so far is in exactly one of the
 * two sets.
 */
export class FailureDetector {
  readonly #config: FailureDetectorConfig;
  readonly #windows = new Map<string, SamplingWindow>();
  readonly #live = new Set<string>();
  /** The dead nodes, with the time at which each was first found dead. */
  readonly #dead = new Map<string, number>();

  constructor(config: FailureDetectorConfig) {
    this.#config = config;
  }

  live(): IterableIterator<string> {
    return this.#live.values();
  }

  get liveCount(): number {
    return this.#live.size;
  }

  dead(): IterableIterator<string> {
    return this.#dead.keys();
  }

  isLive(key: string): boolean {
    return this.#live.has(key);
  }

  isDead(key: string): boolean {
    return this.#dead.has(key);
  }

  /** @internal When the node was found dead; undefined if it is not dead. */
  deadSinceMs(key: string): number | undefined {
    return this.#dead.get(key);
  }

  /** @internal Whether the heartbeat of the node has ever risen. */
  hasHeard(key: string): boolean {
    return this.#windows.has(key);
  }

  /** Records a heartbeat that is higher than the one known before. */
  reportHeartbeat(key: string, nowMs: number): void {
    let window = this.#windows.get(key);
    if (window === undefined) {
      window = new SamplingWindow();
      this.#windows.set(key, window);
    }
    window.report(nowMs, this.#config);
  }

  /** Since its last heartbeat; 0 if it has had none. */
  silenceMs(key: string, nowMs: number): number {
    return nowMs - (this.#windows.get(key)?.lastMs ?? nowMs);
  }

  /**
   * Returns how long the node has been silent, in units of its mean heartbeat interval. Undefined
   * until two heartbeats have arrived.
   */
  phi(key: string, nowMs: number): number | undefined {
    return this.#windows.get(key)?.phi(nowMs, this.#config.initialIntervalMs);
  }

  /**
   * Decides whether a node is live. If `hasLeft` is true, the node is dead, whatever its heartbeats
   * say.
   */
  evaluate(key: string, nowMs: number, hasLeft = false): "up" | "down" | "same" {
    const phi = this.phi(key, nowMs);
    if (phi !== undefined && phi <= this.#config.phiThreshold && !hasLeft) {
      this.#dead.delete(key);
      if (this.#live.has(key)) return "same";
      this.#live.add(key);
      return "up";
    }
    const wasLive = this.#live.delete(key);
    if (!this.#dead.has(key)) this.#dead.set(key, nowMs);
    this.#windows.get(key)?.clear();
    return wasLive ? "down" : "same";
  }

  /**
   * Whether the node has been dead for more than half of the grace period. Such a node is no longer
   * passed on.
   */
  isScheduledForDeletion(key: string, nowMs: number): boolean {
    const sinceMs = this.#dead.get(key);
    return sinceMs !== undefined && sinceMs + this.#config.deadNodeGraceMs / 2 < nowMs;
  }

  /** Removes and returns nodes that were dead for the whole grace period. */
  collect(nowMs: number): string[] {
    const collected: string[] = [];
    for (const [key, sinceMs] of this.#dead) {
      if (nowMs >= sinceMs + this.#config.deadNodeGraceMs) collected.push(key);
    }
    for (const key of collected) this.remove(key);
    return collected;
  }

  remove(key: string): void {
    this.#windows.delete(key);
    this.#live.delete(key);
    this.#dead.delete(key);
  }
}
