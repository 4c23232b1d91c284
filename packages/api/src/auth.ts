/** Schemas of the routes for tokens, roles, users and quotas. */
import { answerOf, bodyOf, optionalInteger, optionalString, withOptional } from "./body.ts";
import type { FromSchema } from "./from-schema.ts";
import { limitSchema, timeoutMsSchema } from "./kv.ts";
import { answerOrProblem, problemResponses } from "./problem.ts";

const text = (description: string) => ({ type: "string", description }) as const;
const limit = (what: string) =>
  ({
    type: "integer",
    minimum: 0,
    maximum: Number.MAX_SAFE_INTEGER,
    description: `${what} 0: no limit.`,
  }) as const;
const date = (what: string) =>
  ({ ...optionalInteger, description: `${what}, in ms since 1970; null: never.` }) as const;

const tags = ["access"] as const;
const timeout = bodyOf([], { timeout_ms: timeoutMsSchema });
const page = bodyOf([], {
  after: text("Return only what comes after this id or name."),
  limit: limitSchema,
  timeout_ms: timeoutMsSchema,
});
const more = { type: "boolean", description: "Whether another page follows." } as const;
const named = (description: string) => answerOf({ name: text(description) });
const roles = { type: "array", items: { type: "string" }, examples: [["reader"]] } as const;

const changed = {
  200: {
    description: "The change is in force.",
    ...answerOf({
      revision: {
        type: "integer",
        description: "All later revisions were judged by the new rights.",
      },
    }),
  },
  ...problemResponses,
} as const;

const verb = {
  type: "string",
  enum: ["read", "write", "delete", "lock", "register", "discover"],
  description:
    "`read` includes lists, watches, conditions and previous values. `register` and `discover` concern the names of services, in lower case.",
} as const;

const right = {
  type: "string",
  enum: [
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
  ],
} as const;

/** One of `key`, `prefix` and `from`. */
const keys = {
  key: text("This key."),
  prefix: text("The keys that begin with this. Empty: all keys."),
  from: text("The keys from this one on, up to `to`."),
  to: text("The first key after the range; default: the end of the key space."),
} as const;

const identity = answerOf({
  user: {
    ...optionalString,
    description:
      "root, user:NAME, token:NAME, jwt:SUBJECT or cert:NAME; null without a credential.",
  },
  roles,
  token_id: optionalString,
  expires_at_ms: date("When the credential expires"),
  readable: {
    type: ["array", "null"],
    items: bodyOf([], keys),
    description: "The keys that its roles may read, in order; null without a credential.",
  },
});

export const whoamiSchema = {
  tags,
  summary: "Get the caller's identity.",
  description:
    "A member without a leader answers by what it knows, but only if the caller has a permission that works there, such as `cluster:view`.",
  response: answerOrProblem("The user of your credential.", {
    ...identity,
    properties: {
      ...identity.properties,
      rights: {
        type: "array",
        items: right,
        description: "Its permissions on the cluster; absent without a credential.",
      },
    },
  }),
} as const;

export const canSchema = {
  tags,
  summary: "Check whether the caller has a permission.",
  description: "Name either a `right`, or a `verb` with `key`, `prefix` or `from`.",
  body: { ...bodyOf([], { right, verb, ...keys }), examples: [{ verb: "read", prefix: "jobs/" }] },
  response: answerOrProblem(
    "The decision.",
    answerOf({
      allowed: { type: "boolean" },
      reason: { ...optionalString, description: "Why not." },
    }),
  ),
} as const;

const token = {
  id: text("Names the token in lists and logs. It is no secret."),
  name: text("Tokens with the same name are one user, so that one can replace another."),
  roles,
  created_at_ms: { type: "integer" },
  expires_at_ms: date("When it expires"),
  used_at_ms: date("When it was last used, to within an hour"),
  is_invitation: { type: "boolean" },
} as const;

export const createTokenSchema = {
  tags,
  summary: "Create a token.",
  querystring: timeout,
  body: bodyOf(["name", "roles"], {
    name: { ...token.name, examples: ["billing"] },
    roles,
    ttl_ms: {
      ...optionalInteger,
      minimum: 1_000,
      maximum: 9_000_000_000_000,
      description: "Time until it expires. Default 90 days; null: never.",
    },
  }),
  response: answerOrProblem(
    "The token. Only its hash is stored, so it can't be shown again.",
    answerOf({ token: text("Send it as `Authorization: Bearer TOKEN`."), ...token }),
  ),
} as const;

const listedToken = answerOf(token);
export type TokenBody = FromSchema<typeof listedToken>;

export const listTokensSchema = {
  tags,
  summary: "List the tokens, sorted by id. Expired tokens are kept for a week.",
  querystring: page,
  response: answerOrProblem(
    "One page.",
    answerOf({ tokens: { type: "array", items: listedToken }, more }),
  ),
} as const;

export const revokeTokenSchema = {
  tags,
  summary: "Revoke a token. Its streams end within a second.",
  params: answerOf({ id: token.id }),
  querystring: timeout,
  response: changed,
} as const;

const limits = {
  requests_per_second: limit("On each node."),
  write_bytes_per_second: limit("On each node."),
  streams: limit("Watches, long polls, streamed lists and waits for locks, on each node."),
  leases: limit("In the whole cluster."),
  sessions: limit("In the whole cluster."),
} as const;

const role = {
  grants: {
    type: "array",
    items: bodyOf(["allow"], { allow: { type: "array", items: verb }, ...keys }),
    examples: [[{ allow: ["read", "write", "delete"], prefix: "jobs/" }]],
  },
  rights: { type: "array", items: right },
} as const;

export const putRoleSchema = {
  tags,
  summary: "Create or replace a role.",
  description: "A user may do what any of its roles allows, within the strictest of their limits.",
  params: named("Name of the role."),
  querystring: timeout,
  body: bodyOf([], { ...role, limits: bodyOf([], limits) }),
  response: changed,
} as const;

export const patchRoleSchema = {
  ...putRoleSchema,
  summary: "Change what the body names of a role, or create the role.",
  description: "A list that is named replaces the old one. The other lists and limits stay.",
} as const;

const listedRole = answerOf({
  name: { type: "string" },
  is_built_in: { type: "boolean" },
  ...role,
  limits: answerOf(limits),
});
export type RoleBody = FromSchema<typeof listedRole>;

export const listRolesSchema = {
  tags,
  summary: "List the roles, sorted by name.",
  querystring: page,
  response: answerOrProblem(
    "One page.",
    answerOf({ roles: { type: "array", items: listedRole }, more }),
  ),
} as const;

export const deleteRoleSchema = {
  tags,
  summary: "Delete a role, and take it from all tokens and users.",
  params: named("Name of the role."),
  querystring: timeout,
  response: changed,
} as const;

const userName = named("user:NAME, token:NAME, jwt:SUBJECT or cert:NAME.");
const user = {
  roles,
  is_disabled: { type: "boolean", description: "Whether all its credentials are refused." },
} as const;

const userChanged = answerOrProblem(
  changed[200].description,
  withOptional({ is_disabled: user.is_disabled }, changed[200].properties),
);

export const putUserSchema = {
  tags,
  summary: "Assign additional roles to a user, or disable the user.",
  description:
    "What the body leaves out stays, and so does a password. `roles` replaces the old ones. An empty body is refused if the user has roles.",
  params: userName,
  querystring: timeout,
  body: bodyOf([], user),
  response: answerOrProblem(
    changed[200].description,
    withOptional(
      {
        is_disabled: user.is_disabled,
        was_known: {
          type: "boolean",
          description: "Whether the user existed before, and not only as a disabled name.",
        },
      },
      changed[200].properties,
    ),
  ),
} as const;

export const patchUserSchema = {
  ...putUserSchema,
  summary: "The same as PUT, but a node before 0.11.0 refuses it instead of clearing the roles.",
} as const;

export const listUsersSchema = {
  tags,
  summary: "List the users that have assigned roles or are disabled, sorted by name.",
  querystring: page,
  response: answerOrProblem(
    "One page.",
    answerOf({
      users: {
        type: "array",
        items: bodyOf(["name", "roles", "is_disabled"], {
          ...userName.properties,
          ...user,
          has_password: { type: "boolean", description: "Only for user:NAME." },
        }),
      },
      more,
    }),
  ),
} as const;

export const deleteUserSchema = {
  tags,
  summary:
    "Delete a user's roles and password. Its tokens and JWTs keep their own roles, and a disabled user stays disabled.",
  params: userName,
  querystring: timeout,
  response: userChanged,
} as const;

export const putPasswordSchema = {
  tags,
  summary:
    "Set or remove a user's password, which ends the user's sign-ins. Only on members, over TLS.",
  params: named("user:NAME. The user must exist."),
  querystring: timeout,
  body: bodyOf(["password"], {
    password: { ...optionalString, description: "1 to 1,024 bytes; null removes it." },
  }),
  response: changed,
} as const;

export const signInSchema = {
  tags,
  summary: "Exchange a user name and password for a token. Only on members, over TLS.",
  body: bodyOf(["name", "password"], {
    name: text("Without `user:`."),
    password: { type: "string" },
    ttl_ms: {
      type: "integer",
      minimum: 1_000,
      maximum: 43_200_000,
      description: "Time until it expires. Default 5 minutes.",
    },
  }),
  response: answerOrProblem(
    "A token that every node takes. It ends early with the password.",
    answerOf({
      token: text("Send it as `Authorization: Bearer TOKEN`."),
      expires_at_ms: { type: "integer" },
    }),
  ),
} as const;

const quota = {
  prefix: { ...keys.prefix, examples: ["jobs/"] },
  bytes_max: limit("Size of the keys and their current values."),
  keys_max: limit("Number of keys."),
} as const;

const quotas = {
  200: {
    description: "All quotas, and how much of them is taken.",
    ...answerOf({
      quotas: {
        type: "array",
        items: answerOf({
          ...quota,
          bytes: { type: "integer" },
          keys: { type: "integer" },
          is_counted: {
            type: "boolean",
            description:
              "False if setting it was interrupted, so that the sums are too low. Set it again.",
          },
        }),
      },
    }),
  },
  ...problemResponses,
} as const;

export const setQuotaSchema = {
  tags,
  summary: "Set a prefix's storage quota, or remove it if no limits are given.",
  description: "Writes beyond it fail with 507. Whatever does not raise a sum is always allowed.",
  querystring: timeout,
  body: bodyOf(["prefix"], quota),
  response: quotas,
} as const;

export const patchQuotaSchema = {
  ...setQuotaSchema,
  summary: "Change the limits of a prefix's quota that the body names, and keep the other.",
} as const;

export const listQuotasSchema = {
  tags,
  summary: "List the quotas.",
  querystring: timeout,
  response: quotas,
} as const;

export const listRefusalsSchema = {
  tags,
  summary:
    "List the clients that this node rejected in the last five minutes, and credentials that expire soon.",
  description:
    "It keeps 64 clients, the latest first, and names no keys. They were rejected for a credential, a right, a host name or a registration. The audit log has every refusal of the first two.",
  response: answerOrProblem(
    "The clients.",
    answerOf({
      of_agent: { type: "boolean", description: "Whether the node is an agent." },
      clients: {
        type: "array",
        items: answerOf({
          address: { type: "string" },
          user: { ...optionalString, description: "Null unless its credential was valid." },
          why: { type: "string" },
          action: text("What it has tried last."),
          count: { type: "integer" },
          ago_ms: { type: "integer" },
        }),
      },
      expiring: {
        type: "array",
        description: "At most 1,000. The first to expire comes first.",
        items: answerOf({
          address: { type: "string" },
          user: { type: "string" },
          credential: text("`token ID`, `Consul token`, `JWT` or `certificate`."),
          expires_in_ms: { type: "integer", description: "Negative if it has expired." },
          used_ago_ms: { type: "integer" },
        }),
      },
    }),
  ),
} as const;

const settings = {
  etcd_users: {
    type: "boolean",
    description:
      "Whether a certificate is the `user:` with its common name, and those users share their leases, as in etcd.",
  },
} as const;

export const getAuthSettingsSchema = {
  tags,
  summary: "Read the cluster's access control settings.",
  querystring: timeout,
  response: answerOrProblem("The settings.", answerOf(settings)),
} as const;

export const putAuthSettingsSchema = {
  tags,
  summary: "Change the cluster's access control settings.",
  querystring: timeout,
  body: bodyOf(["etcd_users"], settings),
  response: changed,
} as const;
