/** H260: what the guard has last seen of this process (docs/design/overload.md#the-guard). */
import { MEMORY, type MemoryPart } from "./memory-sizes.ts";

let share = 1;
let freeBytes: number = Number.POSITIVE_INFINITY;
let hasSeenLarge = false;
const listeners = new Set<() => void>();

/** The part of a size that may be used now. That is all of it, unless the process is near its limit. */
export function guarded(bytes: number): number {
  return bytes * share;
}

/** What the process can still take, in bytes. */
export function freeMemoryBytes(): number {
  return freeBytes;
}

/** Calls `shrink` whenever the share falls. Returns the function that ends that. */
export function onMemoryShort(shrink: () => void): () => void {
  listeners.add(shrink);
  return () => void listeners.delete(shrink);
}

/** Call this when memory is reserved for a large message, which will leave much garbage. */
export function noteLargeMessage(): void {
  hasSeenLarge = true;
}

/** Whether there was one since the last call. */
export function takeLargeMessages(): boolean {
  const seen = hasSeenLarge;
  hasSeenLarge = false;
  return seen;
}

/** From 0 to 1. */
export function setMemoryShare(next: number, free: number = Number.POSITIVE_INFINITY): void {
  freeBytes = free;
  const hasFallen = next < share;
  share = next;
  if (hasFallen) for (const shrink of listeners) shrink();
}

/** The parts of `MEMORY` that are caches. Each counts the buffers that it keeps alive, and listens to `onMemoryShort`. */
export type Cache = Extract<
  MemoryPart,
  | "logEntries"
  | "readCache"
  | "sparseRanges"
  | "eventIndex"
  | "eventCache"
  | "pages"
  | "cachedAnswers"
>;

/** Without any cache, the same records would be read again and again, which leaves more garbage than this keeps. */
const CACHE_SHARE_MIN: number = 1 / 16;

/** H268: a cache's part of the one allowance for all, in bytes. */
export function allowanceOf(cache: Cache): number {
  return MEMORY[cache] * Math.max(share, CACHE_SHARE_MIN);
}
