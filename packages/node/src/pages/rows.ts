/** Records in the bytes that an API sends, with an index by which they can be cut and joined without decoding. */
import { latin1 } from "@caucus/base";
import type { KeyEntry } from "@caucus/kv";
import type { EncodedRows } from "../runtime/page-format.ts";

/** In the order of the keys. All arrays have one item for each record, and never change. */
export interface Rows extends EncodedRows {
  /** One character for each byte, so that they compare as the bytes do. */
  readonly keys: readonly string[];
  /** Also of values that the bytes lack. */
  readonly valueBytes: readonly number[];
  readonly modRevisions: readonly number[];
}

/** The rows from `start` up to `end`. */
export interface Cut {
  readonly rows: Rows;
  readonly start: number;
  readonly end: number;
}

export function rowsOf(
  { bytes, ends }: EncodedRows,
  entries: readonly KeyEntry[],
  valueBytes: readonly number[],
): Rows {
  const keys = entries.map(({ key }) => latin1(key));
  const modRevisions = entries.map(({ record }) => record.modRevision);
  return { bytes, ends, keys, valueBytes, modRevisions };
}

function bytesOf({ end, rows: { bytes, ends }, start }: Cut): Uint8Array {
  return bytes.subarray(ends[start - 1] ?? 0, ends[end - 1] ?? 0);
}

/** A copy, unless they are most of one buffer. So a slow client keeps little more alive than its response. */
export function joinedBytes(cuts: readonly Cut[]): Uint8Array {
  const pieces = cuts.map(bytesOf).filter(({ length }) => length > 0);
  const [first] = pieces;
  const isMost = pieces.length === 1 && first !== undefined && first.length >= 0.9 * first.buffer.byteLength;
  return isMost ? first : Buffer.concat(pieces);
}

/** The result has memory of its own, so it keeps no larger buffer alive. */
export function joinRows(cuts: readonly Cut[]): Rows {
  const pieces = cuts.map(bytesOf);
  const bytes = Buffer.allocUnsafeSlow(pieces.reduce((sum, { length }) => sum + length, 0));
  const keys: string[] = [];
  const [ends, valueBytes, modRevisions]: [number[], number[], number[]] = [[], [], []];
  for (const [place, { end, rows, start }] of cuts.entries()) {
    const offset = ends.at(-1) ?? 0;
    const shift = offset - (rows.ends[start - 1] ?? 0);
    bytes.set(pieces[place] as Uint8Array, offset);
    for (let at = start; at < end; at++) {
      keys.push(rows.keys[at] as string);
      ends.push((rows.ends[at] as number) + shift);
      valueBytes.push(rows.valueBytes[at] as number);
      modRevisions.push(rows.modRevisions[at] as number);
    }
  }
  return { bytes, ends, keys, valueBytes, modRevisions };
}
