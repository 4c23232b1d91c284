import assert from "node:assert/strict";
import { test } from "node:test";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { TxnRequestSchema, TxnResponseSchema } from "../../generated/rpc_pb.ts";
import { responseOf, txnOf } from "./transactions.ts";

test("a range in a transaction has its fields in etcd's order, which the gateway's JSON follows", () => {
  const [key, rangeEnd] = [Uint8Array.of(1), Uint8Array.of(9)];
  const request = create(TxnRequestSchema, {
    success: [{ request: { case: "requestRange", value: { key, rangeEnd, limit: 1n } } }],
  });
  const record = { value: key, createRevision: 2, modRevision: 2, version: 1, lease: 0n };
  const get = { kind: "get", entries: [{ key, record }], hasValues: true, count: 2 } as const;
  const result = { kind: "transact", succeeded: true, results: [get] } as const;
  const bytes = new Uint8Array(Buffer.concat(responseOf(txnOf(request, 128), result, 3)));
  assert.deepEqual(bytes, toBinary(TxnResponseSchema, fromBinary(TxnResponseSchema, bytes)));
});
