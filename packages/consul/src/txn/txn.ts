/** `PUT /v1/txn`. An agent passes it on. Its errors have Consul's words, which clients search. */
import { assertNever } from "@caucus/base";
import {
  type ConsulFailure,
  type ConsulOperation,
  type ConsulOutcome,
  type ConsulTxnResult,
  onlyReads,
  type RestrictedTxn,
} from "@caucus/kv";
import {
  COMMAND_BYTES_MAX,
  type KeyEntry,
  may,
  onKeys,
  type RowFormat,
  type RowResult,
} from "@caucus/node";
import { withoutFirstComma } from "@caucus/node/page-format";
import { PLAIN, readJsonBody } from "@caucus/server/http";
import { aclOf } from "../calls/acl-checks.ts";
import { readOptionsOf, tellIndex } from "../calls/reading.ts";
import {
  type ConsulCall,
  type ConsulContext,
  type ConsulRoutes,
  JSON_TYPE,
  setFiltered,
} from "../calls/routes.ts";
import { whileLed } from "../calls/waiting.ts";
import { bufferOf, entryOf, jsonOf, quoteLargeFlags } from "../keys/entries.ts";
import { whyInvalid, writeTxn } from "../keys/key-writes.ts";
import { CONSUL_RESULTS } from "../keys/list-formats.ts";
import { operationsIn } from "./operations.ts";
import { denialOf, mayReadTrees, restrictionOf, shareOf } from "./txn-rights.ts";

type Outcome = ConsulOutcome & RowResult;

/** Base64 adds a third. */
const BODY_BYTES_MAX: number = 1.5 * COMMAND_BYTES_MAX;
const RESULTS_START: Uint8Array = Buffer.from('{"Results":[');
const LEFT_OUT: Outcome = { failure: undefined, entries: [] };
const NO_RECORD = {
  value: new Uint8Array(0),
  createRevision: 0,
  modRevision: 0,
  version: 0,
  lease: 0n,
};

export function registerTxn(routes: ConsulRoutes, context: ConsulContext): void {
  const bodyLimit = Math.min(BODY_BYTES_MAX, context.config.bodyLimitBytes);
  const route = { ...PLAIN, bodyLimit, takes: ["max_stale"], onlyReads: hasOnlyReads };
  routes.add("PUT txn", route, async (call) => {
    const given = operationsIn(call.request.body);
    const operations = given.filter((each) => typeof each !== "string");
    call.request.context.key = operations[0]?.key;
    const readable = await restrictionOf(call, operations);
    const txn: RestrictedTxn = { kind: "consul-txn", operations, readable };
    const problems =
      aclOf(call) === undefined
        ? given.map((each) => (typeof each === "string" ? each : undefined))
        : await Promise.all(
            given.map((each) =>
              typeof each === "string" ? each : denialOf(call, context, txn, each),
            ),
          );
    if (problems.some((problem) => problem !== undefined)) return fail(call, problems);
    if (readable !== undefined) setFiltered(call.reply);
    const kept = operations.filter((each) => shareOf(each, readable) !== "none");
    const { meta, outcomes } = await run(call, context, { ...txn, operations: kept });
    const outcomeOf = new Map(kept.map((each, at) => [each, outcomes[at]]));
    const paired = operations.map((each) => [each, outcomeOf.get(each) ?? LEFT_OUT] as const);
    const reasons = paired.map(
      ([each, { entries, failure }]) => failure && whyFailed(each, failure, entries[0]),
    );
    if (reasons.some((reason) => reason !== undefined)) return { ...fail(call, reasons), ...meta };
    call.reply.type(JSON_TYPE);
    if (call.query.has("pretty")) {
      const entries = paired.flatMap(([each, outcome]) => resultsOf(call, each, outcome));
      const Results = entries.map((entry) => ({ KV: entryOf(entry) }));
      return call.reply.send(jsonOf(call.query, { Results, Errors: null, ...meta }, entries));
    }
    const rows = paired.flatMap(
      ([each, outcome]) => outcome.rows ?? CONSUL_RESULTS.run(resultsOf(call, each, outcome)).bytes,
    );
    const end = Buffer.from(`],${JSON.stringify({ Errors: null, ...meta }).slice(1)}`);
    return call.reply.send(Buffer.concat([RESULTS_START, ...withoutFirstComma(rows), end]));
  });
}

/** H81: an agent may repeat such a transaction. The search spares it parsing most of the others. */
function hasOnlyReads(body: Buffer): boolean {
  if (/"(set|cas|lock|unlock|delete[\w-]*)"/.test(body.toString("latin1"))) return false;
  try {
    const operations = operationsIn(readJsonBody(body, quoteLargeFlags));
    return operations.every((each) => typeof each === "string" || onlyReads(each));
  } catch {
    return false;
  }
}

/** `meta` has the fields that Consul adds to the answer of a transaction that only reads. */
async function run(
  call: ConsulCall,
  context: ConsulContext,
  txn: RestrictedTxn,
): Promise<{ readonly outcomes: readonly Outcome[]; readonly meta?: object }> {
  const { operations, readable } = txn;
  if (!operations.every(onlyReads)) return writeTxn(call, context, operations, readable);
  const reads = call.request.caller.keyValues.consul;
  const options = readOptionsOf(call);
  const read = (format?: RowFormat): Promise<ConsulTxnResult> =>
    whileLed(call, options, () => reads.transact(txn, options, format));
  let result = await read(call.query.has("pretty") ? undefined : CONSUL_RESULTS);
  // Rows can't be filtered, which is needed if the client has lost a right while the transaction ran.
  if (!mayReadTrees(call, txn)) result = await read();
  tellIndex(call, context, result.revision);
  const KnownLeader = call.reply.getHeader("x-consul-knownleader") === "true";
  const LastContact = 1e6 * Number(call.reply.getHeader("x-consul-lastcontact"));
  return {
    outcomes: result.outcomes,
    meta: { Index: 0, LastContact, KnownLeader, ConsistencyLevel: "" },
  };
}

/** A client may write a key that it may not read, and may have lost a right while the transaction ran. */
function resultsOf(
  call: ConsulCall,
  operation: ConsulOperation,
  outcome: ConsulOutcome,
): readonly KeyEntry[] {
  if (outcome === LEFT_OUT) return [];
  const { entries } = outcome;
  const { key, verb } = operation;
  const all =
    verb === "get-or-empty" && entries.length === 0 ? [{ key, record: NO_RECORD }] : entries;
  if (aclOf(call) === undefined && onlyReads(operation)) return all;
  return all.filter((entry) => may(call.request.caller, onKeys("read", { key: entry.key })));
}

/** `reasons` has a place for each operation. */
function fail({ reply }: ConsulCall, reasons: readonly (string | undefined)[]): object {
  reply.code(409);
  const errors = reasons.flatMap((What, OpIndex) => (What === undefined ? [] : { OpIndex, What }));
  return { Results: null, Errors: errors };
}

function whyFailed(
  { index, key, session, verb }: ConsulOperation,
  failure: ConsulFailure,
  found: KeyEntry | undefined,
): string {
  const named = `key ${JSON.stringify(bufferOf(key).toString())}`;
  switch (failure) {
    case "missing":
      return `${verb === "get" ? "" : `failed to ${verb.replace("-", " ")}, `}${named} doesn't exist`;
    case "exists":
      return `${named} exists`;
    case "other-index":
      return verb === "check-index"
        ? `failed index check for ${named}, current modify index ${found?.record.modRevision} != ${index}`
        : `failed to ${verb === "cas" ? "set" : "delete"} ${named}, index is stale`;
    case "other-holder":
      if (verb === "lock") return `failed to lock ${named}, lock is already held`;
      return verb === "unlock"
        ? `failed to unlock ${named}, lock isn't held, or is held by another session`
        : `failed session check for ${named}, current session "${found?.record.consul?.holder ?? ""}" != ${JSON.stringify(session)}`;
    case "invalid-session":
      return whyInvalid(session);
    case "lock-delay":
      return `failed to lock ${named} due to lock delay`;
    default:
      return assertNever(failure);
  }
}
