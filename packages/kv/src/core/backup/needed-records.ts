import {
  parseVersionKey,
  recordKind,
  userKey,
  userKeyOfLargeValue,
} from "../../model/key-layout.ts";
import { isInside, type KeyRange } from "../../model/key-range.ts";

/** Whether a record is needed to read the keys of a range, their history, and the sessions that hold them. */
export function isNeededToRead(range: KeyRange, stateKey: Uint8Array): boolean {
  const kind = recordKind(stateKey);
  if (kind === "data") return isInside(range, userKey(stateKey));
  if (kind === "version") return isInside(range, parseVersionKey(stateKey).key);
  if (kind === "largeValue") return isInside(range, userKeyOfLargeValue(stateKey));
  // Finishing an open deletion can end a lease, which its owner's holdings count.
  return kind === "events" || kind === "meta" || kind === "lease" || kind === "holdings";
}
