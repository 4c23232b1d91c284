/** K129: the time after the end of a session in which nobody can acquire the keys that it held. */
import { CONSUL_LIMITS, type ConsulSession } from "../../model/consul-command.ts";
import { LOCK_DELAY_BOUNDS, lockDelayKey } from "../../model/key-layout.ts";
import { keyAfter } from "../../model/key-range.ts";
import type { PointReader, StateReader } from "../../model/state-store.ts";
import { LOCK_DELAY_RECORD } from "../../wire/consul-codec.ts";
import type { PendingState } from "../pending-state.ts";
import { changeConsulHead, readConsulHead } from "./session-records.ts";

/** Each delay follows an acquisition, and each acquisition looks at so many. So they can't pile up. */
const SWEPT_PER_KEY = 4;
const SCANNED_MAX = 256;

/** Both times are replicated ones. */
export function isDelayed(reader: PointReader, key: Uint8Array, nowMs: number): boolean {
  const bytes = reader.get(lockDelayKey(key));
  return bytes !== undefined && nowMs < LOCK_DELAY_RECORD.decode(bytes);
}

export function lockDelayMsOf({ lockDelayNs }: Pick<ConsulSession, "lockDelayNs">): number {
  return Math.min(Math.ceil(Number(lockDelayNs) / 1e6), CONSUL_LIMITS.lockDelayMs);
}

/** A replicated time by which all delays that have begun until `nowMs` have passed. */
export function lockDelaysEndMs(reader: StateReader, nowMs: number): number {
  const { delays: limit } = readConsulHead(reader);
  if (limit > SCANNED_MAX) return nowMs + CONSUL_LIMITS.lockDelayMs;
  const rows = limit === 0 ? [] : reader.scan({ ...LOCK_DELAY_BOUNDS, limit });
  return Math.max(0, ...rows.map(({ value }) => LOCK_DELAY_RECORD.decode(value)));
}

/** Returns by how many the stored delays have grown. The caller adds that to the head. */
export function delayKey(
  state: PendingState,
  key: Uint8Array,
  session: ConsulSession,
  nowMs: number,
): number {
  const delayMs = lockDelayMsOf(session);
  if (delayMs === 0) return 0;
  const stateKey = lockDelayKey(key);
  const isNew = state.get(stateKey) === undefined;
  state.put(stateKey, LOCK_DELAY_RECORD.encode(nowMs + delayMs));
  return Number(isNew);
}

/** Goes on round all delays, and removes those that have passed. */
export function sweepDelays(state: PendingState, acquiredKeys: number, nowMs: number): void {
  const { delays, sweptKey } = readConsulHead(state);
  const limit = Math.min(delays, SWEPT_PER_KEY * acquiredKeys);
  if (limit === 0) return;
  const rows = state.scan({ from: lockDelayKey(sweptKey), to: LOCK_DELAY_BOUNDS.to, limit });
  const passed = rows.filter(({ value }) => LOCK_DELAY_RECORD.decode(value) <= nowMs);
  for (const { key } of passed) state.delete(key);
  const last = rows[limit - 1];
  changeConsulHead(state, () => ({
    delays: delays - passed.length,
    sweptKey: last === undefined ? new Uint8Array(0) : keyAfter(last.key.subarray(1)),
  }));
}
