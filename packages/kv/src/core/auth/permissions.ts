/** Finds out what a principal may do, by adding up its roles. */
import { assertNever, DecodeError } from "@caucus/base";
import {
  type AuthTable,
  ETCD_USERS,
  type RecordIn,
  type TokenRecord,
} from "../../model/auth-command.ts";
import { authKey } from "../../model/key-layout.ts";
import {
  compareBytes,
  type KeyRange,
  type KeySelection,
  keyAfter,
  prefixEnd,
} from "../../model/key-range.ts";
import {
  ALL_VERBS,
  builtInRole,
  type GrantVerb,
  limitsBy,
  type Principal,
  type Right,
  type RoleRecord,
  USER_PREFIXES,
  type UserLimits,
  type Verb,
} from "../../model/rights.ts";
import type { AuthCounters } from "../../model/state-records.ts";
import type { PointReader, StateReader } from "../../model/state-store.ts";
import { AUTH_RECORD } from "../../wire/auth-codec.ts";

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
  hasEtcdUsers?: boolean;
}

/** Saves several reads for each request. Whatever could change an answer changes the version. */
const remembered = new WeakMap<PointReader, Remembered>();
const REMEMBERED_MAX = 10_000;

/** Undefined for a token or a password that does not exist, and for a user that is disabled. */
export function permissionsOf(view: AuthView, principal: Principal): Permissions | undefined {
  const known = rememberedOf(view);
  const key = keyOf(principal);
  const table = principal.kind === "token" ? known.tokens : known.others;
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
    known = { version: auth.version, tokens: new Map(), others: new Map() };
    remembered.set(state, known);
  }
  return known;
}

/** When the credential ends, in ms since the epoch; 0 if it never does. */
export function expiryOf(principal: Principal, { token }: Permissions): number {
  return "expiresAtMs" in principal ? principal.expiresAtMs : (token?.expiresAtMs ?? 0);
}

/** Whether all of the keys are in the ranges of one verb. An empty range counts as its first key. */
export function covers(ranges: readonly KeyRange[], keys: KeySelection): boolean {
  const first = "key" in keys ? keys.key : keys.from;
  const range = rangeReaching(ranges, first);
  if (range === undefined || compareBytes(first, range.from) < 0) return false;
  return "key" in keys || !endsLater(keys, range);
}

/** The first of the ordered ranges that ends after the key. */
export function rangeReaching(ranges: readonly KeyRange[], key: Uint8Array): KeyRange | undefined {
  let [low, high] = [0, ranges.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    const { to } = ranges[middle] as KeyRange;
    if (to === undefined || compareBytes(key, to) < 0) high = middle;
    else low = middle + 1;
  }
  return ranges[low];
}

function endsLater({ to }: KeyRange, than: KeyRange): boolean {
  return than.to !== undefined && (to === undefined || compareBytes(to, than.to) > 0);
}

function keyOf(principal: Principal): string {
  if (principal.kind === "token") return principal.id;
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
      if (hasEtcdUsers(view)) return addUp(view, USER_PREFIXES.password + principal.name, ofPort);
      const namesake = readAuthRecord(state, "user", USER_PREFIXES.password + principal.name);
      if (namesake?.isDisabled === true) return undefined;
      const roles = [...(namesake?.roles ?? []), ...ofPort];
      return addUp(view, USER_PREFIXES.certificate + principal.name, roles);
    }
    case "jwt":
      return addUp(view, USER_PREFIXES.jwt + principal.name, principal.roles);
    default:
      return assertNever(principal);
  }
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

export function readAuthRecord<Table extends AuthTable>(
  reader: PointReader,
  table: Table,
  name: string,
): RecordIn<Table> | undefined {
  const bytes = reader.get(authKey(table, name));
  return bytes === undefined ? undefined : recordIn(table, bytes);
}

export function readRole(reader: PointReader, name: string): RoleRecord | undefined {
  return builtInRole(name) ?? readAuthRecord(reader, "role", name);
}

/** Returns the first stored records with names above `after`, at most `limit`. */
export function listAuthRecords<Table extends AuthTable>(
  reader: StateReader,
  table: Table,
  after: string,
  limit: number,
): readonly RecordIn<Table>[] {
  const range = { from: keyAfter(authKey(table, after)), to: prefixEnd(authKey(table, "")), limit };
  return reader.scan(range).map(({ value }) => recordIn(table, value));
}

function recordIn<Table extends AuthTable>(table: Table, bytes: Uint8Array): RecordIn<Table> {
  const record = AUTH_RECORD.decode(bytes);
  if (record.kind !== table) throw new DecodeError(`a ${record.kind} is stored as a ${table}`);
  return record as RecordIn<Table>;
}
