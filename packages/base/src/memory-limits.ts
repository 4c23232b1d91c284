/** H261: the limits of what no budget bounds. They scale with the memory of the process. */
import { freeMemoryBytes, guarded } from "./memory-pressure.ts";
import { FULL_MEMORY_MB, MEMORY, MEMORY_MB_MIN } from "./memory-sizes.ts";

const MIB = 1_024 * 1_024;

/** H261: how much of a limit is granted now to what was not open before. */
export function grantedOf(limit: number): number {
  if (guarded(1) > 0) return limit;
  return Math.ceil(limit / (freeMemoryBytes() >= MEMORY.sum / 8 ? 4 : 32));
}

/**
 * H261: a node that is nearly full takes no more of something than it had before, or than it grants now. It takes no
 * fewer, because a client of Consul loses its lock when its next blocking query fails.
 */
export class Ceiling {
  /** About the most that were open of late. Many end together, and then come again. */
  #recent = 0;

  /** The limit for one more, while so many are `open`. */
  forNext(open: number, limit: number): number {
    const granted = grantedOf(limit);
    if (open < granted) this.#recent = Math.max(open + 1, this.#recent - (guarded(1) > 0 ? 1 : 0));
    return Math.min(limit, Math.max(granted, this.#recent));
  }
}

/** H261: of a response that can't be streamed. With its records and garbage, it takes up to four times as much. */
export function wholeResponseBytesMax(): number {
  if (MEMORY.sum === 0) return Number.POSITIVE_INFINITY;
  return Math.floor(32 + Math.max(0, MEMORY.sum / 1_000_000 - MEMORY_MB_MIN.member) / 4) * MIB;
}

/** H261: what fits now of such a response. It is never less than a quarter of the limit. */
export function wholeResponseBytesNow(): number {
  const max = wholeResponseBytesMax();
  return guarded(1) > 0 ? max : Math.max(max / 4, Math.floor(freeMemoryBytes() / 4));
}

/** H261: for a port whose connections carry many calls. Streams leave a third of them to other calls. */
export function openCallsMax(full: number): number {
  return Math.min(full, 1.5 * lastingRequestsMax());
}

/** H261: how many streams and waiting requests may be open. One takes up to 20 kB, with its connection. */
export function lastingRequestsMax(): number {
  const sumMb = MEMORY.sum / 1_000_000;
  if (sumMb === 0 || sumMb >= FULL_MEMORY_MB) return Number.POSITIVE_INFINITY;
  return 4_096 + 32 * Math.max(0, sumMb - MEMORY_MB_MIN.member);
}
