import { Worker } from "node:worker_threads";
import { assert, CaucusError } from "@caucus/base";
import type { StorageCounts } from "../ports.ts";
import { scriptOf, threadFlags } from "../scripts.ts";
import { failureText, storageFailure } from "../storage-failure.ts";
import {
  type FenceStep,
  isSynced,
  type Journal,
  type JournalCallback,
  type StorageWrite,
} from "../storage-write.ts";
import type { Database } from "./engine.ts";
import type { MetaRecord } from "./meta-record.ts";
import { WriteEncoder } from "./write-encoder.ts";
import { WriterMailbox } from "./writer-mailbox.ts";
import type {
  GroupWriteRequest,
  WriterReply,
  WriterRequest,
  WriterStart,
} from "./writer-protocol.ts";

/**
 * Maximum number of bytes waiting for the database. The driver's own limits (its bounded inbox and
 * its uncommitted bytes) are far lower, and applying waits for the disk (N157). So reaching this one is
 * a bug.
 */
export const QUEUE_BYTES_MAX: number = 512 * 1024 * 1024;

interface QueuedWrite {
  readonly number: number;
  readonly bytes: number;
  readonly durable: JournalCallback;
  readonly written: JournalCallback | undefined;
}

/** The writer thread, as DatabaseWriter sees it. */
export interface WriterPort {
  post(request: WriterRequest, transfer: readonly ArrayBuffer[]): void;
}

/**
 * The main thread's side of the writer thread. Numbers the writes, hands each over at once, and
 * calls their callbacks in order. Never blocks.
 */
export class DatabaseWriter implements Journal {
  readonly #encoder: WriteEncoder;
  readonly #onPoisoned: (error: Error) => void;
  #port: WriterPort | undefined;
  /** Writes that the database does not have yet, in order. */
  #queued: QueuedWrite[] = [];
  /**
   * For the writes that the database has but that are not synced yet, in order. Without `written`,
   * which may hold on to the data of a whole snapshot.
   */
  #unsynced: JournalCallback[] = [];
  /** During a pause, the requests that the thread has not been given yet, in order. */
  #held: GroupWriteRequest[] | undefined;
  #queuedBytes = 0;
  #lastNumber = 0;
  #poison: Error | undefined;
  #groups = 0;
  #syncs = 0;
  #bytesWritten = 0;
  #onSynced: (durationMs: number) => void = () => undefined;

  constructor(meta: MetaRecord, onPoisoned: (error: Error) => void) {
    this.#encoder = new WriteEncoder(meta);
    this.#onPoisoned = onPoisoned;
  }

  get poisoned(): boolean {
    return this.#poison !== undefined;
  }

  counts(): StorageCounts {
    return {
      groups: this.#groups,
      syncs: this.#syncs,
      bytesWritten: this.#bytesWritten,
      bytesWaiting: this.#queuedBytes,
    };
  }

  /** Calls `synced` after each fsynced write. */
  observe(synced: (durationMs: number) => void): void {
    this.#onSynced = synced;
  }

  connect(port: WriterPort): void {
    this.#port = port;
  }

  append(write: StorageWrite, durable: JournalCallback, written?: JournalCallback): void {
    const fence = write.kind === "log" ? write.fence : undefined;
    this.#enqueue(write, isSynced(write), fence, durable, written);
  }

  flush(done: JournalCallback): void {
    this.#enqueue(undefined, true, undefined, done, undefined);
  }

  /** Runs `work` once the database has all earlier writes. Later ones wait until it has ended. */
  async whilePaused<T>(work: () => Promise<T>): Promise<T> {
    assert(this.#held === undefined, "the writer is paused already");
    // A flush is a write too, for which an idle node may have no room.
    const flushed = this.#queued.length > 0 && new Promise((resolve) => this.flush(resolve));
    const held: GroupWriteRequest[] = [];
    this.#held = held;
    try {
      await flushed;
      return await work();
    } finally {
      this.#held = undefined;
      if (!this.poisoned) for (const request of held) this.#post(request);
    }
  }

  /**
   * Makes the first write after opening, which also raises the fence to the state of the database.
   * This write is fsynced.
   */
  begin(fence: FenceStep, done: JournalCallback): void {
    this.#encoder.addMeta();
    this.#enqueue(undefined, true, fence, done, undefined);
  }

  receive(reply: WriterReply): void {
    if (reply.kind === "failed") {
      this.poison(storageFailure(`writing to the data directory failed: ${reply.message}`));
      return;
    }
    if (reply.spent !== undefined) this.#encoder.reuse(reply.spent);
    const end = this.#queued.findIndex(({ number }) => number > reply.last);
    const taken = this.#queued.splice(0, end === -1 ? this.#queued.length : end);
    for (const write of taken) {
      this.#queuedBytes -= write.bytes;
      this.#bytesWritten += write.bytes;
      this.#unsynced.push(write.durable);
    }
    this.#groups += 1;
    for (const { written } of taken) written?.();
    if (!reply.durable) return;
    this.#syncs += 1;
    this.#onSynced(reply.durationMs);
    const durable = this.#unsynced;
    this.#unsynced = [];
    for (const done of durable) done();
  }

  /** Like `receive`, for a write that has become durable alone. */
  receiveOldest(durationMs: number): void {
    this.receive({
      kind: "written",
      last: this.#queued[0]?.number ?? 0,
      durable: true,
      durationMs,
    });
  }

  /**
   * S9: fails all pending and all later writes with this error. No write becomes durable any more.
   */
  poison(error: Error): void {
    if (this.#poison !== undefined) return;
    this.#poison = error;
    const unsynced = this.#unsynced;
    const queued = this.#queued;
    this.#unsynced = [];
    this.#queued = [];
    this.#queuedBytes = 0;
    this.#onPoisoned(error);
    for (const done of unsynced) done(error);
    for (const write of queued) {
      write.written?.(error);
      write.durable(error);
    }
  }

  #enqueue(
    write: StorageWrite | undefined,
    synced: boolean,
    fence: FenceStep | undefined,
    durable: JournalCallback,
    written: JournalCallback | undefined,
  ): void {
    const poison = this.#poison;
    if (poison !== undefined) {
      setImmediate(() => {
        written?.(poison);
        durable(poison);
      });
      return;
    }
    if (write !== undefined) this.#encoder.add(write);
    const { bytes } = this.#encoder;
    this.#queuedBytes += bytes;
    assert(
      this.#queuedBytes <= QUEUE_BYTES_MAX,
      `${this.#queuedBytes} bytes are waiting for the disk`,
    );
    const last = ++this.#lastNumber;
    this.#queued.push({ number: last, bytes, durable, written });
    const { cleared, operations } = this.#encoder.take();
    const request: GroupWriteRequest = { kind: "write", last, synced, fence, operations, cleared };
    if (this.#held === undefined) this.#post(request);
    else this.#held.push(request);
  }

  #post(request: GroupWriteRequest): void {
    assert(this.#port !== undefined, "the writer thread is not connected");
    // Transferred, not copied.
    const buffers = request.operations.map(({ buffer }) => buffer as ArrayBuffer);
    this.#port.post(request, buffers);
  }
}

/**
 * Starts the thread and connects `writer` to it. If the start fails, the writer is poisoned.
 * `close` never rejects.
 */
export function startWriterThread(
  writer: DatabaseWriter,
  database: Database,
  fencePath: string,
  bufferBytes: number,
): { reclaim(bufferBytes: number): void; close(): Promise<void> } {
  const mailbox = new WriterMailbox();
  const start: WriterStart = {
    engine: database.engine,
    handle: database.handle,
    fencePath,
    hasWeakSync: process.platform === "darwin",
    bufferBytes,
    mailbox: mailbox.memory,
  };
  const thread = new Worker(scriptOf("database/writer-thread"), {
    workerData: start,
    ...threadFlags(),
    // Nothing in the thread outlives a write, so a larger young generation would only take memory.
    resourceLimits: { maxYoungGenerationSizeMb: 3 },
  });
  let closing = false;
  const ended = new Promise<void>((resolve) => thread.once("exit", () => resolve()));
  thread.on("message", (reply: WriterReply | number) => {
    database.refresh();
    if (typeof reply === "number") writer.receiveOldest(reply);
    else writer.receive(reply);
  });
  thread.on("error", (error) => {
    writer.poison(storageFailure(`the storage's writer thread failed: ${failureText(error)}`));
  });
  void ended.then(() => {
    if (!closing)
      writer.poison(new CaucusError("poisoned", "the storage's writer thread ended unexpectedly"));
  });
  const post: WriterPort["post"] = (request, transfer) => {
    if (!mailbox.offer(request)) thread.postMessage(request, transfer);
    mailbox.ring();
  };
  writer.connect({ post });
  return {
    reclaim: (bufferBytes) => post({ kind: "reclaim", bufferBytes }, []),
    async close(): Promise<void> {
      closing = true;
      post({ kind: "close" }, []);
      await ended;
    },
  };
}
