/**
 * The edges (HTTP, command line) import only this package, so it re-exports every type that the API
 * of the service uses.
 */
export type {
  ChitchatStats,
  ClusterStateSnapshot,
  IdSnapshot,
  NodeStateSnapshot,
} from "@caucus/chitchat";
export { stringifySnapshot } from "@caucus/chitchat";
export type {
  AcquireLock,
  AuthRecord,
  AuthTable,
  BackupStatus,
  ClaimResult,
  Command,
  Comparison,
  Condition,
  ExecutedResult,
  FencingToken,
  KeyCondition,
  KeyEntry,
  KeyGrant,
  KeyOperation,
  KeyRange,
  KeyRecord,
  KeySelection,
  LockReading,
  MembershipPolicy,
  Operation,
  OperationResult,
  Principal,
  Quota,
  RecordIn,
  RequiredPermission,
  RetentionPolicy,
  Right,
  RoleRecord,
  SessionTag,
  TokenRecord,
  TransactResult,
  Txn,
} from "@caucus/kv";
export {
  BUILT_IN_ROLES,
  CLAIM_VALUE_BYTES_MAX,
  COMMAND_BYTES_MAX,
  claimKey,
  claimRange,
  compareBytes,
  EXPIRED_CREDENTIAL,
  expiryOf,
  guardedBy,
  INVALID_CREDENTIAL,
  isPlainName,
  isUserName,
  KEY_BYTES_MAX,
  KNOWN_STATE_LEVEL,
  keyAfter,
  LEASE_TTL_MAX_MS,
  LEASE_TTL_MIN_MS,
  LIST_BYTES_MAX,
  LOCK_NAME_BYTES_MAX,
  NO_BACKUPS,
  NO_CREDENTIAL,
  OLD_KEY_BYTES_MAX,
  OPERATIONS_MAX,
  onKeys,
  parseLeaseId,
  prefixEnd,
  ROLES_MAX,
  SESSION_TTL_MS,
  SESSION_WINDOW,
  STATE_LEVEL,
  simplify,
  TO_HAVE_LEASES,
  toHave,
  toLock,
  USER_PREFIXES,
  VALUE_BYTES_MAX,
  validateCommand,
} from "@caucus/kv";
export type { Configuration, Member, RaftDriverOptions, RaftOptions } from "@caucus/raft";
export {
  EMPTY_CONFIGURATION,
  memberOf,
  memberWithLabel,
} from "@caucus/raft";
export type { DiskReading, TableFilesLimit } from "@caucus/storage";
export {
  DISK_STATES,
  diskRefusal,
  examineSpace,
  examineStorage,
  identityIn,
  isDataDirectory,
  makeDirectory,
  makeWritable,
  refuseStrayFiles,
  syncDirectory,
  timeFsync,
} from "@caucus/storage";
export {
  type Caller,
  type Credential,
  type Hold,
  type KeyUse,
  uncheckedCaller,
} from "./api/caller.ts";
export type {
  ClusterAdministration,
  DiscoveredNode,
  Explanation,
  KnownNode,
  LearnerRequest,
  MembershipDecision,
  MembershipRequest,
  MembershipResult,
  MembershipView,
  PolicyRequest,
  RemovalRequest,
} from "./api/cluster-administration.ts";
export type { GossipedNode, GossipService } from "./api/gossip-service.ts";
export type {
  HistoryReading,
  HistoryStatus,
  KeyListing,
  KeyReading,
  KeyValues,
  ListOptions,
  WriteResult,
} from "./api/key-values.ts";
export type {
  KeyWatch,
  RevisionMessage,
  SinkState,
  WatchEnd,
  WatchEvent,
  WatchMessage,
  WatchRequest,
  WatchSink,
} from "./api/key-watch.ts";
export {
  deleteKeys,
  type KeyDeletion,
  type KeyPut,
  type KeysWritten,
  putKey,
} from "./api/key-writes.ts";
export type {
  LeaseIds,
  LeaseKeys,
  LeaseListing,
  LeaseOptions,
  LeaseReading,
  LeaseRenewal,
  Leases,
  LeaseTimes,
  ListedLease,
} from "./api/lease-service.ts";
export type { MemberApi, NodeApi } from "./api/member-api.ts";
export type {
  AgentStatus,
  NodeInspection,
  NodeRole,
  NodeStatus,
  PeerStatus,
  Readiness,
} from "./api/node-inspection.ts";
export type {
  NodeCounts,
  NodeMetrics,
  NodeObserver,
  PeerInflight,
  WatchCounts,
} from "./api/node-metrics.ts";
export { commandError } from "./api/refusals.ts";
export { type RequestTrace, UNFINISHED } from "./api/request-context.ts";
export type { Consistency, ReadOptions, WriteOptions } from "./api/request-options.ts";
export type { ServiceInfo, ServiceKind, ServiceType } from "./api/service-info.ts";
export {
  checkServiceInfo,
  SERVICE_KINDS,
  serviceObject,
} from "./api/service-info.ts";
export type { NodeOptions } from "./assembly/node-options.ts";
export type { NodeEnd, RunningNode } from "./assembly/running-node.ts";
export { startNode } from "./assembly/start-node.ts";
export type { AccessControl } from "./auth/access-control.ts";
export { CheckedCaller, GRAVE_RIGHTS } from "./auth/checked-caller.ts";
export type { BackupManifest } from "./backup/backup-format.ts";
export type { NewCluster } from "./backup/cluster-builder.ts";
export type { Backups, OpenBackup } from "./backup/node-backups.ts";
export { type BackupSummary, readBackup, readManifest } from "./backup/read-backup.ts";
export { recoverCluster, type Survivor } from "./backup/recover-cluster.ts";
export { restoreBackup } from "./backup/restore-backup.ts";
export { SERVICE_TYPES, serviceKind } from "./defaults.ts";
export type { Advertisement, RaftAdvertisement } from "./gossip/advertisement.ts";
export type { AgentOptions } from "./gossip/agent-service.ts";
export { AGENT_NOTICE, createAgentService, REFUSED_WITHOUT_RAFT } from "./gossip/agent-service.ts";
export type { GossipSealMode } from "./gossip/gossip-security.ts";
export type { GossipOptions, RunningGossip } from "./gossip/start-gossip.ts";
export { startGossip } from "./gossip/start-gossip.ts";
export { type Imported, type ImportSource, importStore } from "./import/import-store.ts";
export type { Formation } from "./membership/bootstrap/bootstrap.ts";
export { discardData } from "./membership/join/intention.ts";
export { PINNED_MS_MAX } from "./replica/pinned-snapshot.ts";
export { OneAtATime } from "./runtime/one-at-a-time.ts";
export type { WorkClass } from "./runtime/time-slices.ts";
export { TimeSlices } from "./runtime/time-slices.ts";
