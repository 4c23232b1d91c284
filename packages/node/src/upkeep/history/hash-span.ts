import type { CaucusError } from "@caucus/base";
import { type HashProgress, HistoryHash, type RevisionSpan, type StateReader } from "@caucus/kv";
import type { NodeContext } from "../../runtime/node-context.ts";
import type { TimeSlices } from "../../runtime/time-slices.ts";

/** Each step is followed by a pause of this many times its duration. */
const PAUSE_PER_STEP = 10;

export interface HashSpanParts extends Pick<NodeContext, "clock" | "signal" | "sleep"> {
  readonly state: StateReader;
  readonly slices: Pick<TimeSlices, "call">;
}

/**
 * Computes the hash of a span of revisions in the background. A turn of the event loop runs at most
 * one step, of a few milliseconds, and all of them take at most a tenth of a core. For a million
 * keys, that takes some minutes. Returns `unfinished` if the node stops meanwhile.
 * @throws CaucusError if the data of this node is damaged
 */
export async function hashSpan(
  { clock, signal, sleep, slices, state }: HashSpanParts,
  span: RevisionSpan,
): Promise<HashProgress> {
  const hash = new HistoryHash(state, span);
  let progress: HashProgress = { kind: "unfinished" };
  let tookMs = 0;
  const step = (): HashProgress => {
    // The node may have stopped before the turn of this step came.
    if (signal.aborted) return progress;
    const beganMs = clock.monotonicMs();
    const next = hash.step();
    tookMs = clock.monotonicMs() - beganMs;
    return next;
  };
  while (progress.kind === "unfinished" && !signal.aborted) {
    progress = await slices.call("long", step).catch(postponed);
    if (progress.kind === "unfinished") await sleep(PAUSE_PER_STEP * tookMs);
  }
  return progress;
}

/** A busy node may refuse the turn of a step, which can then be repeated. */
function postponed(error: CaucusError): HashProgress {
  if (error.code !== "overloaded") throw error;
  return { kind: "unfinished" };
}
