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
  Failure,
  Identity,
  JoinReply,
  JoinRequest,
  NodeCallHandler,
  NodeCalls,
  PromiseReply,
} from "./calls/node-calls.ts";
export { grpcStatusOf } from "./grpc/grpc-status.ts";
export type { LocalPeer } from "./grpc/protocol.ts";
export { PEER_PROTOCOL } from "./grpc/protocol.ts";
export type { RpcConnectionCounts, RpcConnections } from "./limits/rpc-connections.ts";
export type { GrpcPeerTransportOptions, PeerLinkStatus } from "./peers/grpc-peer-transport.ts";
export { GrpcPeerTransport } from "./peers/grpc-peer-transport.ts";
export { COMPANY_MS, mayBelong, mayHoldReceipt } from "./peers/holder-witness.ts";
export { DiskInquiry } from "./receipts/disk-inquiry.ts";
export { PeerRegistry } from "./receipts/peer-registry.ts";
export type { ReceiptBookOptions } from "./receipts/receipt-book.ts";
export { ReceiptBook } from "./receipts/receipt-book.ts";
export type { RpcConfig, RpcOptions } from "./rpc-config.ts";
export { RPC_DEFAULTS, resolveRpcConfig } from "./rpc-config.ts";
export { createRpcServer, type RpcServer, type RpcServerOptions } from "./rpc-server.ts";
