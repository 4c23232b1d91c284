/** Who asks for something, and what a role allows. */

import { encodeUtf8 } from "@caucus/base";
import type { KeyRange } from "./key-range.ts";

/**
 * Who asks for something, as the member that received the request has proved it. It travels in the
 * envelope of a log entry. What the principal may do never travels: each replica looks that up.
 */
export type Principal =
  /** Whoever has the cluster's secret. */
  | { readonly kind: "root" }
  /** A member that acts on its own, for instance to end an expired lease. */
  | { readonly kind: "member" }
  | { readonly kind: "token"; readonly id: string }
  /** Since state level 11: a token of Consul, by the SHA-256 of its secret in hexadecimal, or `ANONYMOUS`. */
  | { readonly kind: "acl"; readonly hash: string }
  /** Since state level 10. It stands for as long as the user has the password with this id. */
  | { readonly kind: "password"; readonly name: string; readonly passwordId: string }
  | {
      readonly kind: "certificate";
      readonly name: string;
      readonly expiresAtMs: number;
      /** Since state level 11: the role that the port gives to every certificate of its CA. */
      readonly role?: string | undefined;
    }
  | {
      readonly kind: "jwt";
      /** The subject. */
      readonly name: string;
      /** The roles that the issuer has named. Those that do not exist mean nothing. */
      readonly roles: readonly string[];
      readonly expiresAtMs: number;
    };

/** Maximum length of the name of a user, and of any other text in a principal, in bytes of UTF-8. */
export const NAME_BYTES_MAX = 1_024;
/** Maximum number of roles that one token or JWT names; also that of a user below state level 11. */
export const ROLES_MAX = 32;
export const USER_ROLES_MAX = 1_024;

/**
 * A *user* is what stays when a credential is renewed, so leases, sessions and limits belong to
 * users. The prefixes keep an issuer of JWTs or certificates from posing as anybody else. As in
 * etcd, the roles of `user:NAME` also count for a certificate with that name.
 */
export const USER_PREFIXES = {
  token: "token:",
  certificate: "cert:",
  jwt: "jwt:",
  password: "user:",
} as const;

/** Whether the text can be the name of a user. */
export function isUserName(text: string): boolean {
  const prefix = Object.values(USER_PREFIXES).find((each) => text.startsWith(each));
  if (prefix === undefined || text === prefix || /[\p{Cc}\p{Cs}]/u.test(text)) return false;
  return encodeUtf8(text).length <= NAME_BYTES_MAX;
}

/**
 * What can be done with keys. `read` includes lists, watches, conditions and previous values. The
 * position in {@link ALL_VERBS} is the number on the wire, so only append to that, and to {@link RIGHTS}.
 */
export const VERBS = ["read", "write", "delete", "lock"] as const;
export type Verb = (typeof VERBS)[number];

/** What can be done with services. The bounds of their grants are names in lower case. */
export const SERVICE_VERBS = ["register", "discover"] as const;

export type GrantVerb = Verb | (typeof SERVICE_VERBS)[number];
export const ALL_VERBS: readonly GrantVerb[] = [...VERBS, ...SERVICE_VERBS];

export function isServiceVerb(verb: GrantVerb): boolean {
  return verb === "register" || verb === "discover";
}

/** What can be done apart from keys. `cluster:operate` includes `history:compact`. */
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
  "history:compact",
  "registry:node",
] as const;
export type Right = (typeof RIGHTS)[number];

export interface KeyGrant extends KeyRange {
  readonly verbs: readonly GrantVerb[];
}

/** Maximum number of grants of one role; below state level 11, the second. */
export const GRANTS_MAX = 10_000;
export const OLD_GRANTS_MAX = 64;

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
  builtIn(
    "admin",
    ALL_VERBS,
    RIGHTS.filter((right) => right !== "history:compact"),
  ),
  builtIn("backup", [], ["backup"]),
  builtIn("monitor", ["discover"], ["gossip:read", "cluster:view", "metrics"]),
  builtIn("operator", ["discover"], ["gossip:read", "cluster:view", "cluster:operate", "metrics"]),
  builtIn("reader", ["read", "discover"], ["gossip:read"]),
  builtIn("writer", ALL_VERBS, ["gossip:read", "gossip:write", "registry:write"]),
];

export function builtInRole(name: string): RoleRecord | undefined {
  return BUILT_IN_ROLES.find((role) => role.name === name);
}

function builtIn(name: string, verbs: readonly GrantVerb[], rights: readonly Right[]): RoleRecord {
  const grants = [verbs.filter((verb) => !isServiceVerb(verb)), verbs.filter(isServiceVerb)]
    .filter((some) => some.length > 0)
    .map((some) => ({ verbs: some, from: new Uint8Array(0), to: undefined }));
  return { kind: "role", name, grants, rights, limits: limitsBy(() => 0) };
}
