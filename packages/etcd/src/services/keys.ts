/** Keys, ranges and numbers: from the messages of etcd to the state, and back. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { KeyEntry, KeySelection } from "@caucus/kv";
import { etcdError } from "../calls/status.ts";
import type { KeyValueSchema } from "../generated/mvcc_pb.ts";

const SAFE_MAX = BigInt(Number.MAX_SAFE_INTEGER);

export type KeyValueInit = MessageInitShape<typeof KeyValueSchema>;

/** An end of one zero byte means that there is none. */
export function selectionOf({
  key,
  rangeEnd,
}: {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}): KeySelection {
  if (key.length === 0) throw etcdError("key is not provided");
  if (rangeEnd.length === 0) return { key };
  return { from: key, to: rangeEnd.length === 1 && rangeEnd[0] === 0 ? undefined : rangeEnd };
}

/** No revision, version or count reaches 2^53, so larger numbers all mean the same. */
export function numberOf(value: bigint): number {
  return Number(value > SAFE_MAX ? SAFE_MAX : value);
}

/** Undefined for 0 and below, which mean "the latest" or "no limit". */
export function positive(value: bigint): number | undefined {
  return value > 0n ? numberOf(value) : undefined;
}

/** The id of a lease has the same 64 bits for both, but etcd reads them with a sign. */
export function leaseOf(id: bigint): bigint {
  return BigInt.asUintN(64, id);
}

export function idOf(lease: bigint): bigint {
  return BigInt.asIntN(64, lease);
}

export function keyValueOf({ key, record }: KeyEntry): KeyValueInit {
  return {
    key,
    createRevision: BigInt(record.createRevision),
    modRevision: BigInt(record.modRevision),
    version: BigInt(record.version),
    value: record.value,
    lease: idOf(record.lease),
  };
}
