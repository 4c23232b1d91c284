/** A large deletion that is carried out in slices (docs/design/deletions.md). Since state level 14. */
import type { KeyRange } from "./key-range.ts";

/** Sent along with a command whose range may be deleted in slices. It is no part of the fingerprint. */
export interface Slicing {
  /** A range of up to so many keys is deleted at once. */
  readonly keysMax: number;
  /** The disk space that the deletion will take, if the sender has counted it. */
  readonly countedBytes: number | undefined;
}

/** The commands that can begin a deletion have different results. A transaction's names its branch. */
export const RESULT_FORMS = ["done", "success", "failure", "consul"] as const;
export type ResultForm = (typeof RESULT_FORMS)[number];

export interface OpenDeletion {
  /** All of its events have this revision. */
  readonly revision: number;
  /** Where its range began. */
  readonly from: Uint8Array;
  /** The part of the range that no slice has passed. It begins with a key that is still stored. */
  readonly rest: KeyRange;
  /** The keys that slices have deleted so far, and the number of the next part of the events. */
  readonly keys: number;
  readonly part: number;
  readonly form: ResultForm;
  /** The request that gets the result. Both are 0 if it belongs to no session. */
  readonly session: number;
  readonly sequence: number;
}

/** Deletes the next keys of the open deletion. Does nothing if none is open. */
export interface ContinueDeletion {
  readonly kind: "continue-deletion";
  readonly keysMax: number;
}

/** No entry may name more keys for one step. */
export const SLICE_KEYS_MAX = 10_000;

export const DEFERRAL_CAUSES = ["touches", "begun", "uncounted"] as const;

/**
 * Why a request has no answer yet.
 * - `touches`: nothing has changed. Ask again once the deletion of `revision` has passed `keys`.
 * - `begun`: the command has begun the deletion of `keys` at `revision`, whose last slice gives the result.
 * - `uncounted`: nothing has changed. Disk space is short, so send the command again with `countedBytes` of `keys`.
 */
export interface Deferral {
  readonly cause: (typeof DEFERRAL_CAUSES)[number];
  readonly revision: number;
  readonly keys: KeyRange;
}
