/** Range tombstones slow reads down until they are flushed, so there must not be many. */
const SAMPLE_MAX = 2_048;

/**
 * S32: RocksDB guesses what a delete frees from the average size of all records. So if a few large
 * values among many small ones are deleted, it sees no reason to compact. What a deleted range
 * frees, it measures. This keeps a sample of deleted keys, to find the empty ranges around them.
 */
export class DeletedKeys {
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
