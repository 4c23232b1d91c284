/** E12: the calls of the Auth service on users. */
import { type RecordIn, USER_PREFIXES } from "@caucus/kv";
import { type CallContext, type Method, plain, unary } from "../../calls/method.ts";
import { etcdError, Status } from "../../calls/status.ts";
import { Auth } from "../../generated/rpc_pb.ts";
import type { ServiceParts } from "../service-parts.ts";
import { AuthTables, changing } from "./auth-tables.ts";
import { etcdRoleName, ourRoleName, ROOT } from "./names.ts";

export function userMethods(parts: ServiceParts): Method[] {
  const tables = new AuthTables(parts);
  return [...readingMethods(tables), ...accountMethods(tables, parts), ...grantingMethods(tables)];
}

function readingMethods(tables: AuthTables): Method[] {
  const { userGet, userList } = Auth.method;
  return [
    unary(userGet, plain("credential", "auth/user/get"), async ({ name }, call) => {
      const own = [tables.ourUserName(name), USER_PREFIXES.certificate + name];
      const header = await tables.beforeReading(call, ({ user }) => own.includes(user));
      return { header, roles: tables.user(name).roles.map(etcdRoleName).sort() };
    }),
    unary(userList, plain("credential", "auth/user/list"), async (_none, call) => {
      const header = await tables.beforeReading(call);
      return { header, users: tables.userNames() };
    }),
  ];
}

function accountMethods(tables: AuthTables, { server }: ServiceParts): Method[] {
  const { userAdd, userChangePassword, userDelete } = Auth.method;
  /** No client of etcd signs in with an empty password, so that counts as none. */
  const hashed = async (
    name: string,
    password: string,
    { exchange }: CallContext,
  ): Promise<RecordIn<"user">["password"]> => {
    if (password === "") return undefined;
    if (tables.ourUserName(name) !== name) return server.passwords?.hash(exchange.socket, password);
    const prefixes = Object.values(USER_PREFIXES).join(" ");
    throw new Status(
      "invalidArgument",
      `caucus: the name of a user with a password must not begin with one of ${prefixes}`,
    );
  };
  return [
    unary(userAdd, changing("user/add"), async (request, call) => {
      if (request.name === "") throw etcdError("user name is empty");
      const name = tables.ourUserName(request.name);
      const text = request.options?.noPassword ? "" : request.password;
      const password = await hashed(request.name, text, call);
      return tables.change(call, () => {
        if (tables.access.read("user", name)) throw etcdError("user name already exists");
        return { puts: [{ kind: "user", name, roles: [], isDisabled: false, password }] };
      });
    }),
    unary(userChangePassword, changing("user/changepw"), async (request, call) => {
      if (request.hashedPassword !== "")
        throw new Status("invalidArgument", "caucus: give password, and not hashedPassword");
      const password = await hashed(request.name, request.password, call);
      return tables.change(call, () => ({ puts: [{ ...tables.user(request.name), password }] }));
    }),
    unary(userDelete, changing("user/delete"), ({ name }, call) =>
      tables.change(call, () => {
        if (name === ROOT) throw etcdError("invalid auth management");
        const user = tables.user(name);
        // The record is all that keeps the tokens and certificates of this user out.
        if (user.isDisabled)
          throw new Status(
            "failedPrecondition",
            "caucus: this would let a disabled user in again; run `caucus auth user set USER --enabled` first, or `caucus auth user delete USER` to remove only its roles and password",
          );
        return { deletions: [{ table: "user", name: user.name }] };
      }),
    ),
  ];
}

function grantingMethods(tables: AuthTables): Method[] {
  const { userGrantRole, userRevokeRole } = Auth.method;
  return [
    unary(userGrantRole, changing("user/grant"), (request, call) =>
      tables.change(call, () => {
        const user = tables.user(request.user);
        const roles = [...new Set([...user.roles, tables.role(request.role).name])];
        return { puts: [{ ...user, roles }] };
      }),
    ),
    unary(userRevokeRole, changing("user/revoke"), ({ name, role }, call) =>
      tables.change(call, () => {
        if (name === ROOT && role === ROOT) throw etcdError("invalid auth management");
        const user = tables.user(name);
        const roles = user.roles.filter((each) => each !== ourRoleName(role));
        if (roles.length === user.roles.length) throw etcdError("role is not granted to the user");
        return { puts: [{ ...user, roles }] };
      }),
    ),
  ];
}
