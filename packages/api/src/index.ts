/** The HTTP API of Caucus as JSON schemas, and the types that follow from them. */
export {
  type AdminBodies,
  addLearnerSchema,
  type ChangedBody,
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
  patchQuotaSchema,
  patchRoleSchema,
  patchUserSchema,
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
export { backupSchema, backupStatusSchema, confirmBackupSchema } from "./backup.ts";
export { changesSchema, revisionAtSchema } from "./changes.ts";
export {
  type ClusterBody,
  clusterSchema,
  explainSchema,
  type MemberBody,
  rootSchema,
  type SummaryBody,
} from "./cluster.ts";
export { type ClusterEventBody, clusterEventSchema, eventsSchema } from "./events.ts";
export type { FromSchema } from "./from-schema.ts";
export { gossipStateSchema } from "./gossip-state.ts";
export {
  type HealthBody,
  healthSchema,
  leaderSchema,
  livezSchema,
  readyzSchema,
} from "./health.ts";
export {
  compactHistorySchema,
  type HistoryBody,
  retentionSchema,
  setRetentionSchema,
} from "./history.ts";
export { deleteKeySchema, getKeySchema, type KeyBody, putKeySchema } from "./keys.ts";
export {
  type Consistency,
  deleteSchema,
  LIST_LIMIT_DEFAULT,
  LIST_LIMIT_MAX,
  type ListBody,
  type ListEntryBody,
  type ListQuery,
  listSchema,
  type RecordBody,
  readBodySchema,
  readPathSchema,
  readQuerySchema,
  type StoredBody,
  type WriteBody,
  type WriteQuery,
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
export {
  acquireSchema,
  type ClaimBody,
  claimSchema,
  type LockKind,
  proclaimSchema,
  releaseSchema,
  showLockSchema,
} from "./locks.ts";
export { type LogLevelBody, logLevelSchema, setLogLevelSchema } from "./log-level.ts";
export { type KnownMemberBody, membersSchema } from "./members.ts";
export {
  chosenMetricsSchema,
  type MetricsBody,
  metricsSchema,
  prometheusSchema,
  type RaftClusterMetrics,
  type RaftKeyValueMetrics,
} from "./metrics.ts";
export { PROBLEM_TYPE, type ProblemBody, problemResponses } from "./problem.ts";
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
export {
  type CheckBody,
  type InstanceBody,
  type RegistryNodeBody,
  type ServiceBody,
  serviceAnswer,
} from "./services-parts.ts";
export { closeSessionSchema, openSessionSchema } from "./sessions.ts";
export {
  RENEWED_PER_MESSAGE_MAX,
  type RenewedLeaseBody,
  SOCKET_ID_CHARACTERS_MAX,
  type SocketAcquireBody,
  type SocketAnswer,
  type SocketRequest,
  type SocketWatchBody,
  socketRequestSchemas,
  socketSchema,
} from "./socket.ts";
export {
  type TxnAnswerBody,
  type TxnBody,
  type TxnConditionBody,
  type TxnOperationBody,
  type TxnRecordBody,
  type TxnResultBody,
  txnSchema,
} from "./txn.ts";
export {
  type WatchEventBody,
  type WatchMessageBody,
  type WatchQuery,
  watchMessageSchema,
  watchSchema,
} from "./watch.ts";
