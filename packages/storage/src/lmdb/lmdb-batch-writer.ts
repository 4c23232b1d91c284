import { constants } from "node:os";
import type { AddOperation, BatchWriter, ColumnName } from "../database/engine.ts";
import type { ClearedRange } from "../database/write-encoder.ts";
import { type Environment, STORED_KEY_BYTES_MAX } from "./environment.ts";
import { throwIfFull } from "./probe-room.ts";
import { storedKey, storedRange, storedValue } from "./stored-record.ts";

/** Records of cleared ranges that a commit deletes, and one more for each of its own operations. */
const CLEARED_PER_COMMIT = 1_000;

/**
 * Writes LMDB in the writer thread. Every commit is flushed, whether or not that was asked for:
 * after a power loss, a commit that was not could leave the whole tree unreadable.
 */
export class LmdbBatchWriter implements BatchWriter {
  readonly lingerMs = 2;
  readonly #environment: Environment;
  readonly #path: string;
  /** Stays short, because commits delete records faster than they add any. */
  readonly #cleared: ClearedRange[] = [];

  constructor(environment: Environment, path: string) {
    this.#environment = environment;
    this.#path = path;
  }

  get isClearing(): boolean {
    return this.#cleared.length > 0;
  }

  commit(fill: (add: AddOperation) => void): void {
    const environment = this.#environment;
    let operations = 0;
    try {
      environment.transactionSync(() => {
        fill((column, key, value) => {
          const stored = storedKey(column, key);
          if (value !== undefined) environment.putSync(stored, storedValue(stored, value));
          else if (stored.length <= STORED_KEY_BYTES_MAX) environment.removeSync(stored);
          operations += 1;
        });
        this.#deleteCleared(CLEARED_PER_COMMIT + operations);
      });
    } catch (error) {
      // LMDB calls a short write EIO. Another write throws the real reason, such as a full disk.
      if ((error as { code?: unknown }).code === constants.errno.EIO) throwIfFull(this.#path);
      throw error;
    }
  }

  /** LMDB deletes record by record. A whole generation at once would hold up the log for seconds. */
  clear(column: ColumnName, from: Uint8Array, to: Uint8Array): void {
    this.#cleared.push({ column, from, to });
  }

  close(): void {
    void this.#environment.close();
  }

  #deleteCleared(recordsMax: number): void {
    let left = recordsMax;
    while (left > 0 && this.isClearing) {
      const { column, from, to } = this.#cleared[0] as ClearedRange;
      const keys = [...this.#environment.getKeys(storedRange(column, from, to, left))];
      for (const key of keys) this.#environment.removeSync(key);
      left -= keys.length;
      if (left > 0) this.#cleared.shift();
    }
  }
}
