/** Records in the bytes that an API sends, with an index by which they can be cut and joined without decoding. */
import { latin1, partitionPoint } from "@caucus/base";
import type { KeyEntry } from "@caucus/kv";
import type { EncodedRows } from "../runtime/page-format.ts";

/**
 * In the order of the keys. The arrays of numbers have one item for each record, and nothing ever changes. No record
 * has an object of its own, which would have to be copied between threads, and visited by the garbage collector.
 */
export interface Rows extends EncodedRows {
  /** All keys, one after another. */
  readonly keys: Uint8Array;
  readonly keyEnds: readonly number[];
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
  let end = 0;
  const keyEnds = entries.map(({ key }) => {
    end += key.length;
    return end;
  });
  const keys = ownCopyOf(entries.map(({ key }) => key));
  const modRevisions = entries.map(({ record }) => record.modRevision);
  return { bytes, ends, keys, keyEnds, valueBytes, modRevisions };
}

/** One character for each byte, so that keys compare as their bytes do. */
export function keyAt({ keyEnds, keys }: Rows, at: number): string {
  return latin1(keys.subarray(keyEnds[at - 1] ?? 0, keyEnds[at]));
}

/** How many rows come before the key. */
export function placeIn(rows: Rows, key: string): number {
  return partitionPoint(rows.ends, (_end, at) => keyAt(rows, at) < key);
}

/** A copy, unless they are most of one buffer. So a slow client keeps little more alive than its response. */
export function joinedBytes(cuts: readonly Cut[]): Uint8Array {
  const pieces = cuts.map(bytesOf).filter(({ length }) => length > 0);
  const only = pieces.length === 1 ? pieces[0] : undefined;
  return only && only.length >= 0.9 * only.buffer.byteLength ? only : Buffer.concat(pieces);
}

/** The result has memory of its own, so it keeps no larger buffer alive. */
export function joinRows(cuts: readonly Cut[]): Rows {
  const [ends, keyEnds]: [number[], number[]] = [[], []];
  const [valueBytes, modRevisions]: [number[], number[]] = [[], []];
  for (const { end, rows, start } of cuts) {
    const shift = (ends.at(-1) ?? 0) - (rows.ends[start - 1] ?? 0);
    const keyShift = (keyEnds.at(-1) ?? 0) - (rows.keyEnds[start - 1] ?? 0);
    for (let at = start; at < end; at++) {
      ends.push((rows.ends[at] as number) + shift);
      keyEnds.push((rows.keyEnds[at] as number) + keyShift);
      valueBytes.push(rows.valueBytes[at] as number);
      modRevisions.push(rows.modRevisions[at] as number);
    }
  }
  const [bytes, keys] = [ownCopyOf(cuts.map(bytesOf)), ownCopyOf(cuts.map(keysOf))];
  return { bytes, ends, keys, keyEnds, valueBytes, modRevisions };
}

function bytesOf({ end, rows: { bytes, ends }, start }: Cut): Uint8Array {
  return bytes.subarray(ends[start - 1] ?? 0, ends[end - 1] ?? 0);
}

function keysOf({ end, rows: { keyEnds, keys }, start }: Cut): Uint8Array {
  return keys.subarray(keyEnds[start - 1] ?? 0, keyEnds[end - 1] ?? 0);
}

function ownCopyOf(pieces: readonly Uint8Array[]): Uint8Array {
  const copy = Buffer.allocUnsafeSlow(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    copy.set(piece, at);
    at += piece.length;
  }
  return copy;
}
