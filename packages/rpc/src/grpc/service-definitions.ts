import { fileURLToPath } from "node:url";
import { loadSync } from "@grpc/proto-loader";
import type { ClusterService, PeerService } from "./proto-types.ts";

// This module runs from dist/src/grpc. The .proto files are next to dist.
const PROTO_FOLDER: string = fileURLToPath(new URL("../../../proto", import.meta.url));

const definitions = loadSync(["peer.proto", "cluster.proto"], {
  includeDirs: [PROTO_FOLDER],
  // Bytes stay Buffers: views into what gRPC has received, without copying.
  longs: Number,
  enums: String,
  defaults: true,
});

export const peerService: PeerService = definitions["caucus.v1.Peer"] as unknown as PeerService;

export const nodeCallService: ClusterService = definitions[
  "caucus.v1.Cluster"
] as unknown as ClusterService;
