/**
 * K113: a record that was written below state level 3 holds its value, however large. Changing its key
 * copies it into the history, so a small command could write a gigabyte.
 */
import { VALUE_BYTES_MAX } from "../../model/command.ts";
import { dataKey } from "../../model/key-layout.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { PendingState } from "../pending-state.ts";

const REPLACED_BYTES_MAX: number = 64 * 1024 * 1024;

/** Returns why one command can't change all these keys, or undefined if it can. */
export function objectionToReplacing(
  state: PendingState,
  level: number,
  operations: readonly { readonly key: Uint8Array }[],
): string | undefined {
  // A few keys can't reach the limit, and need not be read for it.
  if (
    level < STATE_LEVEL.limitedReach ||
    operations.length * 2 * VALUE_BYTES_MAX <= REPLACED_BYTES_MAX
  )
    return undefined;
  let bytes = 0;
  for (const { key } of operations) {
    bytes += state.get(dataKey(key))?.length ?? 0;
    if (bytes > REPLACED_BYTES_MAX) {
      return `the values that are replaced or deleted must have at most ${REPLACED_BYTES_MAX} bytes together; nothing was executed`;
    }
  }
  return undefined;
}
