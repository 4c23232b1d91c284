import type { KeyRange } from "./key-range.ts";

/**
 * What can be done with keys. `read` includes lists, watches, conditions and previous values. The
 * position in this list is the number on the wire, so only append to it, and to {@link RIGHTS}.
 */
export const VERBS = ["read", "write", "delete", "lock"] as const;
export type Verb = (typeof VERBS)[number];

/** What can be done apart from keys. */
export const RIGHTS = [
  "gossip:read",
  "gossip:write",
  "registry:write",
  "cluster:view",
  "cluster:operate",
  "metrics",
  "backup",
  "leases:manage",
  "auth:manage",
] as const;
export type Right = (typeof RIGHTS)[number];

export interface KeyGrant extends KeyRange {
  readonly verbs: readonly Verb[];
}

/** Maximum number of grants of one role. */
export const GRANTS_MAX = 64;

/** The limits of one user; 0 means none. The first three hold on each node, the others in all. */
export const LIMITS = [
  "requestsPerSecond",
  "writeBytesPerSecond",
  "streams",
  "leases",
  "sessions",
] as const;
export type UserLimits = Readonly<Record<(typeof LIMITS)[number], number>>;

export function limitsBy(limitOf: (name: keyof UserLimits) => number): UserLimits {
  return Object.fromEntries(LIMITS.map((name) => [name, limitOf(name)])) as UserLimits;
}

export interface RoleRecord {
  readonly kind: "role";
  readonly name: string;
  readonly grants: readonly KeyGrant[];
  readonly rights: readonly Right[];
  readonly limits: UserLimits;
}

/** Replicas judge entries by these, so changing one needs a new state level. In order of names. */
export const BUILT_IN_ROLES: readonly RoleRecord[] = [
  builtIn("admin", VERBS, RIGHTS),
  builtIn("backup", [], ["backup"]),
  builtIn("monitor", [], ["gossip:read", "cluster:view", "metrics"]),
  builtIn("operator", [], ["gossip:read", "cluster:view", "cluster:operate", "metrics"]),
  builtIn("reader", ["read"], ["gossip:read"]),
  builtIn("writer", VERBS, ["gossip:read", "gossip:write", "registry:write"]),
];

export function builtInRole(name: string): RoleRecord | undefined {
  return BUILT_IN_ROLES.find((role) => role.name === name);
}

function builtIn(name: string, verbs: readonly Verb[], rights: readonly Right[]): RoleRecord {
  const grants = verbs.length === 0 ? [] : [{ verbs, from: new Uint8Array(0), to: undefined }];
  return { kind: "role", name, grants, rights, limits: limitsBy(() => 0) };
}
