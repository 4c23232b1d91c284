/** Measures the lag of the event loop by timers that fire anyway. A timer of its own would wake the process. */

/** A busy member fires a hundred timers a second, so these cover the usual interval between scrapes. */
const SAMPLES_MAX = 8_192;

/** Undefined until somebody asks, so a node that nobody scrapes keeps none. */
let samples: number[] | undefined;
let noted = 0;

/** Call this when a timer fires, with the time of `performance.now` at which it was due. */
export function noteLag(dueMs: number): void {
  if (samples !== undefined)
    samples[noted++ % SAMPLES_MAX] = Math.max(0, performance.now() - dueMs);
}

/** The newest lags since the last call, in ms and in ascending order. */
export function takeLags(): number[] {
  const taken = samples ?? [];
  [samples, noted] = [[], 0];
  return taken.sort((a, b) => a - b);
}
