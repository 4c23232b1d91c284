import { CaucusError } from "@caucus/base";
import type { KeyEntry } from "@caucus/kv";
import type { KeyValue } from "../generated/mvcc_pb.ts";
import { leaseOf } from "../services/keys.ts";

/** Leaves room for the jump of an import, below 2^53. */
const NUMBER_MAX = 2n ** 52n;

export function entryOf({
  createRevision,
  key,
  lease,
  modRevision,
  value,
  version,
}: KeyValue): KeyEntry {
  const record = {
    value,
    createRevision: numberOf("create_revision", createRevision),
    modRevision: numberOf("mod_revision", modRevision),
    version: numberOf("version", version),
    lease: leaseOf(lease),
  };
  return { key, record };
}

export function numberOf(name: string, value: bigint): number {
  if (value >= 1n && value <= NUMBER_MAX) return Number(value);
  throw new CaucusError("unsupported", `a ${name} of etcd must be from 1 to 2^52, not ${value}`);
}
