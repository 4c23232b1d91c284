/** Finds out what a principal may do, by adding up its roles. */
import { assertNever } from "@caucus/base";
import { ETCD_USERS, type TokenRecord } from "../../model/auth-command.ts";
import { ACL_USER_PREFIX, type AclRecord } from "../../model/consul-acl.ts";
import { compareBytes, endsLater, type KeyRange } from "../../model/key-range.ts";
import {
  ALL_VERBS,
  type GrantVerb,
  limitsBy,
  type Principal,
  type Right,
  USER_PREFIXES,
  type UserLimits,
  type Verb,
} from "../../model/rights.ts";
import { STATE_LEVEL } from "../../model/state-level.ts";
import type { AuthCounters } from "../../model/state-records.ts";
import type { PointReader } from "../../model/state-store.ts";
import { aclGrants } from "../acl/acl-grants.ts";
import { isOrphan, readAcl, readAclByAlias, rightsOfToken } from "../acl/acl-records.ts";
import type { AclRights } from "../acl/acl-rights.ts";
import { readCounters } from "../state-meta.ts";
import { readAuthRecord, readRole } from "./auth-records.ts";

export interface Permissions {
  readonly user: string;
  /** Those of its roles that exist. */
  readonly roles: readonly string[];
  /** In order, and with a gap between any two. */
  readonly ranges: Readonly<
    Record<Verb, readonly KeyRange[]> & Partial<Record<GrantVerb, readonly KeyRange[]>>
  >;
  readonly rights: ReadonlySet<Right>;
  /** The strictest that any of its roles sets. */
  readonly limits: UserLimits;
  /** Its `usedAtMs` may be out of date, and differ between replicas. No command may depend on it. */
  readonly token: TokenRecord | undefined;
  /** K140: whether it is a `user:` in a cluster that treats those as etcd does. */
  readonly isOfEtcd?: boolean;
  /** K142: only a token of Consul has these two. The date is 0 if it does not expire. */
  readonly acl?: AclRights;
  readonly expiresAtMs?: number;
}

/** All that a decision about access may depend on: one moment of the replicated state. */
export interface AuthView {
  readonly state: PointReader;
  readonly auth: AuthCounters;
  /** The cluster's date, in ms since the epoch. */
  readonly dateMs: number;
}

interface Remembered {
  readonly version: number;
  /** Apart, so that the commonest key need not be put together and hashed for each question. */
  readonly tokens: Map<string, Permissions>;
  readonly others: Map<string, Permissions>;
  /** The policies and roles that tokens of Consul name. */
  readonly linked: Map<string, AclRecord | undefined>;
  hasEtcdUsers?: boolean;
}

/** Saves several reads for each request. Whatever could change an answer changes the version. */
const remembered = new WeakMap<PointReader, Remembered>();
const REMEMBERED_MAX = 50_000;
const NO_LIMITS = limitsBy(() => 0);

/** Undefined for a token or a password that does not exist, and for a user that is disabled. */
export function permissionsOf(view: AuthView, principal: Principal): Permissions | undefined {
  const known = rememberedOf(view);
  const key = keyOf(principal);
  const table =
    principal.kind === "token" || principal.kind === "acl" ? known.tokens : known.others;
  const before = table.get(key);
  if (before !== undefined) return before;
  const found = lookUp(view, principal);
  if (found !== undefined) table.set(key, found);
  return found;
}

/** Whether the setting {@link ETCD_USERS} is on. */
export function hasEtcdUsers(view: AuthView): boolean {
  const known = rememberedOf(view);
  known.hasEtcdUsers ??= readAuthRecord(view.state, "setting", ETCD_USERS) !== undefined;
  return known.hasEtcdUsers;
}

function rememberedOf({ auth, state }: AuthView): Remembered {
  let known = remembered.get(state);
  if (known?.version !== auth.version || known.tokens.size + known.others.size >= REMEMBERED_MAX) {
    known = { version: auth.version, tokens: new Map(), others: new Map(), linked: new Map() };
    remembered.set(state, known);
  }
  return known;
}

/** When the credential ends, in ms since the epoch; 0 if it never does. */
export function expiryOf(principal: Principal, { expiresAtMs = 0, token }: Permissions): number {
  return "expiresAtMs" in principal ? principal.expiresAtMs : (token?.expiresAtMs ?? expiresAtMs);
}

function keyOf(principal: Principal): string {
  if (principal.kind === "token") return principal.id;
  if (principal.kind === "acl") return principal.hash;
  if (principal.kind === "password") return `:${principal.passwordId} ${principal.name}`;
  if (principal.kind === "jwt") return JSON.stringify([principal.name, principal.roles]);
  if (principal.kind !== "certificate") return principal.kind;
  return `@${principal.name}\n${principal.role ?? ""}`;
}

function lookUp(view: AuthView, principal: Principal): Permissions | undefined {
  const { state } = view;
  switch (principal.kind) {
    case "root":
    case "member":
      return addUp(view, principal.kind, ["admin"]);
    case "token": {
      const token = readAuthRecord(state, "token", principal.id);
      if (token === undefined || token.isInvitation) return undefined;
      return addUp(view, USER_PREFIXES.token + token.label, token.roles, token);
    }
    case "password": {
      const user = USER_PREFIXES.password + principal.name;
      const isCurrent = readAuthRecord(state, "user", user)?.password?.id === principal.passwordId;
      return isCurrent ? addUp(view, user, []) : undefined;
    }
    case "certificate": {
      const ofPort = principal.role === undefined ? [] : [principal.role];
      if (hasEtcdUsers(view)) {
        const own = readAuthRecord(state, "user", USER_PREFIXES.certificate + principal.name);
        if (own?.isDisabled === true && readCounters(state).level >= STATE_LEVEL.lastingDenials)
          return undefined;
        return addUp(view, USER_PREFIXES.password + principal.name, ofPort);
      }
      const namesake = readAuthRecord(state, "user", USER_PREFIXES.password + principal.name);
      if (namesake?.isDisabled === true) return undefined;
      const roles = [...(namesake?.roles ?? []), ...ofPort];
      return addUp(view, USER_PREFIXES.certificate + principal.name, roles);
    }
    case "jwt":
      return addUp(view, USER_PREFIXES.jwt + principal.name, principal.roles);
    case "acl":
      return ofAclToken(view, principal.hash);
    default:
      return assertNever(principal);
  }
}

/** No role counts for it, because roles only add, and so could undo a `deny`. */
function ofAclToken(view: AuthView, hash: string): Permissions | undefined {
  const token = readAclByAlias(view.state, `token/${hash}`);
  if (token === undefined || isOrphan(view.state, token)) return undefined;
  const { linked } = rememberedOf(view);
  const acl = rightsOfToken(token, (name) => {
    if (!linked.has(name)) linked.set(name, readAcl(view.state, name));
    return linked.get(name);
  });
  const { ranges, rights } = aclGrants(acl);
  const { expiresAtMs, name } = token;
  const user = ACL_USER_PREFIX + name.slice("token/".length);
  return { user, roles: [], ranges, rights, limits: NO_LIMITS, token: undefined, acl, expiresAtMs };
}

function addUp(
  view: AuthView,
  user: string,
  named: readonly string[],
  token?: TokenRecord,
): Permissions | undefined {
  const { state } = view;
  const record = readAuthRecord(state, "user", user);
  if (record?.isDisabled === true) return undefined;
  const names = new Set([...named, ...(record?.roles ?? [])]);
  const roles = [...names].flatMap((name) => readRole(state, name) ?? []);
  const grants = roles.flatMap((role) => role.grants);
  const ranges = ALL_VERBS.map((verb) => [
    verb,
    join(grants.filter(({ verbs }) => verbs.includes(verb))),
  ]);
  return {
    user,
    roles: roles.map(({ name }) => name),
    ranges: Object.fromEntries(ranges) as Permissions["ranges"],
    rights: new Set(roles.flatMap(({ rights }) => rights)),
    limits: limitsBy((name) => strictest(roles.map(({ limits }) => limits[name]))),
    token,
    isOfEtcd: user.startsWith(USER_PREFIXES.password) && hasEtcdUsers(view),
  };
}

function strictest(limits: readonly number[]): number {
  const set = limits.filter((limit) => limit > 0);
  return set.length === 0 ? 0 : Math.min(...set);
}

/** Joins ranges that overlap or touch, so that a request may span several grants. */
function join(ranges: KeyRange[]): readonly KeyRange[] {
  const joined: KeyRange[] = [];
  for (const range of ranges.sort((a, b) => compareBytes(a.from, b.from))) {
    const last = joined.at(-1);
    if (last === undefined || (last.to !== undefined && compareBytes(last.to, range.from) < 0)) {
      joined.push(range);
    } else if (endsLater(range, last))
      joined[joined.length - 1] = { from: last.from, to: range.to };
  }
  return joined;
}
