/** The routes for tokens, roles and users. */
import {
  canSchema,
  createTokenSchema,
  deleteRoleSchema,
  deleteUserSchema,
  type FromSchema,
  getAuthSettingsSchema,
  LIST_LIMIT_DEFAULT,
  listRolesSchema,
  listTokensSchema,
  listUsersSchema,
  patchRoleSchema,
  patchUserSchema,
  putAuthSettingsSchema,
  putRoleSchema,
  putUserSchema,
  revokeTokenSchema,
  whoamiSchema,
} from "@caucus/api";
import { CaucusError, compareTexts } from "@caucus/base";
import {
  type AccessControl,
  type AuthRecord,
  type AuthTable,
  BUILT_IN_ROLES,
  ETCD_USERS,
  expiryOf,
  onKeys,
  type RecordIn,
  type RequiredPermission,
  RIGHTS,
  type TokenRecord,
  toHave,
  USER_PREFIXES,
} from "@caucus/node";
import { createToken } from "@caucus/security";
import { changeAuth, type Server } from "@caucus/server";
import { invalid, plain, quote } from "@caucus/server/http";
import type { FastifyRequest } from "fastify";
import type { HttpServerConfig } from "../../options.ts";
import type { RouteContext } from "../../route-context.ts";
import type { TypedApp } from "../../schemas/schema-types.ts";
import { namedRange, rangeBody, roleBody, roleRecord, tokenBody } from "./auth-bodies.ts";
import { canHavePassword } from "./passwords.ts";

const TOKEN_TTL_MS: number = 90 * 86_400_000;
const ROLES_WITHOUT_EFFECT =
  "roles of a cert: user would have no effect: the cluster follows etcd's rules, as after an import, so a certificate is the user of its common name. Give the roles to user:COMMON-NAME";

type AuthRequest = Pick<FastifyRequest, "caller" | "context"> & {
  readonly query: FromSchema<typeof listTokensSchema.querystring>;
};

export function registerAuthRoutes(app: TypedApp, { config, server }: RouteContext): void {
  const tables = new AuthTables(config);
  registerQuestions(app, server);
  registerTokens(app, tables);
  registerRolesAndUsers(app, tables);
  registerSettings(app, tables);
}

function registerQuestions(app: TypedApp, { waits }: Server): void {
  const access = "credential";
  app.get(
    "/api/auth/whoami",
    { access, kind: "auth", schema: whoamiSchema },
    async ({ caller }) => {
      const nobody = { user: null, roles: [], token_id: null, expires_at_ms: null, readable: null };
      await waits
        .whileLed(undefined, {}, () => caller.checkAnew([]))
        .catch((thrown: unknown) => {
          // H254: whom a node serves without a quorum must also be able to sign in to it.
          if (!RIGHTS.some((right) => caller.hasAtOnce([toHave(right)]))) throw thrown;
        });
      const { permissions, principal } = caller;
      if (permissions === undefined || principal === undefined) return nobody;
      const { roles, token, user } = permissions;
      return {
        user,
        roles,
        token_id: token?.name ?? null,
        expires_at_ms: caller.acceptedUntilMs ?? (expiryOf(principal, permissions) || null),
        readable: permissions.ranges.read.map(rangeBody),
        rights: RIGHTS.filter((right) => caller.denial([toHave(right)]) === undefined),
      };
    },
  );
  const can = { access, kind: "auth", config: { relayed: "json" }, schema: canSchema } as const;
  app.post("/api/auth/can", can, async ({ body, caller }) => {
    const demands = [demandOf(body)];
    if (caller.hasAtOnce(demands)) return { allowed: true, reason: null };
    await caller.checkAnew([]);
    const reason = caller.denial(demands)?.message ?? null;
    return { allowed: reason === null, reason };
  });
}

function demandOf({ right, verb, ...keys }: FromSchema<typeof canSchema.body>): RequiredPermission {
  if (verb !== undefined && right === undefined) return onKeys(verb, namedRange(keys, "the body"));
  if (right !== undefined && verb === undefined && Object.keys(keys).length === 0)
    return toHave(right);
  throw invalid("the body must have either right, or verb with key, prefix or from");
}

function registerTokens(app: TypedApp, tables: AuthTables): void {
  const access = "auth:manage";
  app.post("/api/auth/tokens", plain(access, createTokenSchema), async (request, reply) => {
    const { name: label, roles, ttl_ms: ttlMs = TOKEN_TTL_MS } = request.body;
    const { hash, id, text } = createToken();
    const createdAtMs = tables.control().dateMs();
    const record: TokenRecord = {
      kind: "token",
      name: id,
      label,
      hash,
      roles,
      isInvitation: false,
      createdAtMs,
      expiresAtMs: ttlMs === null ? 0 : createdAtMs + ttlMs,
      usedAtMs: 0,
    };
    await tables.put(request, record);
    reply.header("cache-control", "no-store");
    return { token: text, ...tokenBody(record) };
  });
  app.get("/api/auth/tokens", plain(access, listTokensSchema), async (request) => {
    const { more, records } = await tables.page(request, "token");
    return { tokens: records.map(tokenBody), more };
  });
  app.delete("/api/auth/tokens/:id", plain(access, revokeTokenSchema), (request) =>
    tables.delete(request, "token", request.params.id),
  );
}

function registerRolesAndUsers(app: TypedApp, tables: AuthTables): void {
  const access = "auth:manage";
  app.put("/api/auth/roles/:name", plain(access, putRoleSchema), (request) =>
    tables.put(request, roleRecord(request.params.name, request.body)),
  );
  app.patch("/api/auth/roles/:name", plain(access, patchRoleSchema), async (request) => {
    const { body, caller, context, params } = request;
    const control = tables.control();
    const revision = await changeAuth(control, caller, context.options, () => ({
      puts: [roleRecord(params.name, body, control.read("role", params.name))],
    }));
    return { revision };
  });
  app.get("/api/auth/roles", plain(access, listRolesSchema), async (request) => {
    const { more, records } = await tables.page(request, "role", BUILT_IN_ROLES);
    return { roles: records.map(roleBody), more };
  });
  app.delete("/api/auth/roles/:name", plain(access, deleteRoleSchema), (request) =>
    tables.delete(request, "role", request.params.name),
  );
  app.put("/api/auth/users/:name", plain(access, putUserSchema), (request) =>
    setUser(tables, request, request.params.name, request.body),
  );
  app.patch("/api/auth/users/:name", plain(access, patchUserSchema), (request) =>
    setUser(tables, request, request.params.name, request.body),
  );
  app.get("/api/auth/users", plain(access, listUsersSchema), async (request) => {
    const { more, records } = await tables.page(request, "user");
    const users = records.map(({ isDisabled, name, password, roles }) => ({
      name,
      roles,
      is_disabled: isDisabled,
      has_password: canHavePassword(name) ? password !== undefined : undefined,
    }));
    return { users, more };
  });
  app.delete("/api/auth/users/:name", plain(access, deleteUserSchema), (request) => {
    const { name } = request.params;
    return tables.changeUser(request, name, (before) => {
      if (before === undefined) throw notFound("user", name);
      // The record is all that keeps the tokens, JWTs and certificates of this user out.
      return before.isDisabled ? { kind: "user", name, roles: [], isDisabled: true } : undefined;
    });
  });
}

async function setUser(
  tables: AuthTables,
  request: AuthRequest,
  name: string,
  body: FromSchema<typeof putUserSchema.body>,
): Promise<FromSchema<(typeof putUserSchema.response)[200]>> {
  let wasKnown = false;
  const receipt = await tables.changeUser(request, name, (before, { hasEtcdUsers }) => {
    if (hasEtcdUsers && body.roles?.length && name.startsWith(USER_PREFIXES.certificate))
      throw new CaucusError("conflict", ROLES_WITHOUT_EFFECT, { outcome: "not_applied" });
    const { isDisabled = false, password, roles = [] } = before ?? {};
    // Whoever sends this to take the roles away must not be told that it has worked.
    if ((body.roles ?? body.is_disabled) === undefined && roles.length > 0)
      throw invalid(`${quote(name)} has roles, so name roles or is_disabled; roles: [] takes them`);
    wasKnown = before !== undefined && (!isDisabled || roles.length > 0 || password !== undefined);
    return {
      kind: "user",
      name,
      roles: body.roles ?? roles,
      isDisabled: body.is_disabled ?? isDisabled,
      password,
    };
  });
  return { ...receipt, was_known: wasKnown };
}

function registerSettings(app: TypedApp, tables: AuthTables): void {
  const access = "auth:manage";
  app.get("/api/auth/settings", plain(access, getAuthSettingsSchema), async (request) => ({
    etcd_users: (await tables.page(request, "setting")).records.length > 0,
  }));
  app.put("/api/auth/settings", plain(access, putAuthSettingsSchema), async (request) => {
    const { body, caller, context } = request;
    if (body.etcd_users) return tables.put(request, { kind: "setting", name: ETCD_USERS });
    tables.control();
    const command = { kind: "delete-auth-record", table: "setting", name: ETCD_USERS } as const;
    const { result } = await caller.keyValues.write(command, context.options);
    return { revision: result.revision };
  });
}

function notFound(table: AuthTable, name: string): CaucusError {
  const message = `there is no ${table} ${quote(name)}`;
  return new CaucusError("not_found", message, { outcome: "not_applied" });
}

/** What tokens, roles and users have in common. */
class AuthTables {
  readonly #config: HttpServerConfig;

  constructor(config: HttpServerConfig) {
    this.#config = config;
  }

  /** @throws CaucusError `conflict` on a node without a secret */
  control(): AccessControl {
    const { access, security } = this.#config;
    if (access !== undefined && security !== undefined) return access;
    const message =
      "tokens, roles and users need a cluster with a secret: run caucus secret create, and start the nodes with --secret-file";
    throw new CaucusError("conflict", message, { outcome: "not_applied" });
  }

  async put({ caller, context }: AuthRequest, record: AuthRecord): Promise<{ revision: number }> {
    this.control();
    const command = { kind: "put-auth-record", record } as const;
    const { result } = await caller.keyValues.write(command, context.options);
    return { revision: result.revision };
  }

  async delete(
    { caller, context }: AuthRequest,
    table: AuthTable,
    name: string,
  ): Promise<{ revision: number }> {
    this.control();
    const command = { kind: "delete-auth-record", table, name } as const;
    const { result } = await caller.keyValues.write(command, context.options);
    if (result.kind === "done" && result.count === 1) return { revision: result.revision };
    throw notFound(table, name);
  }

  /** `plan` returns the new record, or undefined for none. It is called again if users or roles change meanwhile. */
  async changeUser(
    { caller, context }: AuthRequest,
    name: string,
    plan: (
      before: RecordIn<"user"> | undefined,
      control: AccessControl,
    ) => RecordIn<"user"> | undefined,
  ): Promise<{ revision: number; is_disabled: boolean }> {
    const control = this.control();
    let after: RecordIn<"user"> | undefined;
    const revision = await changeAuth(control, caller, context.options, () => {
      after = plan(control.read("user", name), control);
      return after ? { puts: [after] } : { deletions: [{ table: "user", name }] };
    });
    return { revision, is_disabled: after?.isDisabled === true };
  }

  /** `builtIn` are listed among the stored records. */
  async page<Table extends AuthTable>(
    { caller, context, query }: AuthRequest,
    table: Table,
    builtIn: readonly RecordIn<Table>[] = [],
  ): Promise<{ readonly records: readonly RecordIn<Table>[]; readonly more: boolean }> {
    const [control, limit, after] = [
      this.control(),
      Number(query.limit ?? LIST_LIMIT_DEFAULT),
      query.after ?? "",
    ];
    // A linearizable read, after which this node is up to date.
    await caller.keyValues.history(context.options);
    const found = [
      ...control.list(table, after, limit + 1),
      ...builtIn.filter(({ name }) => name > after),
    ];
    if (builtIn.length > 0) found.sort((a, b) => compareTexts(a.name, b.name));
    return { records: found.slice(0, limit), more: found.length > limit };
  }
}
