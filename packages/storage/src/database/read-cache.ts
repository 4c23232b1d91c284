import { allowanceOf } from "@caucus/base";

/** Maximum number of records in each of the two parts. */
const RECORDS_MAX = 4_096;
/** Maximum size of a record with its key. With larger ones, the cache could take much memory. */
const RECORD_BYTES_MAX = 2_048;

/**
 * The current values of keys that were read lately. Most of what a small read costs is the call of
 * the engine's binding, and every request needs the same few records, such as the counters.
 */
export class ReadCache {
  #recent: Map<string, Uint8Array> = new Map();
  /** What `#recent` held when it was last full. Records that are read again return there. */
  #older: Map<string, Uint8Array> = new Map();
  #recentBytes = 0;

  get(key: string): Uint8Array | undefined {
    const recent = this.#recent.get(key);
    if (recent !== undefined) return recent;
    const older = this.#older.get(key);
    if (older === undefined) return undefined;
    this.#older.delete(key);
    this.add(key, older);
    return older;
  }

  /** Call this with what the database has, if `get` did not find the key. Returns whether it is kept. */
  add(key: string, value: Uint8Array): boolean {
    if (key.length + value.length > RECORD_BYTES_MAX) return false;
    if (this.#recent.size >= RECORDS_MAX || 2 * this.#recentBytes > allowanceOf("readCache")) {
      this.#recent.delete(key);
      this.#older = this.#recent;
      this.#recent = new Map();
      this.#recentBytes = 0;
    }
    this.#recent.set(key, value);
    this.#recentBytes += heldBytes(key, value);
    return true;
  }

  /** Call this for every write. Keys that nobody reads do not enter the cache. */
  update(key: string, value: Uint8Array | undefined): void {
    const recent = this.#recent.get(key);
    if (recent === undefined && !this.#older.delete(key)) return;
    if (recent !== undefined) this.#recentBytes -= heldBytes(key, recent);
    if (value === undefined || !this.add(key, value)) this.#recent.delete(key);
  }
}

/** A value that was written is cut from a larger buffer, all of which it keeps alive. */
function heldBytes(key: string, value: Uint8Array): number {
  return key.length + value.buffer.byteLength;
}
