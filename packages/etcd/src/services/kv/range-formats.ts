/** The pages of a range as the field `kvs` of a RangeResponse. Reader threads load this module. */
import type { PageFormat } from "@caucus/node";
import { encodeKeyValues, keyValueSize, nestedSize } from "../key-value-writer.ts";

/** The number of that field. */
export const KVS = 2;

export interface MeasuredPage {
  readonly length: number;
  /** A client asks for its next page after this key. */
  readonly lastKey: Uint8Array | undefined;
}

export interface RangePage extends Pick<MeasuredPage, "lastKey"> {
  readonly bytes: Uint8Array;
}

export const RANGE_PAGE: PageFormat<undefined, RangePage> = {
  module: import.meta.url,
  name: "RANGE_PAGE",
  run: (entries) => ({
    bytes: encodeKeyValues(KVS, entries),
    lastKey: copyOf(entries.at(-1)?.key),
  }),
};

/** The length that `RANGE_PAGE` will have. The argument says whether that has the values. */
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
