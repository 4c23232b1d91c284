/**
 * Makes a first state of the keys and leases of another store. The keys keep their revisions and
 * versions, so that the conditions and locks of its clients mean what they meant there. No command
 * could do that, and the state has no history, so `restoreState` must follow.
 */

import { finishSteps } from "@caucus/base";
import type { Command } from "../../model/command.ts";
import { dataKey, largeValueKey } from "../../model/key-layout.ts";
import type { GrantLease } from "../../model/lease-command.ts";
import type { KeyEntry } from "../../model/record.ts";
import { KNOWN_STATE_LEVEL } from "../../model/state-level.ts";
import { encodeRecord } from "../../wire/record-codec.ts";
import { execute, validateCommand } from "../commands.ts";
import { newHistory } from "../history/compaction.ts";
import { SMALL_VALUE_BYTES } from "../keys/key-records.ts";
import { LEASE_KEYS_MAX, RANGE_KEY_BYTES_MAX } from "../keys/reach.ts";
import { AttachmentChanges } from "../leases/attachment-changes.ts";
import { LEASES_MAX } from "../leases/execute-leases.ts";
import { claimedLock, enqueue } from "../locks/lock-queue.ts";
import type { PendingState } from "../pending-state.ts";

type ImportedLease = Omit<GrantLease, "kind">;

interface Claim {
  readonly key: Uint8Array;
  readonly lease: bigint;
  readonly revision: number;
}

/** Check everything first. Then call `begin`, `putKeys` for all keys, and `queueClaims`. */
export class ImportedState {
  readonly #claims: Claim[] = [];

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

  /** `state` is empty, and no key was written after `revision`. */
  begin(state: PendingState, revision: number, leases: readonly ImportedLease[]): void {
    const history = newHistory(revision);
    state.counters = { ...state.counters, level: KNOWN_STATE_LEVEL, revision, history };
    for (const { lease, ttlMs } of leases) {
      const command = { kind: "grant-lease", lease, ttlMs } as const;
      state.counters = execute(state, state.counters, command).counters;
    }
  }

  putKeys(state: PendingState, entries: readonly KeyEntry[]): void {
    const attachments = new AttachmentChanges(state, KNOWN_STATE_LEVEL);
    for (const { key, record } of entries) {
      const { createRevision, lease, modRevision, value } = record;
      const isLarge = value.length > SMALL_VALUE_BYTES;
      if (isLarge) state.put(largeValueKey(modRevision, key), value);
      state.put(dataKey(key), encodeRecord(record, isLarge));
      if (lease !== 0n) attachments.move(key, 0n, lease);
      // A copy, because a view would keep the whole page in memory.
      if (claimedLock(key, lease) !== undefined)
        this.#claims.push({ key: Uint8Array.from(key), lease, revision: createRevision });
    }
    finishSteps(attachments.finish());
  }

  /** K71: keys arrive in the order of their names, and claims wait in that of their creation. */
  queueClaims(state: PendingState): void {
    this.#claims.sort((a, b) => a.revision - b.revision);
    for (const { key, lease, revision } of this.#claims) enqueue(state, key, lease, revision);
  }
}

/** Executes a command on services or rights in a state that has begun. Returns why it can't, if so. */
export function importCommand(state: PendingState, command: Command): string | undefined {
  const problem = validateCommand(command);
  if (problem !== undefined) return problem;
  const { counters, result } = execute(state, state.counters, command);
  state.counters = counters;
  return result.kind === "refused" ? result.message : undefined;
}
