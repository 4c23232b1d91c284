import type { MemberKey } from "@caucus/raft";
import type { RoundTrip, VoterPace } from "../../admin/admin-reports.ts";

/** The median of so many pings passes over a handshake or a collection of garbage. */
const SAMPLES_MAX = 7;
const SAMPLES_MIN = 3;
const SAMPLE_AGE_MS_MAX = 30_000;
const PACE_AGE_MS_MAX = 10_000;

interface Ping {
  readonly atMs: number;
  readonly tookMs: number;
  /** Undefined if there was no answer. */
  readonly pace: VoterPace | undefined;
}

/** The latest pings of one voter to the others, and what those have answered. */
export class RoundTrips {
  readonly #pings = new Map<MemberKey, readonly Ping[]>();

  add(key: MemberKey, ping: Ping): void {
    this.#pings.set(key, [...(this.#pings.get(key) ?? []), ping].slice(-SAMPLES_MAX));
  }

  retain(keys: readonly MemberKey[]): void {
    for (const key of this.#pings.keys()) if (!keys.includes(key)) this.#pings.delete(key);
  }

  own(nowMs: number): readonly RoundTrip[] {
    return [...this.#pings].flatMap(([key, pings]) => {
      const times = pings
        .filter(({ atMs }) => nowMs - atMs < SAMPLE_AGE_MS_MAX)
        .map(({ tookMs }) => tookMs)
        .sort((a, b) => a - b);
      if (times.length < SAMPLES_MIN) return [];
      return { key, medianMs: times[times.length >> 1] as number, leastMs: Math.min(...times) };
    });
  }

  others(nowMs: number): Map<MemberKey, VoterPace> {
    const paces = new Map<MemberKey, VoterPace>();
    for (const [key, pings] of this.#pings)
      for (const { atMs, pace } of pings)
        if (pace && nowMs - atMs < PACE_AGE_MS_MAX) paces.set(key, pace);
    return paces;
  }
}
