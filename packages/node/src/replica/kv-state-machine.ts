/**
 * The replicated state as Raft sees it: kv commands applied to a StateStore. It is synchronous,
 * without timers or promises, so that the simulator can run the same class.
 *
 * N1: the effects of a batch, the applied position and the configuration are one atomic write.
 * N2: an entry in a newer format, or damaged state, stops the node; it is never skipped.
 * N3: `durableIndex` never names an entry whose effects could still be lost.
 * N63: a received state that contradicts its header is never installed.
 * N53: a state whose level this build does not know is never opened, installed or reached.
 */

import { assert, assertNever, CaucusError, type Steps, takeSteps } from "@caucus/base";
import {
  type ApplyOutcome,
  beginApply,
  type CommandResult,
  changesOfLeases,
  changesRegistry,
  completeRevision,
  describeUnknownLevel,
  historyAhead,
  isEnvelope,
  KNOWN_STATE_LEVEL,
  PendingState,
  type PointReader,
  readStateLevel,
  SnapshotChunkReader,
  type StateChange,
  type StateStore,
  THRESHOLDS,
  writeAppliedPosition,
  writeStoredConfiguration,
} from "@caucus/kv";
import type {
  AppliedEntry,
  Entry,
  LogIndex,
  SnapshotMeta,
  SnapshotReceiver,
  SnapshotSource,
  StateMachine,
} from "@caucus/raft";
import { differenceOf, KvSnapshotReceiver, KvSnapshotSource, readMeta } from "./state-snapshot.ts";

/** A batch of shorter entries ends once they add up to the work of so many turns. */
const BATCH_TURNS_MAX = 16;

type Results = readonly (CommandResult | undefined)[];

/** One StateStore.write. Once it is durable, so is every entry up to `index`. */
interface PendingWrite {
  /** The number of this write, as counted by `StateStore.durableWrites`. */
  readonly number: number;
  readonly index: LogIndex;
}

export interface StateMachineOptions {
  /** The newest state level that this node accepts. Default: the newest that this build knows. */
  readonly knownLevel?: number;
  /**
   * Called when a snapshot with a higher level has been refused. The node must then stop, because
   * the leader will not send it anything else.
   */
  readonly onUnknownLevel?: (error: CaucusError) => void;
  /** Asked before a batch makes the store `next`. If false, the entries are applied again later. */
  readonly mayWrite?: (next: PointReader) => boolean;
  /** N187: asked before a batch compacts the history up to `revision`, and again until it is true. */
  readonly mayCompact?: (revision: number) => boolean;
  /**
   * Called with the changes of each batch of entries, once the store has them; not called when a
   * snapshot replaces the state.
   */
  readonly onWritten?: (changes: readonly StateChange[]) => void;
  /** Like `onWritten`, but may leave out what concerns no lease, which spares a large entry much memory. */
  readonly onLeasesWritten?: (changes: Iterable<StateChange>) => void;
  /** Called after each batch that has changed the service registry. */
  readonly onRegistryWritten?: () => void;
  /**
   * How much work on one entry a call of `apply` does, in `heldBytes`. It changes no result. Default:
   * all of it.
   */
  readonly turnWorkBytes?: number;
}

/** Applies command entries with `applyEnvelope`. Their results are {@link CommandResult}s. */
export class KvStateMachine implements StateMachine<CommandResult> {
  readonly opened: SnapshotMeta;
  readonly #store: StateStore;
  readonly #knownLevel: number;
  readonly #options: StateMachineOptions;
  /**
   * That of the last batch, if the store is as that batch has left it. Users' rights are remembered
   * for each such object, so a new one would have to look them up again.
   */
  #reusable: PendingState | undefined;
  /** The batch that is under way. Each `next` does the work of one turn. */
  #batch: { readonly entries: number; readonly turns: Generator<void, Results> } | undefined;
  #isWaitingForWatches = false;
  #appliedIndex: LogIndex;
  #durableIndex: LogIndex;
  #writes: number;
  #pendingWrites: PendingWrite[] = [];

  /**
   * @throws DecodeError if the stored position or configuration can't be read, CaucusError
   * `unsupported` if the state has a higher level
   */
  constructor(store: StateStore, options: StateMachineOptions = {}) {
    const { knownLevel = KNOWN_STATE_LEVEL } = options;
    this.#store = store;
    this.#knownLevel = knownLevel;
    this.#options = options;
    const level = readStateLevel(store);
    if (level > knownLevel) throw unknownLevel(level, knownLevel);
    this.opened = readMeta(store);
    this.#appliedIndex = this.opened.index;
    this.#durableIndex = this.opened.index;
    this.#writes = store.durableWrites();
  }

  get appliedIndex(): LogIndex {
    return this.#appliedIndex;
  }

  canRead(data: Uint8Array): boolean {
    return isEnvelope(data);
  }

  /**
   * @throws CaucusError `unsupported` for an entry that this version can't apply; the node then
   * stops
   */
  apply(entries: readonly AppliedEntry[]): Results {
    if (entries.length === 0 || this.#store.isBackedUp?.()) return [];
    // There must be no result for an entry that is not offered.
    if (this.#batch === undefined || entries.length < this.#batch.entries) {
      this.#batch = { entries: entries.length, turns: this.#applyBatch(entries) };
    }
    const batch = this.#batch;
    this.#batch = undefined;
    this.#isWaitingForWatches = false;
    const turn = batch.turns.next();
    if (turn.done === true) return turn.value;
    this.#batch = batch;
    return [];
  }

  isWorking(): boolean {
    return (
      this.#batch !== undefined && !this.#isWaitingForWatches && this.#store.isBackedUp?.() !== true
    );
  }

  /** N160: nothing that can be read changes before the last turn, so nobody can meet half an entry. */
  *#applyBatch(entries: readonly AppliedEntry[]): Generator<void, Results> {
    const { turnWorkBytes = Number.POSITIVE_INFINITY } = this.#options;
    // `onWritten` is promised all changes at once.
    const isHistoryAhead = this.#options.onWritten === undefined;
    const pending = this.#reusable ?? new PendingState(this.#store, isHistoryAhead);
    this.#reusable = undefined;
    const results: (CommandResult | undefined)[] = [];
    let work = 0;
    let isLong = false;
    const compacted = this.#compactedIn(pending);
    for (const { entry, meta } of entries) {
      const expected = this.#appliedIndex + results.length + 1;
      assertNext(entry, meta, expected);
      let outcome = this.#begin(pending, entry);
      if (outcome !== undefined && !("kind" in outcome)) {
        const first = takeSteps(outcome, turnWorkBytes);
        work += first.work;
        isLong = !first.isDone;
        const workMax = results.length > 0 ? THRESHOLDS.delayingWorkBytesMax : undefined;
        outcome = first.isDone ? first.result : yield* inTurns(outcome, turnWorkBytes, workMax);
        if (outcome === undefined) return yield* this.#applyBatch(entries.slice(0, results.length));
      }
      if (outcome?.kind === "stop") {
        throw new CaucusError("unsupported", `entry ${entry.index}: ${outcome.message}`);
      }
      // Watches can read only what the store has, so the revisions before a compaction go there first.
      const compacts = this.#compactedIn(pending) > compacted;
      if (
        compacts &&
        results.length > 0 &&
        this.#compactedIn(pending) > completeRevision(this.#store)
      )
        return yield* this.#applyBatch(entries.slice(0, results.length));
      if (compacts) yield* this.#awaitWatches(this.#compactedIn(pending));
      results.push(outcome?.result);
      if (compacts) break;
      if (isLong || pending.isPacked || work >= BATCH_TURNS_MAX * turnWorkBytes) break;
      if (pending.workBytes >= THRESHOLDS.batchWorkBytesMax) break;
    }
    const last = entries[results.length - 1] as AppliedEntry;
    writeAppliedPosition(pending, { index: last.entry.index, term: last.entry.term });
    const store = this.#store;
    if (isHistoryAhead && pending.isPacked) yield* this.#writeAhead(pending);
    const preparing = pending.isPacked && store.prepare?.(pending.changeSet());
    const write = preparing ? yield* inTurns(preparing, turnWorkBytes) : undefined;
    if (this.#options.mayWrite?.(pending) === false) return [];
    if (write === undefined) (store.writeBehind ?? store.write).call(store, pending.changes());
    else write();
    this.#appliedIndex = last.entry.index;
    this.#pendingWrites.push({ number: ++this.#writes, index: last.entry.index });
    this.#options.onWritten?.(pending.changes());
    this.#options.onLeasesWritten?.(changesOfLeases(pending));
    if (changesRegistry(pending.changeSet())) this.#options.onRegistryWritten?.();
    pending.clear();
    this.#reusable = pending;
    return results;
  }

  /** Always 0 if nobody asks about compactions. */
  #compactedIn(pending: PendingState): number {
    return this.#options.mayCompact === undefined ? 0 : pending.counters.history.compactedRevision;
  }

  *#awaitWatches(revision: number): Generator<void, void> {
    while (this.#options.mayCompact?.(revision) === false) {
      this.#isWaitingForWatches = true;
      yield;
    }
  }

  *#writeAhead(pending: PendingState): Generator<void, void> {
    for (const piece of historyAhead(pending, this.#store)) {
      this.#store.write(piece);
      this.#writes++;
      if (this.#options.turnWorkBytes !== undefined) yield;
    }
  }

  flush(): void {
    this.#store.flush?.();
  }

  durableIndex(): LogIndex {
    const durableWrites = this.#store.durableWrites();
    const writes = this.#pendingWrites;
    while (writes[0] !== undefined && writes[0].number <= durableWrites) {
      this.#durableIndex = (writes.shift() as PendingWrite).index;
    }
    return this.#durableIndex;
  }

  openSnapshot(): SnapshotSource {
    return new KvSnapshotSource(this.#store.snapshot());
  }

  receiveSnapshot(meta: SnapshotMeta): SnapshotReceiver {
    const reader = new SnapshotChunkReader(this.#knownLevel);
    return new KvSnapshotReceiver(meta, this.#store.beginInstall(), reader, (level) => {
      this.#options.onUnknownLevel?.(unknownLevel(level, this.#knownLevel));
    });
  }

  installed(meta: SnapshotMeta): void {
    const difference = differenceOf(readMeta(this.#store), meta);
    assert(difference === undefined, () => `N1: the installed state ${difference}`);
    this.#appliedIndex = meta.index;
    this.#durableIndex = meta.index;
    // Pending writes to the replaced state say nothing about the new one.
    this.#pendingWrites = [];
    this.#reusable = undefined;
    this.#batch = undefined;
  }

  #begin(pending: PendingState, entry: Entry): ApplyOutcome | Steps<ApplyOutcome> | undefined {
    switch (entry.kind) {
      case "empty":
        return undefined;
      case "configuration":
        writeStoredConfiguration(pending, { index: entry.index, data: entry.data });
        return undefined;
      case "command":
        return beginApply(pending, entry.data, this.#knownLevel);
      default:
        return assertNever(entry.kind);
    }
  }
}

function assertNext({ index }: Entry, meta: SnapshotMeta, expected: LogIndex): void {
  if (index === expected && meta.index === index) return;
  assert(index === expected, `N1: the next entry to apply must be ${expected}, not ${index}`);
  assert(false, `entry ${index} has the metadata of entry ${meta.index}`);
}

/** Does the work in the following turns. Gives it up after `workMax`, and returns undefined. */
function* inTurns<Result>(
  steps: Steps<Result>,
  turnWork: number,
  workMax: number = Number.POSITIVE_INFINITY,
): Generator<void, Result | undefined> {
  for (let work = 0; work < workMax; ) {
    yield;
    const progress = takeSteps(steps, turnWork);
    if (progress.isDone) return progress.result;
    work += progress.work;
  }
  return undefined;
}

function unknownLevel(level: number, known: number): CaucusError {
  return new CaucusError("unsupported", describeUnknownLevel(level, known));
}
