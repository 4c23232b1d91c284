/** N221: a small page of a list is read at once, and a larger one on a reader thread. */
import {
  checkPassed,
  currentRevision,
  entriesOf,
  type FoundPage,
  findPage,
  type KeyRange,
  LIST_BYTES_MAX,
  type ListQuery,
  type StateReader,
} from "@caucus/kv";
import type { Loadable } from "@caucus/storage";
import type { KeyListing, ListOptions } from "../api/key-values.ts";
import { checkRevision, type Guard } from "../replica/state-reads.ts";
import type { NodeContext } from "../runtime/node-context.ts";
import type { PageEncoding } from "../runtime/page-format.ts";
import { PACKED_ENTRIES, unpackEntries } from "./packed-records.ts";

/** Such a page takes about as long as the way to a thread and back. */
export const SMALL_PAGE_KEYS = 40;
const SMALL_PAGE_BYTES: number = 128 * 1024;

type Encode = PageEncoding["format"]["run"];

interface PageContext extends Pick<NodeContext, "readers" | "state"> {
  readonly slices: Pick<NodeContext["slices"], "call" | "owe">;
}

interface PageQuery extends ListQuery {
  readonly bytesMax: number;
  readonly isStrict: boolean | undefined;
  readonly keysMin: number;
  readonly argument: unknown;
}

interface PageTask extends Loadable {
  run(state: StateReader, query: PageQuery, encode: Encode): Generator<undefined, KeyListing>;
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
 * Call this in a turn, once the state is fresh enough. `check` is that of a `ReadScope`.
 * @throws CaucusError `compacted`, `future_revision` or `unavailable`
 */
export function readPage(
  { readers, slices, state: store }: PageContext,
  { from, to }: KeyRange,
  limit: number,
  options: ListOptions,
  { check, guard }: { readonly check: () => void; readonly guard: Guard },
): KeyListing | Promise<KeyListing> {
  const state = guard(store);
  const { encoding, keysMin = 0, keysOnly, pageSize, revision, view } = options;
  const bytesMax = Math.min(
    options.bytesMax ?? LIST_BYTES_MAX,
    pageSize === "small" ? SMALL_PAGE_BYTES : LIST_BYTES_MAX,
  );
  const query = {
    from,
    to,
    limit,
    revision,
    keysOnly,
    bytesMax,
    isStrict: options.isStrict,
    keysMin,
    argument: encoding?.argument,
  };
  // A view must not begin with a revision that its list has to wait for.
  checkPassed(state, query, revision);
  const latest = currentRevision(state);
  const inPlace = (find: typeof findSmall, at = revision): KeyListing | undefined => {
    const list = (base: StateReader): KeyListing | undefined => {
      const reader = guard(base);
      checkRevision(reader, at);
      const page = find(reader, at === revision ? query : { ...query, revision: at });
      if (page === undefined) return undefined;
      if (!keysOnly) slices.owe(page.found.reduce((sum, { stored }) => sum + stored.valueBytes, 0));
      return listingOf(reader, query, page, encoding?.format.run);
    };
    return view === undefined ? list(store) : view.read(revision ?? latest, list);
  };
  if (pageSize === "small") return inPlace(findWhole) as KeyListing;
  // Even without a look at the keys, this checks the revision, and tells it to the view.
  const small = readers.threads && inPlace(pageSize === "large" ? () => undefined : findSmall);
  if (small !== undefined) return small;
  if (!readers.wake()) return inPlace(findWhole) as KeyListing;
  const scope = { state, revision: revision ?? latest, range: query, check };
  const functions = [LIST_PAGE, encoding?.format ?? PACKED_ENTRIES];
  const moving = readers.onThread<KeyListing>(
    functions,
    { ...query, revision: scope.revision },
    scope,
  );
  return moving.then((moved) => {
    if (moved !== undefined)
      return { ...(encoding ? moved.result : unpacked(moved.result)), revision: latest };
    return slices.call("long", () => {
      check();
      // A view has been keeping that revision. Without one, a later revision is as good.
      if (view === undefined) return inPlace(findWhole) as KeyListing;
      return { ...(inPlace(findWhole, scope.revision) as KeyListing), revision: latest };
    });
  });
}

function findWhole(state: StateReader, query: PageQuery): FoundPage {
  const page = findPage(state, query, query.bytesMax, query.isStrict);
  const isWanted = page.next === undefined || page.found.length >= query.keysMin;
  return isWanted ? page : { found: [], next: query.from };
}

/** Undefined if the page is larger. Finding that out reads no large value. */
function findSmall(state: StateReader, query: PageQuery): FoundPage | undefined {
  const limit = Math.min(query.limit, SMALL_PAGE_KEYS);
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
  query: PageQuery,
  page: FoundPage,
  encode?: Encode,
): KeyListing {
  const { found, next } = page;
  const entries = entriesOf(state, page, query.keysOnly);
  const revision = currentRevision(state);
  const end =
    page.isNextDead === true
      ? ({ isNextDead: true } as const)
      : page.nextBytes && { nextBytes: page.nextBytes };
  if (encode === undefined) return Object.assign({ entries, next, revision }, end);
  const valueBytes = found.map(({ stored }) => stored.valueBytes);
  const encoded = {
    keys: found.length,
    bytes: entries.reduce((sum, { key, record }) => sum + key.length + record.value.length, 0),
    page: encode(entries, query.argument as never, valueBytes),
  };
  return Object.assign({ entries: [], next, revision, encoded }, end);
}

function unpacked({ encoded, ...listing }: KeyListing): KeyListing {
  return Object.assign(listing, { entries: unpackEntries(encoded?.page as Uint8Array) });
}
