/** How full the bounded tables of the state are, and when their dead entries must go (N240, N241). */
import { CONSUL_LIMITS } from "../../model/consul-command.ts";
import type { PointReader } from "../../model/state-store.ts";
import { recordsMax } from "../auth/auth-commands.ts";
import { readConsulHead } from "../consul/session-records.ts";
import { LEASES_MAX } from "../leases/execute-leases.ts";
import { PAUSED_LABELS_MAX, readMembershipPolicy } from "../membership-commands.ts";
import { readRegistryHead } from "../registry/registry-records.ts";
import { registryCapacity } from "../registry/validate-registry.ts";
import { SESSIONS_MAX } from "../sessions.ts";
import { readCounters } from "../state-meta.ts";

/** Above this ratio, the log, `caucus doctor` and an alert report a table. */
export const NEARLY_FULL_RATIO = 0.8;

export type TableUsage = readonly [used: number, max: number];

/**
 * For how long a table this full keeps a dead entry at most. Eviction begins below the warning, so that
 * ordinary turnover alerts nobody. What died within the hour may return, and goes only as a last resort.
 */
export function deadKeptMs([used, max]: TableUsage): number {
  if (used > 0.95 * max) return 0;
  return used > 0.75 * max ? 3_600_000 : Number.POSITIVE_INFINITY;
}

/** Consul's ACLs count all records against their limit, which is the lower one. */
export function readAuthUsage(state: PointReader): TableUsage {
  const { auth, level } = readCounters(state);
  return [auth.records, recordsMax("acl", level)];
}

export function readTableUsage(state: PointReader): Readonly<Record<string, TableUsage>> {
  const { leases, level, sessions } = readCounters(state);
  const [registry, capacity] = [readRegistryHead(state), registryCapacity(level)];
  const consul = readConsulHead(state);
  return {
    registry_nodes: [registry.nodes, capacity.nodes],
    registry_instances: [registry.instances, capacity.instances],
    auth_records: readAuthUsage(state),
    sessions: [sessions, SESSIONS_MAX],
    leases: [leases.count, LEASES_MAX],
    consul_sessions: [consul.sessions, CONSUL_LIMITS.sessions],
    consul_held_keys: [consul.heldKeys, CONSUL_LIMITS.heldKeys],
    consul_held_key_bytes: [consul.heldKeyBytes, CONSUL_LIMITS.heldKeyBytes],
    paused_labels: [readMembershipPolicy(state).paused.length, PAUSED_LABELS_MAX],
  };
}
