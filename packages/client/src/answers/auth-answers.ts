/** Written by `npm run fix` from the schemas of @caucus/api: do not edit. */
import { boolean, listOf, number, objectOf, oneOf, optional, type Read, text } from "./json.ts";

/** The user of your credential. */
export interface Identity {
  /** root, user:NAME, token:NAME, jwt:SUBJECT or cert:NAME; undefined without a credential. */
  readonly user: string | undefined;
  readonly roles: readonly string[];
  readonly tokenId: string | undefined;
  /** When the credential expires, in ms since 1970; undefined: never. */
  readonly expiresAtMs: number | undefined;
  /** The keys that its roles may read, in order; undefined without a credential. */
  readonly readable:
    | readonly {
        /** This key. */
        readonly key: string | undefined;
        /** The keys that begin with this. Empty: all keys. */
        readonly prefix: string | undefined;
        /** The keys from this one on, up to `to`. */
        readonly from: string | undefined;
        /** The first key after the range; default: the end of the key space. */
        readonly to: string | undefined;
      }[]
    | undefined;
  /** Its permissions on the cluster; absent without a credential. */
  readonly rights:
    | readonly (
        | "gossip:read"
        | "gossip:write"
        | "registry:write"
        | "cluster:view"
        | "cluster:operate"
        | "metrics"
        | "backup"
        | "leases:manage"
        | "auth:manage"
        | "history:compact"
        | "registry:node"
      )[]
    | undefined;
}
export const readIdentity: Read<Identity> = objectOf({
  user: ["user", optional(text)],
  roles: ["roles", listOf(text)],
  tokenId: ["token_id", optional(text)],
  expiresAtMs: ["expires_at_ms", optional(number)],
  readable: [
    "readable",
    optional(
      listOf(
        objectOf({
          key: ["key", optional(text)],
          prefix: ["prefix", optional(text)],
          from: ["from", optional(text)],
          to: ["to", optional(text)],
        }),
      ),
    ),
  ],
  rights: [
    "rights",
    optional(
      listOf(
        oneOf(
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
        ),
      ),
    ),
  ],
});

/** The decision. */
export interface AccessDecision {
  readonly allowed: boolean;
  /** Why not. */
  readonly reason: string | undefined;
}
export const readAccessDecision: Read<AccessDecision> = objectOf({
  allowed: ["allowed", boolean],
  reason: ["reason", optional(text)],
});

/** The change is in force. */
export interface AuthReceipt {
  /** All later revisions were judged by the new rights. */
  readonly revision: number;
}
export const readAuthReceipt: Read<AuthReceipt> = objectOf({
  revision: ["revision", number],
});

/** The change is in force. */
export interface UserReceipt {
  /** All later revisions were judged by the new rights. */
  readonly revision: number;
  /** Whether all its credentials are refused. */
  readonly isDisabled: boolean | undefined;
  /** Whether the user existed before, and not only as a disabled name. */
  readonly wasKnown: boolean | undefined;
}
export const readUserReceipt: Read<UserReceipt> = objectOf({
  revision: ["revision", number],
  isDisabled: ["is_disabled", optional(boolean)],
  wasKnown: ["was_known", optional(boolean)],
});

/** The token. Only its hash is stored, so it can't be shown again. */
export interface CreatedToken {
  /** Send it as `Authorization: Bearer TOKEN`. */
  readonly token: string;
  /** Names the token in lists and logs. It is no secret. */
  readonly id: string;
  /** Tokens with the same name are one user, so that one can replace another. */
  readonly name: string;
  readonly roles: readonly string[];
  readonly createdAtMs: number;
  /** When it expires, in ms since 1970; undefined: never. */
  readonly expiresAtMs: number | undefined;
  /** When it was last used, to within an hour, in ms since 1970; undefined: never. */
  readonly usedAtMs: number | undefined;
  readonly isInvitation: boolean;
}
export const readCreatedToken: Read<CreatedToken> = objectOf({
  token: ["token", text],
  id: ["id", text],
  name: ["name", text],
  roles: ["roles", listOf(text)],
  createdAtMs: ["created_at_ms", number],
  expiresAtMs: ["expires_at_ms", optional(number)],
  usedAtMs: ["used_at_ms", optional(number)],
  isInvitation: ["is_invitation", boolean],
});

export interface TokenView {
  /** Names the token in lists and logs. It is no secret. */
  readonly id: string;
  /** Tokens with the same name are one user, so that one can replace another. */
  readonly name: string;
  readonly roles: readonly string[];
  readonly createdAtMs: number;
  /** When it expires, in ms since 1970; undefined: never. */
  readonly expiresAtMs: number | undefined;
  /** When it was last used, to within an hour, in ms since 1970; undefined: never. */
  readonly usedAtMs: number | undefined;
  readonly isInvitation: boolean;
}
export const readTokenView: Read<TokenView> = objectOf({
  id: ["id", text],
  name: ["name", text],
  roles: ["roles", listOf(text)],
  createdAtMs: ["created_at_ms", number],
  expiresAtMs: ["expires_at_ms", optional(number)],
  usedAtMs: ["used_at_ms", optional(number)],
  isInvitation: ["is_invitation", boolean],
});

export interface GrantView {
  readonly allow: readonly ("read" | "write" | "delete" | "lock" | "register" | "discover")[];
  /** This key. */
  readonly key: string | undefined;
  /** The keys that begin with this. Empty: all keys. */
  readonly prefix: string | undefined;
  /** The keys from this one on, up to `to`. */
  readonly from: string | undefined;
  /** The first key after the range; default: the end of the key space. */
  readonly to: string | undefined;
}
export const readGrantView: Read<GrantView> = objectOf({
  allow: ["allow", listOf(oneOf("read", "write", "delete", "lock", "register", "discover"))],
  key: ["key", optional(text)],
  prefix: ["prefix", optional(text)],
  from: ["from", optional(text)],
  to: ["to", optional(text)],
});

export interface RoleView {
  readonly name: string;
  readonly isBuiltIn: boolean;
  readonly grants: readonly GrantView[];
  readonly rights: readonly (
    | "gossip:read"
    | "gossip:write"
    | "registry:write"
    | "cluster:view"
    | "cluster:operate"
    | "metrics"
    | "backup"
    | "leases:manage"
    | "auth:manage"
    | "history:compact"
    | "registry:node"
  )[];
  readonly limits: {
    /** On each node. 0: no limit. */
    readonly requestsPerSecond: number;
    /** On each node. 0: no limit. */
    readonly writeBytesPerSecond: number;
    /** Watches, long polls, streamed lists and waits for locks, on each node. 0: no limit. */
    readonly streams: number;
    /** In the whole cluster. 0: no limit. */
    readonly leases: number;
    /** In the whole cluster. 0: no limit. */
    readonly sessions: number;
  };
}
export const readRoleView: Read<RoleView> = objectOf({
  name: ["name", text],
  isBuiltIn: ["is_built_in", boolean],
  grants: ["grants", listOf(readGrantView)],
  rights: [
    "rights",
    listOf(
      oneOf(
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
      ),
    ),
  ],
  limits: [
    "limits",
    objectOf({
      requestsPerSecond: ["requests_per_second", number],
      writeBytesPerSecond: ["write_bytes_per_second", number],
      streams: ["streams", number],
      leases: ["leases", number],
      sessions: ["sessions", number],
    }),
  ],
});

export interface UserView {
  /** user:NAME, token:NAME, jwt:SUBJECT or cert:NAME. */
  readonly name: string;
  readonly roles: readonly string[];
  /** Whether all its credentials are refused. */
  readonly isDisabled: boolean;
  /** Only for user:NAME. */
  readonly hasPassword: boolean | undefined;
}
export const readUserView: Read<UserView> = objectOf({
  name: ["name", text],
  roles: ["roles", listOf(text)],
  isDisabled: ["is_disabled", boolean],
  hasPassword: ["has_password", optional(boolean)],
});

/** A token that every node takes. It ends early with the password. */
export interface SignIn {
  /** Send it as `Authorization: Bearer TOKEN`. */
  readonly token: string;
  readonly expiresAtMs: number;
}
export const readSignIn: Read<SignIn> = objectOf({
  token: ["token", text],
  expiresAtMs: ["expires_at_ms", number],
});

export interface StoredAuditHead {
  /** The key of the member. */
  readonly member: string;
  /** Undefined if it is no longer a member. */
  readonly nodeId: number | undefined;
  /** The last line that it has deleted as too old. */
  readonly prunedThrough: number;
  readonly seq: number;
  /** SHA-256 of that line, in hexadecimal. */
  readonly hash: string;
}
export const readStoredAuditHead: Read<StoredAuditHead> = objectOf({
  member: ["member", text],
  nodeId: ["node_id", optional(number)],
  prunedThrough: ["pruned_through", number],
  seq: ["seq", number],
  hash: ["hash", text],
});

export interface QuotaView {
  /** The keys that begin with this. Empty: all keys. */
  readonly prefix: string;
  /** Size of the keys and their current values. 0: no limit. */
  readonly bytesMax: number;
  /** Number of keys. 0: no limit. */
  readonly keysMax: number;
  readonly bytes: number;
  readonly keys: number;
  /** False if setting it was interrupted, so that the sums are too low. Set it again. */
  readonly isCounted: boolean;
}
export const readQuotaView: Read<QuotaView> = objectOf({
  prefix: ["prefix", text],
  bytesMax: ["bytes_max", number],
  keysMax: ["keys_max", number],
  bytes: ["bytes", number],
  keys: ["keys", number],
  isCounted: ["is_counted", boolean],
});
