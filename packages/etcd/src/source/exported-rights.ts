/** E16: makes the users and roles of an etcd of ours. What etcd can't express is left out, never widened. */

import { create, toBinary } from "@bufbuild/protobuf";
import {
  AUTH_RECORDS_MAX,
  BUILT_IN_ROLES,
  compareBytes,
  ETCD_USERS,
  listAuthRecords,
  type RecordIn,
  type RoleRecord,
  type StateReader,
  USER_PREFIXES,
} from "@caucus/kv";
import { bcryptProblem, hashForEtcd } from "@caucus/security";
import { StoredRoleSchema, StoredUserSchema } from "../generated/database_pb.ts";
import { etcdRoleName, ourRoleName, ROOT } from "../services/auth/names.ts";
import { NO_BOUND, permissionsIn } from "../services/auth/permissions.ts";
import type { Row } from "./bolt-pages.ts";
import type { LeftBehind } from "./left-behind.ts";
import { type Comparison, type Lockout, lockoutsOf, readmitted } from "./lockouts.ts";

type User = RecordIn<"user">;

export interface ExportedRights {
  readonly users: readonly Row[];
  readonly roles: readonly Row[];
  /** Whether somebody could manage this etcd with authentication on. */
  readonly canRootSignIn: boolean;
  /** Whether etcd must demand certificates: of users without a password, or as its only guard. */
  readonly needsCertificates: boolean;
  readonly lockouts: readonly Lockout[];
  /** The disabled users who could get into this etcd. */
  readonly readmitted: readonly string[];
}

export interface RightsOptions extends Pick<Comparison, "compacts" | "hasAuth" | "nowMs"> {
  /** With it, root is a user with that password and the role root, whatever it was. */
  readonly rootPassword: string | undefined;
  readonly wasSecured: boolean;
}

export function exportedRights(
  state: StateReader,
  options: RightsOptions,
  left: LeftBehind,
): ExportedRights {
  const { hasAuth, rootPassword, wasSecured } = options;
  const all = listAuthRecords(state, "user", "", AUTH_RECORDS_MAX);
  const settings = listAuthRecords(state, "setting", "", AUTH_RECORDS_MAX);
  const hasEtcdUsers = settings.some(({ name }) => name === ETCD_USERS);
  const unfit: string[] = [];
  const users = usersOf(all, hasEtcdUsers, left, unfit);
  if (rootPassword !== undefined) {
    const roles = [...new Set([ourRoleName(ROOT), ...(users.get(ROOT)?.roles ?? [])])];
    const password = { id: "", hash: hashForEtcd(rootPassword) };
    users.set(ROOT, { kind: "user", name: ROOT, roles, isDisabled: false, password });
  }
  const granted = new Set([
    ourRoleName(ROOT),
    ...[...users.values()].flatMap(({ roles }) => roles),
  ]);
  const stored = listAuthRecords(state, "role", "", AUTH_RECORDS_MAX);
  const roles = [...BUILT_IN_ROLES.filter(({ name }) => granted.has(name)), ...stored];
  const known = new Set(roles.map(({ name }) => name));
  const root = users.get(ROOT);
  const needsCertificates = hasAuth
    ? [...users.values()].some((user) => user.password === undefined && user.roles.length > 0)
    : wasSecured;
  const comparison: Comparison = {
    ...options,
    records: [...all, ...listAuthRecords(state, "token", "", AUTH_RECORDS_MAX)],
    roles: [...BUILT_IN_ROLES, ...stored],
    users,
    hasNewRoot: rootPassword !== undefined,
    needsCertificates,
    isChecked: (user) => hashOf(user) !== "",
  };
  const isGuarded = hasAuth || wasSecured;
  return {
    needsCertificates,
    lockouts: [
      ...(hasAuth ? unfit.map((text) => ({ text, isLoss: true })) : []),
      ...(isGuarded ? lockoutsOf(comparison) : []),
    ],
    readmitted: isGuarded ? readmitted(comparison) : [],
    users: inOrder(Array.from(users, ([name, user]) => userRow(name, user, known))),
    roles: inOrder(roles.map((role) => roleRow(role, left))),
    canRootSignIn: root?.roles.includes(ourRoleName(ROOT)) === true && hashOf(root) !== "",
  };
}

/** By their names in etcd. `lockouts` gets those who have no user there. */
function usersOf(
  all: readonly User[],
  hasEtcdUsers: boolean,
  left: LeftBehind,
  lockouts: string[],
): Map<string, User> {
  const disabled = new Set(all.filter(({ isDisabled }) => isDisabled).map(({ name }) => name));
  const users = new Map<string, User>();
  const others = all.filter(({ name }) => !name.startsWith(USER_PREFIXES.password));
  for (const user of all.filter(({ name }) => name.startsWith(USER_PREFIXES.password))) {
    const name = user.name.slice(USER_PREFIXES.password.length);
    if (user.isDisabled) left.name("users that are disabled", name);
    else if (!disabled.has(USER_PREFIXES.certificate + name)) users.set(name, user);
    else if (user.password !== undefined)
      lockouts.push(
        `${user.name}, because etcd would take the disabled certificate of that name for it`,
      );
  }
  for (const user of others) {
    const name = user.name.slice(USER_PREFIXES.certificate.length);
    const counts =
      !hasEtcdUsers && !user.isDisabled && !disabled.has(USER_PREFIXES.password + name);
    const isInUse =
      counts && user.name.startsWith(USER_PREFIXES.certificate) && user.roles.length > 0;
    const obstacle = isInUse ? addCertificate(users, name, user) : undefined;
    if (obstacle !== undefined)
      lockouts.push(`the certificate of ${user.name}, because ${obstacle}`);
    if (!isInUse || obstacle !== undefined)
      left.name("users of tokens, JWTs and certificates", user.name);
  }
  return users;
}

/** etcd takes a certificate for the user with its common name. Returns why this one can't be such a user. */
function addCertificate(users: Map<string, User>, name: string, user: User): string | undefined {
  const namesake = users.get(name);
  const roles = [...new Set([...(namesake?.roles ?? []), ...user.roles])];
  if (name.includes("://"))
    return "etcd reads only the common name; give the same roles to user:COMMON-NAME";
  // Those who know that user's password, or root's new one, must gain nothing.
  const isShared = name === ROOT || namesake?.password !== undefined;
  if (isShared && roles.length > (namesake?.roles.length ?? 0))
    return `it would share its roles with the password of that name; give them to user:${name}`;
  users.set(name, { ...(namesake ?? user), roles });
  return undefined;
}

/** Empty if etcd can't check it. No password matches an empty hash. */
function hashOf({ password }: User): string {
  return password !== undefined && bcryptProblem(password.hash) === undefined ? password.hash : "";
}

function userRow(name: string, user: User, known: ReadonlySet<string>): Row {
  const noPassword = user.password === undefined;
  // etcd finds a user's role root by binary search.
  const roles = user.roles
    .filter((role) => known.has(role))
    .map(etcdRoleName)
    .sort((a, b) => Buffer.from(a).compare(Buffer.from(b)));
  const [key, password] = [Buffer.from(name), Buffer.from(hashOf(user))];
  const stored = create(StoredUserSchema, { name: key, password, roles, options: { noPassword } });
  return { key, value: toBinary(StoredUserSchema, stored) };
}

function roleRow({ grants, limits, name: ours, rights }: RoleRecord, left: LeftBehind): Row {
  const name = etcdRoleName(ours);
  const lacksVerbs = grants.some(({ verbs }) =>
    verbs.some((verb) => verb !== "read" && !(verbs.includes("write") && verbs.includes("delete"))),
  );
  if (name !== ROOT && lacksVerbs)
    left.name("grants of roles other than read, and write together with delete", name);
  if (name !== ROOT && rights.length > 0) left.name("rights of roles apart from keys", name);
  if (Object.values(limits).some((limit) => limit > 0)) left.name("limits of roles", name);
  // A range that ends at the lowest key is empty here, but not in etcd.
  const filled = grants.filter(({ to }) => to === undefined || compareBytes(to, NO_BOUND) > 0);
  const key = Buffer.from(name);
  const stored = create(StoredRoleSchema, { name: key, permissions: permissionsIn(filled) });
  return { key, value: toBinary(StoredRoleSchema, stored) };
}

function inOrder(rows: Row[]): Row[] {
  return rows.sort((a, b) => compareBytes(a.key, b.key));
}
