/** What other packages of Caucus need from this one. It is not offered, and may change. */

export { saveWhole } from "@caucus/base/internal/files";
export { DEFAULT_RETENTION, readOrigins } from "@caucus/kv";
export {
  ETCD_RETENTION,
  ETCD_USERS,
  isNeededToExport,
  lockDelayMsOf,
  modRevisionOf,
  NEARLY_FULL_RATIO,
  readConsulSession,
  roleNameProblem,
} from "@caucus/kv/internal";
export { may } from "./api/caller.ts";
export type {
  ConsulSessionListing,
  ListedConsulSession,
} from "./api/consul-reads.ts";
export { historyAdvice } from "./api/disk-words.ts";
export type { PartialWatch } from "./api/key-watch.ts";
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
export { contextOf, type RequestContext } from "./api/request-context.ts";
export { aclPrincipalOf } from "./auth/acl-principal.ts";
export { EXPIRY_WARNING_MS_MAX } from "./auth/expiring-credentials.ts";
export { anonymousStanding, type Standing, standingOf } from "./auth/standing.ts";
export { copyBackup, saveBackup } from "./backup/backup-file.ts";
export { asConsulArchive } from "./backup/consul-archive.ts";
export { type BackupState, withBackupState } from "./backup/open-backup.ts";
export {
  type Followed,
  type FollowedSource,
  type FollowOptions,
  type FollowState,
  followStore,
} from "./import/follow-store.ts";
export { type ReplayedSource, replayStore } from "./import/replay-store.ts";
export type { KeyChange, SourceRights } from "./import/store-copy.ts";
export { withoutStragglers } from "./leases/partial-answer.ts";
export { memberForLabel } from "./membership/member-for-label.ts";
export { HASH_HISTORY } from "./readers/hash-history.ts";
export { type ChangesQuery, FIND_REVISION, LIST_CHANGES } from "./readers/history-changes.ts";
export { SMALL_PAGE_KEYS } from "./readers/list-pages.ts";
export { SUM_USAGE } from "./readers/sum-usage.ts";
export { KvStateMachine } from "./replica/kv-state-machine.ts";
export { readList } from "./replica/state-reads.ts";
export {
  AGENT_TOKEN_HEADER,
  ASKS_OTHERS_HEADER,
  CLIENT_FAULT_HEADER,
  FOR_CONSUL_HEADER,
  RETRY_FOR_HEADER,
  TRY_ANOTHER_HEADER,
} from "./requests/agent-headers.ts";
export { WriteRouter } from "./requests/write-router.ts";
export type { PageEncoding, PageFormat } from "./runtime/page-format.ts";
export { Readers, runInPlace } from "./runtime/readers.ts";
