/** E19: compares each way into Caucus, and each call, with what the etcd of an export allows. */
import {
  type AuthRecord,
  type RecordIn,
  type Right,
  type RoleRecord,
  USER_PREFIXES,
  VERBS,
} from "@caucus/kv";
import { ourRoleName, ROOT } from "../services/auth/names.ts";

type User = RecordIn<"user">;

/** The key with which Kubernetes' API servers coordinate their compactions. They speak only gRPC. */
const OF_API_SERVER: Buffer = Buffer.from("compact_rev_key");
const ONLY_FOR_ROOT: readonly (readonly [right: Right, calls: string])[] = [
  ["backup", "saving snapshots"],
  ["cluster:operate", "defragmenting, and changing members or the leader"],
  ["auth:manage", "managing users and roles"],
];

export interface Comparison {
  /** The users and tokens of Caucus. */
  readonly records: readonly AuthRecord[];
  /** Also the built-in ones. */
  readonly roles: readonly RoleRecord[];
  /** The users of the snapshot, by their names in etcd. */
  readonly users: ReadonlyMap<string, User>;
  readonly hasAuth: boolean;
  readonly hasNewRoot: boolean;
  /** Whether the printed command makes etcd demand certificates, and compact. */
  readonly needsCertificates: boolean;
  readonly compacts: boolean;
  readonly nowMs: number;
  isChecked(user: User): boolean;
}

export interface Lockout {
  /** Names who can do less, and the remedy. */
  readonly text: string;
  /** False if the printed commands make up for it. */
  readonly isLoss: boolean;
}

/** Call it only if etcd will refuse somebody. */
export function lockoutsOf(given: Comparison): readonly Lockout[] {
  const { hasAuth, hasNewRoot, needsCertificates } = given;
  const bearers = quoted(bearersOf(given));
  const withPassword = who(
    given,
    (user, name) => user.password !== undefined && !(hasNewRoot && name === ROOT),
  );
  return [
    lockout(
      bearers,
      ", because etcd takes no tokens or JWTs; give each client a user with a password or a certificate, and revoke its token",
    ),
    lockout(
      needsCertificates ? withPassword : "",
      " unless they show a certificate too, because --client-cert-auth demands one of every client",
    ),
    hasAuth ? ofUsers(given) : [],
  ].flat();
}

function ofUsers(given: Comparison): readonly Lockout[] {
  const { compacts, hasNewRoot, users } = given;
  const rolesOf = (user: User) => given.roles.filter(({ name }) => user.roles.includes(name));
  const withRole = (isMeant: (role: RoleRecord) => boolean): string =>
    who(given, (user) => !user.roles.includes(ourRoleName(ROOT)) && rolesOf(user).some(isMeant));
  const isApiServer = (user: User): boolean =>
    rolesOf(user).some(({ grants }) => grants.some(({ from }) => OF_API_SERVER.equals(from)));
  const hasOthers = [...users].some(([name, { roles }]) => name !== ROOT && roles.length > 0);
  return [
    lockout(
      hasNewRoot && !hasOthers ? "every client" : "",
      ", because only root has a role in etcd; create their users first, or export with --without-auth",
    ),
    lockout(
      who(given, (user) => user.password !== undefined && !given.isChecked(user)),
      ", until you set their passwords with etcdctl user passwd",
    ),
    lockout(
      who(given, (user) => user.password === undefined && !isApiServer(user)),
      " from the JSON gateway, which Patroni and APISIX use, because etcd refuses a certificate with a common name there; give such a client a password, and a certificate without a common name",
    ),
    lockout(
      withRole(({ grants }) =>
        grants.some(
          ({ verbs }) =>
            verbs.some((verb) => verb === "write" || verb === "delete" || verb === "lock") &&
            !(verbs.includes("write") && verbs.includes("delete")),
        ),
      ),
      " from changing or locking some keys, because etcd grants that only as write and delete together; give their roles both",
    ),
    lockout(
      withRole(({ rights }) => rights.includes("history:compact")),
      ` from compacting, from etcd 3.4.42, 3.5.28 and 3.6.9 on, where only root may; ${compacts ? "keep the --auto-compaction options below" : "set a limit with caucus kv retention, which etcd then keeps"}`,
      !compacts,
    ),
    ...ONLY_FOR_ROOT.map(([right, calls]) =>
      lockout(
        withRole(({ rights }) => rights.includes(right)),
        ` from ${calls}, which etcd allows only to root; give them the role admin`,
      ),
    ),
  ].flat();
}

/** The users of tokens and JWTs that may use keys. Those of agents and monitors are no clients of etcd. */
function bearersOf({ nowMs, records, roles }: Comparison): readonly string[] {
  const ofKeys = roles
    .filter(({ grants }) => grants.some(({ verbs }) => VERBS.some((verb) => verbs.includes(verb))))
    .map(({ name }) => name);
  const users = new Map(records.filter((one) => one.kind === "user").map((one) => [one.name, one]));
  return records.flatMap((record) => {
    const isToken =
      record.kind === "token" && !record.isInvitation && (record.expiresAtMs || Infinity) > nowMs;
    const isOfJwt = record.kind === "user" && record.name.startsWith(USER_PREFIXES.jwt);
    if (!isToken && !isOfJwt) return [];
    const name = record.kind === "token" ? USER_PREFIXES.token + record.label : record.name;
    const { isDisabled = false, roles: added = [] } = users.get(name) ?? {};
    return !isDisabled && [...record.roles, ...added].some((role) => ofKeys.includes(role))
      ? name
      : [];
  });
}

/** The disabled users whose certificate etcd would take. Call it only if Caucus refuses somebody. */
export function readmitted({ hasAuth, needsCertificates, records }: Comparison): readonly string[] {
  return records.flatMap((record) => {
    if (record.kind !== "user" || !record.isDisabled) return [];
    const prefix = [USER_PREFIXES.password, USER_PREFIXES.certificate].find((one) =>
      record.name.startsWith(one),
    );
    const name = record.name.slice(prefix?.length);
    // etcd reads only the common name of a certificate with a URI, which may be that of any user.
    const hasOtherName = name.includes("://") && needsCertificates;
    return prefix !== undefined && (!hasAuth || name === ROOT || hasOtherName) ? record.name : [];
  });
}

/** Whoever has no role can do nothing in Caucus either. */
function who({ users }: Comparison, isMeant: (user: User, name: string) => boolean): string {
  const meant = [...users].filter(([name, user]) => user.roles.length > 0 && isMeant(user, name));
  return quoted(meant.map(([name]) => name));
}

function quoted(names: readonly string[]): string {
  return Array.from(new Set(names), (name) => JSON.stringify(name)).join(", ");
}

function lockout(names: string, rest: string, isLoss = true): readonly Lockout[] {
  return names === "" ? [] : [{ text: names + rest, isLoss }];
}
