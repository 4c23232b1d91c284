/** Sends the replicated state as a snapshot, and checks a received one before it is installed. */

import { DecodeError } from "@caucus/base";
import {
  compareBytes,
  NewerFormatError,
  type PointReader,
  readAppliedPosition,
  readCounters,
  readStateLevel,
  readStoredConfiguration,
  SNAPSHOT_CHUNK_BYTES,
  type SnapshotChunkReader,
  SnapshotChunkWriter,
  type StateInstall,
  type StateRecord,
  type StateSnapshot,
} from "@caucus/kv";
import {
  EMPTY_CONFIGURATION,
  type SnapshotInstall,
  type SnapshotMeta,
  type SnapshotReceiver,
  type SnapshotSource,
} from "@caucus/raft";
import { decodeConfiguration, encodeConfiguration } from "@caucus/raft/internal";

/** The position and the configuration of a state. Throws DecodeError if they can't be read. */
export function readMeta(reader: PointReader): SnapshotMeta {
  const { index, term } = readAppliedPosition(reader);
  const stored = readStoredConfiguration(reader);
  return {
    index,
    term,
    configuration: stored.index === 0 ? EMPTY_CONFIGURATION : decodeConfiguration(stored.data),
    configurationIndex: stored.index,
  };
}

/** Describes how a state contradicts `meta`; undefined if it does not. */
export function differenceOf(found: SnapshotMeta, meta: SnapshotMeta): string | undefined {
  if (found.index !== meta.index || found.term !== meta.term) {
    return `is at index ${found.index} and term ${found.term}, not ${meta.index} and ${meta.term}`;
  }
  if (found.configurationIndex !== meta.configurationIndex) {
    return `has the configuration of entry ${found.configurationIndex}, not ${meta.configurationIndex}`;
  }
  const [own, said] = [found, meta].map((each) => encodeConfiguration(each.configuration));
  if (compareBytes(own as Uint8Array, said as Uint8Array) === 0) return undefined;
  return `has a different configuration of entry ${meta.configurationIndex} than its header`;
}

export class KvSnapshotSource implements SnapshotSource {
  readonly meta: SnapshotMeta;
  readonly #snapshot: StateSnapshot;
  readonly #writer: SnapshotChunkWriter;

  constructor(snapshot: StateSnapshot) {
    this.#snapshot = snapshot;
    this.#writer = new SnapshotChunkWriter(readStateLevel(snapshot));
    this.meta = readMeta(snapshot);
  }

  next(): Uint8Array | undefined {
    if (this.#writer.finished) return undefined;
    return this.#writer.chunk(this.#snapshot.next(SNAPSHOT_CHUNK_BYTES));
  }

  close(): void {
    this.#snapshot.close();
  }
}

export class KvSnapshotReceiver implements SnapshotReceiver {
  readonly #meta: SnapshotMeta;
  readonly #install: StateInstall;
  readonly #reader: SnapshotChunkReader;

  readonly #onUnknownLevel: (level: number) => void;

  constructor(
    meta: SnapshotMeta,
    install: StateInstall,
    reader: SnapshotChunkReader,
    onUnknownLevel: (level: number) => void,
  ) {
    this.#reader = reader;
    this.#onUnknownLevel = onUnknownLevel;
    this.#meta = meta;
    this.#install = install;
  }

  write(chunk: Uint8Array, done: (error?: Error) => void): void {
    this.#install.put(this.#read(chunk), done);
  }

  #read(chunk: Uint8Array): readonly StateRecord[] {
    try {
      return this.#reader.read(chunk);
    } catch (error) {
      if (error instanceof NewerFormatError) this.#onUnknownLevel(error.found);
      throw error;
    }
  }

  finish(done: (result: SnapshotInstall | Error) => void): void {
    try {
      this.#verify();
    } catch (error) {
      this.#install.discard();
      done(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    const install = this.#install;
    const meta = this.#meta;
    install.seal((error) => {
      done(error ?? { meta, generation: install, discard: () => install.discard() });
    });
  }

  /** @throws DecodeError */
  #verify(): void {
    this.#reader.finish();
    readCounters(this.#reader);
    const difference = differenceOf(readMeta(this.#reader), this.#meta);
    if (difference !== undefined) throw new DecodeError(`the received state ${difference}`);
  }

  abort(): void {
    this.#install.discard();
  }
}
