/** E12: the calls of the Auth service on roles. */
import { limitsBy, OPERATIONS_MAX, type RoleRecord } from "@caucus/kv";
import { type Method, plain, unary } from "../../calls/method.ts";
import { etcdError } from "../../calls/status.ts";
import { Auth } from "../../generated/rpc_pb.ts";
import type { ServiceParts } from "../service-parts.ts";
import { AuthTables, changing } from "./auth-tables.ts";
import { etcdRoleName, ourRoleName, ROOT } from "./names.ts";
import { grantOf, permissionsIn, withoutPermission } from "./permissions.ts";

export function emptyRole(name: string): RoleRecord {
  return { kind: "role", name, grants: [], rights: [], limits: limitsBy(() => 0) };
}

export function roleMethods(parts: ServiceParts): Method[] {
  const tables = new AuthTables(parts);
  return [readingMethods, existenceMethods, permissionMethods].flatMap((of) => of(tables));
}

function readingMethods(tables: AuthTables): Method[] {
  const { roleGet, roleList } = Auth.method;
  return [
    unary(roleGet, plain("credential", "auth/role/get"), async ({ role }, call) => {
      const header = await tables.beforeReading(call, ({ roles }) =>
        roles.includes(ourRoleName(role)),
      );
      return { header, perm: permissionsIn(tables.role(role).grants) };
    }),
    unary(roleList, plain("credential", "auth/role/list"), async (_none, call) => {
      const header = await tables.beforeReading(call);
      const stored = tables.all("role").map(({ name }) => etcdRoleName(name));
      return { header, roles: tables.isOff ? [] : [ROOT, ...stored].sort() };
    }),
  ];
}

function existenceMethods(tables: AuthTables): Method[] {
  const { roleAdd, roleDelete } = Auth.method;
  return [
    unary(roleAdd, changing("role/add"), ({ name }, call) =>
      tables.change(call, () => {
        if (name === "") throw etcdError("role name is empty");
        // The role root is always there, but scripts add it, and stop at the first error.
        if (name === ROOT) return {};
        if (tables.access.read("role", ourRoleName(name)))
          throw etcdError("role name already exists");
        return { puts: [emptyRole(ourRoleName(name))] };
      }),
    ),
    unary(roleDelete, changing("role/delete"), async ({ role }, call) => {
      // As in etcd, its users lose the role. If they are too many for one entry, the role goes last.
      for (let isLast = false; ; ) {
        const answer = await tables.change(call, () => {
          if (role === ROOT) throw etcdError("invalid auth management");
          const { name } = tables.role(role);
          const users = tables.all("user").filter(({ roles }) => roles.includes(name));
          isLast = users.length < OPERATIONS_MAX;
          const puts = users
            .slice(0, OPERATIONS_MAX)
            .map((user) => ({ ...user, roles: user.roles.filter((each) => each !== name) }));
          return { puts, deletions: isLast ? [{ table: "role", name }] : [] };
        });
        if (isLast) return answer;
      }
    }),
  ];
}

function permissionMethods(tables: AuthTables): Method[] {
  const { roleGrantPermission, roleRevokePermission } = Auth.method;
  return [
    unary(roleGrantPermission, changing("role/grant"), ({ name, perm }, call) =>
      tables.change(call, () => {
        if (perm === undefined) throw etcdError("permission not given");
        const [role, grant] = [tables.role(name), grantOf(perm)];
        if (grant === undefined) throw etcdError("invalid auth management");
        if (name === ROOT) return {};
        const others = withoutPermission(role.grants, perm) ?? role.grants;
        return { puts: [{ ...role, grants: [...others, grant] }] };
      }),
    ),
    unary(roleRevokePermission, changing("role/revoke"), (request, call) =>
      tables.change(call, () => {
        const role = tables.role(request.role);
        const grants = withoutPermission(role.grants, request);
        if (grants === undefined || request.role === ROOT)
          throw etcdError("permission is not granted to the role");
        return { puts: [{ ...role, grants }] };
      }),
    ),
  ];
}
