/** Consul's access control lists, since state level 11 (docs/design/security.md). */

/** The positions in both lists are the numbers on the wire. */
export const ACL_RESOURCES = [
  "key",
  "service",
  "node",
  "session",
  "agent",
  "operator",
  "acl",
] as const;
export type AclResource = (typeof ACL_RESOURCES)[number];

/** Of two rules for the same names, the later one here counts. */
export const ACL_LEVELS = ["read", "write", "deny"] as const;
export type AclLevel = (typeof ACL_LEVELS)[number];
export type AclAccess = Exclude<AclLevel, "deny">;

/** `operator` and `acl` have no names, so their rules are for the empty prefix. */
export interface AclRule {
  readonly resource: AclResource;
  readonly name: string;
  readonly isPrefix: boolean;
  readonly level: AclLevel;
}

export const ACL_LIMITS = {
  /** Of all tokens, roles and users together, for a new record of Consul's. Ours have 20,000 more. */
  records: 100_000,
  /** Of one record. */
  rules: 10_000,
  links: 1_024,
  bytes: 1_048_576,
} as const;

export type AclType = "token" | "policy" | "role" | "method" | "rule" | "bootstrap";

/** A token, policy, role, auth method or binding rule. All names in it have the form `TYPE/ID`. */
export interface AclRecord {
  readonly kind: "acl";
  readonly name: string;
  /** A second name, or empty: that of a policy or role in lower case, or the SHA-256 of a token's secret. */
  readonly alias: string;
  /** The auth method with which the record ends, or empty. */
  readonly parent: string;
  /** The policies and roles whose rules count too. Those that do not exist mean nothing. */
  readonly links: readonly string[];
  /** Encoded by `ACL_RULES`. Few requests need them decoded. */
  readonly rules: Uint8Array;
  /** The same for the same rules, and empty for none. Merged rules are remembered by it. */
  readonly digest: string;
  /** In ms since the epoch; 0: never. */
  readonly expiresAtMs: number;
  /** Versions of the rights. A put names the `modifyIndex` that it replaces, or 0 for a new record. */
  readonly createIndex: number;
  readonly modifyIndex: number;
  /** What Consul's API shows, as JSON. The state does not interpret it. */
  readonly document: Uint8Array;
}

/** Finds a record by its alias. Only the put and the deletion of that record change it. */
export interface AclAlias {
  readonly kind: "acl-alias";
  readonly name: string;
  readonly target: string;
}

/** Stands for the hash of the anonymous token, so that no secret leads to it. */
export const ANONYMOUS = "anonymous";
export const ANONYMOUS_TOKEN = "token/00000000-0000-0000-0000-000000000002";
export const MANAGEMENT_POLICY = "policy/00000000-0000-0000-0000-000000000001";
export const READ_ONLY_POLICY = "policy/00000000-0000-0000-0000-000000000002";

/** Followed by the accessor id. No role can be given to such a user. */
export const ACL_USER_PREFIX = "consul:";

/** The record that exists once Consul's `bootstrap` has made its token. */
export const BOOTSTRAPPED = "bootstrap/done";
