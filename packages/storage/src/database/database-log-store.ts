import { assert, onMemoryShort } from "@caucus/base";
import {
  type Entry,
  entriesBytes,
  entryBytes,
  type LogBatch,
  type LogIndex,
  type LogState,
  type LogStore,
  type Term,
} from "@caucus/raft";
import type { Generations } from "../generation-install.ts";
import { EntryCache } from "../log/entry-cache.ts";
import type { LogTail } from "../log/log-tail.ts";
import { LogWriter } from "../log/log-writer.ts";
import type { Journal } from "../storage-write.ts";
import type { Database } from "./engine.ts";
import { entryKey } from "./key-layout.ts";
import { decodeLogRecord } from "./log-record.ts";

const READ_PAGE_BYTES: number = 1024 * 1024;

/**
 * The log in a database. Terms and recent entries come from memory, older entries from the database.
 */
export class DatabaseLogStore implements LogStore {
  readonly opened: LogState;
  readonly #database: Database;
  readonly #tail: LogTail;
  readonly #writer: LogWriter;
  readonly #cache: EntryCache;
  readonly #stopShrinking = onMemoryShort(() => this.#cache.shrink());
  #writes = 0;

  /** `tail` must already cover all entries of the database. */
  constructor(
    database: Database,
    tail: LogTail,
    journal: Journal,
    generations: Generations,
    cacheBytes: number | undefined,
  ) {
    this.#database = database;
    this.#tail = tail;
    this.#writer = new LogWriter(tail, journal, generations);
    this.#cache = new EntryCache(tail.last.index + 1, cacheBytes);
    this.opened = tail.state;
  }

  term(index: LogIndex): Term {
    const term = this.#tail.termAt(index);
    assert(term !== undefined, () => `the log has no entry ${index}`);
    return term;
  }

  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[] {
    const last = this.#tail.last.index;
    const compacted = this.#tail.compacted.index;
    assert(
      from > compacted && to <= last + 1,
      () => `entries ${from} to ${to} of ${compacted} to ${last}`,
    );
    const cached = Math.min(to, this.#cache.first);
    const entries: Entry[] = from < cached ? this.#read(from, cached, bytesMax) : [];
    let bytes = entriesBytes(entries);
    for (let index = from + entries.length; index < to; index++) {
      if (bytes >= bytesMax && index > from) break;
      const entry = this.#cache.get(index);
      assert(
        entry !== undefined,
        () => `entry ${index} is neither in the cache nor in the database`,
      );
      entries.push(entry);
      bytes += entryBytes(entry);
    }
    return entries;
  }

  write(batch: LogBatch, done: (error?: Error) => void): void {
    this.#writes += 1;
    const number = this.#writes;
    this.#writer.write(batch, done, (error) => {
      if (error === undefined) this.#cache.written(number);
    });
    if (batch.install !== undefined) this.#cache.reset(batch.install.meta.index + 1);
    this.#cache.append(batch.entries, number);
  }

  compact(index: LogIndex, term: Term): void {
    this.#writer.compact(index, term);
    this.#cache.compactTo(index);
  }

  close(done: () => void): void {
    this.#stopShrinking();
    this.#writer.close(done);
  }

  /**
   * Reads the entries of [from, to), up to the one that reaches `bytesMax`. All
   * must be in the database.
   */
  #read(from: LogIndex, to: LogIndex, bytesMax: number): Entry[] {
    const entries: Entry[] = [];
    let bytes = 0;
    const pageBytes = Math.min(bytesMax, READ_PAGE_BYTES);
    this.#database.readValues("log", entryKey(from), entryKey(to), pageBytes, (values) => {
      for (const value of values) {
        // The checksum covers the index, so a missing entry is detected.
        const entry = decodeLogRecord(from + entries.length, value);
        entries.push(entry);
        bytes += entryBytes(entry);
        if (bytes >= bytesMax) return false;
      }
      return true;
    });
    const complete = from + entries.length === to || bytes >= bytesMax;
    assert(complete, () => `entry ${from + entries.length} is not in the database`);
    return entries;
  }
}
