/** The options of each call, but for those on keys. The compiler demands a rule for every call. */

import type { AuthCalls } from "./auth-calls.ts";
import type { BackupCalls } from "./backup-calls.ts";
import { _, type CallRules, options } from "./call-options.ts";
import type { ClusterCalls } from "./cluster-calls.ts";
import type { HistoryCalls } from "./keys/history.ts";
import type { Sessions } from "./keys/session.ts";
import type { LeaseCalls } from "./leases/lease-calls.ts";
import type { LoadCalls } from "./load-calls.ts";
import type { Locks } from "./locks/locks.ts";
import type { ServiceCalls } from "./services/service-calls.ts";

interface AllRules {
  readonly discovery: CallRules<Record<"register" | "discover" | "balancer", unknown>>;
  readonly services: CallRules<ServiceCalls>;
  readonly locks: CallRules<Locks>;
  readonly history: CallRules<HistoryCalls>;
  readonly cluster: CallRules<ClusterCalls>;
  readonly backup: CallRules<BackupCalls>;
  readonly load: CallRules<LoadCalls>;
  readonly lasting: CallRules<Record<"lease" | "session", unknown>>;
  readonly auth: CallRules<AuthCalls>;
  readonly leases: CallRules<LeaseCalls>;
  readonly sessions: CallRules<Sessions>;
}

const CALL = options();
const LOCK = options("ttlMs", "waitMs", "onInterrupted");
const LEASE = {
  ...options("ttlMs", "id", "onInterrupted"),
  readOnly: ["remainingMs", "keyCount", "keys", "keyEncoding", "more", "revision", "consulSession"],
};
const RETENTION = {
  names: ["ageMaxMs", "bytesMax", "revisionsMax"],
  readOnly: ["revision", "oldestRevision", "historyRevisions", "historyBytes"],
};
const QUOTA = {
  names: ["bytesMax", "keysMax"],
  readOnly: ["prefix", "bytes", "keys", "isCounted"],
};
const INSTANCE = ["id", "address", "port", "tags", "meta", "weight", "warningWeight", "checks"];

export const CALL_RULES: AllRules = {
  discovery: {
    register: ["write", _, options(...INSTANCE, "ttlMs", "removeAfterMs", "onInterrupted")],
    discover: ["read", _, options("tags", "consistency")],
    balancer: ["read", _, options("tags", "onChange", "onInterrupted")],
  },
  services: {
    list: ["read", options("prefix", "search", "hidden", "consistency")],
    show: ["read", _, options("available", "hidden", "tags", "consistency")],
    register: ["write", _, options(...INSTANCE, "node")],
    deregister: ["write", _, options("reason")],
    heartbeat: ["write", _, options("status", "output", "check")],
    setMaintenance: ["write", _, _, CALL],
    nodes: ["read", options("consistency")],
    instancesOn: ["read", _, options("hidden", "consistency")],
    ownNode: ["read", CALL],
    setNodeMaintenance: ["write", _, _, CALL],
    removeNode: ["write", _, options("reason")],
    history: ["read", options("service", "node", "before", "limit", "consistency")],
    watch: ["immediate", options("services", "instances", "onInterrupted")],
  },
  locks: {
    lock: ["write", _, _, LOCK],
    elect: ["write", _, _, _, LOCK],
    observe: ["immediate", _, options("onInterrupted")],
    showLock: ["read", _, CALL],
    listLocks: ["read", options("after", "limit", "of")],
  },
  history: {
    changes: ["immediate", _, options("from", "until")],
    revisionAt: ["read", _, CALL],
    retention: ["read", CALL],
    setRetention: ["write", RETENTION, CALL],
    compact: ["write", _, CALL],
  },
  cluster: {
    cluster: ["read", CALL],
    status: ["read", _, CALL],
    health: ["read", _, CALL],
    members: ["read", CALL],
    explain: ["read", CALL],
    reports: ["read", CALL],
    addLearner: ["write", _, options("rpcAddress", "wait")],
    demote: ["write", _, options("force")],
    promote: ["write", _, options("force")],
    removeMember: ["write", _, options("force")],
    transferLeadership: ["write", _, CALL],
    setMembershipPolicy: ["write", _, CALL],
  },
  backup: {
    backup: ["immediate", options("consistency", "record")],
    confirmBackup: ["write", _, CALL],
    backupStatus: ["read", CALL],
  },
  load: {
    top: ["read", options("depth", "limit", "sort")],
    usage: ["read", _, options("depth", "limit")],
    setThrottle: ["write", _, _, CALL],
    listThrottles: ["read", CALL],
  },
  lasting: { lease: ["write", LEASE], session: ["write", CALL] },
  auth: {
    whoami: ["read", CALL],
    can: ["read", _, CALL],
    createToken: ["write", { names: ["name", "roles", "ttlMs"] }, CALL],
    listTokens: ["read", CALL],
    revokeToken: ["write", _, CALL],
    setRole: ["write", _, _, CALL],
    updateRole: ["write", _, _, CALL],
    listRoles: ["read", CALL],
    deleteRole: ["write", _, CALL],
    setUser: ["write", _, _, CALL],
    setPassword: ["write", _, _, CALL],
    signIn: ["read", { names: ["name", "password", "ttlMs"] }, CALL],
    listUsers: ["read", CALL],
    deleteUser: ["write", _, CALL],
    setQuota: ["write", _, QUOTA, CALL],
    updateQuota: ["write", _, QUOTA, CALL],
    listQuotas: ["read", CALL],
    auditHeads: ["read", CALL],
  },
  leases: {
    grant: ["write", _, CALL],
    keepAlive: ["read", _, CALL],
    revoke: ["write", _, CALL],
    show: ["read", _, options("after", "afterEncoding", "limit")],
    list: ["read", options("after", "limit")],
  },
  sessions: { open: ["write", CALL], close: ["write", _, CALL] },
};
