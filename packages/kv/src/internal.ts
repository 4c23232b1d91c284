/** What other packages of Caucus need from this one. It is not offered, and may change. */

export { ACL_CHANGED } from "./core/acl/acl-changes.ts";
export { BUILT_IN_ACLS, isOrphan, readAcl, readAclByAlias } from "./core/acl/acl-records.ts";
export {
  type AclDemand,
  type AclRights,
  aclAllows,
  aclRightsOf,
  describeAclDemand,
} from "./core/acl/acl-rights.ts";
export { readRole } from "./core/auth/auth-records.ts";
export { findLapsedSessions } from "./core/auth/lapsed-claims.ts";
export { hasEtcdUsers } from "./core/auth/permissions.ts";
export { ofAcl } from "./core/auth/required-permission.ts";
export { readThrottles, type Throttle } from "./core/auth/throttles.ts";
export { roleNameProblem } from "./core/auth/validate-auth.ts";
export { readHandOver, readPlacements, zoneProblem } from "./core/autopilot-commands.ts";
export { exportedEntry, isNeededToExport, modRevisionOf } from "./core/backup/exported-state.ts";
export { importCommand } from "./core/backup/imported-state.ts";
export { isNeededToRead } from "./core/backup/needed-records.ts";
export { finishSlice, skippedNumber } from "./core/backup/restored-state.ts";
export { readClientAddress } from "./core/client-addresses.ts";
export { encodeSliced } from "./core/command-codec.ts";
export { keysOf, readConsulTxn } from "./core/consul/execute-consul-txn.ts";
export { lockDelayMsOf, lockDelaysEndMs } from "./core/consul/lock-delays.ts";
export {
  listConsulSessions,
  readConsulHead,
  readConsulSession,
  type SessionLease,
  sessionsAfter,
} from "./core/consul/session-records.ts";
export { GuardedReader } from "./core/deletions/guarded-reader.ts";
export {
  checkLeasePassed,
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
export { EventIndex, type FoundEvents } from "./core/history/event-index.ts";
export { type EventRecords, recordsOf } from "./core/history/event-records.ts";
export { type EventPlace, eventRows, eventsIn } from "./core/history/history.ts";
export { historyAhead } from "./core/history/history-ahead.ts";
export { nextChange } from "./core/history/next-change.ts";
export {
  canRetentionFallBack,
  ETCD_RETENTION,
  oldestSafeRevision,
  planCompactionOnDisks,
  retentionInForce,
} from "./core/history/retention.ts";
export {
  type DatedRevision,
  readLastUndated,
  revisionsAround,
} from "./core/history/revision-dates.ts";
export { KeyCounts } from "./core/keys/key-counts.ts";
export { valueBytesOf } from "./core/keys/key-records.ts";
export { entriesOf, type FoundPage, findPage } from "./core/keys/query.ts";
export { visitRecordSizes } from "./core/keys/record-sizes.ts";
export { checksOf as checksIn } from "./core/newer-content.ts";
export { aclOnService, onNode } from "./core/registry/instance-commands.ts";
export { mustLoad } from "./core/registry/registry-feed.ts";
export {
  checksProblem,
  INTERVAL_MS_MIN,
  nodeChecksMax,
  registryCapacity,
  TIME_MS_MAX,
  withHigherLimit,
} from "./core/registry/validate-registry.ts";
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
  type Subjects,
  subjectOfLeaseTime,
  subjectOfUser,
  subjectsOfCommand,
  subjectsOfLease,
  subjectsOfRights,
} from "./core/subjects.ts";
export { keyProblem, leaseIdProblem } from "./core/validate-fields.ts";
export {
  AUTH_RECORDS_MAX,
  ETCD_USERS,
  type StoredPassword,
} from "./model/auth-command.ts";
export type { Placement } from "./model/command.ts";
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
export { eventsKey, isDataKey, isLargeValueKey } from "./model/key-layout.ts";
export { commonPart, covers, isInside, partsWithin } from "./model/key-range.ts";
export { MEMBER_OWNER, spellingOf } from "./model/registry-record.ts";
export type { GrantVerb } from "./model/rights.ts";
export type { Tally } from "./model/state-store.ts";
export { THRESHOLDS, type Thresholds } from "./model/thresholds.ts";
export { ACL_RULES } from "./wire/auth-codec.ts";
export { decodeStamp } from "./wire/record-codec.ts";
