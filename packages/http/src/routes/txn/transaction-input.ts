/** Turns the body of `POST /api/txn` into a command. The service checks its size. */
import type { TxnBody, TxnConditionBody, TxnOperationBody } from "@caucus/api";
import { assertNever, parseU64 } from "@caucus/base";
import {
  type Comparison,
  KEY_BYTES_MAX,
  type KeyCondition,
  type KeyOperation,
  type KeySelection,
  OLD_KEY_BYTES_MAX,
  prefixEnd,
  type Txn,
} from "@caucus/node";
import { encodedValueBytes, invalid, quote } from "@caucus/server/http";
import { formatSchemaErrors } from "../../errors/schema-error.ts";

/** Checks transactions within others against the schema of the body. */
export interface BodyCheck {
  readonly check: (body: object) => body is TxnBody;
  /** What was wrong with the last body. */
  readonly errors: () => Parameters<typeof formatSchemaErrors>[0];
}

/** `path`: what precedes the names of fields in messages. */
export function toTransact(
  { conditions = [], failure = [], success = [] }: TxnBody,
  nested: BodyCheck,
  path = "",
): Txn {
  return {
    kind: "transact",
    conditions: conditions.map((body, place) => toCondition(body, `${path}conditions.${place}`)),
    success: success.map((body, place) => toOperation(body, `${path}success.${place}`, nested)),
    failure: failure.map((body, place) => toOperation(body, `${path}failure.${place}`, nested)),
  };
}

const COMPARISONS: Readonly<Record<NonNullable<TxnConditionBody["is"]>, Comparison>> = {
  equal: "equal",
  not_equal: "not-equal",
  greater: "greater",
  less: "less",
  greater_equal: "greater-equal",
  less_equal: "less-equal",
};

const FIELDS = ["exists", "value", "version", "create_revision", "mod_revision", "lease"] as const;

function toCondition(body: TxnConditionBody, at: string): KeyCondition {
  const given = FIELDS.filter((field) => body[field] !== undefined);
  if (given.length !== 1) {
    throw invalid(`${at} must have exactly one of ${FIELDS.join(", ")}, not ${given.length}`);
  }
  const keys = toKeys(body, at);
  const { create_revision: createRevision, encoding = "utf-8", exists, is, lease, value } = body;
  const comparison = COMPARISONS[is ?? "equal"];
  if (exists !== undefined) {
    if (is !== undefined) throw invalid(`${at}.is can't be combined with exists`);
    return { keys, field: "version", comparison: exists ? "greater" : "equal", operand: 0 };
  }
  if (value !== undefined) {
    const operand = encodedValueBytes({ value, encoding }, `${at}.value`);
    return { keys, field: "value", comparison, operand };
  }
  if (lease !== undefined) {
    return { keys, field: "lease", comparison, operand: toLease(lease, `${at}.lease`) };
  }
  if (createRevision !== undefined) {
    return { keys, field: "createRevision", comparison, operand: createRevision };
  }
  if (body.mod_revision !== undefined) {
    return { keys, field: "modRevision", comparison, operand: body.mod_revision };
  }
  return { keys, field: "version", comparison, operand: body.version as number };
}

/** The fields that each operation may have, apart from `op`. */
const ALLOWED: Readonly<Record<TxnOperationBody["op"], readonly string[]>> = {
  get: ["key", "prefix", "from", "to", "key_encoding", "revision", "returns", "limit"],
  put: [
    "key",
    "key_encoding",
    "value",
    "encoding",
    "keep_value",
    "lease",
    "keep_lease",
    "flags",
    "return_previous",
  ],
  delete: ["key", "prefix", "from", "to", "key_encoding", "return_previous"],
  txn: ["txn"],
};

function toOperation(body: TxnOperationBody, at: string, nested: BodyCheck): KeyOperation {
  const { op } = body;
  const foreign = Object.keys(body).find((field) => field !== "op" && !ALLOWED[op].includes(field));
  if (foreign !== undefined) {
    throw invalid(`${at}.${foreign} can't be used with ${op}; known: ${ALLOWED[op].join(", ")}`);
  }
  const returnPrevious = body.return_previous ?? false;
  switch (op) {
    case "get": {
      const { limit = 0, returns = "records", revision } = body;
      return { kind: "get", keys: toKeys(body, at), limit, returns, revision };
    }
    case "put": {
      const key = toKey(body.key, body, `${at}.key`, KEY_BYTES_MAX);
      const put = { kind: "put", key, ...toContent(body, at), returnPrevious } as const;
      const { flags = "0" } = body;
      return flags === "0" ? put : { ...put, flags: toFlags(flags, `${at}.flags`) };
    }
    case "delete":
      return { kind: "delete", keys: toKeys(body, at), returnPrevious };
    case "txn":
      if (body.txn === undefined) throw invalid(`${at}.txn is missing`);
      if (nested.check(body.txn)) return toTransact(body.txn, nested, `${at}.txn.`);
      throw invalid(`in ${at}.txn: ${formatSchemaErrors(nested.errors(), "body").message}`);
    default:
      return assertNever(op);
  }
}

function toContent(
  body: TxnOperationBody,
  at: string,
): { readonly value: Uint8Array | undefined; readonly lease: bigint | undefined } {
  const { encoding = "utf-8", keep_lease: keepsLease, keep_value: keepsValue, lease, value } = body;
  if ((value === undefined) !== (keepsValue === true)) {
    throw invalid(`${at} must have either value or keep_value: true`);
  }
  if (keepsLease === true && lease !== undefined) {
    throw invalid(`${at} can't have both lease and keep_lease: true`);
  }
  return {
    value: value === undefined ? undefined : encodedValueBytes({ value, encoding }, `${at}.value`),
    lease: keepsLease === true ? undefined : toLease(lease ?? "0", `${at}.lease`),
  };
}

export function toFlags(text: string, at: string): bigint {
  const flags = parseU64(text);
  if (flags !== undefined) return flags;
  throw invalid(`${at} must be an integer from 0 to 2^64 - 1, not ${quote(text)}`);
}

type KeysBody = Pick<TxnConditionBody, "key" | "prefix" | "from" | "to" | "key_encoding">;

function toKeys(body: KeysBody, at: string): KeySelection {
  const { from, key, prefix, to } = body;
  const given = [key, prefix, from].filter((text) => text !== undefined).length;
  if (given !== 1) throw invalid(`${at} must have exactly one of key, prefix, from, not ${given}`);
  if (to !== undefined && from === undefined) throw invalid(`${at}.to needs from`);
  if (key !== undefined) return { key: toKey(key, body, `${at}.key`, OLD_KEY_BYTES_MAX) };
  const start = toBound(prefix ?? from, body, `${at}.${prefix === undefined ? "from" : "prefix"}`);
  if (prefix !== undefined) return { from: start, to: prefixEnd(start) };
  return { from: start, to: to === undefined ? undefined : toBound(to, body, `${at}.to`) };
}

function toKey(
  text: string | undefined,
  body: KeysBody,
  field: string,
  bytesMax: number,
): Uint8Array {
  if (text === "") throw invalid(`${field} must have 1 to ${bytesMax} bytes, not 0`);
  return toBound(text, body, field, bytesMax);
}

function toBound(
  text: string | undefined,
  { key_encoding: encoding = "utf-8" }: KeysBody,
  field: string,
  bytesMax: number = OLD_KEY_BYTES_MAX,
): Uint8Array {
  if (text === undefined) throw invalid(`${field} is missing`);
  return encodedValueBytes({ value: text, encoding }, field, bytesMax);
}

const LEASE_MAX: bigint = 2n ** 64n - 1n;

function toLease(text: string, field: string): bigint {
  const lease = /^\d{1,20}$/.test(text) ? BigInt(text) : LEASE_MAX + 1n;
  if (lease <= LEASE_MAX) return lease;
  throw invalid(`${field} must be an integer from 0 to 2^64 - 1, not ${quote(text)}`);
}
