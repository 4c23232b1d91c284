/** The calls of etcd's own protocol that the benchmark makes, as bytes. */
import { randomUUID } from "node:crypto";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { assert } from "@caucus/base";
import type { GrpcLoad } from "../grpc-load.ts";

export const GRPC_OPERATIONS = [
  "gRPC put",
  "gRPC conditional put",
  "gRPC linearizable get",
] as const;
export type GrpcOperation = (typeof GRPC_OPERATIONS)[number];

const TARGET_MOD = 2;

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
  return {
    path: `${service}/Txn`,
    // As Kubernetes updates an object: put it if it is still at the revision known, or else get it.
    request(connection, answer) {
      const key = `object-${own}-${connection}`;
      const compare = new BinaryWriter().tag(2, WireType.Varint).int32(TARGET_MOD);
      compare.tag(3, WireType.LengthDelimited).string(key);
      compare.tag(6, WireType.Varint).int64(answer === undefined ? 0 : revisionMade(answer));
      return message(
        compare.finish(),
        message(undefined, message(key, value)),
        message(message(key)),
      );
    },
  };
}

/** A message whose fields 1, 2 and so on have these bytes. */
function message(...fields: readonly (string | Uint8Array | undefined)[]): Uint8Array {
  const parts: Uint8Array[] = [];
  for (const [place, field] of fields.entries()) {
    if (field === undefined) continue;
    const bytes = typeof field === "string" ? Buffer.from(field) : field;
    const { length } = bytes;
    const size = length < 128 ? [length] : [(length & 127) | 128, length >> 7];
    parts.push(Buffer.from([((place + 1) << 3) | WireType.LengthDelimited, ...size]), bytes);
  }
  return Buffer.concat(parts);
}

/** Both servers send the header first, and then `succeeded` if it is true. */
function revisionMade(answer: Buffer): bigint | string {
  const reader = new BinaryReader(answer);
  reader.tag();
  const header = new BinaryReader(reader.bytes());
  assert(reader.tag()[0] === 2, "a conditional put has failed");
  while (header.tag()[0] !== 3) header.skip(WireType.Varint);
  return header.int64();
}
