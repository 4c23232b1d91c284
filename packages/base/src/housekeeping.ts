/**
 * Each timer that fires by itself wakes an idle process. So work that is in no hurry runs at whole seconds
 * of the monotonic clock, together with the background jobs of a member and the pings of connections.
 */
import { noteLag } from "./loop-lag.ts";

const SECOND_MS = 1_000;

/** The time from `nowMs` to the next multiple of `everyMs`. One that is about to pass counts as past. */
export function untilMultipleMs(everyMs: number, nowMs: number): number {
  const leftMs = everyMs - (nowMs % everyMs);
  return leftMs < everyMs / 10 ? leftMs + everyMs : leftMs;
}

/** Returns the function that ends it. The timer keeps no process alive. */
export function everySecond(run: () => void): () => void {
  let timer: NodeJS.Timeout;
  const plan = (): void => {
    const nowMs = performance.now();
    const delayMs = Math.ceil(untilMultipleMs(SECOND_MS, nowMs));
    timer = setTimeout(() => {
      noteLag(nowMs + delayMs);
      plan();
      run();
    }, delayMs).unref();
  };
  plan();
  return () => clearTimeout(timer);
}
