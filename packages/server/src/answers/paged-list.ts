import { LIST_LIMIT_MAX } from "@caucus/api";
import { compareBytes, LIST_BYTES_MAX } from "@caucus/kv";
import type { KeyListing, KeyRange, KeyValues, ListOptions } from "@caucus/node";
import { type PageEncoding, SMALL_PAGE_KEYS } from "@caucus/node/internal";
import type { AnswerMemory } from "./answer-memory.ts";

export interface ListSource<Page> {
  readonly keyValues: Pick<KeyValues, "list" | "openView">;
  readonly range: KeyRange;
  /** The most keys of all pages together. Default: no limit. */
  readonly limit?: number;
  readonly options: ListOptions;
  /** Without one, a page is the array of its entries. */
  readonly encoding?: PageEncoding<never, Page> | undefined;
}

/** For a read after the barrier: this node has the revision, so no other node needs to be asked. */
const LOCAL = { consistency: "local", maxStaleMs: undefined } as const;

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
  readonly #memory: AnswerMemory | undefined;
  readonly #limit: number;
  #options: ListOptions;
  #isBegun = false;
  #isNextDead = false;

  /** A list with `memory` reads locally, so its request must have passed the read barrier. */
  constructor(source: ListSource<Page>, memory?: AnswerMemory) {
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
    return this.next === undefined || this.keys >= this.#limit;
  }

  /**
   * The whole list as one page; undefined if it is beyond the scope of the memory, or is not small if
   * there is none. Finding that out reads no large value, and encodes nothing.
   */
  async whole(): Promise<Page | undefined> {
    const isSmall = (this.#memory?.scope ?? "small") === "small";
    const keysMax = isSmall ? SMALL_PAGE_KEYS : LIST_LIMIT_MAX;
    const page = await this.#read(keysMax, {
      pageSize: isSmall ? "small" : "large",
      bytesMax: isSmall ? undefined : this.#memory?.pageBytes,
      keysMin: this.#limit,
    });
    return this.isDone ? page : undefined;
  }

  /** The next page. It can be empty: passing keys that did not exist at the revision takes time too. */
  page(bytesMax: number | undefined = this.#memory?.pageBytes): Promise<Page> {
    const isLarge = this.#memory !== undefined && this.pageKeys > SMALL_PAGE_KEYS;
    return this.#read(this.pageKeys, { bytesMax, pageSize: isLarge ? "large" : undefined });
  }

  /**
   * Reads the first page, and resolves with all of them; with undefined if the list is beyond the scope
   * of the memory. N158: a view keeps the revision until the last page is taken, or the request ends.
   */
  async pages(): Promise<AsyncGenerator<Page> | undefined> {
    if (this.#memory?.scope !== "slot") {
      const only = await this.whole();
      return only === undefined ? undefined : this.#from([only]);
    }
    const view = await this.#source.keyValues.openView(this.#source.range);
    this.#memory.recipient.onClose(() => view.close());
    this.#options = { ...this.#options, view };
    return this.#from([await this.page()]);
  }

  /** Like `whole`, but a slot takes what `onlyPage` gives. */
  firstFilled(): Promise<Page | undefined> {
    return this.#memory?.scope === "slot" ? this.onlyPage() : this.whole();
  }

  /** For an answer of one page: the first one that has keys, of the largest size. */
  async onlyPage(): Promise<Page> {
    for (;;) {
      const page = await this.page(LIST_BYTES_MAX);
      await this.#skipDeadKeys();
      if (this.keys > 0 || this.isDone) return page;
    }
  }

  /** Leaves out the keys before `key`. Returns whether there were any. */
  skipTo(key: Uint8Array): boolean {
    const skips = this.next !== undefined && compareBytes(this.next, key) < 0;
    if (skips) this.next = key;
    return skips;
  }

  /** A further pass over what is left of this list, whose format needs only the sizes of the values. */
  heads<Other>(encoding: PageEncoding<never, Other>): PagedList<Other> {
    const options = { ...this.#options, revision: this.revision, keysOnly: true };
    const limit = this.#limit - this.keys;
    const heads = new PagedList({ ...this.#source, options, limit, encoding }, this.#memory);
    heads.next = this.next;
    return heads;
  }

  /**
   * The number of keys from `next` to the end of the range, whatever the limit. No view helps it.
   * With `isAnew`, neither does what the node remembers of earlier counts.
   */
  async countRest(isWanted: () => boolean, isAnew = false): Promise<number> {
    const options = { keysOnly: true, count: { isWanted, isAnew }, view: undefined };
    return this.next === undefined
      ? 0
      : ((await this.#list(this.next, 1, options)).count as number);
  }

  /** The first page comes in an array, so that the generator does not keep it in memory. */
  async *#from(first: Page[]): AsyncGenerator<Page> {
    yield first.pop() as Page;
    while (!this.isDone) yield await this.page();
    this.#options.view?.close();
  }

  async #read(keysMax: number, options: ListOptions): Promise<Page> {
    const { encoding } = this.#source;
    const limit = Math.min(keysMax, this.#limit - this.keys);
    const asked = Object.assign(options, { encoding });
    const { encoded, entries } = await this.#advance(limit, asked);
    this.keys += encoded?.keys ?? entries.length;
    if (this.#isNextDead && this.isDone) await this.#skipDeadKeys();
    return (encoded?.page ?? entries) as Page;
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
    return listing;
  }

  async #list(from: Uint8Array, limit: number, ofPage: ListOptions): Promise<KeyListing> {
    const { keyValues, range } = this.#source;
    this.#memory?.check();
    const options: ListOptions = Object.assign({}, this.#options, ofPage);
    if (this.#isBegun) Object.assign(options, LOCAL, { revision: this.revision });
    const listing = await keyValues.list({ from, to: range.to }, limit, options);
    if (!this.#isBegun) this.latest = listing.revision;
    this.#isBegun = true;
    return listing;
  }
}
