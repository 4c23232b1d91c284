/** The replicated state without I/O: its commands, their effects, and what can be read of it. */

export { ACL_CHANGED } from "./core/acl/acl-changes.ts";
export { BUILT_IN_ACLS, isOrphan, readAcl, readAclByAlias } from "./core/acl/acl-records.ts";
export {
  type AclDemand,
  type AclRights,
  aclAllows,
  aclRightsOf,
  describeAclDemand,
} from "./core/acl/acl-rights.ts";
export { type ApplyOutcome, applyEnvelope, beginApply } from "./core/apply.ts";
export { listAuthRecords, readAuthRecord, readRole } from "./core/auth/auth-records.ts";
export {
  authorize,
  EXPIRED_CREDENTIAL,
  INVALID_CREDENTIAL,
  NO_CREDENTIAL,
} from "./core/auth/authorize.ts";
export { findLapsedClaims, findLapsedSessions } from "./core/auth/lapsed-claims.ts";
export { keysOfLease, mayKnowLeasedKey } from "./core/auth/leased-keys.ts";
export {
  type AuthView,
  expiryOf,
  hasEtcdUsers,
  type Permissions,
  permissionsOf,
} from "./core/auth/permissions.ts";
export { readQuotas } from "./core/auth/quota-records.ts";
export {
  ofAcl,
  onKeys,
  type RequiredPermission,
  TO_HAVE_LEASES,
  toHave,
  toLock,
} from "./core/auth/required-permission.ts";
export { readThrottles, type Throttle } from "./core/auth/throttles.ts";
export { isPlainName, roleNameProblem } from "./core/auth/validate-auth.ts";
export { readHandOver, readPlacements, zoneProblem } from "./core/autopilot-commands.ts";
export {
  BACKUP_PAGE_RECORDS,
  type BackupPage,
  backupPages,
  digestedBytes,
} from "./core/backup/backup-pages.ts";
export { readBackupStatus } from "./core/backup/backup-status.ts";
export { checkRecord } from "./core/backup/check-record.ts";
export { exportedEntry, isNeededToExport, modRevisionOf } from "./core/backup/exported-state.ts";
export { ImportedState, importCommand } from "./core/backup/imported-state.ts";
export { isNeededToRead } from "./core/backup/needed-records.ts";
export {
  finishSlice,
  readOrigins,
  restoreState,
  skippedNumber,
} from "./core/backup/restored-state.ts";
export { readClientAddress } from "./core/client-addresses.ts";
export {
  decodeCommand,
  encodeCommand,
  encodedCommandProblem,
  encodeEnvelope,
  encodeSliced,
  leaseEndedBy,
} from "./core/command-codec.ts";
export {
  needsDiskSpace,
  requiredPermissions,
  validateCommand,
  validateSessionTag,
} from "./core/commands.ts";
export { keysOf, readConsulTxn } from "./core/consul/execute-consul-txn.ts";
export { lockDelayMsOf, lockDelaysEndMs } from "./core/consul/lock-delays.ts";
export {
  listConsulSessions,
  listSessionLocks,
  readConsulHead,
  readConsulSession,
  type SessionLease,
  sessionsAfter,
} from "./core/consul/session-records.ts";
export { GuardedReader } from "./core/deletions/guarded-reader.ts";
export {
  checkPassed,
  completeRevision,
  DeletionInTheWay,
  deletionIn,
  hasEndedWithKey,
  isBeingDeleted,
  isWithinReach,
  mustEndLater,
  openDeletion,
  unguarded,
} from "./core/deletions/open-deletion.ts";
export { resultOfDeletion } from "./core/deletions/sliced-deletion.ts";
export { mayBeSliced } from "./core/deletions/slicing.ts";
export { stateBefore } from "./core/deletions/state-before.ts";
export { isSwept } from "./core/history/compaction.ts";
export { EventIndex, type FoundEvents } from "./core/history/event-index.ts";
export { type EventRecords, recordsOf } from "./core/history/event-records.ts";
export { comparePlaces } from "./core/history/event-segment.ts";
export {
  type EventPlace,
  eventRows,
  eventsFrom,
  eventsIn,
  getRecordAt,
  getStoredAt,
  oldestRevision,
  type RevisionEvents,
  type RevisionProblem,
  readEvents,
  readParts,
  recordBefore,
  recordOf,
  revisionProblem,
} from "./core/history/history.ts";
export { historyAhead } from "./core/history/history-ahead.ts";
export { HistoryHash, type RevisionSpan } from "./core/history/history-hash.ts";
export { nextChange } from "./core/history/next-change.ts";
export {
  canRetentionFallBack,
  DEFAULT_RETENTION,
  ETCD_RETENTION,
  oldestSafeRevision,
  planCompaction,
  planCompactionOnDisks,
  retentionInForce,
} from "./core/history/retention.ts";
export {
  type DatedRevision,
  readLastUndated,
  revisionsAround,
} from "./core/history/revision-dates.ts";
export {
  type Counted,
  type CountedRange,
  type CountQuery,
  countKeys,
} from "./core/keys/key-counts.ts";
export {
  completeRecord,
  getRecord,
  getSmallRecord,
  valueBytesOf,
  withoutValue,
} from "./core/keys/key-records.ts";
export {
  currentRevision,
  entriesOf,
  type FoundPage,
  findPage,
  LIST_BYTES_MAX,
  type ListQuery,
  listNodes,
  listRecords,
} from "./core/keys/query.ts";
export { DELETED_KEYS_MAX, LEASE_KEYS_MAX, RANGE_KEY_BYTES_MAX } from "./core/keys/reach.ts";
export { visitRecordSizes } from "./core/keys/record-sizes.ts";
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
export { checksOf as checksIn, newerContentOf } from "./core/newer-content.ts";
export { PendingState } from "./core/pending-state.ts";
export { aclOnService, mergeRegistration, onService } from "./core/registry/instance-commands.ts";
export {
  FEED_CURSOR,
  FEED_PAGE,
  FEED_START,
  type FeedCursor,
  type FeedPage,
  mustLoad,
  readFeedPage,
  undatedRows,
} from "./core/registry/registry-feed.ts";
export {
  changesRegistry,
  decodeRegistryRow,
  isSame,
  type RegistryRow,
  readRegistryEvent,
  readRegistryHead,
  readRegistryNode,
} from "./core/registry/registry-records.ts";
export { isExpiredRemoval, readOldestRemoval } from "./core/registry/removal-records.ts";
export {
  checksProblem,
  INTERVAL_MS_MIN,
  nodeChecksMax,
  nodeNameProblem,
  nodeProblem,
  registrationProblem,
  registryCapacity,
  TIME_MS_MAX,
  withHigherLimit,
} from "./core/registry/validate-registry.ts";
export { SESSION_TTL_MS, SESSION_WINDOW } from "./core/sessions.ts";
export { estimateDeletion, isBulkDeletion, mayEndSessions } from "./core/space/bulk-deletions.ts";
export { isSpaceRefusal, SpaceMeter, UNMETERED_KEYS } from "./core/space/space-meter.ts";
export { readSpaceUse, spendSpace } from "./core/space/space-use.ts";
export {
  deadKeptMs,
  NEARLY_FULL_RATIO,
  readAuthUsage,
  readTableUsage,
  type TableUsage,
} from "./core/space/table-usage.ts";
export {
  readAppliedPosition,
  readCounters,
  readStoredConfiguration,
  writeAppliedPosition,
  writeStoredConfiguration,
} from "./core/state-meta.ts";
export {
  type Subjects,
  subjectOfLeaseTime,
  subjectOfUser,
  subjectsOfCommand,
  subjectsOfLease,
  subjectsOfRights,
} from "./core/subjects.ts";
export { hasDuplicateKey } from "./core/txn/duplicate-keys.ts";
export { isReadOnly, readInSteps, readTransaction } from "./core/txn/execute-txn.ts";
export { TxnLimits } from "./core/txn/txn-limits.ts";
export { keyProblem, leaseIdProblem } from "./core/validate-fields.ts";
export {
  AUTH_RECORDS_MAX,
  type AuthRecord,
  type AuthTable,
  ETCD_USERS,
  type Quota,
  type RecordIn,
  type StoredPassword,
  type TokenRecord,
} from "./model/auth-command.ts";
export { ChangeMap, keepsTally, scanThrough } from "./model/change-set.ts";
export {
  COMMAND_BYTES_MAX,
  type Command,
  type CommandEnvelope,
  type Condition,
  KEY_BYTES_MAX,
  type LeaderStamps,
  OLD_KEY_BYTES_MAX,
  OPERATIONS_MAX,
  type Operation,
  type Placement,
  type RaiseStateLevel,
  type ReportStateLevel,
  type RetentionPolicy,
  type SessionTag,
  type SetMembershipPolicy,
  VALUE_BYTES_MAX,
} from "./model/command.ts";
export {
  ACL_LIMITS,
  ACL_RESOURCES,
  type AclAccess,
  type AclLevel,
  type AclRecord,
  type AclRule,
  type AclType,
  ANONYMOUS,
  ANONYMOUS_TOKEN,
  BOOTSTRAPPED,
  MANAGEMENT_POLICY,
} from "./model/consul-acl.ts";
export {
  CONSUL_LIMITS,
  CONSUL_VERBS,
  type ConsulFailure,
  type ConsulOperation,
  type ConsulOutcome,
  type ConsulSession,
  type ConsulTxn,
  type ConsulTxnResult,
  type ConsulVerb,
  hasOnly,
  isSessionId,
  leaseOfSession,
  NODE_ALIVE_CHECK,
  onlyReads,
  type RestrictedTxn,
} from "./model/consul-command.ts";
export type { Deferral, OpenDeletion, Slicing } from "./model/deletion.ts";
export { eventsKey, isDataKey, isLargeValueKey, overlongKey } from "./model/key-layout.ts";
export {
  commonPart,
  compareBytes,
  covers,
  isInside,
  type KeyRange,
  type KeySelection,
  keyAfter,
  partsWithin,
  prefixEnd,
  rangeOf,
  simplify,
} from "./model/key-range.ts";
export {
  CHECKPOINT_LEASES_MAX,
  type GrantedLease,
  LEASE_TTL_MAX_MS,
  LEASE_TTL_MIN_MS,
  type LeaseCheckpoint,
  parseLeaseId,
} from "./model/lease-command.ts";
export {
  type AcquireLock,
  CLAIM_VALUE_BYTES_MAX,
  type ClaimResult,
  type FencingToken,
  LOCK_NAME_BYTES_MAX,
} from "./model/lock-command.ts";
export type { KeyEntry, KeyEvent, KeyRecord } from "./model/record.ts";
export type {
  CheckReport,
  MarkNode,
  RegistryCommand,
  RemoveNode,
} from "./model/registry-command.ts";
export {
  CHECK_STATUSES,
  type Check,
  type CheckDefinition,
  type CheckResult,
  type CheckStatus,
  EMPTY_REGISTRY,
  foldCase,
  hiddenAfterMs,
  type Instance,
  isNews,
  MEMBER_OWNER,
  type NodeDefinition,
  type Pairs,
  REGISTRY_LIMITS,
  type Registration,
  type RegistryEvent,
  type RegistryHead,
  type RegistryNode,
  type Removal,
  type ServiceName,
  spellingOf,
  worstOf,
} from "./model/registry-record.ts";
export type {
  BranchResult,
  CommandResult,
  ExecutedResult,
  GetResult,
  OperationResult,
  RefusedResult,
  TransactResult,
} from "./model/result.ts";
export {
  BUILT_IN_ROLES,
  type GrantVerb,
  isUserName,
  type KeyGrant,
  limitsBy,
  type Principal,
  RIGHTS,
  type Right,
  ROLES_MAX,
  type RoleRecord,
  USER_PREFIXES,
  VERBS,
} from "./model/rights.ts";
export { KNOWN_STATE_LEVEL, STATE_LEVEL } from "./model/state-level.ts";
export {
  type AuthCounters,
  BACKUP_TEXT_LENGTH_MAX,
  type BackupStatus,
  type LeaseRecord,
  type LevelReports,
  type MembershipPolicy,
  NO_BACKUPS,
  type StateCounters,
} from "./model/state-records.ts";
export {
  type ChangeSet,
  heldBytes,
  type PointReader,
  type StateChange,
  type StateInstall,
  type StateRange,
  type StateReader,
  type StateRecord,
  type StateSnapshot,
  type StateStore,
  type Tally,
} from "./model/state-store.ts";
export { THRESHOLDS, type Thresholds } from "./model/thresholds.ts";
export {
  type Comparison,
  type DeleteKeys,
  type GetKeys,
  guardedBy,
  type KeyCondition,
  type KeyOperation,
  type PutKey,
  type Txn,
} from "./model/txn.ts";
export { ACL_RULES } from "./wire/auth-codec.ts";
export { isEnvelope, openEnvelope, wrapCommand } from "./wire/envelope-codec.ts";
export { NewerFormatError } from "./wire/field-codec.ts";
export { AS_MEMBER, encodePrincipal } from "./wire/principal-codec.ts";
export { decodeRecord, decodeStamp, encodeRecord } from "./wire/record-codec.ts";
export { CHECK_DEFINITION, REGISTRATION } from "./wire/registry-codec.ts";
export { decodeResult, encodeResult } from "./wire/result-codec.ts";
export {
  SNAPSHOT_CHUNK_BYTES,
  SNAPSHOT_CHUNK_BYTES_MAX,
  SnapshotChunkReader,
  SnapshotChunkWriter,
} from "./wire/snapshot-codec.ts";
