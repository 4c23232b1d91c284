/** The typed client. Its types name `await using`, also in projects whose `lib` lacks that. */
/// <reference lib="esnext.disposable" preserve="true" />

export { CaucusError, type ErrorCode } from "@caucus/base";
export {
  type ClusterView,
  type DeleteReceipt,
  parseClusterEvent,
} from "./answers/adapted-answers.ts";
export type {
  AccessDecision,
  AuthReceipt,
  CreatedToken,
  GrantView,
  Identity,
  QuotaView,
  RoleView,
  StoredAuditHead,
  TokenView,
  UserReceipt,
  UserView,
} from "./answers/auth-answers.ts";
export type {
  BackupView,
  ClusterEvent,
  ClusterState,
  Explanation,
  GossipNode,
  KnownMember,
  MemberReport,
  MembershipDecision,
  MembershipPolicy,
  MembershipReceipt,
  MemberView,
  NodeReadiness,
  NodeView,
  Nominee,
} from "./answers/cluster-answers.ts";
export type { ThrottleView, TopView, TrafficView, UsageView } from "./answers/load-answers.ts";
export type {
  FoundService,
  OwnNode,
  ServiceEvent,
  ServiceInstance,
  ServiceNode,
  ServiceSummary,
} from "./answers/service-answers.ts";
export type {
  Holder,
  LeaseGrant,
  LeasePage,
  LeaseView,
  LockPage,
  LockView,
  Retention,
  RevisionChanges,
  WriteReceipt,
} from "./answers/state-answers.ts";
export type { AccessQuestion, QuotaLimits, RoleContent, TokenRequest } from "./auth-calls.ts";
export type { BackupCalls, BackupOptions } from "./backup-calls.ts";
export { type Client, createClient } from "./client.ts";
export { type CallOptions, CLIENT_OPTIONS, type ClientOptions } from "./client-config.ts";
export type { LearnerOptions, PolicyChange, VoterOptions } from "./cluster-calls.ts";
export type { Keys, PutOptions } from "./keys/keys.ts";
export type { Mirror, MirrorOptions } from "./keys/mirror.ts";
export type {
  KeySelection,
  ListEntry,
  ListOptions,
  ListPage,
  ReadOptions,
  StoredValue,
} from "./keys/reads.ts";
export type { Session } from "./keys/session.ts";
export type { Condition, Transaction } from "./keys/transaction.ts";
export type {
  BranchResult,
  OperationResult,
  TransactionResult,
} from "./keys/transaction-result.ts";
export { type StandardSchema, VALUE_BYTES_MAX } from "./keys/value-format.ts";
export type { Change, Watch, WatchOptions } from "./keys/watch.ts";
export type { WriteOptions } from "./keys/writer.ts";
export type { Lease, LeaseOptions } from "./leases/lease.ts";
export { TTL_RANGE } from "./leases/lease-calls.ts";
export { LOCK_TTL_MS, type LockOptions } from "./locks/acquisition.ts";
export type { ElectedLeader, HeldLock } from "./locks/locks.ts";
export type { LastingOptions } from "./requests/subscription.ts";
export type { Balancer } from "./services/balancer.ts";
export type { RegisterOptions, Registration } from "./services/registration.ts";
export { type NodeTransportOptions, nodeTransport } from "./transport/node-transport.ts";
export {
  NotConnectedError,
  type Subscription,
  type Transport,
  type TransportRequest,
  type TransportResponse,
} from "./transport/transport.ts";
export { webTransport } from "./transport/web-transport.ts";
export type { TokenSource } from "./transport/with-token.ts";
