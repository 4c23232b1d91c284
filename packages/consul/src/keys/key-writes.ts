/** `PUT` and `DELETE` of `/v1/kv`. Only a put with flags or a session needs Consul's own command. */
import { assert, parseU64 } from "@caucus/base";
import {
  type ConsulOperation,
  type ConsulTxnResult,
  hasOnly,
  type RestrictedTxn,
} from "@caucus/kv";
import { compareBytes, deleteKeys, type KeyCondition, may, onKeys, putKey } from "@caucus/node";
import { invalid, keyBytes, oldKeyBytes, quote, rangeOf } from "@caucus/server/http";
import type { Query } from "../calls/query.ts";
import { writeOptionsOf } from "../calls/reading.ts";
import { KnownRefusal } from "../calls/refusals.ts";
import type { ConsulCall, ConsulContext } from "../calls/routes.ts";

export async function put(call: ConsulCall, context: ConsulContext): Promise<boolean> {
  const { query, request } = call;
  const key = keyBytes(call.rest);
  const value = request.body instanceof Uint8Array ? request.body : new Uint8Array(0);
  const [cas, flags, verb] = [query.integer("cas"), flagsOf(query), verbOf(query)];
  if (flags !== 0n || verb === "lock" || verb === "unlock") {
    const session = (query.text("acquire") || query.text("release")).toLowerCase();
    const operation = { verb, key, value, flags, index: cas ?? 0, session };
    const failure = (await writeTxn(call, context, [operation])).outcomes[0]?.failure;
    if (failure === "invalid-session") throw new KnownRefusal(500, whyInvalid(session));
    return failure === undefined;
  }
  if (await isStored(call, key, value, cas)) return true;
  const conditions = conditionsOf(key, cas);
  const options = writeOptionsOf(call, context);
  return (await putKey(request.caller.keyValues, { key, value, conditions }, options)).succeeded;
}

export async function writeTxn(
  call: ConsulCall,
  context: ConsulContext,
  operations: readonly ConsulOperation[],
  readable?: RestrictedTxn["readable"],
): Promise<ConsulTxnResult> {
  const command: RestrictedTxn = { kind: "consul-txn", operations, readable };
  const { result } = await call.request.caller.keyValues.write(
    command,
    writeOptionsOf(call, context),
  );
  assert(result.kind === "consul-txn", "a transaction must have the result of one");
  return result;
}

export function whyInvalid(session: string): string {
  return session === "" ? "missing session" : `invalid session ${quote(session)}`;
}

function verbOf(query: Query): "set" | "cas" | "lock" | "unlock" {
  const [name, rival] = (["cas", "acquire", "release"] as const).filter((each) => query.has(each));
  if (rival !== undefined)
    throw invalid(`Conflicting flags: ${name} can't be combined with ${rival}`);
  return name === "acquire" ? "lock" : name === "release" ? "unlock" : (name ?? "set");
}

function flagsOf(query: Query): bigint {
  if (!query.has("flags")) return 0n;
  const text = query.text("flags");
  const flags = parseU64(text);
  if (flags !== undefined) return flags;
  throw invalid(`flags must be an integer from 0 to 2^64 - 1, not ${quote(text)}`);
}

/** A write that changes nothing keeps the index, so that it wakes nobody. */
async function isStored(
  { request: { caller } }: ConsulCall,
  key: Uint8Array,
  value: Uint8Array,
  cas: number | undefined,
): Promise<boolean> {
  const demands = [onKeys("read", { key }), onKeys("write", { key })];
  if (!may(caller, ...demands)) return false;
  // Most writes change something, and the local read spares them a round to the leader.
  for (const consistency of ["local", "linearizable"] as const) {
    const { record } = await caller.keyValues.get(key, { consistency });
    if (record === undefined || (cas ?? record.modRevision) !== record.modRevision) return false;
    if (!hasOnly(record, { flags: 0n, holder: record.consul?.holder ?? "", lockIndex: 0 }))
      return false;
    if (compareBytes(record.value, value) !== 0) return false;
  }
  await caller.require(demands);
  // The audit log must show the attempt to write, not only these reads.
  caller.used?.({ demands: demands.slice(1), isWrite: true });
  return true;
}

export async function remove(call: ConsulCall, context: ConsulContext): Promise<boolean> {
  const { query, request, rest } = call;
  const cas = query.integer("cas");
  if (cas !== undefined && query.has("recurse"))
    throw invalid("cas can't be combined with recurse");
  const keys = query.has("recurse") ? rangeOf(rest, undefined) : { key: oldKeyBytes(rest) };
  const conditions = "key" in keys ? conditionsOf(keys.key, cas) : [];
  const options = writeOptionsOf(call, context);
  const { previous, succeeded } = await deleteKeys(
    request.caller.keyValues,
    { keys, conditions },
    options,
  );
  // A key that is gone already counts as deleted, whatever the condition.
  return succeeded || previous.length === 0;
}

/** The revision of a key that does not exist is 0. */
function conditionsOf(key: Uint8Array, cas: number | undefined): KeyCondition[] {
  if (cas === undefined) return [];
  return [{ keys: { key }, field: "modRevision", comparison: "equal", operand: cas }];
}
