export type {
  ForwardedReply,
  ForwardedWrite,
  WriteDoubt,
  WriteRefusal,
  WriteReply,
} from "./calls/forwarded-write.ts";
export { GrpcNodeCalls } from "./calls/grpc-node-calls.ts";
export type {
  AdminReply,
  AdminRequest,
  BootstrapPromise,
  CallerProof,
  Identity,
  JoinReply,
  JoinRequest,
  NodeCallHandler,
  NodeCalls,
  PromiseReply,
} from "./calls/node-calls.ts";
export type { LocalPeer } from "./grpc/protocol.ts";
export type { RpcConnectionCounts, RpcConnections } from "./limits/rpc-connections.ts";
export { GrpcPeerTransport } from "./peers/grpc-peer-transport.ts";
export { COMPANY_MS, mayBelong, mayHoldReceipt } from "./peers/holder-witness.ts";
export { DiskInquiry } from "./receipts/disk-inquiry.ts";
export { PeerRegistry } from "./receipts/peer-registry.ts";
export { PeerReleases } from "./receipts/peer-releases.ts";
export { ReceiptBook } from "./receipts/receipt-book.ts";
export { RPC_DEFAULTS, type RpcConfig } from "./rpc-config.ts";
export { createRpcServer, type RpcServer } from "./rpc-server.ts";
