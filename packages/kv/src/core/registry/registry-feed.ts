/**
 * K124: how a copy of the registry follows the state. The reader keeps nothing between two pages, so
 * any member can give the next one. Rows may be of different moments, but whatever changes meanwhile is
 * read again; so after a page with a head, the rows so far are exactly the state of that head.
 */
import { latin1 } from "@caucus/base";
import { REGISTRY_ROW_BOUNDS, registryKey } from "../../model/key-layout.ts";
import { compareBytes, keyAfter } from "../../model/key-range.ts";
import { foldCase, REGISTRY_LIMITS, type RegistryHead } from "../../model/registry-record.ts";
import type { StateChange, StateReader } from "../../model/state-store.ts";
import {
  BOOLEAN,
  bytesField,
  listOf,
  optional,
  type RecordCodec,
  recordCodec,
  struct,
  VARINT,
} from "../../wire/field-codec.ts";
import { HEAD, withoutDates } from "../../wire/registry-codec.ts";
import { instanceKey, readRegistryEvent, readRegistryHead } from "./registry-records.ts";

/** A page ends at this many rows, or once it has this many bytes. */
const PAGE_ROWS = 500;
const PAGE_BYTES: number = 256 * 1_024;
const SCANNED_MAX = 50;

export interface FeedCursor {
  /** The events up to this index need no reading; 0 before the first page. */
  readonly index: number;
  /** Earlier pages come from a state with this index, so later ones must not come from an older one. */
  readonly seenIndex: number;
  /** Where the reading of all rows goes on, while that lasts. */
  readonly from: Uint8Array | undefined;
}

export const FEED_START: FeedCursor = { index: 0, seenIndex: 0, from: undefined };

export interface FeedPage {
  /** The reading begins anew: earlier rows don't count. */
  readonly isFirst: boolean;
  readonly rows: readonly Pick<StateChange, "key" | "value">[];
  readonly next: FeedCursor;
  /** Undefined until nothing is left to read. */
  readonly head: RegistryHead | undefined;
}

const CURSOR = struct<FeedCursor>({
  index: VARINT,
  seenIndex: VARINT,
  from: optional(bytesField(1_024)),
});
export const FEED_CURSOR: RecordCodec<FeedCursor> = recordCodec("the cursor of a feed", CURSOR);
export const FEED_PAGE: RecordCodec<FeedPage> = recordCodec(
  "a page of the registry",
  struct<FeedPage>({
    isFirst: BOOLEAN,
    rows: listOf(
      struct<FeedPage["rows"][number]>({ key: bytesField(), value: optional(bytesField()) }),
    ),
    next: CURSOR,
    head: optional(HEAD),
  }),
);

/** Undefined if the state is older than what the copy has seen. */
export function readFeedPage(reader: StateReader, cursor: FeedCursor): FeedPage | undefined {
  const head = readRegistryHead(reader);
  const { from, index, seenIndex } = cursor;
  if (head.index < Math.max(index, seenIndex)) return undefined;
  if (mustLoad(cursor, head)) {
    return { ...readRows(reader, head, head.index, REGISTRY_ROW_BOUNDS.from), isFirst: true };
  }
  return from === undefined
    ? readChanges(reader, head, index)
    : readRows(reader, head, index, from);
}

/** V35: the rows for a copy whose build does not know the dates of checks. */
export function undatedRows(rows: FeedPage["rows"]): FeedPage["rows"] {
  return rows.map(({ key, value }) => ({ key, value: value && withoutDates(value) }));
}

/** Whether the copy is new, or so far behind that it begins anew. */
export function mustLoad({ index }: FeedCursor, head: RegistryHead): boolean {
  return index < head.baseIndex || head.index - index > REGISTRY_LIMITS.events;
}

function readRows(
  reader: StateReader,
  head: RegistryHead,
  index: number,
  start: Uint8Array,
): FeedPage {
  const { from: first, to } = REGISTRY_ROW_BOUNDS;
  const rows: FeedPage["rows"][number][] = [];
  // The cursor comes from another machine, and must not lead to other records of the state.
  let from: Uint8Array | undefined = compareBytes(start, first) < 0 ? first : start;
  if (compareBytes(from, to) >= 0) from = undefined;
  for (let bytes = 0; from !== undefined && rows.length < PAGE_ROWS && bytes < PAGE_BYTES; ) {
    const found = reader.scan({ from, to, limit: SCANNED_MAX });
    from = undefined;
    for (const [at, row] of found.entries()) {
      rows.push(row);
      bytes += row.value.length;
      // A whole scan of large instances would be more than agents take.
      if (bytes < PAGE_BYTES && at < SCANNED_MAX - 1) continue;
      from = keyAfter(row.key);
      break;
    }
  }
  const isWhole = from === undefined && index === head.index;
  const next = { index, seenIndex: head.index, from };
  return { isFirst: false, rows, next, head: isWhole ? head : undefined };
}

function readChanges(reader: StateReader, head: RegistryHead, after: number): FeedPage {
  const rows = new Map<string, FeedPage["rows"][number]>();
  let [index, bytes] = [after, 0];
  const read = (key: Uint8Array): void => {
    const text = latin1(key);
    if (rows.has(text)) return;
    const value = reader.get(key, text);
    rows.set(text, { key, value });
    bytes += value?.length ?? 0;
  };
  while (index < Math.min(head.index, after + PAGE_ROWS / 2) && bytes < PAGE_BYTES) {
    const event = readRegistryEvent(reader, ++index);
    if (event === undefined) continue;
    const { id, node, service, type } = event;
    const isCounted = id !== "" && (type === "registered" || type === "removed");
    if (id !== "") read(instanceKey(node, id));
    if (id === "" || isCounted) read(registryKey("node", node));
    if (isCounted) read(registryKey("name", foldCase(service)));
  }
  const next = { index, seenIndex: head.index, from: undefined };
  const isWhole = index === head.index;
  return { isFirst: false, rows: [...rows.values()], next, head: isWhole ? head : undefined };
}
