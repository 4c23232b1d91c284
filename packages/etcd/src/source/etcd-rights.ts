/** Makes our roles and users of those of an etcd. etcd does not give out passwords. */
import { printable } from "@caucus/base";
import { type RecordIn, type RoleRecord, USER_PREFIXES, validateCommand } from "@caucus/kv";
import { ourRoleName, ROOT } from "../services/auth/names.ts";
import { type EtcdPermission, grantOf } from "../services/auth/permissions.ts";
import { emptyRole } from "../services/auth/roles.ts";

/** Any user of etcd may use any lease. In Caucus, that takes the right of this role. */
const LEASES_ROLE = "etcd-leases";

export interface EtcdRights {
  /** The roles come first. */
  readonly records: readonly (RoleRecord | RecordIn<"user">)[];
  /** The names that the copied ones have in etcd. */
  readonly roles: readonly string[];
  readonly users: readonly string[];
  /** A role that was added for users who share leases. Undefined if there are no users. */
  readonly leasesRole: string | undefined;
  /** What is not copied, each with the reason. */
  readonly leftBehind: readonly string[];
}

/** Leaving a role out only takes rights away, so it does not keep the keys from moving. */
export function rightsOf(
  ofRoles: ReadonlyMap<string, readonly EtcdPermission[]>,
  ofUsers: ReadonlyMap<string, readonly string[]>,
): EtcdRights {
  const [records, leftBehind]: [EtcdRights["records"][number][], string[]] = [[], []];
  const add = (name: string, record: (typeof records)[number]): boolean => {
    const problem = validateCommand({ kind: "put-auth-record", record });
    if (problem === undefined) records.push(record);
    else leftBehind.push(printable(`the ${record.kind} ${JSON.stringify(name)}: ${problem}`));
    return problem === undefined;
  };
  const roles = [...ofRoles].flatMap(([name, permissions]) => {
    const grants = permissions.flatMap((each) => grantOf(each) ?? []);
    return name !== ROOT && add(name, { ...emptyRole(ourRoleName(name)), grants }) ? name : [];
  });
  let leasesRole = LEASES_ROLE;
  while (ofRoles.has(leasesRole)) leasesRole += "-2";
  if (ofUsers.size > 0) records.push({ ...emptyRole(leasesRole), rights: ["leases:manage"] });
  const known = new Set([ROOT, ...roles]);
  const users = [...ofUsers].flatMap(([name, named]) => {
    const user = {
      kind: "user",
      name: USER_PREFIXES.password + name,
      roles: named.filter((role) => known.has(role)).map(ourRoleName),
      isDisabled: false,
    } as const;
    return add(name, user) ? name : [];
  });
  return {
    records,
    roles,
    users,
    leasesRole: ofUsers.size > 0 ? leasesRole : undefined,
    leftBehind,
  };
}
