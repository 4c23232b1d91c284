import { putNewest } from "./newest-entries.ts";

export interface Allowance {
  readonly perSecond: number;
  /** How much can be saved up while nothing is spent. */
  readonly burst: number;
}

/** An {@link Allowance} in use. */
export class TokenBucket {
  readonly #allowance: Allowance;
  readonly #nowMs: () => number;
  #left: number;
  #filledMs: number;

  constructor(allowance: Allowance, nowMs: () => number) {
    this.#allowance = allowance;
    this.#nowMs = nowMs;
    this.#left = allowance.burst;
    this.#filledMs = nowMs();
  }

  /**
   * Returns false if nothing is left. Otherwise spends `cost`, even if less than that is left: the
   * balance may become negative.
   */
  spend(cost: number): boolean {
    if (this.#fill() <= 0) return false;
    this.#left -= cost;
    return true;
  }

  /** Spends `cost` only if that much is left. So a burst of 100 pays for exactly 100 calls. */
  spendIfCovered(cost: number): boolean {
    if (this.#fill() < cost) return false;
    this.#left -= cost;
    return true;
  }

  #fill(): number {
    const { burst, perSecond } = this.#allowance;
    const nowMs = this.#nowMs();
    const earned = ((nowMs - this.#filledMs) / 1_000) * perSecond;
    this.#left = Math.min(burst, this.#left + earned);
    this.#filledMs = nowMs;
    return this.#left;
  }
}

/** A {@link TokenBucket} for each key. Beyond `keysMax`, the oldest is forgotten and starts afresh. */
export class TokenBuckets {
  readonly #buckets = new Map<string, TokenBucket>();
  readonly #keysMax: number;
  readonly #nowMs: () => number;

  constructor(keysMax: number, nowMs: () => number) {
    this.#keysMax = keysMax;
    this.#nowMs = nowMs;
  }

  /** Like {@link TokenBucket.spend}. A key keeps the allowance with which it was first used. */
  spend(key: string, allowance: Allowance, cost: number): boolean {
    return this.#bucketOf(key, allowance).spend(cost);
  }

  /** Like {@link TokenBucket.spendIfCovered}. */
  spendIfCovered(key: string, allowance: Allowance, cost: number): boolean {
    return this.#bucketOf(key, allowance).spendIfCovered(cost);
  }

  #bucketOf(key: string, allowance: Allowance): TokenBucket {
    let bucket = this.#buckets.get(key);
    if (bucket === undefined) {
      bucket = new TokenBucket(allowance, this.#nowMs);
      putNewest(this.#buckets, key, bucket, this.#keysMax);
    }
    return bucket;
  }
}
