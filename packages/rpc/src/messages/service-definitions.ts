import type { DescService } from "@bufbuild/protobuf";
import { ByteWriter } from "@caucus/base";
import { Cluster } from "./generated/cluster_pb.ts";
import { Peer } from "./generated/peer_pb.ts";
import { codecOf } from "./message-codec.ts";
import type { MethodDefinition } from "./method-definition.ts";
import type { ClusterService, PeerService } from "./proto-types.ts";

export const peerService: PeerService = methodsOf(Peer) as PeerService;
export const nodeCallService: ClusterService = methodsOf(Cluster) as ClusterService;

function methodsOf({ methods, typeName }: DescService): object {
  const found: Record<string, MethodDefinition<object, object>> = {};
  for (const { input, methodKind, name, output } of methods) {
    const [request, reply] = [codecOf(input), codecOf(output)];
    found[name] = {
      path: `/${typeName}/${name}`,
      requestStream: methodKind === "client_streaming" || methodKind === "bidi_streaming",
      responseStream: methodKind === "server_streaming" || methodKind === "bidi_streaming",
      requestSerialize: request.encode,
      requestDeserialize: request.decode,
      responseSerialize: reply.encode,
      responseDeserialize: reply.decode,
    };
  }
  return found;
}

/** The tag of `PeerMessage.frame`. Nearly every message has that field alone, and is sent without a copy. */
const FRAME_TAG = 0x12;

/** What precedes `frame` in the message `{ frame }`. */
export function frameHead(frame: Uint8Array): Uint8Array {
  const head = new ByteWriter();
  head.u8(FRAME_TAG);
  head.varint(frame.length);
  return head.finish();
}
