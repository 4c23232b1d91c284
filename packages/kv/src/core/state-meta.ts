import { APPLIED_KEY, CONFIGURATION_KEY, COUNTERS_KEY } from "../model/key-layout.ts";
import type {
  AppliedPosition,
  StateCounters,
  StoredConfiguration,
} from "../model/state-records.ts";
import type { PointReader } from "../model/state-store.ts";
import { CONFIGURATION_RECORD, countersIn, POSITION_RECORD } from "../wire/state-codec.ts";
import { PendingState } from "./pending-state.ts";

const NO_POSITION: AppliedPosition = { index: 0, term: 0 };
const NO_CONFIGURATION: StoredConfiguration = { index: 0, data: new Uint8Array(0) };

/**
 * Throws DecodeError if the record is damaged or has a newer format, like all readers in this file.
 */
export function readCounters(reader: PointReader): StateCounters {
  return reader instanceof PendingState ? reader.counters : countersIn(reader.get(COUNTERS_KEY));
}

export function readAppliedPosition(reader: PointReader): AppliedPosition {
  const bytes = reader.get(APPLIED_KEY);
  return bytes === undefined ? NO_POSITION : POSITION_RECORD.decode(bytes);
}

/** Records the position. Must be part of the same atomic write as the effects of the entry. */
export function writeAppliedPosition(state: PendingState, position: AppliedPosition): void {
  state.put(APPLIED_KEY, POSITION_RECORD.encode(position));
}

export function readStoredConfiguration(reader: PointReader): StoredConfiguration {
  const bytes = reader.get(CONFIGURATION_KEY);
  return bytes === undefined ? NO_CONFIGURATION : CONFIGURATION_RECORD.decode(bytes);
}

export function writeStoredConfiguration(
  state: PendingState,
  configuration: StoredConfiguration,
): void {
  state.put(CONFIGURATION_KEY, CONFIGURATION_RECORD.encode(configuration));
}
