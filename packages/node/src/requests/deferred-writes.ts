/** What the node that has received a write does if the state defers its answer because of a large deletion. */
import { assertNever, CaucusError } from "@caucus/base";
import {
  type Command,
  currentRevision,
  type Deferral,
  type ExecutedResult,
  mayBeSliced,
  readStateLevel,
  resultOfDeletion,
  type Slicing,
  STATE_LEVEL,
  THRESHOLDS,
} from "@caucus/kv";
import type { RequestContext } from "../api/request-context.ts";
import { MEASURE_DELETION } from "../readers/measure-deletion.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import { type DeletionWaits, waitedTooLong } from "./deletion-waits.ts";
import { FURTHER_ATTEMPT_MS_MIN } from "./request-deadline.ts";
import type { WriteOutcome } from "./write-reply.ts";

export interface DeferredWriteParts extends Pick<NodeContext, "clock" | "readers" | "state"> {
  readonly deletionWaits: Pick<DeletionWaits, "wait">;
  /** Throws if the node can't serve requests now. */
  readonly require: (outcome?: "not_applied") => unknown;
}

export interface PendingWrite {
  readonly context: RequestContext;
  /** The memory that it keeps while it waits. */
  readonly bytes: number;
  /** No attempt is made after this, except that the time for counting is added. */
  readonly deadlineMs: number;
  /** Until when its range is counted, and it waits for the end of a deletion that it has begun. */
  readonly resultDeadlineMs: number;
  submit(deadlineMs: number, countedBytes?: number): Promise<WriteOutcome>;
}

/** K190: undefined unless the command may delete a large range, and all members can slice it. */
export function slicingOf(
  state: NodeContext["state"],
  command: Command,
  countedBytes: number | undefined,
): Slicing | undefined {
  const isSliced = mayBeSliced(command) && readStateLevel(state) >= STATE_LEVEL.slicedDeletions;
  return isSliced ? { keysMax: THRESHOLDS.unslicedKeysMax, countedBytes } : undefined;
}

/** N351: waits, and sends the write again, until it has a final outcome. Throws like a write. */
export async function concludeDeferred(
  parts: DeferredWriteParts,
  pending: PendingWrite,
  first: WriteOutcome,
): Promise<Exclude<WriteOutcome, { readonly kind: "deferred" }>> {
  let [write, outcome] = [pending, first];
  while (outcome.kind === "deferred") {
    const { deferral, index, term } = outcome;
    switch (deferral.cause) {
      case "begun":
        return { kind: "applied", index, term, result: await awaitResult(parts, write, deferral) };
      case "uncounted": {
        const beganMs = parts.clock.monotonicMs();
        const countedBytes = await countBytes(parts, write, deferral);
        // Consul's clients can't name a timeout, and the default would limit the size of their ranges.
        const laterMs = write.deadlineMs + parts.clock.monotonicMs() - beganMs;
        write = { ...write, deadlineMs: Math.min(laterMs, write.resultDeadlineMs) };
        outcome = await write.submit(write.deadlineMs, countedBytes);
        break;
      }
      case "touches":
        await awaitPassing(parts, write, deferral);
        outcome = await write.submit(write.deadlineMs);
        break;
      default:
        assertNever(deferral.cause);
    }
  }
  return outcome;
}

async function awaitPassing(
  parts: DeferredWriteParts,
  { bytes, context, deadlineMs }: PendingWrite,
  deferral: Deferral,
): Promise<void> {
  const isPassed = await parts.deletionWaits.wait(
    deferral,
    bytes,
    deadlineMs - FURTHER_ATTEMPT_MS_MIN,
  );
  parts.require("not_applied");
  if (!isPassed || !context.isOpen) throw waitedTooLong(deferral, "not_applied");
}

async function awaitResult(
  { deletionWaits, state }: DeferredWriteParts,
  { resultDeadlineMs }: PendingWrite,
  deferral: Deferral,
): Promise<ExecutedResult> {
  const { revision } = deferral;
  const hasEnded = await deletionWaits.wait(deferral, 0, resultDeadlineMs);
  const result = hasEnded ? resultOfDeletion(state, revision) : undefined;
  if (result !== undefined) return result;
  const message = hasEnded
    ? `the deletion has ended with revision ${revision}, but its count is no longer kept`
    : `the deletion has taken revision ${revision} and goes on, but the request could not wait for its end`;
  throw new CaucusError("timeout", message, { outcome: "unknown" });
}

/** K195. The count misses the keys that are put meanwhile. */
function countBytes(
  parts: DeferredWriteParts,
  { context, resultDeadlineMs }: PendingWrite,
  { keys }: Deferral,
): Promise<number> {
  const { clock, readers, state } = parts;
  const check = (): void => {
    parts.require("not_applied");
    if (context.isOpen && clock.monotonicMs() < resultDeadlineMs - FURTHER_ATTEMPT_MS_MIN) return;
    const message =
      "disk space is short, so the keys of a large range are counted first, which took longer than the timeout; nothing was deleted. Give the request a longer timeout";
    throw new CaucusError("timeout", message, { outcome: "not_applied" });
  };
  check();
  return readers.run(MEASURE_DELETION, keys, { state, revision: currentRevision(state), check });
}
