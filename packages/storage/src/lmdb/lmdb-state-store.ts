import { CaucusError, type Steps } from "@caucus/base";
import {
  type ChangeSet,
  KEY_BYTES_MAX,
  type KeyRange,
  overlongKey,
  type StateChange,
  type StateInstall,
  type StateRange,
  type StateRecord,
  type StateSnapshot,
  type StateStore,
  type Tally,
} from "@caucus/kv";
import { DatabaseStateStore } from "../database/database-state-store.ts";
import type { CountedJournal, Database } from "../database/engine.ts";
import { GENERATION_PREFIX_BYTES } from "../database/key-layout.ts";
import { GenerationInstall, Generations } from "../generation-install.ts";
import { partsOf } from "../storage-write.ts";
import { STORED_KEY_BYTES_MAX } from "./environment.ts";
import { COLUMN_PREFIX_BYTES } from "./stored-record.ts";
import { UndoSnapshot } from "./undo-snapshot.ts";

const STATE_KEY_BYTES_MAX: number =
  STORED_KEY_BYTES_MAX - COLUMN_PREFIX_BYTES - GENERATION_PREFIX_BYTES;

const MIB: number = 1024 * 1024;
/** The most that the undo records of all open snapshots may hold. The oldest snapshot ends first. */
export const UNDO_BYTES_MAX: number = 1024 * MIB;
/** Nor may they take more of the free space, or a deletion during a backup could fill the disk. */
const UNDO_SHARE_MAX: number = 1 / 4;
/** Undo records may fill the queue of the writer, which is in memory, only this far. */
export const UNDO_WAITING_BYTES_MAX: number = 128 * MIB;

/** The state in LMDB: the shared store, with snapshots by undo records and a limit for keys. */
export class LmdbStateStore implements StateStore {
  readonly #database: Database;
  readonly #journal: CountedJournal;
  readonly #generations: Generations;
  readonly #state: DatabaseStateStore;
  readonly #freeBytes: () => number;
  /** Oldest first. */
  readonly #snapshots: Set<UndoSnapshot> = new Set();

  constructor(
    database: Database,
    journal: CountedJournal,
    generations: Generations,
    freeBytes: () => number = () => Infinity,
  ) {
    this.#freeBytes = freeBytes;
    this.#database = database;
    this.#journal = journal;
    this.#generations = generations;
    this.#state = new DatabaseStateStore(database, journal, generations);
  }

  get(key: Uint8Array, text?: string): Uint8Array | undefined {
    return this.#state.get(key, text);
  }

  scan(range: StateRange): readonly StateRecord[] {
    return this.#state.scan(range);
  }

  tally(range: StateRange): Tally | undefined {
    return this.#state.tally(range);
  }

  scanValues(range: KeyRange, bytesMax: number): readonly Uint8Array[] | undefined {
    return this.#state.scanValues(range, bytesMax);
  }

  /** Throws `unsupported`, and writes nothing, if a key is too long. */
  write(changes: readonly StateChange[]): void {
    this.#admit(changes);
    this.#state.write(changes);
  }

  writeBehind(changes: readonly StateChange[]): void {
    this.#admit(changes);
    this.#state.writeBehind(changes);
  }

  handOver(): void {
    this.#state.handOver();
  }

  flush(): void {
    this.#state.flush();
  }

  /** An undo record does no harm before its write, or without it: it says what the state says. */
  *prepare(changes: ChangeSet): Steps<() => void> {
    for (const part of partsOf(changes)) {
      const refusal = refusalOfKeys(part.changes);
      if (refusal !== undefined) throw refusal;
      yield part.changes.length;
    }
    const write = yield* this.#state.prepare(changes);
    const ready = new Set<UndoSnapshot>();
    // Snapshots that are opened meanwhile get their turn too.
    while ([...this.#snapshots].some((snapshot) => !ready.has(snapshot))) {
      const open = [...this.#snapshots];
      for (const part of partsOf(changes)) {
        this.#preserve(part.changes, ready);
        yield part.bytes;
      }
      for (const snapshot of open) ready.add(snapshot);
    }
    return () => {
      this.#preserve(changes, ready);
      write();
    };
  }

  isBackedUp(): boolean {
    return this.#state.isBackedUp();
  }

  durableWrites(): number {
    return this.#state.durableWrites();
  }

  snapshot(): StateSnapshot {
    const { inForce } = this.#generations;
    // The undo records are a generation of their own, so opening removes them after a crash.
    const generation = this.#generations.take();
    const snapshot: UndoSnapshot = new UndoSnapshot({
      state: this.#state,
      undo: new DatabaseStateStore(this.#database, this.#journal, new Generations(generation)),
      check: () => {
        if (this.#generations.inForce === inForce) return;
        throw givenUp("this node has replaced its state with the leader's");
      },
      release: () => {
        this.#snapshots.delete(snapshot);
        if (snapshot.undoBytes === 0) return;
        this.#journal.append({ kind: "generation-drop", generation }, () => undefined);
      },
    });
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  beginInstall(): StateInstall {
    return new GenerationInstall(this.#journal, this.#generations.take(), refusalOfKeys);
  }

  close(): void {
    for (const snapshot of this.#snapshots) snapshot.close();
    this.#state.close();
  }

  #admit(changes: readonly StateChange[]): void {
    const refusal = refusalOfKeys(changes);
    if (refusal !== undefined) throw refusal;
    if (this.#snapshots.size > 0) this.#preserve(changes);
  }

  /** S16: a snapshot that needs too much is given up. A write never waits for a reader. */
  #preserve(changes: Iterable<StateChange>, ready?: ReadonlySet<UndoSnapshot>): void {
    let bytes = 0;
    const bytesMax = Math.min(
      UNDO_BYTES_MAX,
      MIB * Math.ceil((this.#freeBytes() * UNDO_SHARE_MAX) / MIB),
    );
    for (const snapshot of [...this.#snapshots].reverse()) {
      const onDisk = bytesMax - bytes - snapshot.undoBytes;
      const inMemory = UNDO_WAITING_BYTES_MAX - this.#journal.counts().bytesWaiting;
      const unsaved = ready?.has(snapshot) ? [] : changes;
      if (onDisk >= 0 && snapshot.preserve(unsaved, Math.min(onDisk, inMemory))) {
        bytes += snapshot.undoBytes;
      } else if (onDisk < inMemory) {
        snapshot.fail(givenUp(`more than ${bytesMax / MIB} MiB changed while it was read`));
      } else {
        snapshot.fail(givenUp(`more than ${UNDO_WAITING_BYTES_MAX / MIB} MiB changed at once`));
      }
    }
  }
}

function givenUp(why: string): CaucusError {
  return new CaucusError("unavailable", `the snapshot was given up, because ${why}; try again`);
}

/** S17: names the first key that LMDB can't hold. Only earlier versions accepted such keys. */
function refusalOfKeys(changes: readonly StateChange[]): CaucusError | undefined {
  for (const change of changes) {
    const key = change.value && overlongKey(change.key, STATE_KEY_BYTES_MAX);
    if (key === undefined) continue;
    const beginning = JSON.stringify(new TextDecoder().decode(key.subarray(0, 64)));
    return new CaucusError(
      "unsupported",
      `the key of ${key.length} bytes that begins with ${beginning} is too long for LMDB: keys ` +
        `should have at most ${KEY_BYTES_MAX} bytes, where a zero byte counts twice. Use an empty ` +
        "data directory with --storage rocksdb, or first remove the key and its history from " +
        "the cluster (docs/operating/storage.md)",
    );
  }
  return undefined;
}
