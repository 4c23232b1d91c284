import { LIST_LIMIT_MAX } from "@caucus/api";
import { CaucusError } from "@caucus/base";
import { compareBytes } from "@caucus/kv";
import {
  emptyPage,
  growthOf,
  type KeyListing,
  type KeyRange,
  type KeyValues,
  type ListOptions,
  type PageEncoding,
  SMALL_PAGE_KEYS,
} from "@caucus/node";
import { PAGE_BYTES_MIN, type ResponseMemory } from "./response-memory.ts";

export interface ListSource<Page> {
  readonly keyValues: Pick<KeyValues, "list" | "openView">;
  readonly range: KeyRange;
  /** The most keys of all pages together. Default: no limit. */
  readonly limit?: number;
  /** Likewise, of keys and values. A page of unknown size, such as one without an encoding, is the last. */
  readonly bytesMax?: number;
  readonly options: ListOptions;
  /** Without one, a page is the array of its entries. */
  readonly encoding?: PageEncoding<Page> | undefined;
}

/** How the pages of a list become the pieces of its response. */
export interface PieceFormat<Page> {
  of(page: Page): Uint8Array | Promise<Uint8Array>;
  readonly end?: () => Uint8Array | undefined;
  /** Whether it first tries to read the list at once. Default false. */
  readonly maybeSmall?: boolean;
}

/** For a read after the barrier: this node has the revision, so no other node needs to be asked. */
const LOCAL = { consistency: "local", maxStaleMs: undefined } as const;
/** About what a format adds to each key, so that a small page of short keys stays small. */
const KEY_OVERHEAD_BYTES = 128;
const UNKNOWN: number = Number.POSITIVE_INFINITY;

/** The keys of a range at one revision: that of the first page, unless another one is asked for. */
export class PagedList<Page> {
  /** The latest revision of the store when the first page was read. */
  latest = 0;
  /** How many keys have been read. */
  keys = 0;
  /** Where the range goes on; undefined at its end. After the last page, it names a key that exists. */
  next: Uint8Array | undefined;
  /** The most keys of the next page. */
  pageKeys: number = LIST_LIMIT_MAX;
  readonly #source: ListSource<Page>;
  readonly #memory: ResponseMemory | undefined;
  readonly #limit: number;
  #options: ListOptions;
  #bytes = 0;
  #isBegun = false;
  #isNextDead = false;
  /** The size of the record `next`, as far as that is known. */
  #nextBytes = 0;

  /** A list with `memory` reads locally, so its request must have passed the read barrier. */
  constructor(source: ListSource<Page>, memory?: ResponseMemory) {
    this.#source = source;
    this.#memory = memory;
    this.#limit = source.limit ?? Number.POSITIVE_INFINITY;
    this.#options = memory === undefined ? source.options : { ...source.options, ...LOCAL };
    this.next = source.range.from;
  }

  /** Only known once the first page has been read. */
  get revision(): number {
    return this.#options.revision ?? this.latest;
  }

  get isDone(): boolean {
    const isFull = this.#bytes + this.#nextBytes > (this.#source.bytesMax ?? UNKNOWN);
    return this.next === undefined || this.keys >= this.#limit || (isFull && this.keys > 0);
  }

  /**
   * The whole list if it is small enough to be read at once. Finding that out reads no large value.
   * Otherwise it begins again at a later revision, although its source may have read a part.
   */
  async small(): Promise<Page | undefined> {
    const page = await this.#read(LIST_LIMIT_MAX, { pageSize: "small", keysMin: this.#limit });
    if (this.isDone) return page;
    [this.next, this.keys, this.#bytes, this.#isBegun] = [this.#source.range.from, 0, 0, false];
    return undefined;
  }

  /** The next page. It can be empty: passing keys that did not exist at the revision takes time too. */
  page(): Promise<Page> {
    const [memory, total] = [this.#memory, this.#source.bytesMax];
    if (memory === undefined) return this.#read(this.pageKeys, {});
    const { encoding } = this.#source;
    return memory.readPage(this.#nextBytes, growthOf(encoding), async (bytesMax) => {
      const keysMax = Math.min(this.pageKeys, Math.floor(bytesMax / KEY_OVERHEAD_BYTES));
      const isLarge = bytesMax > PAGE_BYTES_MIN && keysMax > SMALL_PAGE_KEYS;
      const options = {
        bytesMax: total === undefined ? bytesMax : Math.min(bytesMax, total - this.#bytes),
        isStrict: true,
        pageSize: isLarge ? "large" : undefined,
      } as const;
      if (this.#options.view !== undefined) return this.#read(keysMax, options);
      // Without a view, the list must turn out to be short. So a page that is full by its bytes is not read.
      const [from, keysMin] = [this.next, Math.min(keysMax, this.#limit - this.keys)];
      try {
        const page = await this.#read(keysMax, { ...options, bytesMax: PAGE_BYTES_MIN, keysMin });
        if (this.next === undefined || compareBytes(this.next, from as Uint8Array) > 0) return page;
      } catch (thrown) {
        if (CaucusError.from(thrown).code !== "compacted") throw thrown;
      }
      throw memory.lackOfView();
    });
  }

  /**
   * Reads the first page, and resolves with the piece of each page that has one, and then that of `end`. N158: a view
   * keeps the revision until the last page is taken, or the request ends.
   */
  async pieces({ end, maybeSmall, of }: PieceFormat<Page>): Promise<AsyncIterator<Uint8Array>> {
    const small = maybeSmall === true ? await this.small() : undefined;
    const first: Page[] = [small ?? (await this.#begin())];
    let isEnded = false;
    // Unlike a generator, this keeps no page while it waits for the next.
    const next = async (): Promise<IteratorResult<Uint8Array>> => {
      while (first.length > 0 || !this.isDone) {
        const value = await of(first.pop() ?? (await this.page()));
        if (value.length > 0) return { value };
      }
      this.#options.view?.close();
      const value = isEnded ? undefined : end?.();
      isEnded = true;
      return value === undefined ? { done: true, value } : { value };
    };
    return { next };
  }

  /** The first page, with a view if one is free. */
  async #begin(): Promise<Page> {
    if (this.#memory?.tryView() === true) {
      const view = await this.#source.keyValues.openView(this.#source.range);
      this.#memory.onRelease(() => view.close());
      this.#options = { ...this.#options, view };
    }
    return await this.page();
  }

  /** Leaves out the keys before `key`. Returns whether there were any. */
  skipTo(key: Uint8Array): boolean {
    const skips = this.next !== undefined && compareBytes(this.next, key) < 0;
    if (skips) this.next = key;
    return skips;
  }

  /** A further pass over what is left of this list, whose format needs only the sizes of the values. */
  heads<Other>(encoding: PageEncoding<Other>): PagedList<Other> {
    const options = { ...this.#options, revision: this.revision, keysOnly: true };
    const limit = this.#limit - this.keys;
    const heads = new PagedList({ ...this.#source, options, limit, encoding }, this.#memory);
    heads.next = this.next;
    return heads;
  }

  async #read(keysMax: number, options: ListOptions): Promise<Page> {
    const { encoding } = this.#source;
    const limit = Math.min(keysMax, this.#limit - this.keys);
    const { encoded, entries } = await this.#advance(limit, Object.assign(options, { encoding }));
    this.keys += encoded?.keys ?? entries.length;
    this.#bytes += encoded?.bytes ?? (encoded?.keys || entries.length ? UNKNOWN : 0);
    if (this.#isNextDead && this.isDone) await this.#skipDeadKeys();
    if (encoded !== undefined || encoding === undefined) return (encoded?.page ?? entries) as Page;
    // A list of which the caller may read nothing is not asked of the node.
    return emptyPage(encoding);
  }

  /** E41: a page can end at a key that did not exist at the revision, and no other key need follow. */
  async #skipDeadKeys(): Promise<void> {
    while (this.#isNextDead) {
      const [live] = (await this.#advance(1, { keysOnly: true, pageSize: "small" })).entries;
      if (live !== undefined) [this.next, this.#isNextDead] = [live.key, false];
    }
  }

  async #advance(limit: number, ofPage: ListOptions): Promise<KeyListing> {
    const listing = await this.#list(this.next as Uint8Array, limit, ofPage);
    this.next = listing.next;
    this.#isNextDead = listing.isNextDead === true;
    this.#nextBytes = listing.nextBytes ?? 0;
    return listing;
  }

  async #list(from: Uint8Array, limit: number, ofPage: ListOptions): Promise<KeyListing> {
    const { keyValues, range } = this.#source;
    const options: ListOptions = Object.assign({}, this.#options, ofPage);
    if (this.#isBegun) Object.assign(options, LOCAL, { revision: this.revision });
    const listing = await keyValues.list({ from, to: range.to }, limit, options);
    if (!this.#isBegun) this.latest = listing.revision;
    this.#isBegun = true;
    return listing;
  }
}
