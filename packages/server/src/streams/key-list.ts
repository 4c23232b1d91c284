import { LIST_LIMIT_MAX } from "@caucus/api";
import { compareBytes, prefixEnd } from "@caucus/kv";
import type { KeyEntry, KeyListing, KeyRange, KeyValues, ListOptions } from "@caucus/node";

/** The next folder may be large too, so little of it is read. */
const KEYS_AFTER_SKIP = 15;

/** The keys of a range at one revision: that of the first page, unless another one is asked for. */
export class KeyList {
  readonly #keyValues: Pick<KeyValues, "list">;
  readonly #range: KeyRange;
  readonly #options: ListOptions;
  #revision: number | undefined;
  #latest = 0;
  #hasSkipped = false;

  constructor(keyValues: Pick<KeyValues, "list">, range: KeyRange, options: ListOptions) {
    this.#keyValues = keyValues;
    this.#range = range;
    this.#options = options;
    this.#revision = options.revision;
  }

  /** Only known once the first page has been read. */
  get revision(): number {
    return this.#revision ?? 0;
  }

  /** Latest revision of the store when the first page was read. */
  get latest(): number {
    return this.#latest;
  }

  /** Returns the first page. It has records, unless there are none at all. */
  async first(limit: number): Promise<KeyListing> {
    const page = await this.#keyValues.list(this.#range, limit, this.#options);
    this.#latest = page.revision;
    this.#revision ??= page.revision;
    // Some keys did not exist at this revision, but finding that out takes time too.
    return this.#filled(page, limit);
  }

  /** Whether `pages` has left out keys. */
  get hasSkipped(): boolean {
    return this.#hasSkipped;
  }

  /**
   * Returns the records of all pages. `folderOf` names a prefix of a key whose further keys are not
   * needed, and may be left out.
   */
  async *pages(
    first: KeyListing,
    folderOf?: (key: Uint8Array) => Uint8Array | undefined,
  ): AsyncGenerator<readonly KeyEntry[]> {
    let page = first;
    yield page.entries;
    for (let limit = folderOf ? KEYS_AFTER_SKIP : LIST_LIMIT_MAX; page.next !== undefined; ) {
      // Reading through a small folder costs less than another page.
      const late = page.entries.at(-KEYS_AFTER_SKIP);
      const folder = late && folderOf?.(late.key);
      const end = folder && prefixEnd(folder);
      const skips = end !== undefined && compareBytes(page.next, end) < 0;
      this.#hasSkipped ||= skips;
      limit = skips ? KEYS_AFTER_SKIP : Math.min(4 * limit, LIST_LIMIT_MAX);
      page = await this.#page(skips ? end : page.next, limit);
      yield page.entries;
    }
  }

  async #filled(first: KeyListing, limit: number): Promise<KeyListing> {
    let page = first;
    while (page.entries.length === 0 && page.count === undefined && page.next !== undefined) {
      page = await this.#page(page.next, limit);
    }
    return page;
  }

  /** This node has the revision already, so no other node needs to be asked. */
  #page(from: Uint8Array, limit: number): Promise<KeyListing> {
    const { revision } = this;
    const local = { consistency: "local", maxStaleMs: undefined } as const;
    const options: ListOptions = { ...this.#options, ...local, revision };
    return this.#keyValues.list({ from, to: this.#range.to }, limit, options);
  }
}
