/**
 * The state of an application in memory, with a checkpoint on disk whenever Raft wants to compact its
 * log. A restart loads the checkpoint, and Raft applies the entries after it (docs/wire/node.md).
 */
import { ByteReader, ByteWriter, CaucusError, DecodeError } from "@caucus/base";
import {
  SNAPSHOT_CHUNK_BYTES,
  SnapshotChunkReader,
  SnapshotChunkWriter,
  type StateRecord,
  type StateStore,
} from "@caucus/kv";
import {
  type AppliedEntry,
  EMPTY_CONFIGURATION,
  type SnapshotMeta,
  type SnapshotReceiver,
  type SnapshotSource,
  type StateMachine,
} from "@caucus/raft";
import { checkedRules, readSnapshotMeta, writeSnapshotMeta } from "@caucus/raft/internal";
import type { StateRules } from "@caucus/raft/memory";
import { differenceOf } from "../replica/state-snapshot.ts";

const FORMAT = 1;
/** A checkpoint is one write, which must fit the queue of the disk beside the log's. */
const PIECES_MAX = 1_024;
const BYTES_MAX: number = PIECES_MAX * SNAPSHOT_CHUNK_BYTES;
const START: SnapshotMeta = {
  index: 0,
  term: 0,
  configuration: EMPTY_CONFIGURATION,
  configurationIndex: 0,
};

interface Checkpoint<State> {
  state: State;
  meta: SnapshotMeta;
  /** How many records the store has. */
  pieces: number;
}

export class StoredStateMachine<State, Result> implements StateMachine<Result> {
  readonly opened: SnapshotMeta;
  readonly #rules: StateRules<State, Result>;
  readonly #store: StateStore;
  #now: Checkpoint<State>;
  /** Whole snapshots that are neither installed nor discarded yet. */
  readonly #received = new Set<Checkpoint<State>>();
  #writes = 0;
  #writtenIndex: number;
  #durableIndex: number;

  /** @throws DecodeError if the store holds something else */
  constructor(rules: StateRules<State, Result>, store: StateStore) {
    this.#rules = checkedRules(rules);
    this.#store = store;
    const records = store.scan({ from: new Uint8Array(0), to: undefined, limit: PIECES_MAX });
    this.#now =
      records.length === 0
        ? { state: rules.initial, meta: START, pieces: 0 }
        : this.#decode(records);
    this.opened = this.#now.meta;
    this.#writtenIndex = this.#durableIndex = this.opened.index;
  }

  get state(): State {
    return this.#now.state;
  }

  canRead(): boolean {
    return true;
  }

  apply(entries: readonly AppliedEntry[]): readonly (Result | undefined)[] {
    return entries.map(({ entry, meta }) => {
      this.#now.meta = meta;
      if (entry.kind !== "command") return undefined;
      const { result, state } = this.#rules.apply(this.#now.state, entry.data);
      this.#now.state = state;
      return result;
    });
  }

  durableIndex(): number {
    if (this.#store.durableWrites() === this.#writes) this.#durableIndex = this.#writtenIndex;
    return this.#durableIndex;
  }

  flush(): void {
    // The store may have switched to a received state already, which the old one must not replace.
    if (this.#received.size > 0 || this.#store.durableWrites() < this.#writes) return;
    const records = this.#encode();
    const length = Math.max(records.length, this.#now.pieces);
    this.#store.write(
      Array.from({ length }, (_, at) => records[at] ?? { key: keyOf(at), value: undefined }),
    );
    this.#store.flush?.();
    this.#writes++;
    this.#writtenIndex = this.#now.meta.index;
    this.#now.pieces = records.length;
  }

  openSnapshot(): SnapshotSource {
    const [records, chunks] = [this.#encode(), new SnapshotChunkWriter(FORMAT)];
    return {
      meta: this.#now.meta,
      next: () => (chunks.finished ? undefined : chunks.chunk(records.splice(0, 1))),
      close: () => {},
    };
  }

  receiveSnapshot(meta: SnapshotMeta): SnapshotReceiver {
    const [chunks, generation] = [new SnapshotChunkReader(FORMAT), this.#store.beginInstall()];
    const records: StateRecord[] = [];
    let received: Checkpoint<State> | undefined;
    const discard = (): void => {
      if (received !== undefined) this.#received.delete(received);
      generation.discard();
    };
    return {
      write(chunk, done) {
        const more = chunks.read(Uint8Array.from(chunk));
        const isLarge = more.some(({ value }) => value.length > SNAPSHOT_CHUNK_BYTES);
        if (isLarge || records.length + more.length > PIECES_MAX)
          throw new DecodeError(`a snapshot must have at most ${BYTES_MAX} bytes`);
        records.push(...more);
        generation.put(more, done);
      },
      finish: (done) => {
        try {
          chunks.finish();
          received = this.#decode(records);
          const difference = differenceOf(received.meta, meta);
          if (difference !== undefined) throw new DecodeError(`the received state ${difference}`);
        } catch (thrown) {
          discard();
          return done(CaucusError.from(thrown));
        }
        this.#received.add(received);
        generation.seal((error) => done(error ?? { meta, generation, discard }));
      },
      abort: discard,
    };
  }

  installed({ index }: SnapshotMeta): void {
    this.#now = [...this.#received].find(({ meta }) => meta.index === index) as Checkpoint<State>;
    this.#received.delete(this.#now);
    this.#writtenIndex = this.#durableIndex = index;
  }

  #encode(): StateRecord[] {
    const writer = new ByteWriter();
    writer.u8(FORMAT);
    writeSnapshotMeta(writer, this.#now.meta);
    writer.bytes(this.#rules.encode(this.#now.state));
    const bytes = writer.finish();
    if (bytes.length > BYTES_MAX)
      throw new Error(
        `the encoded state must have at most ${BYTES_MAX} bytes, not ${bytes.length}`,
      );
    return Array.from({ length: Math.ceil(bytes.length / SNAPSHOT_CHUNK_BYTES) }, (_, at) => ({
      key: keyOf(at),
      value: bytes.subarray(at * SNAPSHOT_CHUNK_BYTES, (at + 1) * SNAPSHOT_CHUNK_BYTES),
    }));
  }

  #decode(records: readonly StateRecord[]): Checkpoint<State> {
    const reader = new ByteReader(Buffer.concat(records.map(({ value }) => value)));
    const isOwn = records.every(({ key }, at) => Buffer.compare(key, keyOf(at)) === 0);
    if (!isOwn || reader.u8() !== FORMAT)
      throw new DecodeError("the state was not written by startRaft, or by a newer version of it");
    const meta = readSnapshotMeta(reader);
    return {
      meta,
      state: this.#rules.decode(reader.bytes()),
      pieces: records.length,
    };
  }
}

function keyOf(piece: number): Uint8Array {
  return Uint8Array.of(0xff, piece >> 8, piece & 0xff);
}
