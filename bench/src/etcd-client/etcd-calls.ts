/** The calls of etcd's own protocol that the benchmark makes, as bytes. */
import { randomUUID } from "node:crypto";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { assert } from "@caucus/base";
import type { GrpcLoad } from "../load/grpc-load.ts";

export const GRPC_OPERATIONS = [
  "gRPC put",
  "gRPC conditional put",
  "gRPC linearizable get",
  "gRPC put, and deletion of its prefix",
] as const;
export type GrpcOperation = (typeof GRPC_OPERATIONS)[number];

/** Fields of a comparison: its target is the revision of the last change, which is field 6. */
const OF_MOD_REVISION: Buffer = Buffer.of(2 << 3, 2);
const REVISION_TAG: Buffer = Buffer.of(6 << 3);
const ZERO: Buffer = Buffer.of(0);

export function isGrpc(operation: string): operation is GrpcOperation {
  return (GRPC_OPERATIONS as readonly string[]).includes(operation);
}

export function grpcCalls(
  operation: GrpcOperation,
  randomKey: () => string,
  value: string,
): Pick<GrpcLoad, "path" | "request"> {
  const [service, own] = ["/etcdserverpb.KV", randomUUID().slice(0, 8)];
  if (operation === "gRPC put")
    return { path: `${service}/Put`, request: () => message(randomKey(), value) };
  if (operation === "gRPC linearizable get")
    return { path: `${service}/Range`, request: () => message(randomKey()) };
  if (operation === "gRPC put, and deletion of its prefix") {
    const hasKey: boolean[] = [];
    const request = (connection: number): Buffer => {
      const folder = `doomed-${own}-${connection}`;
      hasKey[connection] = !hasKey[connection];
      const only = hasKey[connection]
        ? message(undefined, message(`${folder}/key`, value))
        : message(undefined, undefined, message(`${folder}/`, `${folder}0`));
      return message(undefined, only);
    };
    return { path: `${service}/Txn`, request };
  }
  return {
    path: `${service}/Txn`,
    // As Kubernetes updates an object: put it if it is still at the revision known, or else get it.
    request(connection, answer) {
      const key = `object-${own}-${connection}`;
      const compare = Buffer.concat([
        OF_MOD_REVISION,
        message(undefined, undefined, key),
        REVISION_TAG,
        answer === undefined ? ZERO : revisionMade(answer),
      ]);
      return message(compare, message(undefined, message(key, value)), message(message(key)));
    },
  };
}

/** A message whose fields 1, 2 and so on have these bytes, or these numbers as varints. */
export function message(...fields: readonly (string | Uint8Array | number | undefined)[]): Buffer {
  const lengthOf = (field: (typeof fields)[number] = 0): number =>
    typeof field === "number" ? 0 : Buffer.byteLength(field);
  const bytes = Buffer.allocUnsafe(
    fields.reduce<number>((sum, field) => sum + 6 + lengthOf(field), 0),
  );
  let at = 0;
  for (const [place, field] of fields.entries()) {
    if (field === undefined) continue;
    const [isNumber, length] = [typeof field === "number", lengthOf(field)];
    bytes[at++] = ((place + 1) << 3) | (isNumber ? WireType.Varint : WireType.LengthDelimited);
    let varint = isNumber ? (field as number) : length;
    for (; varint >= 128; varint >>>= 7) bytes[at++] = (varint & 127) | 128;
    bytes[at++] = varint;
    if (typeof field === "string") bytes.write(field, at);
    else if (typeof field !== "number") bytes.set(field, at);
    at += length;
  }
  return bytes.subarray(0, at);
}

/** As a varint. Both servers send the header first, and then `succeeded` if it is true. */
function revisionMade(answer: Buffer): Uint8Array {
  const reader = new BinaryReader(answer);
  reader.tag();
  const header = new BinaryReader(reader.bytes());
  assert(reader.tag()[0] === 2, "a conditional put has failed");
  while (header.tag()[0] !== 3) header.skip(WireType.Varint);
  return header.skip(WireType.Varint);
}
