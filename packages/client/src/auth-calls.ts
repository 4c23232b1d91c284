/** Who may do what: tokens, roles, users and quotas. */
import { apiJson, CaucusError, type Partially } from "@caucus/base";
import {
  type AccessDecision,
  type AuthReceipt,
  type CreatedToken,
  type GrantView,
  type Identity,
  type QuotaView,
  type RoleView,
  readAccessDecision,
  readAuthReceipt,
  readCreatedToken,
  readIdentity,
  readQuotaView,
  readRoleView,
  readSignIn,
  readStoredAuditHead,
  readTokenView,
  readUserReceipt,
  readUserView,
  type StoredAuditHead,
  type TokenView,
  type UserReceipt,
  type UserView,
} from "./answers/auth-answers.ts";
import { boolean, fieldOf, listOf, objectOf, type Read } from "./answers/json.ts";
import { type CallOptions, checkNumber } from "./client-config.ts";
import { requireLossless } from "./requests/lossless.ts";
import { type RequestLoop, stateRequest } from "./requests/request-loop.ts";
import { pathSegment } from "./transport/transport.ts";

/** One of `key`, `prefix` and `from`. */
type SomeKeys = Partially<Omit<GrantView, "allow">>;

export type AccessQuestion =
  | { readonly right: RoleView["rights"][number] }
  | (SomeKeys & { readonly verb: GrantView["allow"][number] });

export interface TokenRequest extends Pick<TokenView, "name" | "roles"> {
  /** From 1,000. Default 90 days. */
  readonly ttlMs?: number | "never" | undefined;
}

export interface RoleContent {
  readonly grants?: readonly (SomeKeys & Pick<GrantView, "allow">)[];
  readonly rights?: RoleView["rights"];
  readonly limits?: Partially<RoleView["limits"]>;
}

export type QuotaLimits = Partially<Pick<QuotaView, "bytesMax" | "keysMax">>;

/** Tokens, roles and users need the right `auth:manage`, and setting quotas `cluster:operate`. Lists are complete. */
export interface AuthCalls {
  whoami(options?: CallOptions): Promise<Identity>;
  /** Whether this client may do something, without doing it. */
  can(question: AccessQuestion, options?: CallOptions): Promise<AccessDecision>;
  /** The only time that the token is shown. It works on every node at once. */
  createToken(wanted: TokenRequest, options?: CallOptions): Promise<CreatedToken>;
  listTokens(options?: CallOptions): Promise<readonly TokenView[]>;
  revokeToken(id: string, options?: CallOptions): Promise<AuthReceipt>;
  /** Creates or replaces the role. */
  setRole(name: string, role: RoleContent, options?: CallOptions): Promise<AuthReceipt>;
  /** Changes only the lists and limits that `changes` names. Creates the role if there is none. */
  updateRole(name: string, changes: RoleContent, options?: CallOptions): Promise<AuthReceipt>;
  listRoles(options?: CallOptions): Promise<readonly RoleView[]>;
  deleteRole(name: string, options?: CallOptions): Promise<AuthReceipt>;
  /**
   * Gives `user:NAME`, `token:NAME`, `jwt:SUBJECT` or `cert:NAME` further roles, or locks it out until
   * `isDisabled: false`. What `user` leaves out stays.
   */
  setUser(
    name: string,
    user: Partially<Omit<UserView, "name">>,
    options?: CallOptions,
  ): Promise<UserReceipt>;
  /** For a `user:NAME` that exists. Null removes its password. Needs TLS, and a member. */
  setPassword(name: string, password: string | null, options?: CallOptions): Promise<AuthReceipt>;
  /** Resolves with a token for `createClient`, by default for 5 minutes. `name` is without `user:`. */
  signIn(
    user: { readonly name: string; readonly password: string; readonly ttlMs?: number | undefined },
    options?: CallOptions,
  ): Promise<{ readonly token: string; readonly expiresAtMs: number }>;
  listUsers(options?: CallOptions): Promise<readonly UserView[]>;
  deleteUser(name: string, options?: CallOptions): Promise<UserReceipt>;
  /** Without limits, removes the quota. Resolves with all quotas. */
  setQuota(
    prefix: string,
    limits: QuotaLimits,
    options?: CallOptions,
  ): Promise<readonly QuotaView[]>;
  /** Changes only the limits that it names; 0 lifts one. Resolves with all quotas. */
  updateQuota(
    prefix: string,
    limits: QuotaLimits,
    options?: CallOptions,
  ): Promise<readonly QuotaView[]>;
  listQuotas(options?: CallOptions): Promise<readonly QuotaView[]>;
  /** The last line of each member's audit log that the cluster knows of. */
  auditHeads(options?: CallOptions): Promise<readonly StoredAuditHead[]>;
}

const LOSSY_GRANTS =
  "the role has grants that JSON can't hold, and a node of 0.10.0 can only replace it whole; name its grants too, or upgrade the node";

type Collection = "tokens" | "roles" | "users";

const readQuotas: Read<readonly QuotaView[]> = (json) =>
  listOf(readQuotaView)(fieldOf(json, "quotas"), "quotas");
const readHeads: Read<readonly StoredAuditHead[]> = (json) =>
  listOf(readStoredAuditHead)(fieldOf(json, "heads"), "heads");

export function authOf(loop: RequestLoop): AuthCalls {
  return {
    ...updatesOf(loop),
    whoami: (call) =>
      loop.run(
        { safety: "read", method: "GET", path: "/api/auth/whoami", read: readIdentity },
        call,
      ),
    can: (body, call) =>
      loop.run(
        { safety: "read", method: "POST", path: "/api/auth/can", body, read: readAccessDecision },
        call,
      ),
    async createToken({ name, roles, ttlMs }, call) {
      // JSON would turn NaN into null, which means never.
      if (ttlMs !== undefined && ttlMs !== "never")
        checkNumber("ttlMs", ttlMs, { min: 1_000, unit: "ms" });
      const body = { name, roles, ttl_ms: ttlMs === "never" ? null : ttlMs };
      return await loop.run(
        stateRequest("write", "POST /api/auth/tokens", readCreatedToken, { body }),
        call,
      );
    },
    listTokens: (call) => listAll(loop, "tokens", readTokenView, call),
    // If this is given a whole token, only its id goes into the URL.
    revokeToken: (id, call) =>
      change(loop, readAuthReceipt, "tokens", /^caucus_([^_]+)_/.exec(id)?.[1] ?? id, call),
    setRole: (name, role, call) => change(loop, readAuthReceipt, "roles", name, call, { ...role }),
    listRoles: (call) => listAll(loop, "roles", readRoleView, call),
    deleteRole: (name, call) => change(loop, readAuthReceipt, "roles", name, call),
    setPassword(name, password, call) {
      const route = `PUT /api/auth/users/${pathSegment("name", name)}/password` as const;
      return loop.run(stateRequest("write", route, readAuthReceipt, { body: { password } }), call);
    },
    signIn: (user, call) =>
      loop.run(
        {
          safety: "read",
          method: "POST",
          path: "/api/auth/sign-in",
          body: apiJson(user),
          read: readSignIn,
        },
        call,
      ),
    listUsers: (call) => listAll(loop, "users", readUserView, call),
    deleteUser: (name, call) => change(loop, readUserReceipt, "users", name, call),
    setQuota: (prefix, limits, call) => putQuota(loop, "PUT", { ...limits, prefix }, call),
    auditHeads: (call) =>
      loop.run({ safety: "read", method: "GET", path: "/api/audit/heads", read: readHeads }, call),
    listQuotas: (call) => loop.run(stateRequest("read", "GET /api/quotas", readQuotas), call),
  };
}

/** Without content, deletes. */
async function change<Receipt>(
  loop: RequestLoop,
  read: Read<Receipt>,
  what: Collection,
  name: string,
  call?: CallOptions,
  content?: object,
  method: "PUT" | "PATCH" | "DELETE" = content ? "PUT" : "DELETE",
): Promise<Receipt> {
  const route = `${method} /api/auth/${what}/${pathSegment("name", name)}` as const;
  // Renaming the fields would turn a Set or a Map into an empty object.
  requireLossless(content);
  return await loop.run(stateRequest("write", route, read, { body: apiJson(content) }), call);
}

function putQuota(
  loop: RequestLoop,
  method: "PUT" | "PATCH",
  { bytesMax, keysMax, prefix }: QuotaLimits & { readonly prefix: string },
  call?: CallOptions,
): Promise<readonly QuotaView[]> {
  const body = apiJson({ prefix, bytesMax, keysMax });
  return loop.run(stateRequest("repeatable", `${method} /api/quotas`, readQuotas, { body }), call);
}

/**
 * A node of 0.10.0 has no PATCH, and its PUT clears what is left out. So it gets the whole record,
 * which can undo a change that somebody else makes at the same moment.
 */
function orWhole<Result>(patch: Promise<Result>, whole: () => Promise<Result>): Promise<Result> {
  return patch.catch((thrown: unknown) => {
    if (CaucusError.from(thrown).code !== "unsupported") throw thrown;
    return whole();
  });
}

function updatesOf(loop: RequestLoop): Pick<AuthCalls, "setUser" | "updateQuota" | "updateRole"> {
  return {
    updateRole: (name, changes, call) =>
      orWhole(
        change(loop, readAuthReceipt, "roles", name, call, { ...changes }, "PATCH"),
        async () => {
          const roles = await listAll(loop, "roles", readRoleView, call);
          const kept = roles.find((role) => role.name === name);
          if (changes.grants === undefined && JSON.stringify(kept?.grants ?? []).includes("\ufffd"))
            throw new CaucusError("unsupported", LOSSY_GRANTS, { outcome: "not_applied" });
          const named = Object.entries(changes.limits ?? {}).filter(([, max]) => max !== undefined);
          const limits = { ...kept?.limits, ...Object.fromEntries(named) };
          const { grants = kept?.grants, rights = kept?.rights } = changes;
          return change(loop, readAuthReceipt, "roles", name, call, { grants, rights, limits });
        },
      ),
    setUser(name, user, call) {
      const changes = { ...user, hasPassword: undefined };
      return orWhole(
        change(loop, readUserReceipt, "users", name, call, changes, "PATCH"),
        async () => {
          const users = await listAll(loop, "users", readUserView, call);
          const kept = users.find((each) => each.name === name);
          const whole = { ...changes, roles: user.roles ?? kept?.roles };
          const receipt = await change(loop, readUserReceipt, "users", name, call, whole);
          const isOnlyDisabled = kept?.isDisabled && kept.roles.length === 0 && !kept.hasPassword;
          return { ...receipt, wasKnown: kept !== undefined && !isOnlyDisabled };
        },
      );
    },
    updateQuota: (prefix, limits, call) =>
      orWhole(putQuota(loop, "PATCH", { ...limits, prefix }, call), async () => {
        const quotas = await loop.run(stateRequest("read", "GET /api/quotas", readQuotas), call);
        const kept = quotas.find((quota) => quota.prefix === prefix);
        const { bytesMax = kept?.bytesMax, keysMax = kept?.keysMax } = limits;
        return putQuota(loop, "PUT", { prefix, bytesMax, keysMax }, call);
      }),
  };
}

async function listAll<Item extends { readonly id?: string; readonly name: string }>(
  loop: RequestLoop,
  what: Collection,
  readItem: Read<Item>,
  call?: CallOptions,
): Promise<readonly Item[]> {
  const items: Item[] = [];
  const readPage = objectOf({ items: [what, listOf(readItem)], more: ["more", boolean] });
  for (;;) {
    const query = { after: items.at(-1)?.id ?? items.at(-1)?.name };
    const request = stateRequest("read", `GET /api/auth/${what}`, readPage, { query });
    const page = await loop.run(request, call);
    items.push(...page.items);
    if (!page.more) return items;
  }
}
