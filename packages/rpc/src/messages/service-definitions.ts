import { fileURLToPath } from "node:url";
import { ByteWriter } from "@caucus/base";
import { loadSync } from "@grpc/proto-loader";
import type { ClusterService, PeerMessage, PeerService } from "./proto-types.ts";

// This module runs from dist/src/messages. The .proto files are next to dist.
const PROTO_FOLDER: string = fileURLToPath(new URL("../../../proto", import.meta.url));

const definitions = loadSync(["peer.proto", "cluster.proto"], {
  includeDirs: [PROTO_FOLDER],
  // Bytes stay Buffers: views into what gRPC has received, without copying.
  longs: Number,
  enums: String,
  defaults: true,
});

const { Messages, Snapshot } = definitions["caucus.v1.Peer"] as unknown as PeerService;

export const peerService: PeerService = {
  Messages: {
    ...Messages,
    requestDeserialize: (bytes) => frameIn(bytes) ?? Messages.requestDeserialize(bytes),
  },
  Snapshot,
};

export const nodeCallService: ClusterService = definitions[
  "caucus.v1.Cluster"
] as unknown as ClusterService;

/** The tag of `PeerMessage.frame`. Nearly every message has that field alone, and needs no library. */
const FRAME_TAG = 0x12;

/** What precedes `frame` in the message `{ frame }`. */
export function frameHead(frame: Uint8Array): Uint8Array {
  const head = new ByteWriter();
  head.u8(FRAME_TAG);
  head.varint(frame.length);
  return head.finish();
}

/** Undefined unless the message is exactly a `frameHead` and its frame. */
function frameIn(bytes: Uint8Array): PeerMessage | undefined {
  if (bytes[0] !== FRAME_TAG) return undefined;
  let length = 0;
  for (let at = 1; at <= 4 && at < bytes.length; at++) {
    const byte = bytes[at] as number;
    length |= (byte & 0x7f) << (7 * (at - 1));
    if (byte > 0x7f) continue;
    if (at + 1 + length !== bytes.length) return undefined;
    return { frame: new Uint8Array(bytes.buffer, bytes.byteOffset + at + 1, length) };
  }
  return undefined;
}
