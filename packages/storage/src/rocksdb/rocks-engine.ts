import { assert } from "@caucus/base";
import { damagedDatabase, inUse } from "../data-directory.ts";
import type { AddOperation, BatchWriter, DatabaseHandle, Engine } from "../database/engine.ts";
import { STATE_TO, SYNC_KEY } from "../database/key-layout.ts";
import {
  type Column,
  type DatabaseContext,
  loadRocksBinding,
  type RocksBinding,
} from "./binding.ts";
import { DeletedKeys } from "./deleted-keys.ts";
import { MemtableFiller } from "./memtable-filler.ts";
import { RocksDatabase } from "./rocks-database.ts";

/** Throws if the optional dependency is missing or has no build for this platform. */
export function loadRocks(): Engine {
  const binding = loadRocksBinding();
  return {
    name: "rocksdb",
    async open(directory, bufferBytes) {
      try {
        return await RocksDatabase.open(binding, directory.database, bufferBytes);
      } catch (error) {
        const { code, message } = error as NodeJS.ErrnoException;
        if (code === "LEVEL_LOCKED") throw inUse(directory);
        if (code === "LEVEL_CORRUPTION") throw damagedDatabase(directory, message);
        throw error;
      }
    },
    attach: (handle) => attach(binding, handle),
  };
}

function attach(binding: RocksBinding, handle: DatabaseHandle): BatchWriter {
  const database = binding.db_init(handle);
  const columns = binding.db_open(database, {}, () => undefined);
  assert(columns !== undefined, "the database is not open");
  const options = {
    log: { column: columns["log"] as Column },
    state: { column: columns["state"] as Column },
  };
  const filler = new MemtableFiller();
  /** Undefined until room has been short. */
  let deleted: DeletedKeys | undefined;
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
      const batch = binding.batch_init();
      let isEmpty = true;
      const add: AddOperation = (column, key, value) => {
        if (value === undefined) binding.batch_del(batch, key, options[column]);
        else binding.batch_put(batch, key, value, options[column]);
        if (value === undefined && column === "state") deleted?.add(key);
        isEmpty = false;
      };
      fill(add);
      if (filler.isFilling) filler.addPiece(add);
      if (sync && isEmpty) binding.batch_put(batch, SYNC_KEY, new Uint8Array(0), options.log);
      if (sync || !isEmpty) binding.batch_write(database, batch, { sync });
      binding.batch_clear(batch);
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
    ...{ column, gte, lt: STATE_TO, highWaterMarkBytes: 1 },
    ...{ keys: true, keyEncoding: "buffer", valueEncoding: "buffer" },
  });
  try {
    const { finished, rows } = binding.iterator_nextv_sync(iterator, 1);
    return rows[0] ?? (finished ? STATE_TO : gte);
  } finally {
    binding.iterator_close(iterator);
  }
}
