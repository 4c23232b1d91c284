import { LIST_LIMIT_MAX } from "@caucus/api";
import { onKeys } from "@caucus/kv";
import type { PageEncoding } from "@caucus/node";
import { type Built, PagedList, type ResponsePlan } from "@caucus/server";
import type { ConsulCall } from "../calls/routes.ts";
import {
  CONSUL_ENTRIES,
  CONSUL_NAMES,
  CONSUL_PAGE,
  type ListPage,
  type ListStyle,
  SKIPPED_KEYS_MIN,
} from "./list-formats.ts";
import type { ReadableKeys } from "./readable-keys.ts";

/** What the pages of a list have shown so far; see `Found`. */
interface Tally {
  /** Undefined until the last page. */
  count?: number;
  newest: number;
  hasSkipped: boolean;
}

export interface BuiltList extends Built {
  readonly tally: Readonly<Tally>;
}

/** H150: all blocking queries on a prefix wake together, so their answer is built once, and cached. */
export function listPlan(
  call: ConsulCall,
  keys: ReadableKeys,
  revision: number,
): ResponsePlan<BuiltList> {
  const { query, rest: prefix } = call;
  const keysOnly = query.has("keys");
  const separator = keysOnly ? query.text("separator") || query.text("seperator") : undefined;
  const isPretty = query.has("pretty");
  return {
    permissions: keys.parts.map((part) => onKeys("read", part)),
    name: JSON.stringify([prefix, separator, isPretty, keys.filter]),
    revision,
    isCached: true,
    async build(memory) {
      const style: ListStyle = { isPretty, prefix, separator };
      const options = { keysOnly, context: call.request.context };
      const rows = keysOnly ? CONSUL_NAMES : CONSUL_ENTRIES;
      const encoding: PageEncoding<ListPage> =
        isPretty || separator ? { format: CONSUL_PAGE, argument: style } : rows;
      const list = new PagedList({ keyValues: keys, range: keys.range, options, encoding }, memory);
      const tally = { newest: 0, hasSkipped: false };
      const { pieces, rest } = await memory.gather(await joined(list, style, tally));
      return { revision: list.latest, pieces, rest, tally };
    },
  };
}

/** Makes one array of the pages, and leaves out what is inside of large folders. */
function joined(
  list: PagedList<ListPage>,
  style: ListStyle,
  tally: Tally,
): Promise<AsyncIterator<Uint8Array>> {
  let isEmpty = true;
  const of = ({ bytes, folderEnd, lastName, newest }: ListPage): Uint8Array => {
    const skips = folderEnd !== undefined && list.skipTo(folderEnd);
    // The next folder may be large too, so little of it is read.
    list.pageKeys = skips ? SKIPPED_KEYS_MIN : Math.min(4 * list.pageKeys, LIST_LIMIT_MAX);
    style.lastName = lastName;
    tally.hasSkipped ||= skips;
    tally.newest = Math.max(tally.newest, newest);
    if (bytes.length === 0 || !isEmpty) return bytes;
    isEmpty = false;
    // Sending is paced by the sizes of the pieces, so the bracket must not be one of its own.
    return Buffer.concat([Buffer.from("["), bytes.subarray(1)]);
  };
  const end = (): Uint8Array => {
    tally.count = list.keys;
    return Buffer.from(isEmpty ? "[]" : "]");
  };
  return list.pieces({ of, end, maybeSmall: true });
}
