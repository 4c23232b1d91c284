/**
 * Hashes what can be read of some revisions, so that members can find out whether they differ. The
 * hash depends on nothing else: neither on later revisions, nor on how far older ones have been
 * removed. So members can compute it at different times. They may also run different builds: what the
 * hash covers, and how, can only change with the state level.
 *
 * It covers each record that a key had at any of these revisions, in the order of keys and
 * revisions, and then their events. A record keeps its place in that order while newer ones replace
 * it. So the work can be done in steps, between which the state changes.
 */

import { ByteWriter, crc32 } from "@caucus/base";
import {
  dataBounds,
  dataKey,
  eventsKey,
  parseEventsKey,
  parseVersionKey,
  userKey,
  versionBounds,
  versionKey,
} from "../../model/key-layout.ts";
import { compareBytes, keyAfter } from "../../model/key-range.ts";
import type { KeyEntry } from "../../model/record.ts";
import type { StateReader } from "../../model/state-store.ts";
import { THRESHOLDS } from "../../model/thresholds.ts";
import { CONSUL_FIELDS } from "../../wire/consul-codec.ts";
import { decodeStoredRecord } from "../../wire/record-codec.ts";
import { completeRevision } from "../deletions/open-deletion.ts";
import { completeRecords, type StoredEntry } from "../keys/key-records.ts";
import { RowCursor } from "../keys/row-cursor.ts";
import { readCounters } from "../state-meta.ts";
import { type RevisionProblem, revisionProblem } from "./history.ts";

/** The revisions from `oldest` to `latest`, both included. */
export interface RevisionSpan {
  readonly oldest: number;
  readonly latest: number;
}

export type HashProgress =
  | { readonly kind: "unfinished" }
  /** `hash` is an unsigned number of 32 bits. */
  | { readonly kind: "done"; readonly hash: number }
  /** The state does not have all of the revisions, or not any more. */
  | { readonly kind: "unreadable"; readonly problem: RevisionProblem };

/** About the maximum size of the values in one step. */
const STEP_BYTES_MAX: number = 256 * 1_024;

interface FoundRecord extends StoredEntry {
  /** The revision of the span that has replaced or deleted it; 0 if none has. */
  readonly ended: number;
}

const NO_KEY = new Uint8Array(0);

/** K70: the hash of a span of revisions is the same on every member that can read them. */
export class HistoryHash {
  readonly #reader: StateReader;
  readonly #span: RevisionSpan;
  /** The records of one step, whose large values are read together. */
  readonly #found: FoundRecord[] = [];
  readonly #head = new ByteWriter(256);
  #hash = 0;
  /**
   * The next record to look at: the one of `key` that the first revision from `ended` on has
   * replaced, or else its current one. Undefined once the events are next.
   */
  #next: { readonly key: Uint8Array; readonly ended: number } | undefined = {
    key: NO_KEY,
    ended: 0,
  };
  #nextEvents: { readonly revision: number; readonly part: number };

  /** `reader` must show the latest state in each step. */
  constructor(reader: StateReader, span: RevisionSpan) {
    this.#reader = reader;
    this.#span = span;
    this.#nextEvents = { revision: span.oldest, part: 0 };
  }

  /** Call this until the hash is done. Each call takes a few milliseconds. */
  step(): HashProgress {
    const { latest, oldest } = this.#span;
    const problem = revisionProblem(this.#reader, oldest) ?? revisionProblem(this.#reader, latest);
    if (problem !== undefined) return { kind: "unreadable", problem };
    const current = completeRevision(this.#reader);
    if (latest > current) return { kind: "unreadable", problem: { kind: "future", current } };
    if (this.#next !== undefined) this.#hashRecords();
    else if (this.#hashEvents()) return { kind: "done", hash: this.#hash };
    return { kind: "unfinished" };
  }

  #hashRecords(): void {
    const current = new RowCursor(this.#reader, dataBounds(NO_KEY, undefined).to);
    const replaced = new RowCursor(this.#reader, versionBounds(NO_KEY, undefined).to);
    // K139: a row of a later revision is only a copy of the current record.
    const now = readCounters(this.#reader).revision;
    let bytes = 0;
    for (let count = 0; count < THRESHOLDS.hashStepRecordsMax && bytes < STEP_BYTES_MAX; count++) {
      if (this.#next === undefined) break;
      const { ended, key } = this.#next;
      const row = current.seek(dataKey(key));
      const pastRow = replaced.seek(versionKey(key, ended));
      const past = pastRow === undefined ? undefined : parseVersionKey(pastRow.key);
      const isPastFirst =
        past !== undefined &&
        past.revision <= now &&
        (row === undefined || compareBytes(past.key, userKey(row.key)) <= 0);
      if (isPastFirst) {
        this.#next = { key: past.key, ended: past.revision + 1 };
        bytes += this.#addRecord(past.key, (pastRow as { value: Uint8Array }).value, past.revision);
      } else if (row !== undefined) {
        const found = userKey(row.key);
        this.#next = { key: keyAfter(found), ended: 0 };
        bytes += this.#addRecord(found, row.value, Number.POSITIVE_INFINITY);
      } else this.#next = undefined;
    }
    const found = this.#found.splice(0);
    completeRecords(this.#reader, found).forEach((entry, at) => {
      this.#hashRecord(entry, (found[at] as FoundRecord).ended);
    });
  }

  /** `ended`: the revision that replaced or deleted the record. Returns the size of its value. */
  #addRecord(key: Uint8Array, bytes: Uint8Array, ended: number): number {
    const stored = decodeStoredRecord(bytes);
    const { latest, oldest } = this.#span;
    if (stored.modRevision > latest || ended <= oldest) return 0;
    this.#found.push({ key, stored, ended: ended > latest ? 0 : ended });
    return stored.valueBytes;
  }

  #hashRecord({ key, record }: KeyEntry, ended: number): void {
    const { consul, createRevision, lease, modRevision, value, version } = record;
    const head = this.#head;
    head.truncate(0);
    head.bytes(key);
    head.varint(createRevision);
    head.varint(modRevision);
    head.varint(version);
    head.u64BigInt(lease);
    head.varint(ended);
    head.varint(value.length);
    if (consul !== undefined) CONSUL_FIELDS.write(head, consul);
    this.#hash = crc32(value, crc32(head.finish(), this.#hash));
  }

  /** Returns whether there are no more events. */
  #hashEvents(): boolean {
    const { part, revision } = this.#nextEvents;
    const from = eventsKey(revision, part);
    const to = eventsKey(this.#span.latest + 1, 0);
    let bytes = 0;
    const rows = new RowCursor(this.#reader, to);
    let row = rows.seek(from);
    for (let count = 0; row !== undefined; count++) {
      if (count === THRESHOLDS.hashStepRecordsMax || bytes >= STEP_BYTES_MAX) {
        this.#nextEvents = parseEventsKey(row.key);
        return false;
      }
      this.#hash = crc32(row.value, crc32(row.key, this.#hash));
      bytes += row.value.length;
      row = rows.seek(keyAfter(row.key));
    }
    return true;
  }
}
