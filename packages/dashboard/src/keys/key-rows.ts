/**
 * One level of the tree of keys. The API has no folders, so a reading skips to the end of each one that
 * it meets. Only the part in sight is read, and read again.
 */
import type { Client, ListEntry } from "@caucus/client";

/** So many rows are read at once, unless that takes more requests than this. */
const WINDOW_ROWS = 400;
const REQUESTS_MAX = 16;
/** More than a screen shows. These, and a margin on each side, are read whatever it takes. */
const SIGHT_ROWS = 48;
const MARGIN_ROWS = 16;
/** Sorts after every key in a folder, but for those that are no text. */
const FOLDER_END = "\xff".repeat(8);

export interface KeyRow {
  /** A folder's ends with a slash. For `bytes`, it is base64. */
  readonly path: string;
  readonly kind: "key" | "folder" | "bytes";
  /** Its bytes as characters, which sort as keys do. */
  readonly order: string;
}

export interface KeyRows {
  readonly rows: readonly KeyRow[];
  /** Whether nothing follows the last row. */
  readonly isWhole: boolean;
  /** The rows from `start` to before `end` are of the last reading. The others may be old. */
  readonly start: number;
  /** Infinity if that reading came to the end. */
  readonly end: number;
  readonly revision: number;
}

/** Whether all rows in sight are of the last reading. */
export function isCurrentAt({ end, start }: KeyRows, top: number): boolean {
  return start <= top && top + SIGHT_ROWS <= end;
}

export function isAllCurrent({ end, start }: KeyRows): boolean {
  return start === 0 && end === Number.POSITIVE_INFINITY;
}

type Lister = Pick<Client, "list">;

/** Reads anew the rows that are in sight from `top` on, and keeps the others. */
export async function readRows(
  client: Lister,
  prefix: string,
  before: KeyRows | undefined,
  top: number,
  signal: AbortSignal,
): Promise<KeyRows> {
  const old = before?.rows ?? [];
  const isShort = before !== undefined && isAllCurrent(before) && old.length <= WINDOW_ROWS;
  const start = isShort ? 0 : Math.max(0, Math.min(top, old.length) - MARGIN_ROWS);
  const rows = old.slice(0, start);
  const wantsMore = (requests: number): boolean =>
    rows.length < top + SIGHT_ROWS + MARGIN_ROWS ||
    (requests < REQUESTS_MAX && rows.length < start + WINDOW_ROWS);
  let after = endOf(rows.at(-1));
  let [revision, limit] = [0, WINDOW_ROWS];
  for (let requests = 0; wantsMore(requests); requests++) {
    const from =
      after === undefined ? {} : ({ after: btoa(after), afterEncoding: "base64" } as const);
    const page = await client.list(prefix, {
      ...from,
      limit,
      keysOnly: true,
      consistency: "local",
      signal,
    });
    revision ||= page.revision ?? 0;
    const count = rows.length;
    for (const entry of page.entries) {
      const row = rowOf(entry, prefix);
      if (row.order !== rows.at(-1)?.order) rows.push(row);
      after = [endOf(row) as string, orderOf(entry)].sort((a, b) => (a < b ? 1 : -1))[0];
    }
    // All that was in sight is gone, and so may be the rows before it.
    if (!page.more && start > 0 && rows.length === start)
      return await readRows(client, prefix, undefined, 0, signal);
    if (!page.more) return { rows, isWhole: true, start, end: Number.POSITIVE_INFINITY, revision };
    // Where folders are large, most of a page is wasted.
    limit = rows.length - count < 4 ? 16 : WINDOW_ROWS;
  }
  const last = rows.at(-1)?.order ?? "";
  const rest = old.filter(({ order }) => order > last);
  return {
    rows: rows.concat(rest),
    isWhole: rest.length > 0 && before?.isWhole === true,
    start,
    end: rows.length,
    revision,
  };
}

function endOf(row: KeyRow | undefined): string | undefined {
  return row?.kind === "folder" ? row.order + FOLDER_END : row?.order;
}

function orderOf({ key, keyEncoding }: Pick<ListEntry, "key" | "keyEncoding">): string {
  if (keyEncoding === "base64") return atob(key);
  return /^[ -~]*$/.test(key) ? key : String.fromCharCode(...new TextEncoder().encode(key));
}

function rowOf(entry: ListEntry, prefix: string): KeyRow {
  const order = orderOf(entry);
  const slash = order.indexOf("/", orderOf({ key: prefix, keyEncoding: undefined }).length);
  const own = slash < 0 ? order : order.slice(0, slash + 1);
  const path = textOf(own);
  if (path === undefined) return { path: btoa(order), kind: "bytes", order };
  return { path, kind: slash < 0 ? "key" : "folder", order: own };
}

/** Undefined for a key that is no text. A list may have all keys in base64 because of one. */
export function textOfKey(key: string, encoding: string | undefined): string | undefined {
  return encoding === "base64" ? textOf(atob(key)) : key;
}

export function nameOfKey(key: string, encoding: string | undefined): string {
  return textOfKey(key, encoding) ?? `in base64: ${key}`;
}

function textOf(order: string): string | undefined {
  try {
    return decodeURIComponent(
      order.replace(/[%\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`),
    );
  } catch {
    return undefined;
  }
}
