export type { AdminMethod, ClusterCalls, ClusterHandler } from "./deprecated.ts";
export { createRpcServer, GrpcClusterCalls } from "./deprecated.ts";
export { DiskInquiry } from "./disk-inquiry.ts";
export type {
  ForwardedReply,
  ForwardedWrite,
  WriteDoubt,
  WriteRefusal,
  WriteReply,
} from "./forwarded-write.ts";
export { GrpcNodeCalls } from "./grpc-node-calls.ts";
export type { GrpcPeerTransportOptions, PeerLinkStatus } from "./grpc-peer-transport.ts";
export { GrpcPeerTransport } from "./grpc-peer-transport.ts";
export { grpcStatusOf } from "./grpc-status.ts";
export { COMPANY_MS, mayBelong, mayHoldReceipt } from "./holder-witness.ts";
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
} from "./node-calls.ts";
export { PeerRegistry } from "./peer-registry.ts";
export type { LocalPeer } from "./protocol.ts";
export { PEER_PROTOCOL } from "./protocol.ts";
export type { ReceiptBookOptions } from "./receipt-book.ts";
export { ReceiptBook } from "./receipt-book.ts";
export type { RpcConfig, RpcOptions } from "./rpc-config.ts";
export { RPC_DEFAULTS, resolveRpcConfig } from "./rpc-config.ts";
export type { RpcConnectionCounts, RpcConnections } from "./rpc-connections.ts";
export type { RpcServer, RpcServerOptions } from "./rpc-server.ts";
