/** N221: reads a page of a list from the database: a small one at once, and a larger one on a reader thread. */
import { currentRevision, entriesOf, type FoundPage, findPage, type StateReader } from "@caucus/kv";
import type { Loadable } from "@caucus/storage";
import type { KeyListing, ListOptions } from "../api/key-values.ts";
import type { RowsQuery } from "../pages/key-pages.ts";
import { type Rows, rowsOf } from "../pages/rows.ts";
import { checkRevision, type Guard } from "../replica/state-reads.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import {
  type EncodedRows,
  isRowFormat,
  type PageFormat,
  type RowFormat,
  type RowPage,
} from "../runtime/page-format.ts";
import { PACKED_ENTRIES, unpackEntries } from "./packed-records.ts";

/** Such a page is read before its request reserves memory. */
export const SMALL_PAGE_KEYS = 40;
export const SMALL_PAGE_BYTES: number = 128 * 1024;
/** Within those bytes, so many keys take about a millisecond. A thread on a busy machine answers much later. */
const IN_PLACE_KEYS = 256;

/** What the main thread reads of a large page while no reader thread runs: a few milliseconds of work. */
const SHORT_PAGE = { keys: 1_000, bytes: 256 * 1024 } as const;

/** Large values are scattered over the disk, so a page of them starts a reader thread soon. */
const BYTES_LIKE_A_KEY = 100;

type Encode = PageFormat<never, unknown>["run"];

export interface StoredPageContext extends Pick<NodeContext, "readers" | "state"> {
  readonly slices: Pick<NodeContext["slices"], "call" | "owe">;
}

export interface PageScope {
  /** That of a `ReadScope`. */
  readonly check: () => void;
  readonly guard: Guard;
}

export interface PageQuery extends RowsQuery {
  readonly keysMin: number;
}

interface StoredQuery extends PageQuery {
  readonly argument: unknown;
  /** `page`: the format is one of rows. `indexed`: and they are wanted with their index. */
  readonly rows: "page" | "indexed" | undefined;
}

export interface StoredPage extends KeyListing {
  readonly rows?: Rows;
}

interface PageTask extends Loadable {
  run(state: StateReader, query: StoredQuery, encode: Encode): Generator<undefined, StoredPage>;
}

export const LIST_PAGE: PageTask = {
  module: import.meta.url,
  name: "LIST_PAGE",
  // biome-ignore lint/correctness/useYield: a page is one step.
  *run(state, query, encode) {
    checkRevision(state, query.revision);
    return listingOf(state, query, findWhole(state, query), encode);
  },
};

/**
 * With `indexed`, the page has `rows` in that format instead of its own encoding.
 * @throws CaucusError `compacted`, `future_revision` or `unavailable`
 */
export function readStoredPage(
  { readers, slices, state: store }: StoredPageContext,
  asked: PageQuery,
  { encoding: wanted, pageSize, view }: ListOptions,
  { check, guard }: PageScope,
  indexed?: RowFormat,
): StoredPage | Promise<StoredPage> {
  const state = guard(store);
  const { keysOnly, revision } = asked;
  const encoding = indexed ?? wanted;
  const plain = isRowFormat(encoding) ? undefined : encoding;
  const format = plain?.format ?? (encoding as RowFormat | undefined);
  const query: StoredQuery = Object.assign({}, asked, {
    limit: pageSize === "small" ? Math.min(asked.limit, SMALL_PAGE_KEYS) : asked.limit,
    argument: plain?.argument,
    rows: indexed ? "indexed" : plain ? undefined : "page",
  } as const);
  const latest = currentRevision(state);
  const inPlace = (find: typeof findSmall, at = revision): StoredPage | undefined => {
    const list = (base: StateReader): StoredPage | undefined => {
      const reader = guard(base);
      checkRevision(reader, at);
      const page = find(reader, at === revision ? query : { ...query, revision: at });
      if (page === undefined) return undefined;
      if (!keysOnly) slices.owe(page.found.reduce((sum, { stored }) => sum + stored.valueBytes, 0));
      return listingOf(reader, query, page, format?.run);
    };
    return view === undefined ? list(store) : view.read(revision ?? latest, list);
  };
  if (pageSize === "small") return inPlace(findWhole) as StoredPage;
  const isLarge = pageSize === "large" && query.limit > IN_PLACE_KEYS;
  // Even without a look at the keys, this checks the revision, and tells it to the view.
  const small = readers.threads && inPlace(isLarge ? () => undefined : findSmall);
  if (small !== undefined) return small;
  if (!readers.wake(0)) {
    const isShort = pageSize === "large" && readers.threads !== undefined;
    const page = inPlace(isShort ? findShort : findWhole) as StoredPage;
    const { bytes = 0, keys = page.entries.length } = page.encoded ?? {};
    readers.wake(keys + bytes / BYTES_LIKE_A_KEY);
    return page;
  }
  const scope = { state, revision: revision ?? latest, range: query, check };
  const moving = readers.onThread<StoredPage>(
    [LIST_PAGE, format ?? PACKED_ENTRIES],
    { ...query, revision: scope.revision },
    scope,
  );
  return moving.then((moved) => {
    if (moved !== undefined)
      return { ...(format ? moved.result : unpacked(moved.result)), revision: latest };
    return slices.call("long", () => {
      check();
      // A view has been keeping that revision. Without one, a later revision is as good.
      if (view === undefined) return inPlace(findWhole) as StoredPage;
      return { ...(inPlace(findWhole, scope.revision) as StoredPage), revision: latest };
    });
  });
}

/** Otherwise the page is answered as empty. */
export function isWanted(
  { keysMin }: PageQuery,
  keys: number,
  next: Uint8Array | undefined,
): boolean {
  return next === undefined || keys >= keysMin;
}

function findWhole(state: StateReader, query: PageQuery): FoundPage {
  const page = findPage(state, query, query.bytesMax, query.isStrict);
  return isWanted(query, page.found.length, page.next) ? page : { found: [], next: query.from };
}

function findShort(state: StateReader, query: PageQuery): FoundPage {
  if (query.keysMin > 0) return findWhole(state, query);
  const limit = Math.min(query.limit, SHORT_PAGE.keys);
  const page = findPage(
    state,
    { ...query, limit },
    Math.min(query.bytesMax, SHORT_PAGE.bytes),
    true,
  );
  return page.found.length > 0 ? page : findWhole(state, { ...query, limit: 1 });
}

/** Undefined if the page is larger. Finding that out reads no large value. */
function findSmall(state: StateReader, query: PageQuery): FoundPage | undefined {
  const limit = Math.min(query.limit, IN_PLACE_KEYS);
  const page = findPage(
    state,
    { ...query, limit },
    Math.min(query.bytesMax, SMALL_PAGE_BYTES),
    query.isStrict,
  );
  const isFull =
    page.found.length < limit && query.bytesMax <= SMALL_PAGE_BYTES && !page.isNextDead;
  if (isFull && query.keysMin === 0) return page;
  return page.next === undefined || page.found.length === query.limit ? page : undefined;
}

function listingOf(
  state: StateReader,
  query: StoredQuery,
  page: FoundPage,
  encode?: Encode,
): StoredPage {
  const { found, next } = page;
  const entries = entriesOf(state, page, query.keysOnly);
  const revision = currentRevision(state);
  const end =
    page.isNextDead === true
      ? ({ isNextDead: true } as const)
      : page.nextBytes && { nextBytes: page.nextBytes };
  if (encode === undefined) return Object.assign({ entries, next, revision }, end);
  const valueBytes = found.map(({ stored }) => stored.valueBytes);
  const bytes = entries.reduce((sum, { key, record }) => sum + key.length + record.value.length, 0);
  let made = encode(entries, query.argument as never, valueBytes);
  const rows = query.rows === "indexed" && {
    rows: rowsOf(made as EncodedRows, entries, valueBytes),
  };
  if (query.rows !== undefined) {
    const last = entries.at(-1);
    made = {
      bytes: (made as EncodedRows).bytes,
      // A key may be part of a large buffer, all of which would be copied to the main thread.
      lastKey: last && new Uint8Array(last.key),
      newest: entries.reduce((newest, { record }) => Math.max(newest, record.modRevision), 0),
    } satisfies RowPage;
  }
  const encoded = { keys: found.length, bytes, page: made };
  return Object.assign({ entries: [], next, revision, encoded }, end, rows);
}

function unpacked({ encoded, ...listing }: KeyListing): KeyListing {
  const { bytes } = (encoded as { readonly page: unknown }).page as RowPage;
  return Object.assign(listing, { entries: unpackEntries(bytes) });
}
