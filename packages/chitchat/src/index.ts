export { aesGcm } from "./aes-gcm.ts";
export {
  CHITCHAT_DEFAULTS,
  type ChitchatConfig,
  type ChitchatRuleOptions,
} from "./core/chitchat-config.ts";
export { type ChitchatId, chitchatIdKey, compareChitchatIds } from "./core/chitchat-id.ts";
export type { KeyStatus, KeyValueUpdate } from "./core/delta.ts";
export type { GossipEvent } from "./core/gossip-event.ts";
export { GossipNode, type GossipNodeOptions, type HandleOutcome } from "./core/gossip-node.ts";
export { LEFT_KEY } from "./core/key-rules.ts";
export type { ReadonlyNodeState, VersionedValue } from "./core/node-state.ts";
export type { NodeStateUpdate, NodeStateUpdateOutcome } from "./core/node-state-update.ts";
export type { OtherCluster } from "./core/other-clusters.ts";
export type { KeyMismatch } from "./core/seal/key-mismatches.ts";
export type { SealRefusal, SealStats } from "./core/seal/seal.ts";
export type { SealCrypto, SealKey, SealOptions, SessionCipher } from "./core/seal/seal-options.ts";
export {
  formatSocketAddress,
  parseSocketAddress,
  type SocketAddress,
} from "./core/socket-address.ts";
export {
  type ClusterStateSnapshot,
  type IdSnapshot,
  type NodeStateSnapshot,
  stringifySnapshot,
} from "./core/state-snapshot.ts";
export { Chitchat, createChitchat, type MembershipEvent } from "./driver/chitchat.ts";
export type { ChitchatOptions } from "./driver/chitchat-options.ts";
export type { ChitchatStats } from "./driver/chitchat-stats.ts";
export type { KeyChange, KeyListener } from "./driver/key-listeners.ts";
export type {
  DatagramHandler,
  DatagramPort,
  DatagramTransport,
  GossipTimers,
  ResolveHost,
} from "./driver/ports.ts";
export { UdpTransport } from "./driver/udp-transport.ts";
export { zstd } from "./zstd.ts";
