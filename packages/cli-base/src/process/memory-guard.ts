/** H260: keeps a process within its memory (docs/design/overload.md#the-guard). */
import { existsSync, readFileSync } from "node:fs";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import {
  decodeText,
  FULL_MEMORY_MB,
  MEMORY,
  setMemoryShare,
  takeLargeMessages,
} from "@caucus/base";
import { collectGarbage, collectNewBuffersIfDue } from "@caucus/base/garbage";
import { Allocator } from "./allocator.ts";
import { IS_KNOWN_V8, poolNoLargePages, tuneCollector } from "./garbage-collector.ts";
import { hasKoffi } from "./libc.ts";
import { limitSendQueues } from "./send-queues.ts";

const STATUS = "/proc/self/status";
/** The resident pages of Node.js and of the libraries. */
export const PROGRAM_BYTES: number = 76_000_000;
/**
 * Parts of the rest of the limit. The share falls in steps between the first two, and is 0 from the last. What was
 * admitted before that still adds up to 70 MB.
 */
const [FIRST_MARK, SECOND_MARK, LAST_MARK] = [0.45, 0.65, 0.75];
/** Its data may keep a process above the second mark for good, so it has one step left there. */
const STEPS = 8;

/** A process hardly grows faster, so the next look can wait until the first mark could be reached. */
const BYTES_PER_MS = 1_000_000;
const [URGENT_LOOK_MS, LOOK_MS_MIN, LOOK_MS_MAX] = [10, 100, 1_000];
/** Collecting early would cost small requests up to a third, so it lasts only this long after a large message. */
const URGENT_MS = 2_000;

/** Near the limit, so much new garbage is collected at once. V8 would let 64 MB of buffers pile up, and more while it marks. */
const GARBAGE_BYTES = 20_000_000;
/**
 * V8 keeps the pages that its heap no longer needs, where no buffer can use them. Only its most thorough
 * collection gives them back, which takes about three times as long.
 */
const FREE_PAGES_BYTES = 30_000_000;
/**
 * That collection also shrinks the young generation and packs the rest. At the last mark, it runs once this much is to
 * gain, or the young generation has grown to half of its size.
 */
const SPARE_BYTES = 50_000_000;
/** Such a collection stops the process, so a larger heap is left to V8. */
const COLLECTED_HEAP_BYTES_MAX = 200_000_000;

/** The share of caches and budgets for a process that has so much anonymous memory. RocksDB's extra cache is meant to fill. */
export function shareAt(
  usedBytes: number,
  limitBytes: number,
  extraCacheBytes: number = MEMORY.extraCache,
): number {
  const used = (usedBytes - extraCacheBytes) / (limitBytes - PROGRAM_BYTES - extraCacheBytes);
  const steps = Math.ceil((STEPS * (SECOND_MARK - used)) / (SECOND_MARK - FIRST_MARK));
  return used >= LAST_MARK ? 0 : Math.max(1, Math.min(steps, STEPS)) / STEPS;
}

/** Until `ended`. Only Linux tells anonymous memory from the mapped files of LMDB, which it can take back. */
export function guardMemory(limitBytes: number, ended: AbortSignal): void {
  if (!existsSync(STATUS)) return;
  if (limitBytes < FULL_MEMORY_MB * 1_000_000) {
    limitSendQueues(ended);
    poolNoLargePages();
  }
  const [collector, allocator] = [new Collector(), new Allocator()];
  let [share, collectorShare, urgentUntilMs] = [1, 1, 0];
  let timer: NodeJS.Timeout;
  const apply = (next: number, isUrgent: boolean, freeBytes?: number): void => {
    share = next;
    setMemoryShare(share, freeBytes);
    allocator.setThrifty(share < 1);
    const wanted = isUrgent ? share : 1;
    if (wanted !== collectorShare) tuneCollector(wanted);
    collectorShare = wanted;
  };
  const look = (): void => {
    if (collectorShare < 1) collectNewBuffersIfDue();
    if (share < 1) collector.collectIfDue(share === 0, collectorShare < 1);
    else collector.notePeak(heldBytes().pages);
    const [usedBytes, nowMs] = [anonymousBytes(), performance.now()];
    // Trimming takes at most a twentieth of the time, or a fifth at the last mark.
    if (share < 1) allocator.trimIfDue(share > 0 ? 19 : 4, usedBytes);
    if (takeLargeMessages()) urgentUntilMs = nowMs + URGENT_MS;
    const next = shareAt(usedBytes, limitBytes);
    const isUrgent = next === 0 || nowMs < urgentUntilMs;
    apply(next, isUrgent, limitBytes - PROGRAM_BYTES - usedBytes);
    const freeMs = (FIRST_MARK * (limitBytes - PROGRAM_BYTES) - usedBytes) / BYTES_PER_MS;
    const leastMs = isUrgent ? URGENT_LOOK_MS : LOOK_MS_MIN;
    timer = setTimeout(look, Math.max(leastMs, Math.min(freeMs, LOOK_MS_MAX))).unref();
  };
  look();
  ended.addEventListener("abort", () => {
    clearTimeout(timer);
    apply(1, false);
  });
}

/** What the guard lacks in this process, each with its advice. Empty if there is no guard. */
export function guardWarnings(): readonly string[] {
  if (MEMORY.sum === 0 || process.platform !== "linux") return [];
  const ofKoffi = `the memory guard lacks the package koffi, so freed memory and slow clients can take this node beyond its limit; install Caucus with its optional dependencies`;
  const ofV8 = `the memory guard does not know V8 ${process.versions.v8}, so garbage can take this node beyond its limit; use Node.js 26`;
  return [...(hasKoffi() ? [] : [ofKoffi]), ...(IS_KNOWN_V8 ? [] : [ofV8])];
}

export function anonymousBytes(): number {
  return 1_024 * Number(/RssAnon:\s*(\d+)/.exec(decodeText(readFileSync(STATUS)))?.[1] ?? 0);
}

class Collector {
  /** The least that was held since the last collection. */
  #keptBytes = 0;
  /** The most that the heap has had since V8 last gave its free pages back. */
  #heapPeakBytes = 0;
  #nextMs = 0;

  /** The heap may also grow and shrink far from the limit, and its free pages then stay as well. */
  notePeak(pagesBytes: number): void {
    this.#heapPeakBytes = Math.max(this.#heapPeakBytes, pagesBytes);
  }

  /** Collecting takes at most a fifth of the time, or half of it at the last mark. */
  collectIfDue(isAtLastMark: boolean, isUrgent: boolean): void {
    const beganMs = performance.now();
    if (beganMs < this.#nextMs) return;
    const { buffers, heap, pages, spare, young } = heldBytes();
    this.#keptBytes = Math.min(this.#keptBytes, heap + buffers);
    this.notePeak(pages);
    const hasGarbage = isUrgent && heap + buffers >= this.#keptBytes + GARBAGE_BYTES;
    const hasShrunk = pages <= this.#heapPeakBytes - FREE_PAGES_BYTES;
    const isLoose = spare >= SPARE_BYTES || young > MEMORY.youngGeneration / 2;
    const isThorough = hasShrunk || (isAtLastMark && isLoose);
    if (!(hasGarbage || isThorough) || heap > COLLECTED_HEAP_BYTES_MAX) return;
    if (isThorough) {
      collectGarbage({ type: "major", flavor: "last-resort" });
      this.#heapPeakBytes = 0;
    } else collectGarbage({ type: "major" });
    this.#keptBytes = heap + buffers;
    const endedMs = performance.now();
    this.#nextMs = endedMs + (isAtLastMark ? 1 : 4) * (endedMs - beganMs);
  }
}

/** The young generation, which small requests fill all the time, counts only as `spare` and `young`. */
function heldBytes(): Readonly<Record<"heap" | "pages" | "spare" | "young" | "buffers", number>> {
  const { external_memory, total_physical_size, used_heap_size } = getHeapStatistics();
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
  const heap = used_heap_size - (young?.space_used_size ?? 0);
  return {
    heap,
    spare: total_physical_size - heap,
    pages: total_physical_size - (young?.physical_space_size ?? 0),
    young: young?.physical_space_size ?? 0,
    buffers: external_memory,
  };
}
