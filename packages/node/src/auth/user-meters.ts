import { CaucusError, type Clock, TokenBuckets } from "@caucus/base";
import type { Permissions } from "@caucus/kv";

/** Beyond this, the bucket that was made first is forgotten, and its user starts afresh. */
const BUCKETS_MAX = 20_000;

const RATES = {
  requestsPerSecond: "requests per second",
  writeBytesPerSecond: "written bytes per second",
} as const;

/** N103: measures each user against those of its limits that hold on one node. */
export class UserMeters {
  readonly #buckets: TokenBuckets;
  readonly #streams = new Map<string, number>();

  constructor(clock: Clock) {
    this.#buckets = new TokenBuckets(BUCKETS_MAX, () => clock.monotonicMs());
  }

  /**
   * A user can save up the allowance of one second. `cost` is asked only if there is a limit.
   * @throws CaucusError `rate_limited`
   */
  spend({ limits, user }: Permissions, rate: keyof typeof RATES, cost: () => number): void {
    const limit = limits[rate];
    if (limit === 0) return;
    const allowance = { perSecond: limit, burst: limit };
    if (this.#buckets.spend(`${rate} ${limit} ${user}`, allowance, cost())) return;
    throw beyond(user, `${limit} ${RATES[rate]}`);
  }

  /**
   * Returns what to call when the stream has ended.
   * @throws CaucusError `rate_limited`
   */
  openStream({ limits, user }: Permissions): () => void {
    const open = this.#streams.get(user) ?? 0;
    if (limits.streams > 0 && open >= limits.streams)
      throw beyond(user, `${limits.streams} streams`);
    this.#streams.set(user, open + 1);
    return () => {
      const left = (this.#streams.get(user) ?? 1) - 1;
      if (left === 0) this.#streams.delete(user);
      else this.#streams.set(user, left);
    };
  }
}

function beyond(user: string, limit: string): CaucusError {
  const message = `${user} has reached its limit of ${limit} on this node`;
  return new CaucusError("rate_limited", message, { outcome: "not_applied", retryAfterSeconds: 1 });
}
