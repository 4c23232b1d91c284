import type { EngineName } from "../ports.ts";
import type { FenceStep } from "../storage-write.ts";
import type { DatabaseHandle } from "./engine.ts";
import type { PackedWrites } from "./write-encoder.ts";

/** Start parameters of the writer thread. */
export interface WriterStart {
  /** Handle of the database, which the main thread has opened and owns. */
  readonly handle: DatabaseHandle;
  readonly engine: EngineName;
  readonly fencePath: string;
  /** Whether an engine's own fsync can leave a commit in the drive's cache. */
  readonly hasWeakSync: boolean;
  readonly bufferBytes: number;
  /** The memory of a `WriterMailbox`. The reply to a request from there is only its `durationMs`. */
  readonly mailbox: SharedArrayBuffer;
}

/** The thread commits all requests that wait as one group. */
export interface GroupWriteRequest extends PackedWrites {
  readonly kind: "write";
  /** Number of the write. */
  readonly last: number;
  readonly synced: boolean;
  readonly fence: FenceStep | undefined;
}

export type WriterRequest =
  | GroupWriteRequest
  | { readonly kind: "reclaim"; readonly bufferBytes: number }
  | { readonly kind: "close" };

export type WriterReply =
  /** All writes up to number `last` can be read. If `durable`, they are also on disk. */
  | {
      readonly kind: "written";
      readonly last: number;
      readonly durable: boolean;
      /** Duration of the write to the database, including its fsync. */
      readonly durationMs: number;
      /** Buffers of the requests, for later ones. */
      readonly spent?: readonly ArrayBuffer[];
    }
  /** Nothing in the group counts as durable, and the thread accepts no more writes. */
  | { readonly kind: "failed"; readonly message: string };

/**
 * Combines the fence steps of two consecutive writes, as if a single write did the work of both.
 */
export function combineFenceSteps(
  first: FenceStep | undefined,
  second: FenceStep | undefined,
): FenceStep | undefined {
  if (first === undefined) return second;
  if (second === undefined) return first;
  const { keep } = first;
  const lower = keep === undefined || (second.keep?.index ?? Infinity) < keep.index;
  return {
    // Together, the two writes keep the existing log only up to the lower of their positions.
    keep: lower ? second.keep : keep,
    tip: second.tip,
    hardStateChanged: first.hardStateChanged || second.hardStateChanged,
  };
}
