/** H260: how much of its caches and budgets this process may use now (docs/design/overload.md#the-guard). */
import { FULL_MEMORY_MB, MEMORY, MEMORY_MB_MIN } from "./memory-sizes.ts";

const MIB = 1_024 * 1_024;

let share = 1;
let hasSeenLarge = false;
const caches = new Set<() => void>();

/** The part of a size that may be used now. That is all of it, unless the process is near its limit. */
export function guarded(bytes: number): number {
  return bytes * share;
}

/** Until `ended`, calls `shrink` whenever the share falls. */
export function onMemoryShort(shrink: () => void, ended: AbortSignal): void {
  caches.add(shrink);
  ended.addEventListener("abort", () => caches.delete(shrink));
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
export function setMemoryShare(next: number): void {
  const hasFallen = next < share;
  share = next;
  if (hasFallen) for (const shrink of caches) shrink();
}

/** H261: of a response that can't be streamed. With its records and garbage, it takes up to four times as much. */
export function wholeResponseBytesMax(): number {
  if (MEMORY.sum === 0) return Number.POSITIVE_INFINITY;
  return Math.floor(32 + Math.max(0, MEMORY.sum / 1_000_000 - MEMORY_MB_MIN.member) / 4) * MIB;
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
