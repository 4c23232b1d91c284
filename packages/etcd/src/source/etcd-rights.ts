/** Makes our roles and users of those of an etcd, and says where the two would differ. */
import { randomBytes } from "node:crypto";
import { printable } from "@caucus/base";
import {
  type AuthRecord,
  ETCD_USERS,
  type KeyGrant,
  type Right,
  type StoredPassword,
  USER_PREFIXES,
  VERBS,
  validateCommand,
} from "@caucus/kv";
import type { SourceRights } from "@caucus/node";
import { bcryptProblem } from "@caucus/security";
import { ourRoleName, ROOT } from "../services/auth/names.ts";
import { type EtcdPermission, grantOf } from "../services/auth/permissions.ts";
import { emptyRole } from "../services/auth/roles.ts";
import { type EtcdFlags, retentionOf } from "./etcd-flags.ts";

/** Nobody needs it, but scripts for 0.4.0 grant it. */
const LEASES_ROLE = "etcd-leases";
const COMPACTION_ROLE = "etcd-compaction";
/** Unlike `admin`, it can't make users, and so gives a stranger no way to the secret. */
const ANONYMOUS_ROLE = "etcd-anonymous";
const ALL_KEYS: KeyGrant = { verbs: VERBS, from: new Uint8Array(0), to: undefined };
/** For each minor version of etcd 3, the first patch in which only root may compact. */
const STRICT_PATCHES: Readonly<Record<number, number>> = { 4: 42, 5: 28, 6: 9 };

export interface EtcdUser {
  readonly roles: readonly string[];
  /** Empty if it has no password; undefined if that is not known. */
  readonly hash: string | undefined;
}

/** Whom an etcd serves. */
export interface EtcdGuard {
  /** Whether `auth enable` is in force. */
  readonly hasAuth: boolean;
  /** `unnamed`: it demands them, but takes no user from them. A file does not tell. */
  readonly certificates: "none" | "required" | "unnamed" | "unknown";
  /** Undefined for a file. */
  readonly listeners?:
    | {
        readonly hasTls: boolean;
        /** The URLs without TLS. */
        readonly plain: readonly string[];
        readonly flags: EtcdFlags;
      }
    | undefined;
}

export interface EtcdAccess extends EtcdGuard {
  /** With its patch, which a file does not tell. */
  readonly version: string | undefined;
  readonly roles: ReadonlyMap<string, readonly EtcdPermission[]>;
  readonly users: ReadonlyMap<string, EtcdUser>;
}

export interface EtcdRights extends SourceRights, EtcdGuard {
  /** The names that the copied ones have in etcd. */
  readonly roles: readonly string[];
  readonly users: readonly string[];
  /** A role that may use all leases. Undefined if there are no users. */
  readonly leasesRole: string | undefined;
  /** The role for clients without a credential, if etcd may have served those over TLS. */
  readonly anonymousRole?: string | undefined;
  /** Whether etcd lists its members to anybody; undefined if that is not known. */
  readonly isMemberListOpen?: boolean | undefined;
  /** What is not copied, each with the reason. */
  readonly leftBehind: readonly string[];
  /** Where Caucus will serve or refuse other calls than etcd did. */
  readonly differences: readonly string[];
}

/** What does not fit is left out and listed, which only takes rights away. */
export function rightsOf(access: EtcdAccess): EtcdRights {
  const { certificates, hasAuth, listeners } = access;
  const copy = new RecordList();
  const roles = [...access.roles].flatMap(([name, permissions]) => {
    const role = { ...emptyRole(ourRoleName(name)), grants: copy.grantsOf(name, permissions) };
    return name !== ROOT && copy.add(name, role) ? name : [];
  });
  const addRole = (wanted: string, rights: Right[], grants: KeyGrant[] = []): string => {
    let name = wanted;
    while (access.roles.has(name)) name += "-2";
    copy.add(name, { ...emptyRole(name), rights, grants });
    return name;
  };
  const leasesRole = access.users.size > 0 ? addRole(LEASES_ROLE, ["leases:manage"]) : undefined;
  const anonymousRole = mayServeAnybodyByTls(access)
    ? addRole(ANONYMOUS_ROLE, ["metrics", "leases:manage", "history:compact"], [ALL_KEYS])
    : undefined;
  const strict = isStrict(access.version);
  const ofAll = hasAuth && strict === false;
  const compaction = ofAll ? [addRole(COMPACTION_ROLE, ["history:compact"])] : [];
  const known = new Set([ROOT, ...roles]);
  const users = [...access.users].flatMap(([name, { hash, roles: named }]) => {
    const own = named.filter((role) => known.has(role)).map(ourRoleName);
    const user = {
      kind: "user",
      name: USER_PREFIXES.password + name,
      roles: named.includes(ROOT) ? own : [...own, ...compaction],
      isDisabled: false,
      password: copy.passwordOf(name, hash),
    } as const;
    return copy.add(name, user) ? name : [];
  });
  const { leftBehind, records } = copy;
  const isGuarded = hasAuth || certificates !== "none";
  const differences = differencesOf(access);
  return {
    records,
    isGuarded,
    retention: listeners && retentionOf(listeners.flags),
    hasAuth,
    certificates,
    roles,
    users,
    leasesRole,
    anonymousRole,
    listeners,
    isMemberListOpen: strict === undefined ? undefined : !strict,
    leftBehind,
    differences,
  };
}

function mayServeAnybodyByTls({ certificates, hasAuth, listeners }: EtcdGuard): boolean {
  return !hasAuth && listeners?.hasTls !== false && ["none", "unknown"].includes(certificates);
}

class RecordList {
  readonly records: AuthRecord[] = [{ kind: "setting", name: ETCD_USERS }];
  readonly leftBehind: string[] = [];

  add(name: string, record: AuthRecord): boolean {
    const fits = this.#fits(`the ${record.kind} ${JSON.stringify(name)}`, problemOf(record));
    if (fits) this.records.push(record);
    return fits;
  }

  grantsOf(role: string, permissions: readonly EtcdPermission[]): readonly KeyGrant[] {
    return permissions
      .flatMap((each) => grantOf(each) ?? [])
      .filter((grant) => {
        const key = JSON.stringify(Buffer.from(grant.from.subarray(0, 80)).toString());
        const problem = problemOf({ ...emptyRole("role"), grants: [grant] });
        return this.#fits(`the permission of the role ${JSON.stringify(role)} on ${key}`, problem);
      });
  }

  passwordOf(user: string, hash: string | undefined): StoredPassword | undefined {
    if (hash === "") return undefined;
    const problem = hash === undefined ? "the source does not give it out" : bcryptProblem(hash);
    const advice = problem && `${problem}; set it with caucus auth user passwords`;
    const fits = this.#fits(`the password of ${JSON.stringify(user)}`, advice);
    return fits && hash !== undefined ? { id: randomBytes(8).toString("hex"), hash } : undefined;
  }

  #fits(what: string, problem: string | undefined): boolean {
    if (problem !== undefined) this.leftBehind.push(printable(`${what}: ${problem}`));
    return problem === undefined;
  }
}

function problemOf(record: AuthRecord): string | undefined {
  return validateCommand({ kind: "put-auth-record", record });
}

/** Whether this etcd guards compactions, leases and the list of members; undefined if that is not known. */
function isStrict(version: string | undefined): boolean | undefined {
  const [, minor, patch] = /^3\.(\d+)\.(\d+)/.exec(version ?? "")?.map(Number) ?? [];
  if (minor === undefined || patch === undefined) return undefined;
  return minor >= 4 && patch >= (STRICT_PATCHES[minor] ?? 0);
}

function differencesOf(access: EtcdAccess): readonly string[] {
  const { certificates, hasAuth, users, version } = access;
  const strict = isStrict(version);
  return [
    hasAuth &&
      "Calls without a user are refused, also on leases, alarms and the status. /metrics needs the right metrics; scrape --health-addr instead",
    hasAuth &&
      "Every user may ask for the status of a member, and anybody whether authentication is on. Some versions of etcd allow that only to root",
    hasAuth && "Only root may defragment, hash the keys, or change members and alarms",
    hasAuth &&
      strict === undefined &&
      "Only root may compact, as from etcd 3.4.42, 3.5.28 and 3.6.9 on. Give others a role with the right history:compact",
    hasAuth &&
      strict !== true &&
      "A transaction that puts a key needs what a single put needs: to read the previous value, and to write all keys of its lease",
    hasAuth && strict !== false && "Every user may list and renew the leases of the others",
    hasAuth &&
      certificates === "unnamed" &&
      "A certificate counts as the user with its common name, although this etcd lacks --client-cert-auth",
    hasAuth &&
      certificates === "unknown" &&
      "A certificate counts as the user with its common name, even if etcd lacks --client-cert-auth",
    hasAuth &&
      certificates !== "none" &&
      "The JSON gateway takes a certificate with a common name, which etcd refuses there",
    mayServeAnybodyByTls(access) &&
      "With --etcd-anonymous-role, anybody may use all keys and leases, and compact. Snapshots, maintenance and changes of users or members take an admin, and a wrong password or certificate is refused",
    !hasAuth &&
      users.size > 0 &&
      "Authentication is off in etcd, but it has users. With a secret, a client that gives a password has only the roles of its user",
  ].filter((line) => line !== false);
}
