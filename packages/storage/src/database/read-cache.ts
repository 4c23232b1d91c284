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

  get(key: string): Uint8Array | undefined {
    const recent = this.#recent.get(key);
    if (recent !== undefined) return recent;
    const older = this.#older.get(key);
    if (older === undefined) return undefined;
    this.#older.delete(key);
    this.add(key, older);
    return older;
  }

  /** Call this with what the database has, if `get` did not find the key. */
  add(key: string, value: Uint8Array): void {
    if (key.length + value.length > RECORD_BYTES_MAX) return;
    if (this.#recent.size >= RECORDS_MAX) {
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    this.#recent.set(key, value);
  }

  /** Call this for every write. Keys that nobody reads do not enter the cache. */
  update(key: string, value: Uint8Array | undefined): void {
    const fits = value !== undefined && key.length + value.length <= RECORD_BYTES_MAX;
    if (fits && this.#recent.has(key)) {
      this.#recent.set(key, value);
      return;
    }
    const isKnown = (!fits && this.#recent.delete(key)) || this.#older.delete(key);
    if (isKnown && value !== undefined) this.add(key, value);
  }
}
