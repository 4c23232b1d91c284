/** Turns the transactions of etcd into those of the state, and their results into answers. */
import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { WireType } from "@bufbuild/protobuf/wire";
import { assert } from "@caucus/base";
import type {
  BranchResult,
  DeleteKeys,
  KeyCondition,
  KeyOperation,
  OperationResult,
  PutKey,
  Txn,
} from "@caucus/kv";
import { etcdError, Status } from "../../calls/status.ts";
import {
  type Compare,
  Compare_CompareTarget,
  type DeleteRangeRequest,
  type PutRequest,
  RangeResponseSchema,
  type RequestOp,
  ResponseOpSchema,
  type TxnRequest,
} from "../../generated/rpc_pb.ts";
import { encodeKeyValues } from "../key-value-writer.ts";
import { keyValueOf, leaseOf, numberOf, selectionOf } from "../keys.ts";
import { endOf, KVS } from "./range-formats.ts";
import { RangeQuery } from "./range-query.ts";

type Response = MessageInitShape<typeof ResponseOpSchema>;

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
      const { isCountOnly, isPlain, keys, limit, needsValues, revision } = new RangeQuery(
        request.value,
      );
      const returns = isCountOnly ? "count" : needsValues ? "records" : "keys";
      return {
        kind: "get",
        keys,
        revision,
        returns,
        limit: isPlain && limit < Infinity ? limit : 0,
      };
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

/** Each operation tells the revision that it has seen: the new one from the first change on. */
export function responsesOf(request: TxnRequest, result: BranchResult, made: number): Response[] {
  let revision = BigInt(changes(result) ? made - 1 : made);
  /** All puts without a previous record have the same answer. */
  let ofPut: Response | undefined;
  const ofBranch = (
    { failure, success }: TxnRequest,
    { results, succeeded }: BranchResult,
  ): Response[] =>
    results.map((each, place) => {
      const asked = (succeeded ? success : failure)[place]?.request;
      if (each.kind === "transact") {
        assert(asked?.case === "requestTxn", "results must follow their operations");
        const value = {
          header: {},
          succeeded: each.succeeded,
          responses: ofBranch(asked.value, each),
        };
        return { response: { case: "responseTxn", value } };
      }
      if (changes(each)) revision = BigInt(made);
      const header = { revision };
      if (each.kind === "get") {
        assert(asked?.case === "requestRange", "results must follow their operations");
        const query = new RangeQuery(asked.value);
        const { count, entries, more } = query.answerOf(each.entries, each.count);
        if (entries.length === 0)
          return { response: { case: "responseRange", value: { header, count, more } } };
        const value = create(RangeResponseSchema, { header });
        // The library would take longer for each record than the whole read. It writes the first tag itself.
        const kvs = encodeKeyValues(KVS, entries).subarray(1);
        // It writes such fields last, but etcd has `more` and `count` after the records.
        const data = Buffer.concat([kvs, endOf(Number(count), more)]);
        value.$unknown = [{ no: KVS, wireType: WireType.LengthDelimited, data }];
        return { response: { case: "responseRange", value } };
      }
      const previous = each.previous.map(keyValueOf);
      if (each.kind === "put") {
        const response = { case: "responsePut", value: { header, prevKv: previous[0] } } as const;
        if (previous.length > 0) return { response };
        ofPut ??= create(ResponseOpSchema, { response });
        return ofPut;
      }
      const value = { header, deleted: BigInt(each.count), prevKvs: previous };
      return { response: { case: "responseDeleteRange", value } };
    });
  return ofBranch(request, result);
}

function changes(result: OperationResult): boolean {
  if (result.kind === "transact") return result.results.some(changes);
  return result.kind === "put" || (result.kind === "delete" && result.count > 0);
}
