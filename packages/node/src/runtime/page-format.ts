import type { GetKeys, KeyEntry } from "@caucus/kv";
import type { Loadable } from "@caucus/storage";

/**
 * Turns a page of a list into what an API sends, on the thread that has read it. It must be the export
 * `name` of `module`, which should import little. Argument and result are plain data, and a Buffer among
 * them arrives as a Uint8Array. The memory of large arrays in the result is moved, so they must be new.
 */
export interface PageFormat<Argument, Result> extends Loadable {
  /** `valueBytes` has the size of each value, also if the list is `keysOnly`. */
  readonly run: (
    entries: readonly KeyEntry[],
    argument: Argument,
    valueBytes: readonly number[],
  ) => Result;
}

/** A format in which the bytes of a record depend on nothing else, so a member can keep them. Its name is unique. */
export interface RowFormat extends Loadable {
  readonly run: (entries: readonly KeyEntry[]) => EncodedRows;
  /** The most bytes that it makes of one byte of a value, rounded up. Default 1. */
  readonly growth?: number;
}

export interface EncodedRows {
  readonly bytes: Uint8Array;
  /** Where the bytes of each record end. */
  readonly ends: readonly number[];
}

/** A page of a list in a {@link RowFormat}. */
export interface RowPage {
  /** They may be those that the member keeps, so nobody may change them. */
  readonly bytes: Uint8Array;
  readonly lastKey: Uint8Array | undefined;
  /** The latest revision of any key; 0 if there is none. */
  readonly newest: number;
}

/** A number of records, and the bytes of their keys and values. */
export interface RowTotal {
  readonly keys: number;
  readonly bytes: number;
}

/** The most that a {@link RowChoice} may hold. */
export const CHOSEN_BYTES_MAX: number = 256 * 1_024 * 1_024;

/** Sorts or filters one range, of which it is given all rows. */
export interface RowChoice {
  readonly heldBytes: number;
  /** Whether its limit leaves out a row. */
  readonly hasMore: boolean;
  /** Returns what the answer is now known to have, beyond what earlier calls have returned. */
  add(page: Uint8Array, isLast: boolean): RowTotal;
  /** The rows of the answer, once the last page is added. */
  pieces(): Iterable<Uint8Array>;
}

/** How a transaction that only reads answers a range. */
export interface RangeForm {
  readonly format: RowFormat;
  readonly choice?: RowChoice | undefined;
}

export type FormOf = (get: GetKeys) => RangeForm;

/** What a transaction has got. A range that was read in a {@link RangeForm} has `rows` instead of `entries`. */
export interface RowResult {
  readonly entries: readonly KeyEntry[];
  readonly rows?: readonly Uint8Array[] | undefined;
  /** Only beside `rows`: whether a limit has left out a record. */
  readonly hasMore?: boolean;
}

/** For a format that has each item after its comma: the content of a JSON array. */
export function withoutFirstComma(rows: readonly Uint8Array[]): Uint8Array[] {
  return rows.filter(({ length }) => length > 0).map((each, at) => each.subarray(at > 0 ? 0 : 1));
}

export type PageEncoding<Page = unknown> =
  | { readonly format: PageFormat<never, Page>; readonly argument: unknown }
  | (RowPage extends Page ? RowFormat : never);

export function isRowFormat(encoding: PageEncoding | undefined): encoding is RowFormat {
  return encoding !== undefined && !("format" in encoding);
}

/** H29: a page needs so many times its stored bytes, until it is encoded and its size is known. */
export function growthOf(encoding: PageEncoding | undefined): number {
  return (isRowFormat(encoding) && encoding.growth) || 1;
}

export function emptyPage<Page>(given: PageEncoding<Page>): Page {
  const encoding: PageEncoding = given;
  if (!isRowFormat(encoding))
    return encoding.format.run([], encoding.argument as never, []) as Page;
  return { bytes: new Uint8Array(0), lastKey: undefined, newest: 0 } satisfies RowPage as Page;
}

/** For a format that has a text for each record. */
export function textRows(texts: readonly string[]): EncodedRows {
  const whole = texts.join("");
  const bytes = Buffer.from(whole);
  const isAscii = bytes.length === whole.length;
  let end = 0;
  const ends = texts.map((text) => {
    end += isAscii ? text.length : Buffer.byteLength(text);
    return end;
  });
  return { bytes, ends };
}
