import { extraCacheBytes, type Logger, MEMORY, setMemory } from "@caucus/base";
import { guardMemory, guardWarnings } from "@caucus/cli-base/process";
import { cgroupLimitMb } from "./machine/cgroup-limit.ts";

/** A pod or a unit can be resized while it runs. */
const LOOK_EVERY_MS = 5_000;

/**
 * H260: until `ended`, keeps this process within its sum, or within the kernel's limit while that is lower. It never
 * goes above the sum, because V8 has sized its heap for that, nor below the `leastMb` that a node needs.
 */
export function followMemoryLimit(
  leastMb: number,
  logger: Logger,
  ended: AbortSignal,
  limitMb: () => number | undefined = cgroupLimitMb,
): void {
  const atStart = { ...MEMORY };
  let guard: AbortController | undefined;
  const look = (): void => {
    const enforcedMb = Math.max(limitMb() ?? Infinity, leastMb);
    const sumMb = Math.min(atStart.sum / 1_000_000 || Infinity, enforcedMb);
    const sum = sumMb === Infinity ? 0 : sumMb * 1_000_000;
    if (guard !== undefined && sum === MEMORY.sum) return;
    if (guard !== undefined)
      logger.info("the memory limit has changed", { limitMb: sum > 0 ? sumMb : "none" });
    guard?.abort();
    guard = new AbortController();
    // What RocksDB's cache has beyond this is no longer meant to fill.
    const extraCache = Math.min(atStart.extraCache, extraCacheBytes(sumMb));
    setMemory({ ...atStart, sum, extraCache });
    if (sum > 0) guardMemory(sum, guard.signal);
    for (const warning of guardWarnings()) logger.warn(warning);
  };
  look();
  const timer = setInterval(look, LOOK_EVERY_MS).unref();
  ended.addEventListener("abort", () => {
    clearInterval(timer);
    guard?.abort();
  });
}
