/**
 * The edges (HTTP, command line) import only this package, so it re-exports every type that the API
 * of the service uses.
 */

export { makeDirectory, syncDirectory } from "@caucus/base/private-files";
export {
  type ChitchatStats,
  type IdSnapshot,
  type NodeStateSnapshot,
  stringifySnapshot,
} from "@caucus/chitchat";
export {
  type AcquireLock,
  type AuthRecord,
  type AuthTable,
  type BackupStatus,
  BUILT_IN_ROLES,
  CLAIM_VALUE_BYTES_MAX,
  type ClaimResult,
  COMMAND_BYTES_MAX,
  type Command,
  type Comparison,
  type Condition,
  claimKey,
  claimRange,
  compareBytes,
  DEFAULT_RETENTION,
  ETCD_RETENTION,
  ETCD_USERS,
  EXPIRED_CREDENTIAL,
  expiryOf,
  type FencingToken,
  type GetKeys,
  INVALID_CREDENTIAL,
  isNeededToExport,
  isPlainName,
  isUserName,
  KEY_BYTES_MAX,
  type KeyCondition,
  type KeyEntry,
  type KeyGrant,
  type KeyOperation,
  type KeyRange,
  type KeyRecord,
  type KeySelection,
  KNOWN_STATE_LEVEL,
  keyAfter,
  LEASE_TTL_MAX_MS,
  LEASE_TTL_MIN_MS,
  LIST_BYTES_MAX,
  LOCK_NAME_BYTES_MAX,
  lockDelayMsOf,
  modRevisionOf,
  NEARLY_FULL_RATIO,
  NO_BACKUPS,
  NO_CREDENTIAL,
  OLD_KEY_BYTES_MAX,
  OPERATIONS_MAX,
  type Operation,
  type OperationResult,
  onKeys,
  parseLeaseId,
  prefixEnd,
  type Quota,
  type RecordIn,
  type RequiredPermission,
  RIGHTS,
  type Right,
  ROLES_MAX,
  type RoleRecord,
  readConsulSession,
  readOrigins,
  SESSION_TTL_MS,
  SESSION_WINDOW,
  type SessionTag,
  STATE_LEVEL,
  simplify,
  TO_HAVE_LEASES,
  type TokenRecord,
  type TransactResult,
  type Txn,
  toHave,
  toLock,
  USER_PREFIXES,
  VALUE_BYTES_MAX,
} from "@caucus/kv";
export {
  type Configuration,
  EMPTY_CONFIGURATION,
  type Member,
  memberOf,
  memberWithLabel,
} from "@caucus/raft";
export {
  DISK_STATES,
  type DiskReading,
  diskRefusal,
  examineSpace,
  examineStorage,
  identityIn,
  isDataDirectory,
  makeWritable,
  refuseStrayFiles,
  type TableFilesLimit,
  timeFsync,
  whyNoRocksDb,
} from "@caucus/storage";
export {
  type Caller,
  type Credential,
  type Hold,
  type KeyUse,
  may,
  uncheckedCaller,
} from "./api/caller.ts";
export type {
  ClusterAdministration,
  LearnerRequest,
  MembershipResult,
  MembershipView,
} from "./api/cluster-administration.ts";
export type { ConsulSessionListing, ListedConsulSession } from "./api/consul-reads.ts";
export { historyAdvice } from "./api/disk-words.ts";
export type { GossipedNode, GossipService } from "./api/gossip-service.ts";
export type {
  HistoryReading,
  KeyListing,
  KeyReading,
  KeyValues,
  ListOptions,
  WriteResult,
} from "./api/key-values.ts";
export type {
  KeyWatch,
  PartialWatch,
  RevisionMessage,
  SinkState,
  Taken,
  WatchEnd,
  WatchEvent,
  WatchMessage,
  WatchRequest,
  WatchSink,
} from "./api/key-watch.ts";
export { deleteKeys, type KeyPut, type KeysWritten, putKey } from "./api/key-writes.ts";
export type { LeaseReading, Leases, LeaseTimes } from "./api/lease-service.ts";
export { folderEnd, keyText } from "./api/load-folders.ts";
export {
  TRAFFIC_DEPTH_MAX,
  TRAFFIC_MEASURES,
  TRAFFIC_ROWS_MAX,
  type TrafficMeasure,
  type TrafficQuery,
  type TrafficReport,
  type TrafficRow,
  type UsageRow,
} from "./api/load-reports.ts";
export type { MemberApi, NodeApi } from "./api/member-api.ts";
export type { AgentStatus, NodeInspection, NodeStatus, PeerStatus } from "./api/node-inspection.ts";
export type { NodeCounts, NodeMetrics, NodeObserver } from "./api/node-metrics.ts";
export { commandError } from "./api/refusals.ts";
export { contextOf, type RequestContext, UNFINISHED } from "./api/request-context.ts";
export type { ReadOptions, WriteOptions } from "./api/request-options.ts";
export {
  checkServiceInfo,
  SERVICE_KINDS,
  type ServiceInfo,
  serviceObject,
} from "./api/service-info.ts";
export type { NodeOptions } from "./assembly/node-options.ts";
export type { RunningNode } from "./assembly/running-node.ts";
export { startNode } from "./assembly/start-node.ts";
export type { AccessControl } from "./auth/access-control.ts";
export { aclPrincipalOf } from "./auth/acl-principal.ts";
export { CheckedCaller, GRAVE_RIGHTS } from "./auth/checked-caller.ts";
export { EXPIRY_WARNING_MS_MAX } from "./auth/expiring-credentials.ts";
export { anonymousStanding, type Standing, standingOf } from "./auth/standing.ts";
export { saveBackup } from "./backup/backup-file.ts";
export type { BackupManifest } from "./backup/backup-format.ts";
export { asConsulArchive } from "./backup/consul-archive.ts";
export type { Backups, OpenBackup } from "./backup/node-backups.ts";
export { type BackupState, withBackupState } from "./backup/open-backup.ts";
export { type BackupSummary, readBackup, readManifest } from "./backup/read-backup.ts";
export { recoverCluster, type Survivor } from "./backup/recover-cluster.ts";
export { restoreBackup } from "./backup/restore-backup.ts";
export { AGENT_NOTICE, createAgentService, REFUSED_WITHOUT_RAFT } from "./gossip/agent-service.ts";
export { type GossipOptions, startGossip } from "./gossip/start-gossip.ts";
export {
  type Followed,
  type FollowedSource,
  type FollowOptions,
  type FollowState,
  followStore,
} from "./import/follow-store.ts";
export { type Imported, type ImportSource, importStore } from "./import/import-store.ts";
export { type ReplayedSource, replayStore } from "./import/replay-store.ts";
export type { KeyChange, SourceRights } from "./import/store-copy.ts";
export { withoutStragglers } from "./leases/partial-answer.ts";
export type { Formation } from "./membership/bootstrap/bootstrap.ts";
export { discardData } from "./membership/join/intention.ts";
export { memberForLabel } from "./membership/member-for-label.ts";
export { HASH_HISTORY } from "./readers/hash-history.ts";
export { type ChangesQuery, FIND_REVISION, LIST_CHANGES } from "./readers/history-changes.ts";
export { SMALL_PAGE_KEYS } from "./readers/stored-page.ts";
export { SUM_USAGE } from "./readers/sum-usage.ts";
export { KvStateMachine } from "./replica/kv-state-machine.ts";
export { PINNED_MS_MAX } from "./replica/pinned-snapshot.ts";
export { readList } from "./replica/state-reads.ts";
export {
  AGENT_TOKEN_HEADER,
  ASKS_OTHERS_HEADER,
  CLIENT_FAULT_HEADER,
  FOR_CONSUL_HEADER,
  KNOWN_LEVEL_HEADER,
  NOT_APPLIED_HERE,
  RETRY_FOR_HEADER,
  TRY_ANOTHER_HEADER,
} from "./requests/agent-headers.ts";
export { ENTRY_BYTES } from "./requests/result-size.ts";
export { WriteRouter } from "./requests/write-router.ts";
export { OneAtATime } from "./runtime/one-at-a-time.ts";
export {
  CHOSEN_BYTES_MAX,
  emptyPage,
  growthOf,
  type PageEncoding,
  type PageFormat,
  type RangeForm,
  type RowChoice,
  type RowFormat,
  type RowPage,
  type RowResult,
  type RowTotal,
} from "./runtime/page-format.ts";
export { Readers, runInPlace } from "./runtime/readers.ts";
export { WatchHub } from "./watch/watch-hub.ts";
