/** The pages of a list as Consul shows them: items of a JSON array, each after its comma. Reader threads load this module. */
import { type KeyEntry, prefixEnd } from "@caucus/kv";
import { type PageFormat, type RowFormat, textRows } from "@caucus/node/page-format";
import { arrayOf, bufferOf, entryOf, jsonOf } from "./entries.ts";

/** Reading through a smaller folder costs less than another page. */
export const SKIPPED_KEYS_MIN = 15;

export interface ListStyle {
  readonly isPretty: boolean;
  readonly prefix: string;
  /** Undefined for whole entries. Otherwise, keys that are the same up to this text give one name. */
  readonly separator: string | undefined;
  /** That of the pages before. */
  lastName?: string | undefined;
}

export interface ListPage {
  readonly bytes: Uint8Array;
  /** The latest revision of any key. */
  readonly newest: number;
  readonly lastName?: string | undefined;
  /** Where the folder ends to which the last keys belong, if they are many. */
  readonly folderEnd?: Uint8Array | undefined;
}

const PLAIN = { json: JSON.stringify };

export const CONSUL_ENTRIES: RowFormat = {
  module: import.meta.url,
  name: "CONSUL_ENTRIES",
  growth: 2,
  run: (entries) => textRows(entries.map((entry) => itemsOf(arrayOf(PLAIN, [entry])))),
};

/** The results of a transaction. */
export const CONSUL_RESULTS: RowFormat = {
  module: import.meta.url,
  name: "CONSUL_RESULTS",
  growth: 2,
  run: (entries) =>
    textRows(entries.map((entry) => `,${jsonOf(PLAIN, { KV: entryOf(entry) }, [entry])}`)),
};

export const CONSUL_NAMES: RowFormat = {
  module: import.meta.url,
  name: "CONSUL_NAMES",
  run: (entries) =>
    textRows(entries.map(({ key }) => `,${JSON.stringify(bufferOf(key).toString())}`)),
};

/** For folders, whose names depend on their neighbours, and for pretty lists. */
export const CONSUL_PAGE: PageFormat<ListStyle, ListPage> = {
  module: import.meta.url,
  name: "CONSUL_PAGE",
  run(entries, { isPretty, lastName, prefix, separator }) {
    const json = (value: unknown): string => JSON.stringify(value, undefined, isPretty ? 4 : 0);
    const newest = newestOf(entries);
    if (separator === undefined)
      return { bytes: Buffer.from(itemsOf(arrayOf({ json }, entries))), newest };
    const [mark, start] = [Buffer.from(separator), Buffer.byteLength(prefix)];
    const folderOf = (key: Uint8Array): Uint8Array | undefined => {
      const at = separator === "" ? -1 : bufferOf(key).indexOf(mark, start);
      return at < 0 ? undefined : key.subarray(0, at + mark.length);
    };
    const names = entries.map(({ key }) => bufferOf(folderOf(key) ?? key).toString());
    const late = entries.at(-SKIPPED_KEYS_MIN);
    const folder = late && folderOf(late.key);
    const distinct = names.filter((name, at) => name !== (at > 0 ? names[at - 1] : lastName));
    return {
      bytes: Buffer.from(itemsOf(json(distinct))),
      newest,
      lastName: names.at(-1) ?? lastName,
      folderEnd: folder && prefixEnd(folder),
    };
  },
};

function itemsOf(array: string): string {
  return array === "[]" ? "" : `,${array.slice(1, -1)}`;
}

function newestOf(entries: readonly KeyEntry[]): number {
  return entries.reduce((newest, { record }) => Math.max(newest, record.modRevision), 0);
}
