/** Writes keys as `consul kv export` does, for `consul kv import`, which stops at the first that Consul refuses. */
import { terminalText } from "@caucus/base";
import type { ListEntry } from "@caucus/client";

/** Consul takes a key from the path of a URL, which it cleans. */
const UNCLEAN = /^\/|\/\/|(^|\/)\.\.?(\/|$)/;
/** All but what Go's `unicode.IsPrint` allows. */
const UNPRINTABLE = /[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/u;

/** Consul decodes a key once more, if it has escapes and each % begins one. */
function isRefusedOnceDecoded(key: string): boolean {
  if (!key.includes("%") || /%(?![\da-f]{2})/i.test(key)) return false;
  return / |%20|(\.|%2e){2}/i.test(key);
}

/** Why the newest Consul would refuse this key or store it under another name; undefined if it fits. */
export function consulProblem(entry: ListEntry, valueBytesMax: number): string | undefined {
  const { encoding, key, keyEncoding, value } = entry;
  if (keyEncoding === "base64" || UNPRINTABLE.test(key))
    return "keys that are not UTF-8 or have an invisible character, which Consul refuses";
  if (UNCLEAN.test(key)) return 'keys with a part that is empty, "." or "..", which Consul refuses';
  if (/^ | $/.test(key)) return "keys that begin or end with a space, which Consul refuses";
  if (isRefusedOnceDecoded(key))
    return 'keys with an escape such as %20 that have a space or ".." once decoded, which Consul refuses';
  if (Buffer.byteLength(value, encoding) <= valueBytesMax) return undefined;
  return `keys with a value above ${valueBytesMax} bytes; raise Consul's kv_max_value_size and --consul-value-bytes-max`;
}

export function consulEntryOf({ encoding, flags = "0", key, value }: ListEntry): string {
  const encoded = Buffer.from(value, encoding).toString("base64");
  return `{"key":${terminalText(JSON.stringify(key))},"flags":${flags},"value":"${encoded}"}`;
}
