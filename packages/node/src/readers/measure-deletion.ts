import { type Steps, takeSteps } from "@caucus/base";
import { estimateDeletion, type KeyRange, SpaceMeter, type StateReader } from "@caucus/kv";
import type { ReadTask } from "../runtime/readers.ts";

/** In `heldBytes`: some hundred keys. */
const STEP_WORK_BYTES: number = 256 * 1024;

/** The disk space that deleting a range takes before it frees any. */
export const MEASURE_DELETION: ReadTask<KeyRange, number> = {
  module: import.meta.url,
  name: "MEASURE_DELETION",
  *run(state: StateReader, { from, to }) {
    const meter = new SpaceMeter(Number.POSITIVE_INFINITY, true);
    const steps: Steps<void> = estimateDeletion(state, { kind: "delete-range", from, to }, meter);
    while (!takeSteps(steps, STEP_WORK_BYTES).isDone) yield;
    return meter.bytes;
  },
};
