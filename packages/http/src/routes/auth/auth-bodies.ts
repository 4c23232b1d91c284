/** Converts roles and tokens to JSON, and back. */
import type { FromSchema, putRoleSchema, RoleBody, TokenBody } from "@caucus/api";
import {
  BUILT_IN_ROLES,
  type KeyGrant,
  type KeyRange,
  type RoleRecord,
  simplify,
  type TokenRecord,
} from "@caucus/node";
import { invalid } from "@caucus/server/http";
import { selectedRange } from "../watch/watch-input.ts";

type GrantBody = RoleBody["grants"][number];

/** Unlike for a watch, naming no keys does not mean all of them: that would grant too much by mistake. */
export function namedRange(fields: Omit<GrantBody, "allow">, field: string): KeyRange {
  if ((fields.key ?? fields.prefix ?? fields.from ?? fields.to) !== undefined)
    return selectedRange(fields);
  throw invalid(`${field} must have key, prefix or from; for all keys, give an empty prefix`);
}

/** What the body leaves out is taken from `kept`. */
export function roleRecord(
  name: string,
  { grants, limits = {}, rights }: FromSchema<typeof putRoleSchema.body>,
  kept?: RoleRecord,
): RoleRecord {
  const named = grants?.map((grant, place) => ({
    verbs: grant.allow,
    ...namedRange(grant, `grants[${place}]`),
  }));
  return {
    kind: "role",
    name,
    grants: named ?? kept?.grants ?? [],
    rights: rights ?? kept?.rights ?? [],
    limits: {
      requestsPerSecond: limits.requests_per_second ?? kept?.limits.requestsPerSecond ?? 0,
      writeBytesPerSecond: limits.write_bytes_per_second ?? kept?.limits.writeBytesPerSecond ?? 0,
      streams: limits.streams ?? kept?.limits.streams ?? 0,
      leases: limits.leases ?? kept?.limits.leases ?? 0,
      sessions: limits.sessions ?? kept?.limits.sessions ?? 0,
    },
  };
}

export function roleBody(role: RoleRecord): RoleBody {
  const { requestsPerSecond, writeBytesPerSecond, ...counts } = role.limits;
  return {
    name: role.name,
    is_built_in: BUILT_IN_ROLES.includes(role),
    grants: role.grants.map(grantBody),
    rights: role.rights,
    limits: {
      requests_per_second: requestsPerSecond,
      write_bytes_per_second: writeBytesPerSecond,
      ...counts,
    },
  };
}

function grantBody({ verbs: allow, ...range }: KeyGrant): GrantBody {
  return { allow, ...rangeBody(range) };
}

export function rangeBody(range: KeyRange): Omit<GrantBody, "allow"> {
  const keys = simplify(range);
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
  if ("key" in keys) return { key: text(keys.key) };
  if ("prefix" in keys) return { prefix: text(keys.prefix) };
  return { from: text(keys.from) || undefined, to: keys.to && text(keys.to) };
}

export function tokenBody(token: TokenRecord): TokenBody {
  return {
    id: token.name,
    name: token.label,
    roles: token.roles,
    created_at_ms: token.createdAtMs,
    expires_at_ms: token.expiresAtMs || null,
    used_at_ms: token.usedAtMs || null,
    is_invitation: token.isInvitation,
  };
}
