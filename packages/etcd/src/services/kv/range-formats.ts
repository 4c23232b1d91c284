/** The pages of a range as the field `kvs` of a RangeResponse. Reader threads load this module. */
import type { PageFormat, RowFormat } from "@caucus/node";
import { keyValueRows, keyValueSize, nestedSize, writeField } from "../key-value-writer.ts";

/** The number of that field. */
export const KVS = 2;

/** Of a RangeResponse: the first bytes of the fields `more` and `count`. */
const MORE_TAG = 0x18;
const COUNT_TAG = 0x20;

/** The fields after `kvs`. */
export function endOf(count: number, more: boolean): Uint8Array {
  const end = Buffer.allocUnsafe(12);
  const at = writeField(end, 0, MORE_TAG, Number(more));
  return end.subarray(0, writeField(end, at, COUNT_TAG, count));
}

export interface MeasuredPage {
  readonly length: number;
  /** A client asks for its next page after this key. */
  readonly lastKey: Uint8Array | undefined;
}

export const ETCD_KVS: RowFormat = {
  module: import.meta.url,
  name: "ETCD_KVS",
  run: (entries) => keyValueRows(KVS, entries),
};

/** The length that `ETCD_KVS` will have. The argument says whether that has the values. */
export const RANGE_LENGTH: PageFormat<boolean, MeasuredPage> = {
  module: import.meta.url,
  name: "RANGE_LENGTH",
  run(entries, hasValues, valueBytes) {
    const length = entries.reduce((sum, entry, at) => {
      const ofHead = keyValueSize(entry) - nestedSize(entry.record.value.length);
      return sum + nestedSize(ofHead + (hasValues ? nestedSize(valueBytes[at] as number) : 0));
    }, 0);
    return { length, lastKey: copyOf(entries.at(-1)?.key) };
  },
};

/** A key may be part of a large buffer, all of which would be copied to the main thread. */
function copyOf(key: Uint8Array | undefined): Uint8Array | undefined {
  return key && new Uint8Array(key);
}
