/** Keys as Consul shows them. Flags have 64 bits, and a number of JavaScript has only 53. */
import type { KeyEntry } from "@caucus/node";
import type { Query } from "../calls/query.ts";

/** Write it with {@link jsonOf}. */
export function entryOf({ key, record }: KeyEntry): object {
  const { consul } = record;
  return {
    LockIndex: consul?.lockIndex ?? 0,
    Key: bufferOf(key).toString(),
    Flags: consul?.flags ? String(consul.flags) : 0,
    Value: bufferOf(record.value).toString("base64") || null,
    Session: consul?.holder || undefined,
    CreateIndex: record.createRevision,
    ModifyIndex: record.modRevision,
  };
}

/** The JSON of a body that shows these entries. Within a text, the quotes of a match would be escaped. */
export function jsonOf(
  query: Pick<Query, "json">,
  body: unknown,
  entries: readonly KeyEntry[],
): string {
  const text = query.json(body);
  const hasFlags = entries.some(({ record }) => record.consul?.flags);
  return hasFlags ? text.replace(/("Flags": ?)"(\d+)"/g, "$1$2") : text;
}

export function arrayOf(query: Pick<Query, "json">, entries: readonly KeyEntry[]): string {
  return jsonOf(query, entries.map(entryOf), entries);
}

/** Turns flags that `JSON.parse` would round into texts. */
export function quoteLargeFlags(json: string): string {
  return json.replace(/("flags"\s*:\s*)([1-9]\d{15,})/gi, '$1"$2"');
}

export function bufferOf({ buffer, byteLength, byteOffset }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}
