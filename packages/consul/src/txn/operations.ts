/** Reads the body of `PUT /v1/txn`. */

import { parseU64 } from "@caucus/base";
import { CONSUL_LIMITS, CONSUL_VERBS, type ConsulOperation } from "@caucus/kv";
import { COMMAND_BYTES_MAX, OLD_KEY_BYTES_MAX, VALUE_BYTES_MAX } from "@caucus/node";
import { encodedValueBytes, invalid, nameType, quote, textBytes } from "@caucus/server/http";
import { KnownRefusal, refuseScopes } from "../calls/refusals.ts";
import { Fields } from "../writes/fields.ts";

const ONLY_KEYS =
  "a transaction takes only operations on keys; use catalog/register and catalog/deregister";

/** A text stands for an operation that fails whatever the store holds, and says why. */
export function operationsIn(body: unknown): readonly (ConsulOperation | string)[] {
  const given = body === null ? [] : body;
  if (!Array.isArray(given))
    throw invalid(`the body must be an array of operations, not ${nameType(given)}`);
  if (given.length > CONSUL_LIMITS.operations) {
    const counts = `${given.length} > ${CONSUL_LIMITS.operations}`;
    throw new KnownRefusal(413, `Transaction contains too many operations (${counts})`);
  }
  const operations = given.flatMap((each) => {
    const fields = new Fields("an operation", each ?? {});
    const ofKey = fields.object("KV");
    fields.refuse("Node Service Check Session", ONLY_KEYS);
    fields.finish();
    return ofKey === undefined ? [] : operationOf(ofKey);
  });
  let bytes = 0;
  for (const each of operations)
    if (typeof each !== "string") bytes += each.key.length + each.value.length;
  checkSize("Transaction", bytes, COMMAND_BYTES_MAX);
  return operations;
}

function operationOf(fields: Fields): ConsulOperation | string {
  const [name, text, encoded] = [fields.text("Verb"), fields.text("Key"), base64In(fields)];
  const key = textBytes(text, "Key", OLD_KEY_BYTES_MAX);
  checkSize(`Value for key ${quote(text)}`, Buffer.byteLength(encoded, "base64"), VALUE_BYTES_MAX);
  const value = encodedValueBytes({ value: encoded, encoding: "base64" }, "Value");
  const [flags, index] = [flagsIn(fields), indexIn(fields)];
  const session = fields.text("Session").toLowerCase();
  refuseScopes([fields.text("Namespace"), fields.text("Partition")]);
  fields.finish();
  const verb = CONSUL_VERBS.find((each) => each === name);
  if (key.length === 0 && verb !== "delete-tree") return "Must provide key";
  if (verb === undefined) return `unknown KV verb ${quote(name)}`;
  return { verb, key, value, flags, index, session };
}

/** Go also reads base64 with line breaks, as Ruby writes it, and an array of bytes. */
function base64In(fields: Fields): string {
  const given = fields.take("Value") ?? "";
  if (typeof given === "string") return given.replace(/[\r\n]+/g, "");
  const isByte = (each: unknown): boolean => each === null || each === (Number(each) & 0xff);
  if (Array.isArray(given) && given.every(isByte)) return Buffer.from(given).toString("base64");
  throw invalid(`Value must be base64 or an array of bytes, not ${nameType(given)}`);
}

/** OpenTofu splits its state when it reads the words "too large". */
function checkSize(what: string, bytes: number, bytesMax: number): void {
  if (bytes > bytesMax)
    throw new KnownRefusal(413, `${what} is too large (${bytes} > ${bytesMax} bytes)`);
}

/** `quoteLargeFlags` has made a text of a large number. */
function flagsIn(fields: Fields): bigint {
  const given = fields.take("Flags") ?? 0;
  const isExact =
    typeof given === "string" ? /^\d{16,20}$/.test(given) : Number.isSafeInteger(given);
  const flags = isExact ? parseU64(String(given)) : undefined;
  if (flags !== undefined) return flags;
  throw invalid(`Flags must be an integer from 0 to 2^64 - 1, not ${quote(given)}`);
}

/** Beyond 2^53 it is not exact, but still above every index. */
function indexIn(fields: Fields): number {
  const index = fields.number("Index");
  if (Number.isInteger(index) && index >= 0) return Math.min(index, Number.MAX_SAFE_INTEGER);
  throw invalid(`Index must be an integer from 0 to 2^64 - 1, not ${index}`);
}
