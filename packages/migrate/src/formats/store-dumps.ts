/** What `etcdctl get -w json` and `consul kv export` print, and what `/v1/kv/?recurse` answers. */
import { isUtf8 } from "node:buffer";
import { FLAGS_OF_LOCKS } from "@caucus/base";
import { ExitError, isObject } from "@caucus/cli-base";
import { exactBytes, type ImportedKey, importedFlags, invalid, shownKey } from "./imported-keys.ts";
import type { Notes } from "./notes.ts";

type Fields = Readonly<Record<string, unknown>>;

const ETCD_FIELDS = ["key", "value", "lease", "create_revision", "mod_revision", "version"];
const CONSUL_FIELDS = ["key", "value", "flags", "namespace", "partition"];
const CONSUL_API_FIELDS = [
  ...["Key", "Value", "Flags", "Namespace", "Partition"],
  ...["Session", "LockIndex", "CreateIndex", "ModifyIndex"],
];

export function isEtcdDump(document: unknown): document is Fields {
  if (!isObject(document)) return false;
  const { header } = document;
  const isAnswer = Object.keys(document).every((name) =>
    ["header", "kvs", "count", "more"].includes(name),
  );
  return isAnswer && isObject(header) && "revision" in header;
}

export function isConsulDump(document: unknown): boolean {
  return (
    Array.isArray(document) &&
    document.every(
      (one) => isObject(one) && (("key" in one && hasFlagsOfConsul(one)) || isOfConsulApi(one)),
    )
  );
}

/** Consul writes flags as a number, and `caucus export` as a text. */
function hasFlagsOfConsul(entry: Fields): boolean {
  return "flags" in entry && typeof entry["flags"] !== "string";
}

function isOfConsulApi(entry: unknown): boolean {
  return isObject(entry) && "Key" in entry && "Flags" in entry && "ModifyIndex" in entry;
}

/** The API has the fields of an export, with capitals. */
function consulEntries(document: unknown): readonly Fields[] {
  if (!Array.isArray(document) || !isOfConsulApi(document[0]))
    return entriesOf(document, CONSUL_FIELDS, "consul kv export");
  return entriesOf(document, CONSUL_API_FIELDS, "/v1/kv/?recurse").map((entry) =>
    Object.fromEntries(Object.entries(entry).map(([name, value]) => [name.toLowerCase(), value])),
  );
}

/** Consul also prints that to a token that may read nothing. */
const NO_KEYS = "the dump has no keys; check the address, prefix and token that it was read with";

/** etcd leaves out every field that is empty or 0. */
export function* etcdKeys(document: unknown, notes: Notes): Generator<ImportedKey> {
  const isKnown = isEtcdDump(document) || (isObject(document) && "kvs" in document);
  const { count = 0, kvs = [], more = false } = isKnown ? (document as Fields) : { kvs: null };
  const entries = entriesOf(kvs, ETCD_FIELDS, "etcdctl get -w json");
  const part = `only ${entries.length} of its ${Number(count)} keys`;
  // etcd counts the keys of the range, also those that a filter leaves out.
  if (more === true) notes.lose("keys", `etcd has printed ${part}, as it does with --limit`);
  else if (Number(count) > entries.length)
    notes.add(`etcd has printed ${part}, as it does with a filter such as --min-mod-rev`);
  else if (entries.length === 0) notes.add(NO_KEYS);
  if (entries.length > 0 && !entries.some((entry) => "value" in entry))
    notes.add("all values are empty, as they also are with --keys-only of etcdctl");
  for (const [at, entry] of entries.entries()) {
    const key = bytesOf(at + 1, "key", entry["key"], "base64");
    const value = bytesOf(at + 1, "value", entry["value"] ?? "", "base64");
    if (Number(entry["lease"] ?? 0) === 0) yield { number: at + 1, key, value };
    else
      notes.add(
        "keys with a lease are left out, because their copies would never expire",
        key.toString(),
      );
  }
}

/** Of any other flags, nothing tells whether they were round to begin with. */
const ROUNDED_LOCKS: readonly string[] = FLAGS_OF_LOCKS.map((flags) => String(Number(flags)));

/** `document` comes from `jsonWithFlags`. */
export function* consulKeys(document: unknown, notes: Notes): Generator<ImportedKey> {
  const entries = consulEntries(document);
  if (entries.length === 0) notes.add(NO_KEYS);
  for (const [at, entry] of entries.entries()) {
    const key = bytesOf(at + 1, "key", entry["key"], "utf-8");
    const flags = importedFlags(entry["flags"], at + 1, "entry");
    if (ROUNDED_LOCKS.includes(flags ?? ""))
      notes.lose(
        "flags",
        "the flags of these locks were rounded, as by jq or JavaScript",
        `${key}`,
      );
    else if (Number(flags) > Number.MAX_SAFE_INTEGER && String(Number(flags)) === flags)
      notes.add("if the dump has passed jq or JavaScript, these flags may be rounded", `${key}`);
    if ([entry["namespace"], entry["partition"]].some((name) => name && name !== "default")) {
      notes.lose(
        "keys",
        "Caucus has no namespaces or partitions, so these keys lose theirs",
        key.toString(),
      );
    }
    if (entry["session"])
      notes.add(
        "sessions are not copied, so these keys are not locked, and stay even if their sessions would have deleted them",
        key.toString(),
      );
    // Go reads base64 with line breaks too.
    const { value = null } = entry;
    const given = typeof value === "string" ? value.replace(/[\r\n]+/g, "") : (value ?? "");
    yield { number: at + 1, key, value: bytesOf(at + 1, "value", given, "base64"), flags };
  }
}

function entriesOf(list: unknown, fields: readonly string[], tool: string): readonly Fields[] {
  if (!Array.isArray(list)) throw new ExitError("usage", `it must be the JSON that ${tool} prints`);
  return list.map((entry: unknown, at) => {
    if (!isObject(entry))
      throw invalid(at + 1, `it must be an object, as ${tool} prints it`, "entry");
    const unknown = Object.keys(entry).find((name) => !fields.includes(name));
    if (unknown === undefined) return entry;
    throw invalid(
      at + 1,
      `a field must be one of ${fields.join(", ")}, not ${shownKey(unknown)}`,
      "entry",
    );
  });
}

function bytesOf(
  number: number,
  name: string,
  given: unknown,
  encoding: "utf-8" | "base64",
): Buffer {
  const bytes = typeof given === "string" ? exactBytes(given, encoding) : undefined;
  if (bytes === undefined)
    throw invalid(number, `${name} must be a string in ${encoding}`, "entry");
  return bytes;
}

/** A part can't be decoded safely: `blue` is valid base64, so it may have been decoded already. */
export const AS_PRINTED =
  "import the whole output of consul kv export, /v1/kv/?recurse or etcdctl get -w json as it is, which decodes its base64";

const CONSUL_ONLY = ["Flags", "LockIndex", "CreateIndex", "ModifyIndex"];

/** Says why this entry can't be imported by itself, if it is one of a dump. */
export function reshapedProblem(entry: unknown): string | undefined {
  if (!isObject(entry)) return undefined;
  const { key, Key, Value } = entry;
  if (typeof (key ?? Key) !== "string") return undefined;
  if (hasFlagsOfConsul(entry) || CONSUL_ONLY.some((name) => name in entry) || isEncodedText(Value))
    return `this entry is from Consul; ${AS_PRINTED}`;
  // Our own API says `encoding` wherever it gives revisions.
  const hasRevisions = "mod_revision" in entry || "create_revision" in entry;
  const isOfEtcd = hasRevisions && !("encoding" in entry) && isEncodedText(key);
  return isOfEtcd ? `this entry is from etcd; ${AS_PRINTED}` : undefined;
}

/** Whether this is the base64 of readable text. Short words are that by chance, unless padded. */
export function isEncodedText(given: unknown): boolean {
  if (typeof given !== "string" || (given.length < 8 && !given.endsWith("="))) return false;
  const bytes = exactBytes(given, "base64");
  return bytes !== undefined && isUtf8(bytes) && !/[^\P{Cc}\t\r\n]/u.test(bytes.toString());
}
