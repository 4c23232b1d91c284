/** V34: decides when a script may start. It takes no place from another check while it runs. */
import { setTimeout as sleep } from "node:timers/promises";
import type { ProbeResult } from "../core/check-state.ts";
import { argsOf, SCRIPT_INTERVAL_MS_MIN } from "../core/script-checks.ts";
import type { Probe } from "../driver/ports.ts";
import { Lane } from "./lane.ts";

export interface ScriptResult extends ProbeResult {
  /** Resolves once its program no longer exists. */
  readonly gone: Promise<unknown>;
}

/** Never rejects. The signal ends the run, and its result is void then. */
export type RunScript = (
  args: readonly string[],
  timeoutMs: number,
  signal: AbortSignal,
) => Promise<ScriptResult>;

/** Starting a process blocks the node for a moment, so a crowd of scripts starts one by one. */
const BETWEEN_STARTS_MS = 20;
/** On a busy machine, the pause is this many times as long as the start took. */
const PAUSE_FACTOR = 4;
/** How long a script waits for its last run, which has been killed. */
const LAST_RUN_WAIT_MS = 5_000;

const STILL_RUNNING: ProbeResult = {
  status: "critical",
  output: "the last run of the program was killed, but has not ended",
  skipsThresholds: true,
};

/** Leaves the checks that have no command to `other`. */
export function withScripts(other: Probe, run: RunScript): Probe {
  const starts = new Lane(1, BETWEEN_STARTS_MS);
  /** By the id of the check, so that it also holds if a client registers the instance again and again. */
  const lastRuns = new Map<string, Promise<unknown>>();
  return async (check, signal = new AbortController().signal) => {
    const args = argsOf(check);
    if (args === undefined) return await other(check, signal);
    const overdue = sleep(LAST_RUN_WAIT_MS, true, { ref: false });
    if ((await Promise.race([lastRuns.get(check.id), overdue])) === true) return STILL_RUNNING;
    let running: Promise<ScriptResult> | undefined;
    const start = async (): Promise<void> => {
      const beganMs = performance.now();
      running = run(args, check.timeoutMs, signal);
      const pause = sleep(SCRIPT_INTERVAL_MS_MIN, undefined, { ref: false });
      lastRuns.set(check.id, Promise.all([running.then(({ gone }) => gone), pause]));
      await sleep(Math.max(BETWEEN_STARTS_MS, PAUSE_FACTOR * (performance.now() - beganMs)));
    };
    await starts.run(signal, () => {}, start);
    // Nothing has started only if the signal is aborted, and then any result will do.
    return (await running) ?? STILL_RUNNING;
  };
}
