/** S41: reader threads start when they are needed, and end when idle or before their database closes. */

import { availableParallelism } from "node:os";
import { CaucusError, MEMORY, READER_BYTES } from "@caucus/base";
import type { DataDirectory } from "../data-directory.ts";
import type { Database } from "../database/engine.ts";
import type { Generations } from "../generation-install.ts";
import { Reader } from "./reader.ts";
import type { JobStart, ReaderJob, ReaderThreads } from "./reader-jobs.ts";
import type { StateWrites } from "./state-writes.ts";

/** Kubernetes counts its objects once a minute, and a reader remembers its counts. */
const IDLE_MS = 120_000;
/** A further reader starts when each has so many steps to do. */
const BUSY_STEPS = 2;
const RESTART_PAUSE_MS = 10_000;
/** A read waits this long for a slow disk. The main thread has the latest writes without it. */
const WRITE_WAIT_MS = 100;

/** A record before all generations, which the next opening drops. See `SnapshotCursor`. */
const SENTINEL = [{ key: Uint8Array.of(0), value: new Uint8Array(0) }];

export interface ReaderPoolParts {
  readonly database: Database;
  readonly directory: DataDirectory;
  readonly generations: Generations;
  readonly writes: StateWrites;
  readonly state: { handOver(): void };
}

export class ReaderPool implements ReaderThreads {
  readonly keepsSnapshots: boolean;
  onFailure: ((cause: string) => void) | undefined;
  readonly #parts: ReaderPoolParts;
  readonly #readers = new Set<Reader>();
  readonly #readersMax: number;
  #lastJob = 0;
  #noStartUntilMs = 0;
  #isClosed = false;

  constructor(parts: ReaderPoolParts) {
    this.#parts = parts;
    this.keepsSnapshots = parts.database.keepsSnapshots;
    this.#readersMax = Math.min(availableParallelism(), Math.floor(MEMORY.readers / READER_BYTES));
  }

  get size(): number {
    return [...this.#readers].filter(({ isReady }) => isReady).length;
  }

  async start(): Promise<boolean> {
    if (this.#readers.size === 0) this.#grow();
    if (this.size === 0) await Promise.all([...this.#readers].map(({ started }) => started));
    return this.size > 0;
  }

  catchUp(): Promise<boolean> {
    if (!this.#isClosed) this.#parts.state.handOver();
    return this.#parts.writes.settled(WRITE_WAIT_MS);
  }

  open(given: JobStart, check: () => void): ReaderJob | undefined {
    const { generations, writes } = this.#parts;
    const ready = [...this.#readers].filter(({ isReady }) => isReady);
    const [reader] = ready.sort((a, b) => a.steps - b.steps);
    if (reader === undefined) return undefined;
    if (reader.steps >= BUSY_STEPS && ready.length === this.#readers.size) this.#grow();
    const job = ++this.#lastJob;
    let start: JobStart | undefined = given;
    let [isOpen, isFinished] = [true, false];
    /** S42: that of the first step. */
    let firstGeneration: number | undefined;
    reader.openJobs++;
    return {
      async step() {
        const reply = await reader.step(() => {
          if (!isOpen || isFinished) throw new CaucusError("unavailable", "the read was given up");
          check();
          const generation = generations.inForce;
          firstGeneration ??= generation;
          return { kind: "step", job, start, generation, written: writes.written };
        });
        start = undefined;
        isFinished = reply.kind !== "yielded";
        // The old generation is dropped only after this number has changed.
        return { reply, isStale: firstGeneration !== generations.inForce };
      },
      close() {
        if (!isOpen) return;
        isOpen = false;
        reader.openJobs--;
        if (!isFinished) reader.endJob(job);
      },
    };
  }

  /** Any call of a thread on a closed database would crash the process. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const reader of this.#readers) reader.close();
    await Promise.all([...this.#readers].map(({ ended }) => ended));
  }

  #grow(): void {
    const mayStart = !this.#isClosed && performance.now() >= this.#noStartUntilMs;
    if (!mayStart || this.#readers.size >= this.#readersMax) return;
    const { database, directory } = this.#parts;
    try {
      this.#add(
        new Reader({ engine: database.engine, handle: database.handle, directory, memory: MEMORY }),
      );
    } catch (thrown) {
      this.#failed(CaucusError.from(thrown).message);
    }
  }

  #add(reader: Reader): void {
    const { writes } = this.#parts;
    if (this.keepsSnapshots)
      writes.append({ kind: "state", generation: 0, changes: SENTINEL }, () => undefined);
    reader.notify({ number: writes.appended, keys: undefined, written: writes.written });
    this.#readers.add(reader);
    writes.onAppend = (notice) => {
      for (const each of this.#readers) each.notify(notice);
    };
    const timer = setInterval(() => {
      if (reader.openJobs === 0 && performance.now() > reader.usedMs + IDLE_MS) reader.close();
    }, IDLE_MS / 4);
    void reader.ended.then((cause) => {
      clearInterval(timer);
      this.#readers.delete(reader);
      if (this.#readers.size === 0) writes.onAppend = undefined;
      if (cause !== undefined) this.#failed(cause);
    });
  }

  #failed(cause: string): void {
    this.#noStartUntilMs = performance.now() + RESTART_PAUSE_MS;
    this.onFailure?.(cause);
  }
}
