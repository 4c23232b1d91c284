/** Writes RocksDB's batches, and makes it give back the space of deleted keys. */

import type { AddOperation, BatchWriter, DatabaseHandle, WriterDisk } from "../database/engine.ts";
import { STATE_TO, SYNC_KEY } from "../database/key-layout.ts";
import {
  attachTo,
  type Column,
  type DatabaseContext,
  loadRocksBinding,
  type RocksBinding,
} from "./binding.ts";
import { MemtableFiller } from "./memtable-filler.ts";

/** A batch keeps its memory for the next write, unless it has grown beyond this. */
const KEPT_BATCH_BYTES_MAX: number = 8 * 1024 * 1024;
/** V8 collects once more than 64 MiB were taken outside its heap. */
const COLLECTED_BYTES: number = 72 * 1024 * 1024;

export function attachRocks(handle: DatabaseHandle, disk: WriterDisk): BatchWriter {
  const binding = loadRocksBinding();
  const [database, columns] = attachTo(binding, handle);
  const options = {
    log: { column: columns["log"] as Column },
    state: { column: columns["state"] as Column },
  };
  const filler = new MemtableFiller(disk);
  /** Undefined until room has been short. */
  let deleted: DeletedKeys | undefined;
  let batch = binding.batch_init();
  return {
    lingerMs: 0,
    get isClearing() {
      return filler.isFilling;
    },
    reclaim(bufferBytes) {
      deleted ??= new DeletedKeys();
      // Only this thread writes, so the gaps are still empty when they are cleared.
      const gaps = deleted.takeGaps((key) =>
        emptyUntil(binding, database, options.state.column, key),
      );
      for (const gap of gaps) binding.db_clear(database, { ...options.state, ...gap });
      filler.begin(bufferBytes);
    },
    commit(fill, sync) {
      let bytes = 0;
      let logBytes = 0;
      const add: AddOperation = (column, key, value) => {
        if (value === undefined) binding.batch_del(batch, key, options[column]);
        else binding.batch_put(batch, key, value, options[column]);
        if (value === undefined && column === "state") deleted?.add(key);
        const size = key.length + (value?.length ?? 0);
        bytes += size;
        if (column === "log") logBytes += size;
      };
      fill(add);
      const ownBytes = bytes;
      filler.count(logBytes, bytes - logBytes);
      if (sync && bytes === 0) binding.batch_put(batch, SYNC_KEY, new Uint8Array(0), options.log);
      if (sync || bytes > 0) binding.batch_write(database, batch, { sync });
      binding.batch_clear(batch);
      // The filler keeps pace with large commits, but holds up a small one by only one piece.
      while (filler.isFilling && bytes <= 2 * ownBytes) {
        filler.addPiece(add);
        binding.batch_write(database, batch, { sync: false });
        binding.batch_clear(batch);
      }
      if (ownBytes <= KEPT_BATCH_BYTES_MAX) return;
      batch = binding.batch_init();
      // Only a full collection frees the old one, and V8 does not know its size. Memory that is never
      // touched costs nothing, and brings one about.
      void new ArrayBuffer(COLLECTED_BYTES);
    },
    clear: (column, gte, lt) => binding.db_clear(database, { ...options[column], gte, lt }),
    // The main thread owns the database.
    close: () => undefined,
  };
}

/** Returns the first key of the state, from `gte` on, that may have a record. */
function emptyUntil(
  binding: RocksBinding,
  database: DatabaseContext,
  column: Column,
  gte: Uint8Array,
): Uint8Array {
  const iterator = binding.iterator_init(database, {
    column,
    gte,
    lt: STATE_TO,
    highWaterMarkBytes: 1,
    keys: true,
    keyEncoding: "buffer",
    valueEncoding: "buffer",
  });
  try {
    const { finished, rows } = binding.iterator_nextv_sync(iterator, 1);
    return rows[0] ?? (finished ? STATE_TO : gte);
  } finally {
    binding.iterator_close(iterator);
  }
}

/** Range tombstones slow reads down until they are flushed, so there must not be many. */
const SAMPLE_MAX = 2_048;

/**
 * S32: RocksDB guesses what a delete frees from the average size of all records. So if a few large
 * values among many small ones are deleted, it sees no reason to compact. What a deleted range
 * frees, it measures. This keeps a sample of deleted keys, to find the empty ranges around them.
 */
class DeletedKeys {
  #sample: Uint8Array[] = [];
  #count = 0;

  /** Reservoir sampling: every key has the same chance. */
  add(key: Uint8Array): void {
    const count = this.#count++;
    const place = count < SAMPLE_MAX ? count : Math.floor(Math.random() * (count + 1));
    if (place < SAMPLE_MAX) this.#sample[place] = Uint8Array.from(key);
  }

  /**
   * Returns ranges that hold no record now, and begins a new sample. `emptyUntil` returns the first
   * key from the given one on that may have a record.
   */
  takeGaps(emptyUntil: (key: Uint8Array) => Uint8Array): { gte: Uint8Array; lt: Uint8Array }[] {
    const gaps = [];
    let lt: Uint8Array = new Uint8Array();
    for (const gte of this.#sample.sort(Buffer.compare)) {
      if (Buffer.compare(gte, lt) < 0) continue;
      lt = emptyUntil(gte);
      if (Buffer.compare(gte, lt) < 0) gaps.push({ gte, lt });
    }
    this.#sample = [];
    this.#count = 0;
    return gaps;
  }
}
