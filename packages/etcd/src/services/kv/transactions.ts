/** Turns the transactions of etcd into those of the state, and their results into answers. */
import { assert } from "@caucus/base";
import type {
  BranchResult,
  DeleteKeys,
  GetKeys,
  KeyCondition,
  KeyOperation,
  OperationResult,
  PutKey,
  Txn,
} from "@caucus/kv";
import type { RangeForm, RowResult } from "@caucus/node";
import { type Encoded, sizeOf } from "../../calls/exchange.ts";
import { etcdError, Status } from "../../calls/status.ts";
import {
  type Compare,
  Compare_CompareTarget,
  type DeleteRangeRequest,
  type PutRequest,
  type RequestOp,
  type TxnRequest,
} from "../../generated/rpc_pb.ts";
import { encodeKeyValues, writeField } from "../key-value-writer.ts";
import { leaseOf, numberOf, selectionOf } from "../keys.ts";
import { ETCD_KVS, endOf } from "./range-formats.ts";
import { RangeQuery } from "./range-query.ts";

interface RangeGet extends GetKeys {
  readonly query: RangeQuery;
}

/** The fields of a ResponseOp. */
const RESPONSE_FIELDS = { get: 1, put: 2, delete: 3, transact: 4 } as const;
/** An inner transaction has an empty header. */
const NO_HEADER: Uint8Array = Uint8Array.of(0x0a, 0);

/** In the order of their numbers in etcd. */
const COMPARISONS = ["equal", "greater", "less", "not-equal"] as const;
const FIELDS = ["version", "createRevision", "modRevision", "value", "lease"] as const;

/** As in etcd, what the longest list of a transaction takes of `operationsMax` is lost to inner ones. */
export function txnOf({ compare, failure, success }: TxnRequest, operationsMax: number): Txn {
  const left = operationsMax - Math.max(compare.length, success.length, failure.length);
  if (left < 0) throw etcdError("too many operations in txn request");
  return {
    kind: "transact",
    conditions: compare.map(conditionOf),
    success: success.map((operation) => operationOf(operation, left)),
    failure: failure.map((operation) => operationOf(operation, left)),
  };
}

export function writes({ failure, success }: TxnRequest): boolean {
  return success.some(isWrite) || failure.some(isWrite);
}

function isWrite({ request }: RequestOp): boolean {
  return request.case === "requestTxn" ? writes(request.value) : request.case !== "requestRange";
}

/** As in etcd: if it has ranges and nothing else, and all of them ask for it. */
export function isSerializable({ failure, success }: TxnRequest): boolean {
  return success.length + failure.length > 0 && success.every(isLocal) && failure.every(isLocal);
}

function isLocal({ request }: RequestOp): boolean {
  return request.case === "requestRange" && request.value.serializable;
}

/** An operand that is missing, or belongs to another target, is 0 or empty. */
function conditionOf(compare: Compare): KeyCondition {
  const { result, target, targetUnion } = compare;
  const keys = selectionOf(compare);
  const [comparison, field] = [COMPARISONS[result], FIELDS[target]];
  if (comparison === undefined || field === undefined) {
    const allowed = `a result from 0 to 3 and a target from 0 to ${Compare_CompareTarget.LEASE}`;
    throw new Status(
      "invalidArgument",
      `caucus: a compare needs ${allowed}, not ${result} and ${target}`,
    );
  }
  const given = targetUnion.case === field ? targetUnion.value : undefined;
  if (field === "value") {
    return {
      keys,
      field,
      comparison,
      operand: given instanceof Uint8Array ? given : new Uint8Array(0),
    };
  }
  const operand = typeof given === "bigint" ? given : 0n;
  if (field === "lease") return { keys, field, comparison, operand: leaseOf(operand) };
  if (operand >= 0n) return { keys, field, comparison, operand: numberOf(operand) };
  const holds = comparison === "greater" || comparison === "not-equal";
  return { keys, field, comparison: holds ? "greater-equal" : "less", operand: 0 };
}

function operationOf({ request }: RequestOp, operationsMax: number): KeyOperation {
  switch (request.case) {
    case "requestRange": {
      const query = new RangeQuery(request.value);
      const { isCountOnly, isPlain, keys, needsValues, revision } = query;
      const returns = isCountOnly ? "count" : needsValues ? "records" : "keys";
      const limit = isPlain && query.limit < Infinity ? query.limit : 0;
      const get: RangeGet = { kind: "get", keys, revision, returns, limit, query };
      return get;
    }
    case "requestPut":
      return putOf(request.value);
    case "requestDeleteRange":
      return deleteOf(request.value);
    case "requestTxn":
      return txnOf(request.value, operationsMax);
    default:
      throw etcdError("key not found");
  }
}

export function putOf({ ignoreLease, ignoreValue, key, lease, prevKv, value }: PutRequest): PutKey {
  if (key.length === 0) throw etcdError("key is not provided");
  if (ignoreValue && value.length > 0) throw etcdError("value is provided");
  if (ignoreLease && lease !== 0n) throw etcdError("lease is provided");
  return {
    kind: "put",
    key,
    value: ignoreValue ? undefined : value,
    lease: ignoreLease ? undefined : leaseOf(lease),
    returnPrevious: prevKv,
  };
}

export function deleteOf(request: DeleteRangeRequest): DeleteKeys {
  return { kind: "delete", keys: selectionOf(request), returnPrevious: request.prevKv };
}

/** For the gets of {@link txnOf}. */
export function formOf(get: GetKeys): RangeForm {
  return { format: ETCD_KVS, choice: (get as RangeGet).query.choice() };
}

/**
 * The fields of a TxnResponse after its header, each as one piece. The library would take longer for each record
 * than the whole read. Each operation tells the revision that it has seen: the new one from the first change on.
 */
export function responseOf(txn: Txn, result: BranchResult, made: number): Encoded {
  const headerAt = (revision: number): Uint8Array => nested(1, [number(3, revision)]);
  const after = headerAt(made);
  let header = changes(result) ? headerAt(made - 1) : after;
  const fieldsOf = (asked: KeyOperation | undefined, each: OperationResult): Encoded => {
    if (each.kind === "transact") {
      assert(asked?.kind === "transact", "results must follow their operations");
      return [NO_HEADER, ...ofBranch(asked, each)];
    }
    if (changes(each)) header = after;
    if (each.kind === "put") return [header, encodeKeyValues(2, each.previous)];
    if (each.kind === "delete")
      return [header, number(2, each.count), encodeKeyValues(3, each.previous)];
    const read: RowResult = each;
    const { hasMore = false, rows = [] } = read.rows
      ? read
      : (asked as RangeGet).query.answerOf(ETCD_KVS.run(each.entries).bytes, each.count);
    return [header, ...rows, endOf(each.count, hasMore)];
  };
  const ofBranch = ({ failure, success }: Txn, { results, succeeded }: BranchResult): Encoded => [
    number(2, Number(succeeded)),
    ...results.map((each, place) => {
      const fields = fieldsOf((succeeded ? success : failure)[place], each);
      return nested(3, [lengthOf(RESPONSE_FIELDS[each.kind], fields), ...fields]);
    }),
  ];
  return ofBranch(txn, result);
}

function number(field: number, value: number, wireType = 0): Uint8Array {
  const bytes = Buffer.allocUnsafe(10);
  return bytes.subarray(0, writeField(bytes, 0, (field << 3) | wireType, value));
}

function lengthOf(field: number, fields: Encoded): Uint8Array {
  return number(field, sizeOf(fields), 2);
}

function nested(field: number, fields: Encoded): Uint8Array {
  return Buffer.concat([lengthOf(field, fields), ...fields]);
}

function changes(result: OperationResult): boolean {
  if (result.kind === "transact") return result.results.some(changes);
  return result.kind === "put" || (result.kind === "delete" && result.count > 0);
}
