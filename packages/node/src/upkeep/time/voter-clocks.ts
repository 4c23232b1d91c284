/**
 * What a node knows about the voters' wall clocks, from their answers. Pure. Each clock is stored
 * as its difference from this node's monotonic clock, so that it keeps running while no answers
 * arrive.
 */
import type { Configuration, MemberKey } from "@caucus/raft";

/** Clocks agree if they differ by at most this, in ms. */
export const CLOCK_TOLERANCE_MS = 5_000;
/**
 * A clock that was last heard longer ago than this, in ms, counts as unknown: it may have been
 * reset.
 */
export const CLOCK_FRESH_MS = 15_000;

/** Bounds of the difference between a wall clock and this node's monotonic clock, in ms. */
export interface ClockReading {
  readonly lowMs: number;
  readonly highMs: number;
}

interface HeardReading extends ClockReading {
  readonly heardMs: number;
}

export class VoterClocks {
  readonly #heard = new Map<MemberKey, HeardReading>();

  /**
   * Records that the member answered with `wallMs`, which it read at some moment between `askedMs`
   * and `answeredMs`.
   */
  heard(key: MemberKey, wallMs: number, askedMs: number, answeredMs: number): void {
    const [lowMs, highMs] = [wallMs - answeredMs, wallMs - askedMs];
    this.#heard.set(key, { lowMs, highMs, heardMs: answeredMs });
  }

  /**
   * The median of the voters' clocks if a majority of them agree; never later than the true median.
   * While the voters are changing, both sets must agree, and the earlier median counts. `own` is
   * this node's clock.
   */
  agreed(
    { outgoing, voters }: Pick<Configuration, "outgoing" | "voters">,
    self: MemberKey,
    own: ClockReading,
    nowMs: number,
  ): ClockReading | undefined {
    const readingOf = (key: MemberKey): ClockReading | undefined => {
      if (key === self) return own;
      const heard = this.#heard.get(key);
      return heard !== undefined && nowMs - heard.heardMs <= CLOCK_FRESH_MS ? heard : undefined;
    };
    const sets = outgoing.length === 0 ? [voters] : [voters, outgoing];
    const medians = sets.map((keys) => agreedMedian(keys.map(readingOf)));
    if (medians.includes(undefined)) return undefined;
    return medians.reduce((low, next) => ((next?.lowMs ?? 0) < (low?.lowMs ?? 0) ? next : low));
  }

  /** Forgets the clocks of all members except these. */
  retain(keys: readonly MemberKey[]): void {
    for (const key of this.#heard.keys()) if (!keys.includes(key)) this.#heard.delete(key);
  }
}

/**
 * An unknown clock counts as behind all others, so the result is never later than the true median.
 */
function agreedMedian(readings: readonly (ClockReading | undefined)[]): ClockReading | undefined {
  const known = readings.filter((reading) => reading !== undefined);
  known.sort((a, b) => a.lowMs - b.lowMs);
  const majority = Math.floor(readings.length / 2) + 1;
  const doAgree = known.some(({ lowMs }, place) => {
    const last = known[place + majority - 1];
    return last !== undefined && last.lowMs - lowMs <= CLOCK_TOLERANCE_MS;
  });
  const unknown = readings.length - known.length;
  return doAgree ? known[Math.floor((readings.length - 1) / 2) - unknown] : undefined;
}

/**
 * The minimum by which a clock is ahead of the agreed time (positive) or behind it (negative), in
 * ms; 0 within the tolerance.
 */
export function clockErrorMs(own: ClockReading, agreed: ClockReading): number {
  if (own.lowMs - agreed.highMs > CLOCK_TOLERANCE_MS) return own.lowMs - agreed.highMs;
  if (agreed.lowMs - own.highMs > CLOCK_TOLERANCE_MS) return own.highMs - agreed.lowMs;
  return 0;
}
