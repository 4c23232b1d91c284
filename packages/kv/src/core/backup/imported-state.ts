/**
 * Makes a first state of the keys and leases of another store. The keys keep their revisions and
 * versions, so that the conditions and locks of its clients mean what they meant there. No command
 * could do that, and the state has no history, so `restoreState` must follow.
 */

import { latin1 } from "@caucus/base";
import type { Command } from "../../model/command.ts";
import { attachmentKey, dataKey, largeValueKey } from "../../model/key-layout.ts";
import type { GrantLease } from "../../model/lease-command.ts";
import type { KeyEntry, KeyRecord, RecordHead } from "../../model/record.ts";
import { KNOWN_STATE_LEVEL } from "../../model/state-level.ts";
import { decodeStoredRecord, encodeRecord } from "../../wire/record-codec.ts";
import { execute, validateCommand } from "../commands.ts";
import { newHistory } from "../history/compaction.ts";
import { SMALL_VALUE_BYTES } from "../keys/key-records.ts";
import { LEASE_KEYS_MAX, RANGE_KEY_BYTES_MAX } from "../keys/reach.ts";
import { LEASES_MAX } from "../leases/execute-leases.ts";
import { readLease, writeLease } from "../leases/lease-records.ts";
import { claimedLock, enqueue } from "../locks/lock-queue.ts";
import { newerContentOf } from "../newer-content.ts";
import type { PendingState } from "../pending-state.ts";

type ImportedLease = Omit<GrantLease, "kind">;

interface Claim {
  readonly key: Uint8Array;
  readonly lease: bigint;
  readonly revision: number;
}

interface Held {
  keys: number;
  bytes: number;
}

/** Check everything first. Then call `begin`, `putKeys` for all keys, and `queueClaims`. */
export class ImportedState {
  readonly #claims = new Map<string, Claim>();
  readonly #held = new Map<bigint, Held>();

  /** The state level that `begin` sets. */
  level: number = KNOWN_STATE_LEVEL;

  /** Why a state can't have this key. */
  static keyProblem({ key, record }: KeyEntry): string | undefined {
    return validateCommand({ kind: "put", key, value: record.value });
  }

  /** Why a state can't have this lease, with so many keys of so many bytes together. */
  static leaseProblem(lease: ImportedLease, keys: number, keyBytes: number): string | undefined {
    if (keys > LEASE_KEYS_MAX) return `it must have at most ${LEASE_KEYS_MAX} keys, not ${keys}`;
    if (keyBytes > RANGE_KEY_BYTES_MAX)
      return `its keys must have at most ${RANGE_KEY_BYTES_MAX} bytes together, not ${keyBytes}`;
    return validateCommand({ kind: "grant-lease", lease: lease.lease, ttlMs: lease.ttlMs });
  }

  static countProblem(leases: number): string | undefined {
    if (leases <= LEASES_MAX) return undefined;
    return `there must be at most ${LEASES_MAX} leases, not ${leases}`;
  }

  /** `state` has nothing but keys, and none was written after `revision`. */
  begin(state: PendingState, revision: number, leases: readonly ImportedLease[]): void {
    const history = newHistory(revision);
    state.counters = { ...state.counters, level: this.level, revision, history };
    for (const { lease, ttlMs } of leases) {
      const command = { kind: "grant-lease", lease, ttlMs } as const;
      state.counters = execute(state, state.counters, command).counters;
    }
  }

  putKeys(state: PendingState, entries: readonly KeyEntry[]): void {
    for (const { key, record } of entries) this.changeKey(state, key, record);
  }

  /** Without a record, deletes the key. Returns what the key had before. `begin` may come later. */
  changeKey(
    state: PendingState,
    key: Uint8Array,
    record: KeyRecord | undefined,
  ): RecordHead | undefined {
    const stored = state.get(dataKey(key));
    const before = stored && decodeStoredRecord(stored);
    if (before !== undefined) {
      if (before.value === undefined) state.delete(largeValueKey(before.modRevision, key));
      if (record === undefined) state.delete(dataKey(key));
      this.#attach(state, key, before, -1);
    }
    if (record !== undefined) {
      const isLarge = record.value.length > SMALL_VALUE_BYTES;
      if (isLarge) state.put(largeValueKey(record.modRevision, key), record.value);
      state.put(dataKey(key), encodeRecord(record, isLarge));
      this.#attach(state, key, record, 1);
    }
    return before;
  }

  /** The keys of each lease that has any, and under 0 those without one. */
  get held(): ReadonlyMap<bigint, Readonly<Held>> {
    return this.#held;
  }

  /**
   * Tells the leases of their keys. K71: keys arrive in the order of their names, and claims wait in that
   * of their creation.
   */
  queueClaims(state: PendingState): void {
    for (const [lease, { bytes: keyBytes, keys }] of this.#held) {
      const record = readLease(state, lease);
      if (record !== undefined) writeLease(state, lease, { ...record, keys, keyBytes });
    }
    const claims = [...this.#claims.values()].sort((a, b) => a.revision - b.revision);
    for (const { key, lease, revision } of claims) enqueue(state, key, lease, revision);
  }

  #attach(state: PendingState, key: Uint8Array, head: RecordHead, by: 1 | -1): void {
    const { createRevision: revision, lease } = head;
    const held = this.#held.get(lease) ?? { keys: 0, bytes: 0 };
    held.keys += by;
    held.bytes += by * key.length;
    if (held.keys > 0) this.#held.set(lease, held);
    else this.#held.delete(lease);
    if (lease === 0n) return;
    if (by > 0) state.put(attachmentKey(lease, key), new Uint8Array(0));
    else state.delete(attachmentKey(lease, key));
    if (claimedLock(key, lease) === undefined) return;
    // A copy, because a view would keep the whole page in memory.
    if (by > 0) this.#claims.set(latin1(key), { key: Uint8Array.from(key), lease, revision });
    else this.#claims.delete(latin1(key));
  }
}

/** Executes a command on services or rights in a state that has begun. Returns why it can't, if so. */
export function importCommand(state: PendingState, command: Command): string | undefined {
  const problem = validateCommand(command, state.counters.level);
  if (problem !== undefined) return problem;
  // In a running cluster, the format of a command keeps such content out of an older state.
  const newer = newerContentOf(command);
  if (newer !== undefined && newer.level > state.counters.level)
    return `${newer.what} needs state level ${newer.level}`;
  const { counters, result } = execute(state, state.counters, command);
  state.counters = counters;
  return result.kind === "refused" ? result.message : undefined;
}
