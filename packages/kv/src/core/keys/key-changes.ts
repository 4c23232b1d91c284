/**
 * Collects what one command does to users' keys. All of it has one revision, in which each key has
 * at most one event, however often the command writes it: the record that the key had before the
 * command goes into the history, and what the command leaves behind is the event (K37).
 */

import { finishSteps, latin1, type Steps } from "@caucus/base";
import { OLD_VALUE_BYTES_MAX } from "../../model/command.ts";
import { dataKey, eventsKey, largeValueKey, versionKey } from "../../model/key-layout.ts";
import type { KeyEvent, KeyRecord, StoredRecord } from "../../model/record.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import { changeCounters, type StateCounters } from "../../model/state-records.ts";
import { heldBytes } from "../../model/state-store.ts";
import { decodeStoredRecord, encodeEvents, encodeRecord } from "../../wire/record-codec.ts";
import { AttachmentChanges } from "../leases/attachment-changes.ts";
import { dequeue, enqueue } from "../locks/lock-queue.ts";
import type { PendingState } from "../pending-state.ts";
import { SMALL_VALUE_BYTES } from "./key-records.ts";

/** Size limits of one part of the events of a revision. */
const PART_EVENTS_MAX = 1_000;
const PART_BYTES_MAX: number = 64 * 1_024;

/** So many deleted keys are held as objects at most. */
export const PAGE_KEYS = 256;
/** The work of giving a key its event, in `heldBytes`. */
const SETTLED_WORK = 256;

type DeletionKind = Exclude<KeyEvent["kind"], "put">;

interface ChangedKey {
  readonly key: Uint8Array;
  /** What the key had before the command; undefined if it did not exist. */
  readonly before: ReplacedRecord | undefined;
  last: LastChange;
}

/** A record, and its bytes in the state. */
interface ReplacedRecord {
  readonly bytes: Uint8Array;
  readonly record: StoredRecord;
}

/** What the command did last with a key. */
interface LastChange {
  readonly kind: KeyEvent["kind"];
  readonly lease: bigint;
  /** Whether this revision has created the key, perhaps after deleting it. */
  readonly isCreated: boolean;
  /** Whether a large value of this revision is stored. */
  readonly hasLargeValue: boolean;
}

export class KeyChanges {
  readonly #state: PendingState;
  readonly #counters: StateCounters;
  readonly #revision: number;
  /** Whether the state has a history, which begins with state level 3. */
  readonly #hasHistory: boolean;
  /** The keys that have no event yet, by state key as text. */
  #keys: Map<string, ChangedKey> = new Map();
  /** The part of the events that is being filled, and the size of its keys. */
  #events: KeyEvent[] = [];
  #eventKeyBytes = 0;
  #parts = 0;
  /** What the history has grown by. */
  #historyBytes = 0;
  /** Most commands touch no lease. */
  #attachments: AttachmentChanges | undefined;
  /** Whether the command did anything. Without a history, this alone makes a revision. */
  #hasChanged: boolean = false;

  constructor(state: PendingState, counters: StateCounters) {
    this.#state = state;
    this.#counters = counters;
    this.#revision = counters.revision + 1;
    this.#hasHistory = counters.level >= STATE_LEVEL.history;
  }

  /** Call this before changing many keys. Only with a history are all their old records held anyway. */
  prefetch(operations: readonly { readonly key: Uint8Array }[]): void {
    if (this.#hasHistory) this.#state.prefetch(operations, ({ key }) => dataKey(key));
  }

  /** The key dies with `lease`, which must exist; 0 for none. Check `denialOfPuts` first. */
  put(key: Uint8Array, value: Uint8Array, lease = 0n): KeyRecord {
    const stateKey = dataKey(key);
    const text = latin1(stateKey);
    const bytes = this.#state.get(stateKey, text);
    const before = bytes === undefined ? undefined : replaced(bytes);
    const previous = before?.record;
    const record: KeyRecord = {
      value,
      createRevision: previous === undefined ? this.#revision : previous.createRevision,
      modRevision: this.#revision,
      version: previous === undefined ? 1 : previous.version + 1,
      lease,
    };
    const hasLargeValue = this.#hasHistory && value.length > SMALL_VALUE_BYTES;
    const isCreated = record.createRevision === this.#revision;
    this.#change(key, text, before, { kind: "put", lease, isCreated, hasLargeValue });
    if (hasLargeValue) this.#state.put(largeValueKey(this.#revision, key), value);
    this.#state.put(stateKey, encodeRecord(record, hasLargeValue), text);
    return record;
  }

  /** Returns whether the key existed. */
  delete(key: Uint8Array): boolean {
    const before = this.#state.get(dataKey(key));
    if (before === undefined) return false;
    this.#delete(key, before, "delete");
    return true;
  }

  /**
   * Deletes a key whose stored record is known. Only for commands that change no key twice: the history
   * of the keys so far may be written at once, so that any number can follow.
   */
  deleteStored(key: Uint8Array, before: Uint8Array, kind: DeletionKind = "delete"): void {
    this.#delete(key, before, kind);
    if (this.#keys.size < PAGE_KEYS) return;
    this.#settleKeys();
    this.#state.pack();
  }

  /** Writes the history. Returns the counters, with the next revision if any key has changed. */
  finish(): StateCounters {
    return finishSteps(this.finishInSteps());
  }

  *finishInSteps(): Steps<StateCounters> {
    if (!this.#hasHistory) {
      return this.#hasChanged
        ? changeCounters(this.#counters, { revision: this.#revision })
        : this.#counters;
    }
    yield this.#keys.size * SETTLED_WORK;
    this.#settleKeys();
    if (this.#events.length > 0) this.#writeEvents();
    if (this.#parts === 0) return this.#counters;
    const ended = this.#attachments === undefined ? 0 : yield* this.#attachments.finish();
    const { history, leases } = this.#counters;
    const { compactedRevision, revisions, sweptPart, sweptRevision } = history;
    const bytes = history.bytes + this.#historyBytes;
    return changeCounters(this.#counters, {
      revision: this.#revision,
      history: { compactedRevision, sweptRevision, sweptPart, revisions: revisions + 1, bytes },
      leases: ended === 0 ? leases : { count: leases.count - ended, lastGrant: leases.lastGrant },
    });
  }

  #delete(key: Uint8Array, before: Uint8Array, kind: DeletionKind): void {
    // Without a history, nobody needs to know what was there.
    const known = this.#hasHistory ? replaced(before) : undefined;
    const stateKey = dataKey(key);
    const text = latin1(stateKey);
    this.#change(key, text, known, { kind, lease: 0n, isCreated: false, hasLargeValue: false });
    this.#state.delete(stateKey, text);
  }

  #change(
    key: Uint8Array,
    text: string,
    before: ReplacedRecord | undefined,
    last: LastChange,
  ): void {
    this.#hasChanged = true;
    if (!this.#hasHistory) return;
    const known = this.#keys.get(text);
    if (known === undefined) {
      this.#keys.set(text, { key, before, last });
      return;
    }
    if (known.last.hasLargeValue) this.#state.delete(largeValueKey(this.#revision, key));
    known.last = last;
  }

  /** Gives the keys so far their events, and moves what they had into the history. */
  #settleKeys(): void {
    for (const changed of this.#keys.values()) this.#settle(changed);
    this.#keys = new Map();
  }

  #settle({ before, key, last }: ChangedKey): void {
    const { kind, lease } = last;
    // The command created the key and deleted it again.
    if (before === undefined && kind !== "put") return;
    const leaseBefore = before?.record.lease ?? 0n;
    if (leaseBefore !== 0n || lease !== 0n) {
      this.#attachments ??= new AttachmentChanges(this.#state, this.#counters.level);
      this.#attachments.move(key, leaseBefore, lease);
      if (this.#counters.level >= STATE_LEVEL.locks) this.#requeue(key, leaseBefore, last);
    }
    if (before !== undefined) this.#state.put(versionKey(key, this.#revision), before.bytes);
    const previousRevision = before?.record.modRevision ?? 0;
    const previousBytes = before === undefined ? 0 : versionBytes(key, before);
    this.#historyBytes += previousBytes;
    this.#eventKeyBytes += key.length;
    const events = this.#events.push({ kind, key, previousRevision, previousBytes });
    if (events === PART_EVENTS_MAX || this.#eventKeyBytes >= PART_BYTES_MAX) this.#writeEvents();
  }

  /** A claim to a lock lasts from the creation of its key for as long as that has its lease. */
  #requeue(key: Uint8Array, leaseBefore: bigint, { isCreated, lease }: LastChange): void {
    if (isCreated || lease !== leaseBefore) dequeue(this.#state, key, leaseBefore);
    if (isCreated) enqueue(this.#state, key, lease, this.#revision);
  }

  #writeEvents(): void {
    const bytes = encodeEvents({ elapsedMs: this.#counters.elapsedMs, events: this.#events });
    this.#state.put(eventsKey(this.#revision, this.#parts++), bytes);
    this.#historyBytes += bytes.length;
    this.#events = [];
    this.#eventKeyBytes = 0;
  }
}

/** The work of deleting a key, for a step: its record is read, deleted, and put into the history. */
export function deletionWork(key: Uint8Array, stored: Uint8Array | undefined): number {
  return heldBytes(key, stored) + heldBytes(key, undefined);
}

/** Size of a replaced record with its value, as the history counts it. */
function versionBytes(key: Uint8Array, { bytes, record }: ReplacedRecord): number {
  return key.length + bytes.length + (record.value === undefined ? record.valueBytes : 0);
}

function replaced(bytes: Uint8Array): ReplacedRecord {
  return { bytes, record: decodeStoredRecord(bytes) };
}

/**
 * K113: a record that was written below state level 3 holds its value, however large. Changing its key
 * copies it into the history, so a small command could write a gigabyte.
 */
const REPLACED_BYTES_MAX: number = 64 * 1024 * 1024;

/** Returns why one command can't change all these keys, or undefined if it can. */
export function replacingProblem(
  state: PendingState,
  level: number,
  operations: readonly { readonly key: Uint8Array }[],
): string | undefined {
  // A few keys can't reach the limit, and need not be read for it.
  if (
    level < STATE_LEVEL.limitedReach ||
    operations.length * 2 * OLD_VALUE_BYTES_MAX <= REPLACED_BYTES_MAX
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
