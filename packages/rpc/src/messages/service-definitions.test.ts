/** Compares our codec with proto-loader, an independent one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { createSeededRng, nextInteger } from "@caucus/base";
import { loadSync, type ServiceDefinition } from "@grpc/proto-loader";
import { Cluster } from "./generated/cluster_pb.ts";
import { Peer } from "./generated/peer_pb.ts";
import { nodeCallService, peerService } from "./service-definitions.ts";

const released = loadSync(["peer.proto", "cluster.proto"], {
  includeDirs: [fileURLToPath(new URL("../../proto", import.meta.url))],
  longs: Number,
  enums: String,
  defaults: true,
});

const rng = createSeededRng(1);
const pick = <T>(from: readonly T[]): T => from[nextInteger(rng, from.length)] as T;
const TEXTS = ["", "a", "é€😀", "x".repeat(200), "__proto__"];
const NUMBERS = [0, 1, 127, 128, 2 ** 31, 2 ** 32, 2 ** 53 - 1, 2 ** 60, 1.5, -1];
const SAMPLES: Record<number, readonly unknown[]> = {
  [ScalarType.BOOL]: [false, true],
  [ScalarType.UINT32]: NUMBERS,
  [ScalarType.UINT64]: NUMBERS,
  [ScalarType.STRING]: TEXTS,
  [ScalarType.BYTES]: [0, 1, 128, 20_000].map((length) => Buffer.alloc(length, 0x85)),
};

function anyValue(field: DescField): unknown {
  if (field.message) return anyMessage(field.message);
  if (field.enum) return pick([...field.enum.values.map(({ name }) => name), 77]);
  return pick(SAMPLES[field.scalar] ?? []);
}

function anyMessage({ members }: DescMessage): object {
  const entries = members
    .filter(() => nextInteger(rng, 4) > 0)
    .map((member) => {
      const field = member.kind === "oneof" ? pick(member.fields) : member;
      if (field.fieldKind !== "list" && field.fieldKind !== "map")
        return [field.localName, anyValue(field)];
      const values = Array.from({ length: nextInteger(rng, 4) }, () => anyValue(field));
      if (field.fieldKind === "list") return [field.localName, values];
      return [field.localName, Object.fromEntries(values.map((value) => [pick(TEXTS), value]))];
    });
  return Object.fromEntries(entries);
}

/** Makes a Buffer equal to a Uint8Array with the same bytes. */
const textOf = (message: object): string =>
  JSON.stringify(message, function (this: Record<string, unknown>, name, value) {
    const given = this[name];
    if (given instanceof Uint8Array) return `bytes ${Buffer.from(given).toString("base64")}`;
    if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
    return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
  });

for (const [service, methods] of [
  [Peer, peerService],
  [Cluster, nodeCallService],
] as const) {
  test(`${service.typeName} has the bytes and the objects that proto-loader has`, () => {
    const theirs = released[service.typeName] as ServiceDefinition;
    assert.deepEqual(Object.keys(methods), Object.keys(theirs));
    for (const { input, name, output } of service.methods) {
      const [own, other] = [(methods as unknown as ServiceDefinition)[name], theirs[name]];
      assert.ok(own && other);
      for (const fact of ["path", "requestStream", "responseStream"] as const)
        assert.equal(own[fact], other[fact]);
      for (let count = 0; count < 200; count++) {
        const side = count % 2 === 0 ? "request" : "response";
        const message = anyMessage(side === "request" ? input : output);
        const bytes: Buffer = other[`${side}Serialize`](message);
        assert.deepEqual(own[`${side}Serialize`](message), bytes);
        assert.equal(
          textOf(own[`${side}Deserialize`](new Uint8Array(bytes) as Buffer)),
          textOf(other[`${side}Deserialize`](bytes)),
        );
      }
    }
  });
}

test("fields of a newer version are skipped, and damaged messages are refused", () => {
  const read = (hex: string) =>
    peerService.Messages.responseDeserialize(Buffer.from(hex.replaceAll(" ", ""), "hex"));
  const unknown = `78${"ff".repeat(9)}01 79${"00".repeat(8)} 7a0100 7d00000000`;
  assert.deepEqual(read(`${unknown} 0a04 7801 0805`), {
    welcome: { startCounter: 5, takesAnnouncements: false },
  });
  for (const damaged of ["0a", "0a02 08", "0a01 0805", "0affffffff0f", "7f", "1a04 1a02 0a00"])
    assert.throws(() => read(damaged), Error, damaged);
});
