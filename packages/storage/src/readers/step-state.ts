/** S40: the state as a reader thread sees it. Each step of a job reads one snapshot of the engine. */
import { type MessagePort, receiveMessageOnPort } from "node:worker_threads";
import { MEMORY } from "@caucus/base";
import {
  isLargeValueKey,
  type StateRange,
  type StateReader,
  type StateRecord,
  type StateStore,
  type Tally,
} from "@caucus/kv";
import { DatabaseSnapshot } from "../database/database-snapshot.ts";
import type { DatabaseReads } from "../database/engine.ts";
import { pooledStateKey } from "../database/key-layout.ts";
import { StateScans } from "../database/scans/state-scans.ts";
import { StoredScans } from "../database/scans/stored-scans.ts";
import type { WriteNotice } from "./reader-protocol.ts";
import { SnapshotCursor } from "./snapshot-cursor.ts";

/** A reader is often preempted, so its scans count as slow only after this many times the main thread's limit. */
const SLOW_SCAN_FACTOR = 8;

/** `snapshot` makes one that outlasts the step, and only if the engine `keepsSnapshots`. */
type JobState = StateReader & Pick<StateStore, "snapshot">;

export class StepState {
  readonly #database: DatabaseReads;
  readonly #stored: StoredScans;
  readonly #notices: MessagePort;
  /** The writes that a snapshot may have or lack. */
  #pending: WriteNotice[] = [];
  #scans: StateScans = this.#newScans();
  readonly #jobState: JobState = this.#newJobState();
  #generation = 0;
  #written = 0;
  #opened: SnapshotCursor | undefined;

  constructor(database: DatabaseReads, notices: MessagePort) {
    this.#database = database;
    this.#stored = new StoredScans(database);
    this.#notices = notices.on("message", (notice: WriteNotice) => {
      this.#pending.push(notice);
      this.#takePending(notice.written);
    });
  }

  /** S42: turns to a generation, and returns what its jobs read. */
  enter(generation: number): JobState {
    if (generation !== this.#generation) {
      this.#generation = generation;
      this.#scans = this.#newScans();
    }
    return this.#jobState;
  }

  /** Nothing may be read outside of `read`. The database has the writes up to the number `written`. */
  step<Result>(written: number, read: () => Result): Result {
    this.#written = written;
    try {
      return read();
    } finally {
      this.#opened?.close();
      this.#opened = undefined;
      this.#database.refresh();
    }
  }

  #newJobState(): JobState {
    return {
      get: (key) => this.#getMany([key])[0],
      getMany: (keys) => this.#getMany(keys),
      scan: (range) => this.#scan(range),
      tally: (range) => this.#tally(range),
      snapshot: () => new DatabaseSnapshot(this.#database, this.#generation, () => undefined),
    };
  }

  /** A large value never changes, so it needs no snapshot unless a compaction has just removed it. */
  #getMany(keys: readonly Uint8Array[]): readonly (Uint8Array | undefined)[] {
    if (keys.every(isLargeValueKey)) {
      // Their blocks would push the records, which every request needs, out of a small cache.
      return this.#getLatest(keys, MEMORY.extraCache > 0).map(
        (value, at) => value ?? this.#cursor().get(keys[at] as Uint8Array),
      );
    }
    const cursor = this.#cursor();
    const isSeekSlower = keys.length > 1 || !this.#database.keepsSnapshots;
    const latest = isSeekSlower ? this.#ifUnchanged(() => this.#getLatest(keys)) : undefined;
    return latest ?? keys.map((key) => cursor.get(key));
  }

  #scan(range: StateRange): readonly StateRecord[] {
    this.#cursor();
    return this.#scans.scan(range);
  }

  #tally(range: StateRange): Tally | undefined {
    this.#cursor();
    return this.#scans.tally(range);
  }

  /** The first read of a step takes its snapshot. The steps of a backup, which has its own, need none. */
  #cursor(): SnapshotCursor {
    if (this.#opened !== undefined) return this.#opened;
    this.#opened = new SnapshotCursor(this.#database, this.#generation);
    // Notices are sent before their writes, so those of all that the snapshot has are here now.
    this.#receiveNotices();
    this.#takePending(this.#written);
    for (const notice of this.#pending) this.#expect(notice);
    return this.#opened;
  }

  #getLatest(keys: readonly Uint8Array[], fillsCache = true): readonly (Uint8Array | undefined)[] {
    const stored = keys.map((key) => pooledStateKey(this.#generation, key));
    const database = this.#database;
    return (
      database.getMany?.("state", stored, fillsCache) ??
      stored.map((key) => database.get("state", key))
    );
  }

  /** RocksDB's fastest reads take no snapshot. They count if nothing was written since the step began. */
  #ifUnchanged<Result>(read: () => Result): Result | undefined {
    if (!this.#database.keepsSnapshots) return read();
    if (this.#pending.length > 0) return undefined;
    const result = read();
    this.#receiveNotices();
    return this.#pending.length > 0 ? undefined : result;
  }

  #receiveNotices(): void {
    for (;;) {
      const received = receiveMessageOnPort(this.#notices);
      if (received === undefined) return;
      this.#pending.push(received.message);
    }
  }

  /** A scan of an earlier snapshot may have learned that the keys of these writes don't exist. */
  #takePending(written: number): void {
    for (const notice of this.#pending) if (notice.number <= written) this.#expect(notice);
    this.#pending = this.#pending.filter(({ number }) => number > written);
  }

  #expect({ keys }: WriteNotice): void {
    if (keys === undefined) this.#scans = this.#newScans();
    else for (const key of keys) this.#scans.written(key, true);
  }

  #newScans(): StateScans {
    return new StateScans(
      {
        getMany: (keys) => this.#getMany(keys),
        scan: (range) => this.#cursor().scan(range),
        tally: (range) => this.#ifUnchanged(() => this.#stored.tally(this.#generation, range)),
        emptyUntil: () => this.#cursor().emptyUntil,
      },
      () => performance.now() / SLOW_SCAN_FACTOR,
    );
  }
}
