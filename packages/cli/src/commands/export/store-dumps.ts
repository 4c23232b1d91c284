/** What `etcdctl get -w json` and `consul kv export` print. */
import { ExitError } from "../../framework/command/exit-codes.ts";
import {
  exactBytes,
  type ImportedKey,
  invalid,
  isObject,
  type Notes,
  shownKey,
} from "./imported-keys.ts";

type Fields = Readonly<Record<string, unknown>>;

const ETCD_FIELDS = ["key", "value", "lease", "create_revision", "mod_revision", "version"];
const CONSUL_FIELDS = ["key", "value", "flags", "namespace", "partition"];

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
    document.every((one) => isObject(one) && "key" in one && "flags" in one)
  );
}

/** etcd leaves out every field that is empty or 0. */
export function* etcdKeys(document: unknown, notes: Notes): Generator<ImportedKey> {
  const isKnown = isEtcdDump(document) || (isObject(document) && "kvs" in document);
  const { count = 0, kvs = [] } = isKnown ? (document as Fields) : { kvs: null };
  const entries = entriesOf(kvs, ETCD_FIELDS, "etcdctl get -w json");
  if (Number(count) > entries.length) {
    notes.add(
      `etcd has printed only ${entries.length} of its ${Number(count)} keys, as it does with --limit`,
    );
  }
  if (entries.length > 0 && !entries.some((entry) => "value" in entry)) {
    notes.add("all values are empty, as they are with --keys-only of etcdctl");
  }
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

export function* consulKeys(document: unknown, notes: Notes): Generator<ImportedKey> {
  for (const [at, entry] of entriesOf(document, CONSUL_FIELDS, "consul kv export").entries()) {
    const key = bytesOf(at + 1, "key", entry["key"], "utf-8");
    if (Number(entry["flags"] ?? 0) !== 0) {
      notes.add("Caucus has no flags, so these keys lose theirs", key.toString());
    }
    if ([entry["namespace"], entry["partition"]].some((name) => name && name !== "default")) {
      notes.add(
        "Caucus has no namespaces or partitions, so these keys lose theirs",
        key.toString(),
      );
    }
    const given = entry["value"] === null ? "" : entry["value"];
    yield { number: at + 1, key, value: bytesOf(at + 1, "value", given, "base64") };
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
