/** The records that say who may do what, and the commands on them. They exist since state level 5. */
import type { AclAlias, AclRecord } from "./consul-acl.ts";
import type { RoleRecord } from "./rights.ts";

/** Maximum number of tokens, roles, users and records of Consul's ACLs together; below state level 11, the second. */
export const AUTH_RECORDS_MAX = 120_000;
export const OLD_AUTH_RECORDS_MAX = 20_000;

/** All dates are in ms since the epoch. */
export interface TokenRecord {
  readonly kind: "token";
  /** The public id of the token. */
  readonly name: string;
  /** Tokens with the same label are the same user, so that one can replace another. */
  readonly label: string;
  /** SHA-256 of the token, in hexadecimal. The token itself is stored nowhere. */
  readonly hash: string;
  readonly roles: readonly string[];
  /** An invitation is exchanged for the cluster's secret, once. It is good for nothing else. */
  readonly isInvitation: boolean;
  readonly createdAtMs: number;
  /** 0: never. */
  readonly expiresAtMs: number;
  /** 0: never. */
  readonly usedAtMs: number;
}

/** Gives a user roles in addition to those that its credential names, or locks it out. */
export interface UserRecord {
  readonly kind: "user";
  /** Begins with one of `USER_PREFIXES`. */
  readonly name: string;
  readonly roles: readonly string[];
  readonly isDisabled: boolean;
  /** Only a name that begins with `user:` can have one. */
  readonly password?: StoredPassword | undefined;
}

/** The state interprets neither text. The password itself is stored nowhere. */
export interface StoredPassword {
  /** Random, and new with each password. It is no secret. */
  readonly id: string;
  /** A salted, slow hash with its parameters. No answer shows it. */
  readonly hash: string;
}

/** Since state level 10: makes all changes, unless rights have changed since its author read them. */
export interface ChangeAuthRecords {
  readonly kind: "change-auth-records";
  /** `AuthCounters.version`. The `count` of the result is 1 if it still was this, and otherwise 0. */
  readonly ifVersion: number;
  /** Roles and users. They are put in order, and then the others are deleted. */
  readonly puts: readonly (RoleRecord | UserRecord)[];
  readonly deletions: readonly { readonly table: "role" | "user"; readonly name: string }[];
}

/** The last line of a member's audit log, kept where whoever alters the file can't reach it. */
export interface AuditHeadRecord {
  readonly kind: "audit-head";
  /** Names the log. */
  readonly name: string;
  /** The member itself has deleted the lines up to this one, as too old. */
  readonly prunedThrough: number;
  readonly sequence: number;
  readonly hash: string;
}

/** K140: certificates and leases follow etcd's rules. */
export const ETCD_USERS = "etcd-users";

/** Since state level 11. A setting is on while its record exists. */
export interface SettingRecord {
  readonly kind: "setting";
  readonly name: typeof ETCD_USERS;
}

export type AuthRecord =
  | TokenRecord
  | RoleRecord
  | UserRecord
  | AuditHeadRecord
  | SettingRecord
  | AclRecord
  | AclAlias;
export type AuthTable = AuthRecord["kind"];
export type RecordIn<Table extends AuthTable> = Extract<AuthRecord, { readonly kind: Table }>;

/** The position in this list is the number on the wire and in state keys, so only append to it. */
export const AUTH_TABLES: readonly AuthTable[] = [
  "token",
  "role",
  "user",
  "audit-head",
  "setting",
  "acl",
  "acl-alias",
];

/**
 * Limits what the keys with a prefix may take; 0 means no limit, and two zeros remove the quota. It
 * also counts some of the keys that exist: repeat it until the `count` of its result is 0.
 */
export interface SetQuota {
  readonly kind: "set-quota";
  readonly prefix: Uint8Array;
  /** Of keys and current values together. From state level 16, undefined keeps a limit as it is. */
  readonly bytesMax: number | undefined;
  readonly keysMax: number | undefined;
}

export interface Quota {
  readonly prefix: Uint8Array;
  readonly bytesMax: number;
  readonly keysMax: number;
  readonly bytes: number;
  readonly keys: number;
  /** Keys from this one on are not in the sums yet; undefined once all are. */
  readonly uncountedFrom: Uint8Array | undefined;
}

/** What one user has at present. */
export interface Holdings {
  readonly leases: number;
  readonly sessions: number;
}

export type AuthCommand =
  /** Creates or replaces a record. The roles that it names must exist. */
  | { readonly kind: "put-auth-record"; readonly record: AuthRecord }
  /** The `count` of the result says whether there was such a record. */
  | { readonly kind: "delete-auth-record"; readonly table: AuthTable; readonly name: string }
  | { readonly kind: "touch-token"; readonly id: string; readonly usedAtMs: number }
  /** From here on, an entry without a principal is refused. Nothing undoes this. */
  | { readonly kind: "require-auth" }
  | ChangeAuthRecords
  | SetQuota;
