/**
 * The disk of one member key: a journal of records that become durable in order.
 *
 * It works like a write-ahead log with group commit. A node sees its writes at once; they become
 * durable when a sync that started after them ends. A crash keeps everything that was synced, and a
 * random number of the records that come directly after. The record being written may be torn,
 * which its checksum reveals. Log batches are synced. State changes gather outside the journal for a
 * while, and then reach the disk with the next sync, or with a lazy flush. The fence is a small
 * separate file, maintained by the real code of the storage package.
 */
import { assert } from "@caucus/base";
import type { LogBatch, LogIndex, MemberKey, Term } from "@caucus/raft";
import { checkFence, type Fence, lowerFence, newFence } from "@caucus/storage";
import type { Dice } from "./dice.ts";
import { DiskImage, type DiskRecord, writeLog } from "./disk-image.ts";
import type { LogView } from "./log-image.ts";
import type { Scheduler, Timer } from "./scheduler.ts";

export interface DiskOptions {
  /** Duration of one sync, in ms. */
  readonly syncMsMin: number;
  readonly syncMsMax: number;
  /** Longest time for which state changes stay unsynced on an idle disk, in ms. */
  readonly flushMsMax: number;
  /** Chance that a sync fails, which poisons the store. */
  readonly failureRate: number;
  /** Whether the disk keeps part of its journal separately, so that it can lose synced records. */
  readonly canForget: boolean;
}

/** Message of the error that a poisoned log store returns. */
export const DISK_FAILURE = "fsync failed";

/**
 * Number of recent records that a disk with `canForget` keeps separately. It can lose up to half of
 * them.
 */
const FORGETTABLE_RECORDS = 48;

/** S20: for so many ms, changes of the state gather where no sync reaches them. */
const GATHER_MS = 100;

/** Counts what a disk does to records. */
export interface DiskCounters {
  add(name: "failed fsync" | "torn record" | "unsynced records lost", count?: number): void;
}

export interface DiskEnvironment {
  readonly scheduler: Scheduler;
  readonly dice: Dice;
  readonly counters: DiskCounters;
  readonly options: DiskOptions;
}

export type DiskOpening =
  | { readonly kind: "open"; readonly session: DiskSession }
  | { readonly kind: "refused"; readonly message: string };

export class SimulatedDisk {
  readonly key: MemberKey;
  readonly environment: DiskEnvironment;
  /** Factor by which syncs are slowed down. */
  slowness = 1;
  /** Set while the disk hangs: the completions to run when it resumes. */
  #hanging: (() => void)[] | undefined;
  durable: DiskImage = new DiskImage();
  #session: DiskSession | undefined;
  #fence: Fence;
  #syncedFence: Fence;
  /**
   * While a truncation is being written: the last index that it keeps. Losing later entries does no
   * harm.
   */
  #truncatesTo: LogIndex = Number.POSITIVE_INFINITY;
  /** An older durable image, and the records that have become durable since. */
  #base = new DiskImage();
  #sinceBase: DiskRecord[] = [];
  /** The durable image from before the disk lost part of it. */
  #beforeForgetting: DiskImage | undefined;

  constructor(key: MemberKey, environment: DiskEnvironment) {
    this.key = key;
    this.environment = environment;
    this.#fence = newFence(key);
    this.#syncedFence = this.#fence;
  }

  /**
   * Whether fsynced log records or a vote have been lost. If so, no member may ever run with this
   * key again.
   */
  get forgot(): boolean {
    return this.#beforeForgetting !== undefined;
  }

  get isHanging(): boolean {
    return this.#hanging !== undefined;
  }

  /** Until `resume` is called, no write becomes durable, and none fails. */
  hang(): void {
    this.#hanging ??= [];
  }

  resume(): void {
    const ends = this.#hanging ?? [];
    this.#hanging = undefined;
    for (const end of ends) end();
  }

  /** Runs `end` now or, if the disk hangs, when it resumes. */
  ends(end: () => void): void {
    if (this.#hanging === undefined) end();
    else this.#hanging.push(end);
  }

  /** Another disk with the same key and contents. */
  copy(): SimulatedDisk {
    assert(this.#session === undefined, "a disk in use is copied");
    const copy = new SimulatedDisk(this.key, this.environment);
    copy.durable = this.durable.clone();
    copy.#fence = this.#fence;
    copy.#syncedFence = this.#syncedFence;
    copy.#base = this.#base.clone();
    copy.#sinceBase = [...this.#sinceBase];
    return copy;
  }

  open(): DiskOpening {
    assert(this.#session === undefined, "the disk is open already");
    assert(!this.isHanging, "a disk that hangs can't be opened");
    const log = this.durable.log;
    const check = checkFence(this.#fence, {
      memberKey: this.key,
      hardState: log.hardState,
      lastIndex: log.lastIndex,
      termAt: (index) => termAt(log, index),
    });
    if (check.kind !== "ok") return { kind: "refused", message: check.message };
    // The process may rely on everything that it finds on disk, so from now on the fence covers all
    // of it.
    this.#truncatesTo = Number.POSITIVE_INFINITY;
    this.#raiseFence();
    this.#syncedFence = this.#fence;
    this.#session = new DiskSession(this);
    return { kind: "open", session: this.#session };
  }

  /** Ends the process. A random number of unsynced records survive, starting with the oldest. */
  crash(): void {
    const { dice, counters } = this.environment;
    const { reached, waited } = this.#session?.end() ?? { reached: [], waited: 0 };
    this.#session = undefined;
    const kept = dice.integer(reached.length + 1);
    counters.add("unsynced records lost", reached.length - kept + waited);
    if (kept < reached.length && dice.chance(0.5)) counters.add("torn record");
    for (const record of reached.slice(0, kept)) this.#keep(record);
    // Unsynced fence writes are only in the page cache, so a power failure loses them.
    if (dice.chance(0.5)) this.#fence = this.#syncedFence;
    else this.#syncedFence = this.#fence;
  }

  /**
   * Ends the process and loses records that had been synced. The fence is a separate file and stays
   * intact. Returns false if the loss makes no difference to Raft.
   */
  crashAndForget(): boolean {
    this.#session?.end();
    this.#session = undefined;
    this.#syncedFence = this.#fence;
    const lost = this.environment.dice.between(1, FORGETTABLE_RECORDS / 2);
    const kept = this.#sinceBase.slice(0, Math.max(0, this.#sinceBase.length - lost));
    const image = this.#base.clone();
    for (const record of kept) image.apply(record);
    const was = this.durable.log;
    const is = image.log;
    const lastIndex = Math.min(was.lastIndex, this.#truncatesTo);
    const harmless =
      is.lastIndex >= lastIndex &&
      is.hardState.term === was.hardState.term &&
      is.hardState.vote === was.hardState.vote &&
      termAt(is, lastIndex) === termAt(was, lastIndex);
    if (!harmless) this.#beforeForgetting = this.durable;
    this.durable = image;
    this.#sinceBase = kept;
    return !harmless;
  }

  /**
   * Whether this entry is fsynced on the disk, or was before the disk lost records. Without `term`,
   * an entry of any term counts.
   */
  heldDurably(index: LogIndex, term: Term | undefined): boolean {
    return [this.durable, this.#beforeForgetting].some((image) => {
      if (image === undefined) return false;
      if (index <= image.log.compactedIndex) return true;
      const held = image.log.entryAt(index);
      return held !== undefined && (term === undefined || held.term === term);
    });
  }

  /** Lowers the fence and syncs it. Call this before a truncation reaches the disk. */
  lowerFence(keep: { readonly index: LogIndex; readonly term: Term }): void {
    const lower = lowerFence(this.#fence, keep);
    if (lower === undefined) return;
    this.#fence = lower;
    this.#syncedFence = lower;
    this.#truncatesTo = keep.index;
  }

  /** Marks records as durable: raises the fence, and syncs it if the term or vote has changed. */
  madeDurable(records: readonly DiskRecord[]): void {
    let logChanged = false;
    for (const record of records) {
      this.#keep(record);
      if (record.kind === "batch") logChanged = true;
    }
    if (!logChanged) return;
    this.#truncatesTo = Number.POSITIVE_INFINITY;
    const before = this.#fence;
    this.#raiseFence();
    const { term, vote } = this.#fence;
    if (term !== before.term || vote !== before.vote) this.#syncedFence = this.#fence;
  }

  #raiseFence(): void {
    const { log } = this.durable;
    const { term, vote } = log.hardState;
    const { lastIndex } = log;
    const lastTerm = termAt(log, lastIndex) ?? 0;
    this.#fence = { memberKey: this.key, term, vote, lastIndex, lastTerm };
  }

  #keep(record: DiskRecord): void {
    this.durable.apply(record);
    if (!this.environment.options.canForget) return;
    this.#sinceBase.push(record);
    if (this.#sinceBase.length < FORGETTABLE_RECORDS) return;
    for (const old of this.#sinceBase.splice(0, FORGETTABLE_RECORDS / 2)) this.#base.apply(old);
  }
}

/** The disk as one process sees it, from opening it until the process ends. */
export class DiskSession {
  readonly #disk: SimulatedDisk;
  /** The contents as the process sees them. */
  readonly live: DiskImage;
  /** Number of state writes since opening that are durable. */
  durableStateWrites = 0;
  /** Records written but not yet durable, in order. */
  #pending: DiskRecord[] = [];
  /** Changes of the state that are not in the journal yet. */
  #gathered: DiskRecord[] = [];
  #gathering: Timer | undefined;
  #syncing = false;
  /** Number of records that the current sync covers. */
  #syncCount = 0;
  #flush: Timer | undefined;
  #failure: Error | undefined;
  #ended = false;

  constructor(disk: SimulatedDisk) {
    this.#disk = disk;
    this.live = disk.durable.clone();
  }

  get durable(): DiskImage {
    return this.#disk.durable;
  }

  get dice(): Dice {
    return this.#disk.environment.dice;
  }

  /** Runs `next` after `delayMs` of virtual time, unless the process has ended by then. */
  later(delayMs: number, next: () => void): Timer {
    return this.#disk.environment.scheduler.after(delayMs, () => {
      if (!this.#ended) next();
    });
  }

  writeBatch(batch: LogBatch, done: (error?: Error) => void): void {
    if (this.#ended) return;
    const failure = this.#failure;
    if (failure !== undefined) {
      this.later(0, () => done(failure));
      return;
    }
    if (batch.install !== undefined) this.handOver();
    // The log switches to a received snapshot at once, the state only when the batch is durable.
    writeLog(this.live.log, batch);
    this.#pending.push({ kind: "batch", batch, done });
    this.#startSync();
  }

  /** Writes without starting a sync. */
  writeLazily(record: Exclude<DiskRecord, { kind: "batch" }>): void {
    if (this.#ended) return;
    this.live.apply(record);
    this.#queue(record);
  }

  /** Like `writeLazily`, but a crash loses the record until `handOver`, whatever is synced. */
  writeBehind(record: Extract<DiskRecord, { kind: "state" }>): void {
    if (this.#ended) return;
    this.live.apply(record);
    this.#gathered.push(record);
    this.#gathering ??= this.later(GATHER_MS, () => this.handOver());
  }

  handOver(): void {
    this.#gathering?.cancel();
    this.#gathering = undefined;
    for (const record of this.#gathered.splice(0)) this.#queue(record);
  }

  #queue(record: DiskRecord): void {
    if (this.#ended || this.#failure !== undefined) return;
    this.#pending.push(record);
    this.#flush ??= this.later(this.dice.uniform(1, this.#options.flushMsMax), () => {
      this.#flush = undefined;
      this.#disk.ends(() => {
        if (!this.#syncing && !this.#ended) this.#settle(this.#pending.length);
      });
    });
  }

  /**
   * Ends the session and returns the records that were never reported as durable. The `reached`
   * records may be on disk, or only the first few of them. `waited` counts the records that were
   * still queued behind the current sync. They never reached the disk and are lost.
   */
  end(): { readonly reached: readonly DiskRecord[]; readonly waited: number } {
    this.#ended = true;
    this.#flush?.cancel();
    const count = this.#syncing ? this.#syncCount : this.#pending.length;
    const waited = this.#pending.length - count + this.#gathered.length;
    return { reached: this.#pending.slice(0, count), waited };
  }

  get #options(): DiskOptions {
    return this.#disk.environment.options;
  }

  #startSync(): void {
    if (this.#syncing) return;
    this.#syncing = true;
    const count = this.#pending.length;
    this.#syncCount = count;
    this.#lowerFence(count);
    const { syncMsMin, syncMsMax } = this.#options;
    const delayMs = this.dice.uniform(syncMsMin, syncMsMax) * this.#disk.slowness;
    this.later(delayMs, () => this.#disk.ends(() => this.#syncEnded(count)));
  }

  #syncEnded(count: number): void {
    if (this.#ended) return;
    this.#syncing = false;
    if (this.dice.chance(this.#options.failureRate)) {
      this.#fail();
      return;
    }
    this.#settle(count);
    if (!this.#ended && this.#pending.some((record) => record.kind === "batch")) this.#startSync();
  }

  /** Reports the first `count` records as durable. */
  #settle(count: number): void {
    const records = this.#pending.slice(0, count);
    this.#pending = this.#pending.slice(count);
    this.#disk.madeDurable(records);
    for (const record of records) {
      if (record.kind === "state") this.durableStateWrites++;
      else if (record.kind === "batch") {
        if (record.batch.install !== undefined) this.live.state = this.durable.state.clone();
        record.done();
        if (this.#ended) return;
      }
    }
  }

  #fail(): void {
    this.#disk.environment.counters.add("failed fsync");
    const failure = new Error(DISK_FAILURE);
    this.#failure = failure;
    for (const record of this.#pending) {
      if (record.kind === "batch" && !this.#ended) record.done(failure);
    }
  }

  /** Lowers the fence for every truncation among the first `count` records. */
  #lowerFence(count: number): void {
    const log = this.durable.log;
    let last = log.lastIndex;
    for (const record of this.#pending.slice(0, count)) {
      if (record.kind !== "batch") continue;
      const { install, entries } = record.batch;
      const first = entries[0];
      if (install !== undefined) {
        this.#disk.lowerFence({ index: log.compactedIndex, term: log.compactedTerm });
        last = install.meta.index;
      }
      if (first !== undefined && first.index <= last) {
        const index = Math.min(first.index - 1, log.lastIndex);
        this.#disk.lowerFence({ index, term: termAt(log, index) ?? 0 });
      }
      last = entries.at(-1)?.index ?? last;
    }
  }
}

function termAt(log: LogView, index: LogIndex): Term | undefined {
  return index === log.compactedIndex ? log.compactedTerm : log.entryAt(index)?.term;
}
