import { SPACE_KEY } from "../../model/key-layout.ts";
import type { PointReader } from "../../model/state-store.ts";
import { recordCodec, struct, VARINT } from "../../wire/field-codec.ts";
import type { PendingState } from "../pending-state.ts";

interface SpaceUse {
  /** The sum over all deletions that had a stamp. It never falls. */
  readonly spentBytes: number;
  /** The revision of the last deletion that has compacted the history; 0 if none has. */
  readonly compactingRevision: number;
}

const SPACE_RECORD = recordCodec(
  "use of disk space",
  struct<SpaceUse>({ spentBytes: VARINT, compactingRevision: VARINT }),
);

export function readSpaceUse(reader: PointReader): SpaceUse {
  const bytes = reader.get(SPACE_KEY);
  return bytes ? SPACE_RECORD.decode(bytes) : { spentBytes: 0, compactingRevision: 0 };
}

/** Only a deletion that compacts the history names its revision. */
export function spendSpace(state: PendingState, bytes: number, revision?: number): void {
  const before = readSpaceUse(state);
  const spentBytes = before.spentBytes + bytes;
  const compactingRevision = revision ?? before.compactingRevision;
  state.put(SPACE_KEY, SPACE_RECORD.encode({ spentBytes, compactingRevision }));
}
