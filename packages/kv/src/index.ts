/** The replicated state without I/O: its commands, their effects, and what can be read of it. */
export type { ApplyOutcome } from "./core/apply.ts";
export { applyEnvelope, beginApply } from "./core/apply.ts";
export { listAuthRecords, readAuthRecord } from "./core/auth/auth-records.ts";
export {
  authorize,
  EXPIRED_CREDENTIAL,
  INVALID_CREDENTIAL,
  NO_CREDENTIAL,
} from "./core/auth/authorize.ts";
export { findLapsedClaims } from "./core/auth/lapsed-claims.ts";
export { keysOfLease, mayKnowLeasedKey } from "./core/auth/leased-keys.ts";
export {
  type AuthView,
  expiryOf,
  type Permissions,
  permissionsOf,
} from "./core/auth/permissions.ts";
export { readQuotas } from "./core/auth/quota-records.ts";
export {
  onKeys,
  type RequiredPermission,
  TO_HAVE_LEASES,
  toHave,
  toLock,
} from "./core/auth/required-permission.ts";
export { isPlainName } from "./core/auth/validate-auth.ts";
export {
  BACKUP_PAGE_RECORDS,
  type BackupPage,
  backupPages,
  digestedBytes,
} from "./core/backup/backup-pages.ts";
export { readBackupStatus } from "./core/backup/backup-status.ts";
export { checkRecord } from "./core/backup/check-record.ts";
export { ImportedState } from "./core/backup/imported-state.ts";
export { readOrigins, restoreState } from "./core/backup/restored-state.ts";
export type { TaggedCommand } from "./core/command-codec.ts";
export {
  decodeCommand,
  encodeCommand,
  encodedCommandProblem,
  encodeEnvelope,
  leaseEndedBy,
} from "./core/command-codec.ts";
export {
  needsDiskSpace,
  requiredPermissions,
  validateCommand,
  validateSessionTag,
} from "./core/commands.ts";
export { isSwept } from "./core/history/compaction.ts";
export {
  getRecordAt,
  oldestRevision,
  type RevisionEvents,
  type RevisionProblem,
  readEvents,
  recordBefore,
  recordOf,
  revisionProblem,
} from "./core/history/history.ts";
export { type HashProgress, HistoryHash, type RevisionSpan } from "./core/history/history-hash.ts";
export {
  DEFAULT_RETENTION,
  planCompaction,
  RETENTION_AGE_MIN_MS,
  readRetention,
} from "./core/history/retention.ts";
export { getRecord } from "./core/keys/key-records.ts";
export {
  currentRevision,
  type KeyPage,
  LIST_BYTES_MAX,
  type ListQuery,
  listNodes,
  listRecords,
  type NodeAddress,
} from "./core/keys/query.ts";
export {
  DELETED_KEYS_MAX,
  LEASE_KEYS_MAX,
  RANGE_KEY_BYTES_MAX,
  TRANSACT_KEYS_MAX,
} from "./core/keys/reach.ts";
export { LEASES_MAX } from "./core/leases/execute-leases.ts";
export type { LeaseEntry } from "./core/leases/lease-records.ts";
export {
  changeOfLease,
  changesOfLeases,
  listLeaseKeys,
  listLeases,
  readLease,
} from "./core/leases/lease-records.ts";
export { describeUnknownLevel, readLevelReports, readStateLevel } from "./core/level-commands.ts";
export {
  claimKey,
  claimRange,
  type LockListing,
  type LockReading,
  listLocks,
  readLock,
} from "./core/locks/lock-queue.ts";
export { PAUSED_LABELS_MAX, readMembershipPolicy } from "./core/membership-commands.ts";
export { newerContentOf } from "./core/newer-content.ts";
export { PendingState } from "./core/pending-state.ts";
export {
  SESSION_ANSWER_BYTES_MAX,
  SESSION_TTL_MS,
  SESSION_WINDOW,
  SESSIONS_MAX,
} from "./core/sessions.ts";
export {
  readAppliedPosition,
  readCounters,
  readStoredConfiguration,
  writeAppliedPosition,
  writeStoredConfiguration,
} from "./core/state-meta.ts";
export { hasDuplicateKey } from "./core/txn/duplicate-keys.ts";
export { isReadOnly, readInSteps, readTransaction } from "./core/txn/execute-txn.ts";
export type {
  AuthRecord,
  AuthTable,
  Quota,
  RecordIn,
  TokenRecord,
} from "./model/auth-command.ts";
export { ChangeMap, scanThrough } from "./model/change-set.ts";
export type {
  Batch,
  CloseSession,
  Command,
  CommandEnvelope,
  Compact,
  CompareAndSet,
  Condition,
  Delete,
  DeleteRange,
  GetAndSet,
  LeaderStamps,
  LegacyTxn,
  OpenSession,
  Operation,
  Put,
  RaiseStateLevel,
  ReportStateLevel,
  RetentionPolicy,
  SessionTag,
  SetMembershipPolicy,
  SetNode,
  SetRetention,
  SweepHistory,
} from "./model/command.ts";
export {
  COMMAND_BYTES_MAX,
  KEY_BYTES_MAX,
  NODE_ADDRESS_BYTES_MAX,
  NODES_MAX,
  OLD_KEY_BYTES_MAX,
  OPERATIONS_MAX,
  VALUE_BYTES_MAX,
} from "./model/command.ts";
export { overlongKey } from "./model/key-layout.ts";
export type { KeyRange, KeySelection } from "./model/key-range.ts";
export { compareBytes, keyAfter, prefixEnd, rangeOf, simplify } from "./model/key-range.ts";
export type {
  CheckpointLeases,
  EndLease,
  ExpireLeases,
  GrantedLease,
  GrantLease,
  LeaseCheckpoint,
  LeasedPut,
} from "./model/lease-command.ts";
export {
  CHECKPOINT_LEASES_MAX,
  LEASE_ID_MAX,
  LEASE_TTL_MAX_MS,
  LEASE_TTL_MIN_MS,
  parseLeaseId,
} from "./model/lease-command.ts";
export type { AcquireLock, ClaimResult, FencingToken } from "./model/lock-command.ts";
export { CLAIM_VALUE_BYTES_MAX, LOCK_NAME_BYTES_MAX } from "./model/lock-command.ts";
export type { KeyEntry, KeyEvent, KeyRecord } from "./model/record.ts";
export type {
  BranchResult,
  CommandResult,
  DeleteResult,
  ExecutedResult,
  GetResult,
  OperationResult,
  PutResult,
  RefusedResult,
  TransactResult,
} from "./model/result.ts";
export type { KeyGrant, Right, RoleRecord, UserLimits, Verb } from "./model/rights.ts";
export {
  BUILT_IN_ROLES,
  isUserName,
  limitsBy,
  type Principal,
  RIGHTS,
  ROLES_MAX,
  USER_PREFIXES,
  VERBS,
} from "./model/rights.ts";
export { KNOWN_STATE_LEVEL, STATE_LEVEL } from "./model/state-level.ts";
export type {
  AppliedPosition,
  AuthCounters,
  LeaseRecord,
  LevelReports,
  MembershipPolicy,
  StateCounters,
  StoredConfiguration,
} from "./model/state-records.ts";
export { BACKUP_TEXT_LENGTH_MAX, type BackupStatus, NO_BACKUPS } from "./model/state-records.ts";
export type {
  ChangeSet,
  PointReader,
  StateChange,
  StateInstall,
  StateRange,
  StateReader,
  StateRecord,
  StateSnapshot,
  StateStore,
} from "./model/state-store.ts";
export { heldBytes } from "./model/state-store.ts";
export type {
  Comparison,
  DeleteKeys,
  GetKeys,
  KeyCondition,
  KeyOperation,
  PutKey,
  Txn,
} from "./model/txn.ts";
export { guardedBy, TRANSACT_DEPTH_MAX } from "./model/txn.ts";
export { isEnvelope, openEnvelope, wrapCommand } from "./wire/envelope-codec.ts";
export { NewerFormatError } from "./wire/field-codec.ts";
export { AS_MEMBER, encodePrincipal } from "./wire/principal-codec.ts";
export { decodeRecord, encodeRecord } from "./wire/record-codec.ts";
export { decodeResult, encodeResult } from "./wire/result-codec.ts";
export {
  SNAPSHOT_CHUNK_BYTES,
  SNAPSHOT_CHUNK_BYTES_MAX,
  SnapshotChunkReader,
  SnapshotChunkWriter,
} from "./wire/snapshot-codec.ts";
