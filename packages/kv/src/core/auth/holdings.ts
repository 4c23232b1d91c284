/** Counts the leases and sessions of each user. A user that has neither has no record. */

import type { Holdings } from "../../model/auth-command.ts";
import { holdingsKey } from "../../model/key-layout.ts";
import type { PointReader } from "../../model/state-store.ts";
import { decodeHoldings, encodeHoldings } from "../../wire/quota-codec.ts";
import type { PendingState } from "../pending-state.ts";

export function readHoldings(reader: PointReader, user: string): Holdings {
  const bytes = reader.get(holdingsKey(user));
  return bytes === undefined ? { leases: 0, sessions: 0 } : decodeHoldings(bytes);
}

/** `owner` is empty for what was made without a credential. */
export function changeHoldings(
  state: PendingState,
  owner: string,
  of: keyof Holdings,
  change: 1 | -1,
): void {
  if (owner === "") return;
  const before = readHoldings(state, owner);
  const after = { ...before, [of]: before[of] + change };
  if (after.leases + after.sessions === 0) state.delete(holdingsKey(owner));
  else state.put(holdingsKey(owner), encodeHoldings(after));
}
