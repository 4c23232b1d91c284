/** The service KV: ranges, puts, deletions, transactions and compaction. */

import { setTimeout as sleep } from "node:timers/promises";
import { assert, CaucusError } from "@caucus/base";
import {
  hasDuplicateKey,
  type KeyEntry,
  type PutKey,
  type TransactResult,
  type Txn,
} from "@caucus/kv";
import { deleteKeys, putKey } from "@caucus/node";
import {
  type CallContext,
  type Method,
  namedKey,
  plain,
  unary,
  write,
} from "../../calls/method.ts";
import { etcdError } from "../../calls/status.ts";
import { type CompactionRequest, KV, type TxnRequest } from "../../generated/rpc_pb.ts";
import { keyValueOf, numberOf } from "../keys.ts";
import type { ServiceParts } from "../service-parts.ts";
import { RangeReader } from "./range-reader.ts";
import {
  deleteOf,
  formOf,
  isSerializable,
  putOf,
  responseOf,
  txnOf,
  writes,
} from "./transactions.ts";

const SWEEP_LOOK_MS = 50;

export function kvMethods(parts: ServiceParts): Method[] {
  const { config, member } = parts;
  const ranges = new RangeReader(parts);
  const read = (...paths: string[]) => ({ ...plain("credential", ...paths), keyOf: namedKey });
  const change = (path: string) => ({ ...write(path), keyOf: namedKey });
  return [
    unary(KV.method.range, read("kv/range"), (request, call) => ranges.read(request, call)),
    unary(KV.method.rangeStream, read(), (request, call) => ranges.stream(request, call)),
    unary(KV.method.put, change("kv/put"), async (request, call) => {
      const put = putOf(request);
      const { key, lease, returnPrevious, value } = put;
      const { previous, revision } =
        value === undefined || lease === undefined
          ? await putKeeping(put, call)
          : await putKey(
              call.caller.keyValues,
              { key, value, lease, returnPrevious },
              call.options,
            );
      return { header: member.header(revision), prevKv: previous.map(keyValueOf)[0] };
    }),
    unary(
      KV.method.deleteRange,
      { ...change("kv/deleterange"), mayTakeLong: true },
      async (request, { caller, options }) => {
        const { count, previous, revision } = await deleteKeys(
          caller.keyValues,
          deleteOf(request),
          options,
        );
        return {
          header: member.header(revision),
          deleted: BigInt(count),
          prevKvs: previous.map(keyValueOf),
        };
      },
    ),
    unary(
      KV.method.txn,
      { ...write("kv/txn"), isWrite: writes, keyOf: firstKeyOf },
      async (request, call) => {
        const txn = txnOf(request, config.txnOperationsMax);
        if (hasDuplicateKey(txn)) throw etcdError("duplicate key given in txn request");
        const result = await transact(txn, call, isSerializable(request));
        return [member.encodedHeader(result.revision), ...responseOf(txn, result, result.revision)];
      },
    ),
    unary(
      KV.method.compact,
      { ...write("kv/compaction"), access: "history:compact" },
      async (request, call) => ({
        header: member.header(await compact(request, call)),
      }),
    ),
  ];
}

function firstKeyOf({ compare, success }: TxnRequest): unknown {
  return Object(success[0]?.request.value).key ?? compare[0]?.key;
}

/** Only a transaction can keep the value or the lease of a key. */
async function putKeeping(
  put: PutKey,
  call: CallContext,
): Promise<{ previous: readonly KeyEntry[]; revision: number }> {
  const txn = { kind: "transact", conditions: [], success: [put], failure: [] } as const;
  const { results, revision } = await transact(txn, call);
  assert(results[0]?.kind === "put", "a put must have the result of one");
  return { ...results[0], revision };
}

async function transact(
  txn: Txn,
  { caller, options }: CallContext,
  isLocal = false,
): Promise<TransactResult> {
  const consistency = isLocal ? "local" : "linearizable";
  try {
    return await caller.keyValues.transact(
      txn,
      Object.assign({ consistency, formOf } as const, options),
    );
  } catch (thrown) {
    // Outside of a session, the only conflict without a reason is a put that keeps what is not there.
    const { code, reason } = CaucusError.from(thrown);
    throw code === "conflict" && reason === undefined ? etcdError("key not found") : thrown;
  }
}

/** Resolves with the latest revision. */
async function compact(request: CompactionRequest, call: CallContext): Promise<number> {
  const { caller, exchange, options } = call;
  const revision = numberOf(request.revision);
  if (revision < 1) {
    const history = await caller.keyValues.history(options);
    if (revision === 0 && history.oldestRevision <= 1) return history.revision;
    throw etcdError("mvcc: required revision has been compacted");
  }
  const { result } = await caller.keyValues.write({ kind: "compact", revision }, options);
  while (request.physical && exchange.isOpen) {
    const history = await caller.keyValues.history(options);
    if (history.revisions <= history.revision - revision + 1) break;
    await sleep(SWEEP_LOOK_MS);
  }
  return result.revision;
}
