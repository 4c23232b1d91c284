/** The one way to read a page of a range: from memory if it is there, and else from the database into memory. */
import {
  checkPassed,
  currentRevision,
  type KeyRange,
  keyAfter,
  LIST_BYTES_MAX,
  type StateReader,
} from "@caucus/kv";
import type { KeyListing, ListOptions } from "../api/key-values.ts";
import { type FoundRows, formOf, type KeyPages, type PassedPage } from "../pages/key-pages.ts";
import { keyOf } from "../pages/page.ts";
import { type Cut, joinedBytes, keyAt } from "../pages/rows.ts";
import { checkRevision } from "../replica/state-reads.ts";
import { isRowFormat, type PageEncoding, type RowPage } from "../runtime/page-format.ts";
import { PACKED_ENTRIES, unpackEntries } from "./packed-records.ts";
import {
  isWanted,
  type PageQuery,
  type PageScope,
  readStoredPage,
  SMALL_PAGE_BYTES,
  SMALL_PAGE_KEYS,
  type StoredPage,
  type StoredPageContext,
} from "./stored-page.ts";

/** What the main thread decodes and formats in about a millisecond. */
const FORMATTED_KEYS_MAX = 1_000;

export interface PageContext extends StoredPageContext {
  readonly pages: KeyPages;
}

/**
 * Call this in a turn, once the state is fresh enough.
 * @throws CaucusError `compacted`, `future_revision` or `unavailable`
 */
export function readPage(
  context: PageContext,
  { from, to }: KeyRange,
  limit: number,
  options: ListOptions,
  scope: PageScope,
): KeyListing | Promise<KeyListing> {
  const { pages, slices, state: store } = context;
  const { encoding, isStrict, keysMin = 0, keysOnly, pageSize, revision, view } = options;
  const bytesMax = Math.min(
    options.bytesMax ?? LIST_BYTES_MAX,
    pageSize === "small" ? SMALL_PAGE_BYTES : LIST_BYTES_MAX,
  );
  const query: PageQuery = { from, to, limit, revision, keysOnly, bytesMax, isStrict, keysMin };
  const state = scope.guard(store);
  // A view must not begin with a revision that its list has to wait for.
  checkPassed(state, query, revision);
  // One key costs no more than a get, and is often read only for the revision.
  if (limit === 1) return readStoredPage(context, query, options, scope);

  const form = formOf(isRowFormat(encoding) ? encoding : PACKED_ENTRIES, keysOnly);
  const isFormatted = encoding !== undefined && !isRowFormat(encoding);
  const keysMax = Math.min(limit, Math.max(keysMin, FORMATTED_KEYS_MAX));
  const ofPages = isFormatted ? { ...query, limit: keysMax } : query;
  const latest = currentRevision(state);
  const find = (base: StateReader): FoundRows | undefined => {
    // Otherwise the view has a snapshot, of a revision that is compacted.
    if (base !== store) return undefined;
    checkRevision(state, revision);
    return pages.find(form, ofPages, revision ?? latest);
  };
  const found = view === undefined ? find(store) : view.read(revision ?? latest, find);
  if (found !== undefined) {
    const taken = isWanted(query, found.keys, found.next) ? found : nothingFrom(from);
    slices.owe(taken.bytes);
    const listing = listingOf(taken, latest);
    pages.passed(form, query, passedOf(listing, true));
    return shown(listing, taken.cuts, encoding);
  }

  // Looking whether a client that pages has reached its last keys would read every page's first keys twice.
  if (pageSize === "small" && keysMin > SMALL_PAGE_KEYS && pages.isPaging(form, query))
    return shown(listingOf(nothingFrom(from), latest), [], encoding);

  const keep = pages.keeperOf(form, query);
  const finish = ({ rows, ...listing }: StoredPage): KeyListing => {
    if (rows !== undefined) {
      keep?.(rows, revision ?? listing.revision, listing.next);
      slices.owe(rows.bytes.length);
    }
    pages.passed(form, query, passedOf(listing, rows !== undefined || isRowFormat(encoding)));
    if (rows === undefined) return listing;
    return shown(listing, [{ rows, start: 0, end: rows.ends.length }], encoding);
  };
  const stored = keep
    ? readStoredPage(context, ofPages, options, scope, form.format)
    : readStoredPage(context, query, options, scope);
  return stored instanceof Promise ? stored.then(finish) : finish(stored);
}

function nothingFrom(next: Uint8Array): FoundRows {
  return { cuts: [], keys: 0, bytes: 0, next, nextBytes: 0 };
}

function listingOf(
  { bytes, cuts, keys, next, nextBytes }: FoundRows,
  revision: number,
): KeyListing {
  let [newest, last]: [number, string | undefined] = [0, undefined];
  for (const { end, rows, start } of cuts) {
    for (let at = start; at < end; at++) newest = Math.max(newest, rows.modRevisions[at] as number);
    if (end > start) last = keyAt(rows, end - 1);
  }
  const page: RowPage = {
    bytes: joinedBytes(cuts),
    lastKey: last === undefined ? undefined : keyOf(last),
    newest,
  };
  return { entries: [], next, nextBytes, revision, encoded: { keys, bytes, page } };
}

function passedOf({ encoded, entries, next }: KeyListing, hasRows: boolean): PassedPage {
  const page = hasRows ? (encoded?.page as RowPage) : undefined;
  const lastKey = page?.lastKey ?? entries.at(-1)?.key;
  const ofEntries = entries.reduce((sum, { record }) => sum + record.value.length, 0);
  return {
    keys: encoded?.keys ?? entries.length,
    bytes: page?.bytes.length ?? encoded?.bytes ?? ofEntries,
    after: next && lastKey ? keyAfter(lastKey) : next,
  };
}

/** Whoever wants no rows gets the packed ones decoded. */
function shown(
  listing: KeyListing,
  cuts: readonly Cut[],
  encoding: PageEncoding | undefined,
): KeyListing {
  const { encoded } = listing;
  if (encoded === undefined || isRowFormat(encoding)) return listing;
  const entries = unpackEntries((encoded.page as RowPage).bytes);
  if (encoding === undefined) return Object.assign(listing, { entries, encoded: undefined });
  const valueBytes = cuts.flatMap(({ end, rows, start }) => rows.valueBytes.slice(start, end));
  Object.assign(encoded, {
    page: encoding.format.run(entries, encoding.argument as never, valueBytes),
  });
  return listing;
}
