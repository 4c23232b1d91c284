/** Records as our API shows them. Reader threads load this module. */
import { isUtf8 } from "node:buffer";
import { StringDecoder } from "node:string_decoder";
import type { ListEntryBody, RecordBody, StoredBody, TxnRecordBody } from "@caucus/api";
import type { KeyEntry, KeyRecord } from "@caucus/node";
import { type RowFormat, textRows } from "@caucus/node/page-format";

/** JSON has six bytes for a control character. */
const JSON_GROWTH = 6;
const SLICE_BYTES: number = 16 * 1_024;

/** Bytes in a form that JSON can hold: text if they are valid UTF-8, else base64. */
export interface TextOrBase64 {
  readonly value: string;
  readonly encoding: "utf-8" | "base64";
}

export function textOrBase64(bytes: Uint8Array): TextOrBase64 {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return isUtf8(buffer)
    ? { value: buffer.toString("utf8"), encoding: "utf-8" }
    : { value: buffer.toString("base64"), encoding: "base64" };
}

export function attachedTo({
  consul,
  lease,
}: KeyRecord): Pick<RecordBody, "lease" | "flags" | "holder"> {
  return {
    lease: lease === 0n ? undefined : String(lease),
    flags: consul?.flags ? String(consul.flags) : undefined,
    holder: consul?.holder || undefined,
  };
}

/** What all routes of the API say of a record besides its key, value and lease. */
export function metadataOf(
  record: KeyRecord,
): Pick<StoredBody, "create_revision" | "mod_revision" | "version"> {
  return {
    create_revision: record.createRevision,
    mod_revision: record.modRevision,
    version: record.version,
  };
}

export function storedBody(key: string, record: KeyRecord): StoredBody {
  const { encoding, value } = textOrBase64(record.value);
  const { create_revision, mod_revision, version } = metadataOf(record);
  return { key, value, encoding, create_revision, mod_revision, version };
}

/** The items of a JSON array, each after its comma. */
export const JSON_ITEMS: RowFormat = {
  module: import.meta.url,
  name: "JSON_ITEMS",
  growth: JSON_GROWTH,
  run: (entries) => textRows(entries.map((entry) => `,${JSON.stringify(entryBody(entry))}`)),
};

export const JSON_LINES: RowFormat = {
  module: import.meta.url,
  name: "JSON_LINES",
  growth: JSON_GROWTH,
  run: (entries) => textRows(entries.map((entry) => `${JSON.stringify(entryBody(entry))}\n`)),
};

/** The records of a transaction, like `JSON_ITEMS`. */
export const TXN_RECORDS: RowFormat = {
  module: import.meta.url,
  name: "TXN_RECORDS",
  growth: JSON_GROWTH,
  run: (entries) => textRows(entries.map((entry) => `,${JSON.stringify(txnRecord(entry, true))}`)),
};

export const TXN_KEYS: RowFormat = {
  module: import.meta.url,
  name: "TXN_KEYS",
  growth: JSON_GROWTH,
  run: (entries) => textRows(entries.map((entry) => `,${JSON.stringify(txnRecord(entry, false))}`)),
};

/** The same records as the items of an array, in pieces. A large value is escaped slice by slice. */
export function* txnItems(entries: readonly KeyEntry[], hasValues: boolean): Generator<Buffer> {
  let text = "";
  for (const [place, entry] of entries.entries()) {
    const { value } = entry.record;
    text += place > 0 ? "," : "";
    if (!hasValues || value.length <= SLICE_BYTES)
      text += JSON.stringify(txnRecord(entry, hasValues));
    else {
      const encoding = isUtf8(value) ? "utf-8" : "base64";
      const decoder = new StringDecoder(encoding);
      yield Buffer.from(`${text}{"encoding":"${encoding}","value":"`);
      for (let at = 0; at < value.length; at += SLICE_BYTES) {
        const slice = decoder.write(value.subarray(at, at + SLICE_BYTES));
        yield Buffer.from(JSON.stringify(slice).slice(1, -1));
      }
      text = `${decoder.end()}",${JSON.stringify(txnRecord(entry, false)).slice(1)}`;
    }
    if (text.length < SLICE_BYTES) continue;
    yield Buffer.from(text);
    text = "";
  }
  yield Buffer.from(text);
}

function txnRecord({ key, record }: KeyEntry, hasValue: boolean): TxnRecordBody {
  const { encoding, value } = textOrBase64(key);
  return Object.assign(
    { key: value, key_encoding: encoding },
    hasValue ? textOrBase64(record.value) : {},
    metadataOf(record),
    { lease: String(record.lease) },
  );
}

function entryBody({ key, record }: KeyEntry): ListEntryBody {
  const { encoding, value } = textOrBase64(key);
  return Object.assign(storedBody(value, record), { key_encoding: encoding }, attachedTo(record));
}
