/**
 * What one command does to users' keys. All of it has one revision, in which each key has at most one
 * event (K37). So a command changes each key once: the record that it had goes into the history at
 * once, and nothing is kept of it here, however many keys follow.
 */

import { finishSteps, latin1, type Steps } from "@caucus/base";
import type { Operation } from "../../model/command.ts";
import { consulFields, leaseOfSession } from "../../model/consul-command.ts";
import { dataKey, eventsKey, largeValueKey, versionKey } from "../../model/key-layout.ts";
import type { KeyEvent, KeyRecord, RecordHead, StoredRecord } from "../../model/record.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import { changeCounters, type StateCounters } from "../../model/state-records.ts";
import { heldBytes } from "../../model/state-store.ts";
import {
  decodeStoredRecord,
  encodeEvents,
  encodeRecord,
  encodeStored,
} from "../../wire/record-codec.ts";
import { AttachmentChanges } from "../leases/attachment-changes.ts";
import { dequeue, enqueue } from "../locks/lock-queue.ts";
import { namedKeys, type PendingState } from "../pending-state.ts";
import { SMALL_VALUE_BYTES } from "./key-records.ts";
import { reachAt } from "./reach.ts";

/** Size limits of one part of the events of a revision. */
const PART_EVENTS_MAX = 1_000;
const PART_BYTES_MAX: number = 64 * 1_024;

/**
 * K113: a record that was written below state level 3 holds its value, however large. Changing its key
 * copies it into the history, so a small command could write a gigabyte.
 */
const REPLACED_BYTES_MAX: number = 64 * 1024 * 1024;

type DeletionKind = Exclude<KeyEvent["kind"], "put">;

/** A key as it was before the command. */
interface OldKey {
  readonly key: Uint8Array;
  readonly stateKey: Uint8Array;
  /** `stateKey` as text, if that is at hand. */
  readonly text: string | undefined;
  /** Both are undefined if the key did not exist. */
  readonly bytes: Uint8Array | undefined;
  readonly record: StoredRecord | undefined;
}

export class KeyChanges {
  readonly #state: PendingState;
  readonly #counters: StateCounters;
  readonly #revision: number;
  /** Whether the state has a history, which begins with state level 3. */
  readonly #hasHistory: boolean;
  /** The part of the events that is being filled, and the size of its keys. */
  #events: KeyEvent[] = [];
  #eventKeyBytes = 0;
  #parts: number;
  /** A slice adds to a revision that readers know already, so its history can't be written ahead (K139). */
  readonly #isSlice: boolean;
  /** What the history has grown by. */
  #historyBytes = 0;
  /** The size of the records that K113 limits. */
  #replacedBytes = 0;
  /** Most commands touch no lease. */
  #attachments: AttachmentChanges | undefined;
  #endedLeases = 0;
  /** Whether the command did anything. Without a history, this alone makes a revision. */
  #hasChanged: boolean = false;

  /** `firstPart` is above 0 for a slice of a deletion. */
  constructor(state: PendingState, counters: StateCounters, firstPart = 0) {
    this.#parts = firstPart;
    this.#isSlice = firstPart > 0;
    this.#state = state;
    this.#counters = counters;
    this.#revision = counters.revision + 1;
    this.#hasHistory = counters.level >= STATE_LEVEL.history;
  }

  /** The number of the part of the events that would follow. */
  get nextPart(): number {
    return this.#parts;
  }

  /** The key dies with `lease`, which must exist; 0 for none. Check `denialOfPuts` first. */
  put(key: Uint8Array, value: Uint8Array, lease = 0n, flags = 0n): KeyRecord {
    const old = this.#read(key);
    this.#replacedBytes += old.bytes?.length ?? 0;
    return this.#put(old, this.#successor(old.record, value, lease, flags));
  }

  /** Like a deletion and a put: the key has a new create revision, even if it exists. */
  create(key: Uint8Array, value: Uint8Array, lease: bigint): KeyRecord {
    return this.#put(this.#read(key), this.#successor(undefined, value, lease));
  }

  /** Stores a record of this revision that the caller has made. */
  write(key: Uint8Array, record: KeyRecord): void {
    this.#put(this.#read(key), record);
  }

  /**
   * Takes its holder from a key, as one of perhaps very many. A large value stays where it is: a copy of
   * each could need more memory than a member has.
   */
  release(key: Uint8Array, bytes: Uint8Array): void {
    const old = oldKey(key, dataKey(key), undefined, bytes);
    const before = old.record as StoredRecord;
    const { createRevision, lease, value, valueBytes } = before;
    const consul = consulFields(before.consul?.flags ?? 0n, "", before.consul?.lockIndex ?? 0);
    const version = before.version + 1;
    const head = { createRevision, modRevision: this.#revision, version, lease, consul };
    const valueRevision = value ? undefined : (before.valueRevision ?? before.modRevision);
    this.#state.put(old.stateKey, encodeStored(head, value, valueBytes, valueRevision));
    this.#meter(old, bytes.length);
    this.#addEvent(old, "put", head, value === undefined);
    this.#state.pack();
  }

  /** Returns whether the key existed. */
  delete(key: Uint8Array): boolean {
    const old = this.#read(key);
    if (old.bytes !== undefined) this.#delete(old, "delete");
    return old.bytes !== undefined;
  }

  /** Deletes a key whose stored record is known, as one of perhaps very many. */
  deleteStored(key: Uint8Array, bytes: Uint8Array, kind: DeletionKind = "delete"): void {
    this.#delete(oldKey(key, dataKey(key), undefined, bytes), kind);
    if (!this.#isSlice) this.#state.pack();
  }

  /** The operations may name a key again and again. Does nothing if there is a `replacingProblem`. */
  executeAll(operations: readonly Operation[]): void {
    if (!this.#hasHistory) {
      // One by one, because old records may have a gigabyte together.
      for (const operation of operations) {
        if (operation.kind === "put") this.put(operation.key, operation.value);
        else this.delete(operation.key);
      }
      return;
    }
    const { keys, texts } = namedKeys(operations, ({ key }) => dataKey(key));
    const stored = this.#state.getMany(keys, texts);
    for (const bytes of stored) this.#replacedBytes += bytes?.length ?? 0;
    if (this.replacingProblem !== undefined) return;
    /** What the operations leave of each key, in the order of their first changes. */
    const left = new Map<OldKey["text"], { readonly old: OldKey; readonly record?: KeyRecord }>();
    operations.forEach((operation, at) => {
      const old = oldKey(operation.key, keys[at] as Uint8Array, texts[at], stored[at]);
      const { record } = left.get(old.text) ?? old;
      if (operation.kind === "put") {
        left.set(old.text, { old, record: this.#successor(record, operation.value, 0n) });
      } else if (record !== undefined) left.set(old.text, { old });
    });
    for (const { old, record } of left.values()) {
      if (record !== undefined) this.#put(old, record);
      else if (old.record !== undefined) this.#delete(old, "delete");
    }
  }

  /** Why one command can't put all these keys, or undefined if it can. */
  get replacingProblem(): string | undefined {
    const isLimited = this.#counters.level >= STATE_LEVEL.limitedReach;
    if (!isLimited || this.#replacedBytes <= REPLACED_BYTES_MAX) return undefined;
    return `the values that are replaced or deleted must have at most ${REPLACED_BYTES_MAX} bytes together; nothing was executed`;
  }

  /** Returns the counters, with the next revision if any key has changed. */
  finish(): StateCounters {
    if (this.#attachments) finishSteps(this.updateLeases());
    if (!this.#hasChanged) return this.#counters;
    const revision = this.#revision;
    if (!this.#hasHistory) return changeCounters(this.#counters, { revision });
    if (this.#events.length > 0) this.#writeEvents();
    const { history, leases } = this.#counters;
    const { compactedRevision, revisions, sweptPart, sweptRevision } = history;
    const bytes = history.bytes + this.#historyBytes;
    const { count, lastGrant } = leases;
    const endedLeases = this.#endedLeases;
    return changeCounters(this.#counters, {
      revision,
      history: { compactedRevision, sweptRevision, sweptPart, revisions: revisions + 1, bytes },
      leases: endedLeases === 0 ? leases : { count: count - endedLeases, lastGrant },
    });
  }

  /** For keys of very many leases. */
  *finishInSteps(): Steps<StateCounters> {
    if (this.#attachments) yield* this.updateLeases();
    return this.finish();
  }

  /** Updates the records of the leases whose keys have changed so far. The revision stays open. */
  *updateLeases(): Steps<void> {
    if (this.#attachments) this.#endedLeases += yield* this.#attachments.finish();
    this.#attachments = undefined;
  }

  #read(key: Uint8Array): OldKey {
    const stateKey = dataKey(key);
    const text = latin1(stateKey);
    return oldKey(key, stateKey, text, this.#state.get(stateKey, text));
  }

  #successor(
    previous: Pick<KeyRecord, "createRevision" | "version" | "consul"> | undefined,
    value: Uint8Array,
    lease: bigint,
    flags = 0n,
  ): KeyRecord {
    const record = {
      value,
      createRevision: previous === undefined ? this.#revision : previous.createRevision,
      modRevision: this.#revision,
      version: previous === undefined ? 1 : previous.version + 1,
      lease,
    };
    // As in Consul, a plain put keeps the holder, and resets the flags and the lock index.
    const consul = consulFields(flags, previous?.consul?.holder ?? "", 0);
    return consul === undefined ? record : { ...record, consul };
  }

  #put(old: OldKey, record: KeyRecord): KeyRecord {
    const isApart = this.#hasHistory && record.value.length > SMALL_VALUE_BYTES;
    if (isApart) this.#state.put(largeValueKey(this.#revision, old.key), record.value);
    this.#state.put(old.stateKey, encodeRecord(record, isApart), old.text);
    this.#addEvent(old, "put", record, false);
    return record;
  }

  #delete(old: OldKey, kind: DeletionKind): void {
    const isSmall = (old.bytes?.length ?? 0) <= reachAt(this.#counters.level).unheldRecordBytes;
    const isCopiedLater = isSmall && !this.#isSlice && this.#state.copiesLater(old.stateKey);
    this.#state.delete(old.stateKey, old.text);
    this.#meter(old, 0);
    this.#addEvent(old, kind, undefined, false, isCopiedLater);
  }

  /** K151: the record of a large value is always copied. It is small, and leads the sweep to the value. */
  #isCopied({ record }: OldKey): boolean {
    return this.#state.meter?.copiesValues !== false || record?.value === undefined;
  }

  #meter(old: OldKey, rewrittenBytes: number): void {
    const { meter } = this.#state;
    const { bytes, key, record } = old;
    if (meter === undefined || bytes === undefined) return;
    const isAttached = record?.lease !== 0n || Boolean(record.consul?.holder);
    meter.count(key, isAttached, rewrittenBytes + (this.#isCopied(old) ? bytes.length : 0));
  }

  /** `keepsValue`: the new record uses the large value of the old one. */
  #addEvent(
    old: OldKey,
    kind: KeyEvent["kind"],
    next: RecordHead | undefined,
    keepsValue: boolean,
    isCopiedLater = false,
  ): void {
    this.#hasChanged = true;
    if (!this.#hasHistory) return;
    const { bytes, key, record } = old;
    const isCopied = this.#isCopied(old);
    const leaseBefore = record?.lease ?? 0n;
    const lease = next?.lease ?? 0n;
    if (leaseBefore !== 0n || lease !== 0n)
      this.#move(key, leaseBefore, lease, next?.createRevision === this.#revision);
    const holderBefore = record?.consul?.holder ?? "";
    const holder = next?.consul?.holder ?? "";
    if (holder !== holderBefore)
      this.#attached().move(key, leaseOfSession(holderBefore), leaseOfSession(holder));
    if (bytes !== undefined && isCopied && !isCopiedLater)
      this.#state.put(versionKey(key, this.#revision), bytes);
    const previousRevision = record?.modRevision ?? 0;
    const previousBytes = isCopied ? versionBytes(old, keepsValue) : 0;
    this.#historyBytes += previousBytes;
    this.#eventKeyBytes += key.length;
    const event = { kind, key, previousRevision, previousBytes };
    const previousValueRevision = keepsValue ? 0 : record?.valueRevision;
    const events = this.#events.push(
      previousValueRevision === undefined ? event : { ...event, previousValueRevision },
    );
    if (events === PART_EVENTS_MAX || this.#eventKeyBytes >= PART_BYTES_MAX) this.#writeEvents();
  }

  /** A claim to a lock lasts from the creation of its key for as long as that has its lease. */
  #move(key: Uint8Array, leaseBefore: bigint, lease: bigint, isCreated: boolean): void {
    this.#attached().move(key, leaseBefore, lease);
    if (this.#counters.level < STATE_LEVEL.locks) return;
    if (isCreated || lease !== leaseBefore) dequeue(this.#state, key, leaseBefore);
    if (isCreated) enqueue(this.#state, key, lease, this.#revision);
  }

  #attached(): AttachmentChanges {
    this.#attachments ??= new AttachmentChanges(this.#state, this.#counters.level);
    return this.#attachments;
  }

  #writeEvents(): void {
    const { dateMs, elapsedMs, level } = this.#counters;
    const stamp =
      level >= STATE_LEVEL.datedHistory ? { dateMs, user: this.#state.user } : undefined;
    const bytes = encodeEvents({ elapsedMs, events: this.#events }, stamp);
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

/** Size of a replaced record with its value, unless that is still in use, as the history counts it. */
function versionBytes({ bytes, key, record }: OldKey, keepsValue: boolean): number {
  if (bytes === undefined || record === undefined) return 0;
  return (
    key.length + bytes.length + (record.value === undefined && !keepsValue ? record.valueBytes : 0)
  );
}

function oldKey(
  key: Uint8Array,
  stateKey: Uint8Array,
  text: string | undefined,
  bytes: Uint8Array | undefined,
): OldKey {
  return { key, stateKey, text, bytes, record: bytes && decodeStoredRecord(bytes) };
}
