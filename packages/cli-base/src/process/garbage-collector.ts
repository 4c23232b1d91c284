import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import {
  guarded,
  MEMORY,
  MEMORY_MB_MIN,
  memorySizes,
  READER_YOUNG_GENERATION_MB,
  setMemory,
} from "@caucus/base";

/**
 * How far the heap may grow from one full collection to the next. After a quiet spell, V8 chooses so
 * little that a burst of writes spends a quarter of its processor time on them.
 */
const HEAP_GROWTH_PERCENT = 150;

/** That of Node.js 26. Another may lack a flag, and would print an error. */
export const IS_KNOWN_V8: boolean = process.versions.v8.startsWith("14.");

/** V8 counts a young generation as three semi-spaces. It lowers this for a thread with a smaller limit. */
const THREAD_SEMI_SPACE_MB = READER_YOUNG_GENERATION_MB / 3;

/** Suits V8's garbage collector to a process that moves many bytes. With a lower `share`, all threads collect sooner. */
export function tuneCollector(share = 1): void {
  const part = Math.max(share, 1 / 4);
  setFlagsFromString(`--heap-growing-percent=${Math.round(part * HEAP_GROWTH_PERCENT)}`);
}

/** V8 would keep 32 MB of the pages of dead strings and arrays, where no buffer can use them. */
export function poolNoLargePages(): void {
  if (IS_KNOWN_V8) setFlagsFromString("--no-large-page-pool");
}

/**
 * Keeps the young generation within its share, unless the user has told V8 its size. V8 reads that
 * maximum only before any script runs, but that of Node.js 26 reads the factor each time that it grows.
 */
export function limitYoungGeneration(nodeOptions: string | undefined, ended: AbortSignal): void {
  const isChosen = /semi.space/.test(`${process.execArgv} ${nodeOptions}`);
  if (isChosen || !IS_KNOWN_V8) return;
  // The factor also holds for threads, so those that start later begin with their whole young generation.
  setFlagsFromString(`--min-semi-space-size=${THREAD_SEMI_SPACE_MB}`);
  let factor = 2;
  const adjust = (): void => {
    const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
    const halfBytes = (young?.space_used_size ?? 0) + (young?.space_available_size ?? 0);
    // It shrinks when the node is idle or nearly full, and must then be allowed to grow again.
    const bytesMax = MEMORY.youngGeneration / (guarded(1) === 0 ? 4 : 1);
    const wanted = 4 * halfBytes <= bytesMax ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  };
  const collections = new PerformanceObserver(adjust);
  collections.observe({ type: "gc" });
  ended.addEventListener("abort", () => collections.disconnect());
  adjust();
}

/** For a command that opens a database, and needs none of a node's caches. */
export async function withLeastMemory<Result>(
  nodeOptions: string | undefined,
  work: () => Promise<Result>,
): Promise<Result> {
  const [before, ending] = [{ ...MEMORY }, new AbortController()];
  setMemory(memorySizes(MEMORY_MB_MIN.agent));
  tuneCollector();
  limitYoungGeneration(nodeOptions, ending.signal);
  try {
    return await work();
  } finally {
    ending.abort();
    setMemory(before);
  }
}
