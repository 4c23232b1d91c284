/** The HTTP API of Caucus as JSON schemas, and the types that follow from them. */
export type { AdminBodies, ChangedBody } from "./admin.ts";
export {
  addLearnerSchema,
  changeMembershipSchema,
  compactSchema,
  demoteSchema,
  initSchema,
  membershipPolicySchema,
  promoteSchema,
  removeMemberSchema,
  transferLeadershipSchema,
} from "./admin.ts";
export { auditHeadsSchema } from "./audit.ts";
export {
  canSchema,
  createTokenSchema,
  deleteRoleSchema,
  deleteUserSchema,
  getAuthSettingsSchema,
  listQuotasSchema,
  listRefusalsSchema,
  listRolesSchema,
  listTokensSchema,
  listUsersSchema,
  putAuthSettingsSchema,
  putPasswordSchema,
  putRoleSchema,
  putUserSchema,
  type RoleBody,
  revokeTokenSchema,
  setQuotaSchema,
  signInSchema,
  type TokenBody,
  whoamiSchema,
} from "./auth.ts";
export { backupSchema, backupStatusSchema } from "./backup.ts";
export { changesSchema, revisionAtSchema } from "./changes.ts";
export type { ClusterBody, MemberBody, SummaryBody } from "./cluster.ts";
export { clusterSchema, explainSchema, rootSchema } from "./cluster.ts";
export type { ClusterEventBody } from "./events.ts";
export { clusterEventSchema, eventsSchema } from "./events.ts";
export type { FromSchema } from "./from-schema.ts";
export { gossipStateSchema } from "./gossip-state.ts";
export type { HealthBody } from "./health.ts";
export { healthSchema, leaderSchema, livezSchema, readyzSchema } from "./health.ts";
export type { HistoryBody } from "./history.ts";
export { compactHistorySchema, retentionSchema, setRetentionSchema } from "./history.ts";
export type { KeyBody } from "./keys.ts";
export { deleteKeySchema, getKeySchema, putKeySchema } from "./keys.ts";
export type {
  Consistency,
  DeleteBody,
  ListBody,
  ListEntryBody,
  ListQuery,
  RecordBody,
  StoredBody,
  WriteBody,
  WriteQuery,
} from "./kv.ts";
export {
  deleteSchema,
  LIST_LIMIT_DEFAULT,
  LIST_LIMIT_MAX,
  listSchema,
  readBodySchema,
  readPathSchema,
  readQuerySchema,
  STALE_MS_MAX,
  writeSchema,
} from "./kv.ts";
export {
  grantLeaseSchema,
  keepAliveSchema,
  listLeasesSchema,
  listLocksSchema,
  revokeLeaseSchema,
  showLeaseSchema,
} from "./leases.ts";
export { listThrottlesSchema, setThrottleSchema, topSchema, usageSchema } from "./load.ts";
export type { ClaimBody, LockKind } from "./locks.ts";
export {
  acquireSchema,
  claimSchema,
  proclaimSchema,
  releaseSchema,
  showLockSchema,
} from "./locks.ts";
export { type LogLevelBody, logLevelSchema, setLogLevelSchema } from "./log-level.ts";
export type { KnownMemberBody } from "./members.ts";
export { membersSchema } from "./members.ts";
export type { MetricsBody, RaftClusterMetrics, RaftKeyValueMetrics } from "./metrics.ts";
export { chosenMetricsSchema, metricsSchema, prometheusSchema } from "./metrics.ts";
export type { ProblemBody } from "./problem.ts";
export { PROBLEM_TYPE, problemResponses } from "./problem.ts";
export {
  registryCommandSchema,
  registryFeedSchema,
  registryGrantsSchema,
  registryIndexSchema,
  registryPresenceSchema,
} from "./registry-feed.ts";
export { reportsSchema } from "./reports.ts";
export {
  caSchema,
  INVITATION_TTL_MS,
  type InvitationBody,
  inviteSchema,
  type RedeemedBody,
  redeemSchema,
  type SecretsBody,
  secretsSchema,
} from "./secrets.ts";
export {
  beginMaintenanceSchema,
  beginNodeMaintenanceSchema,
  deregisterSchema,
  endMaintenanceSchema,
  endNodeMaintenanceSchema,
  heartbeatSchema,
  listNodesSchema,
  listServicesSchema,
  ownNodeSchema,
  prometheusTargetsSchema,
  registerSchema,
  removeNodeSchema,
  SERVICE_PAGE_MAX,
  SERVICES_NAMED_MAX,
  serviceHistorySchema,
  serviceMessageSchema,
  showNodeSchema,
  showServiceSchema,
  watchServicesSchema,
} from "./services.ts";
export type {
  CheckBody,
  GivenInstanceBody,
  InstanceBody,
  RegistryNodeBody,
  ServiceBody,
} from "./services-parts.ts";
export { closeSessionSchema, openSessionSchema } from "./sessions.ts";
export type {
  RenewedLeaseBody,
  SocketAcquireBody,
  SocketAnswer,
  SocketRequest,
  SocketWatchBody,
} from "./socket.ts";
export {
  RENEWED_PER_MESSAGE_MAX,
  SOCKET_ID_CHARACTERS_MAX,
  socketMessageSchema,
  socketRequestSchemas,
  socketSchema,
} from "./socket.ts";
export type {
  TxnAnswerBody,
  TxnBody,
  TxnConditionBody,
  TxnOperationBody,
  TxnRecordBody,
  TxnResultBody,
} from "./txn.ts";
export { txnSchema } from "./txn.ts";
export type { WatchEventBody, WatchMessageBody, WatchQuery } from "./watch.ts";
export { watchMessageSchema, watchSchema } from "./watch.ts";
